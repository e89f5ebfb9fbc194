//! JSON Schemas: the types of values, the messages, and schemas that a member must not run.

use crate::store::{Store, edit, same};
use quorate_config::{Action, Edit};
use serde_json::{Value, json};

/// Sets values and a schema at once; the key TOKEN is a secret.
fn check(schema: &Value, pairs: &[(&str, &str)]) -> Result<(), String> {
    let (schema, secrets) = (Some(schema.to_string()), ["TOKEN".to_owned()].into());
    let changed = Store::new().change(&Action::Set(Edit { schema, secrets, ..edit(pairs) }));
    changed.map(drop).map_err(|error| error.to_string())
}

#[track_caller]
fn refused(schema: &Value, pairs: &[(&str, &str)], reason: &str) {
    let error = check(schema, pairs).unwrap_err();
    assert!(error.contains(reason) && !error.contains("hunter"), "{error}");
}

#[test]
fn a_value_has_the_type_that_the_schema_asks_for() {
    let schema = json!({
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "$defs": {"port": {"type": "integer", "maximum": 65535}},
        "properties": {
            "PORT": {"$ref": "#/$defs/port"},
            "ZIP": {"type": "string", "minLength": 5},
            "TLS": {"type": "boolean"},
            "URL": {"format": "uri"},
            "HOSTS": {"type": "array", "items": {"type": "string"}},
            "TOKEN": {"type": "object", "additionalProperties": {"type": "integer"}},
        },
        "if": {"properties": {"TLS": {"const": true}}, "required": ["TLS"]},
        "then": {"required": ["TLS_PORT"], "properties": {"TLS_PORT": {"$ref": "#/$defs/port"}}},
    });
    let good = [("PORT", "80"), ("ZIP", "12345"), ("HOSTS", r#"["a"]"#), ("TLS", "false")];
    assert_eq!(check(&schema, &good), Ok(()));
    assert_eq!(check(&schema, &[("TLS", "true"), ("TLS_PORT", "443")]), Ok(()));
    refused(&json!({"propertyNames": {"maxLength": 2}}), &[("LONG", "")], "'LONG'");
    refused(&json!({"additionalProperties": false}), &[("A", "")], "\"additionalProperties\"");
    refused(&schema, &[("PORT", "70000")], r#"PORT breaks the rule "maximum""#);
    refused(&schema, &[("PORT", "eighty")], r#"PORT breaks the rule "type""#);
    refused(&schema, &[("URL", "no url")], r#"URL breaks the rule "format""#);
    refused(&schema, &[("HOSTS", "[1]")], r#"HOSTS/0 breaks the rule "type""#);
    refused(&schema, &[("TLS", "true")], "missing properties 'TLS_PORT'");
    refused(&schema, &[("TOKEN", r#"{"hunter": "2"}"#)], r#"secret TOKEN breaks the rule "type""#);
}

/// A text satisfies a type only if a program can parse it as that type.
pub fn integers(seed: u64) -> Result<(), String> {
    let texts = ["8080", "-1", "8e3", "8080.0", "0.5", " 8080 ", "8080\n", "true", " true", "8 0"];
    let text = texts[seed as usize % texts.len()];
    let accepts =
        |kind| check(&json!({"properties": {"A": {"type": kind}}}), &[("A", text)]).is_ok();
    let parsed =
        [text.parse::<i64>().is_ok(), text.parse::<f64>().is_ok(), text.parse::<bool>().is_ok()];
    same(text, ["integer", "number", "boolean"].map(accepts), parsed)
}

#[test]
fn a_schema_loads_nothing() {
    // The file is a valid schema, so only the refusal to load it can make the change fail.
    let path = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join("config-schema.json");
    std::fs::write(&path, "{}").unwrap();
    let url = format!("file://{}", path.display());
    for schema in [json!({"$ref": url}), json!({"$schema": url}), json!({"$ref": "other.json"})] {
        refused(&schema, &[], "cannot load files or URLs");
    }
}

#[test]
fn the_work_of_a_schema_is_bounded() {
    refused(&json!({"type": "integr"}), &[], r#"the schema is invalid: at "/type""#);
    refused(&json!({"properties": {"A": {"$ref": "#"}}}), &[], "cannot be recursive");
    refused(&json!({"$dynamicRef": "#a"}), &[], "not supported");
    let inner_id = json!({"$ref": "#/$defs/a", "$defs": {"a": {"$id": "inner"}}});
    refused(&inner_id, &[], "only at its top");
    let mut wide = json!({"$defs": {"0": {}}});
    for level in 1..6 {
        let below = json!({"$ref": format!("#/$defs/{}", level - 1)});
        wide["$defs"][level.to_string()] = json!({"allOf": vec![below; 10]});
    }
    refused(&wide, &[], "10000 JSON values");
    let items = json!({"type": "array", "items": {"allOf": vec![false; 500]}});
    let list = json!(vec![0; 10_000]).to_string();
    refused(&json!({"properties": {"A": items}}), &[("A", &list)], "the limit is 2000000");
    let usual = json!({"pattern": r"^[\w.-]{1,255}@\S+$", "patternProperties": {"^.{1,255}$": {}}});
    assert_eq!(check(&usual, &[]), Ok(()));
    refused(&json!({"patternProperties": {r"\p{L}{200}": {}}}), &[], "exceeds size limit");
    refused(&json!({"allOf": vec![json!({"pattern": "a"}); 300]}), &[], "the limit is 4194304");
    let deepest = (0..32).fold(json!({}), |inner, _| json!({"not": inner}));
    assert_eq!(check(&deepest, &[("A", "1")]), Ok(()));
}
