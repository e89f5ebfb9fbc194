//! JSON Schemas: the types of values, the messages, and schemas that a member must not run.

use crate::store::{Store, edit, same};
use quorate_config::{Action, Edit};
use serde_json::{Value, json};

/// Sets values and a schema at once; the key TOKEN is a secret.
pub fn check(schema: &Value, pairs: &[(&str, &str)]) -> Result<(), String> {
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
    refused(&wide, &[], "10000 subschemas");
    let items = json!({"type": "array", "items": {"allOf": vec![false; 500]}});
    let list = json!(vec![0; 10_000]).to_string();
    refused(&json!({"properties": {"A": items}}), &[("A", &list)], "the limit is 10000000");
    let usual = json!({"pattern": r"^[\w.-]{1,255}@\S+$", "patternProperties": {"^.{1,255}$": {}}});
    assert_eq!(check(&usual, &[]), Ok(()));
    let long = json!({"pattern": r"^\p{L}{1,64}$", "patternProperties": {"^.{1,2048}$": {}}});
    assert_eq!(check(&long, &[]), Ok(()));
    refused(&json!({"patternProperties": {r"\p{L}{900}": {}}}), &[], "exceeds the limit");
    let large = (0..30).map(|n| json!({"pattern": format!(r"{n}\p{{L}}{{30}}")}));
    refused(&json!({"allOf": Value::from_iter(large)}), &[], "the limit is 4194304");
    let pattern = |pattern: &str| json!({"properties": {"A": {"pattern": pattern}}});
    let long = "a".repeat(60_000);
    assert_eq!(check(&pattern("^(?!-)[a-z0-9-]+$"), &[("A", &long)]), Ok(()));
    refused(&pattern("^(?=a)(a+)+b"), &[("A", &long[..5000])], "does not match");
    // A match that is given up must not count as one that failed.
    let slow = json!({"properties": {"A": {"not": {"pattern": r"(a*)(a*)(a*)\1\2\3b"}}}});
    refused(&slow, &[("A", &long)], "the limit is 10000000");
    let deepest = (0..32).fold(json!({}), |inner, _| json!({"not": inner}));
    assert_eq!(check(&deepest, &[("A", "1")]), Ok(()));
}

/// Schemas of a key, each with texts that it takes and texts that it refuses.
const UNTYPED: [(&str, &[&str], &[&str]); 13] = [
    (r#"{"not": {"enum": [22, 80]}}"#, &["23", "ssh"], &["22", "80.0"]),
    (r#"{"not": {"enum": ["22", 80]}, "minimum": 1}"#, &["23"], &["22", "80", "0"]),
    (r#"{"not": {"type": "integer"}}"#, &["a", "0.5"], &["5"]),
    (r#"{"pattern": "^[0-9]{4}$", "not": {"const": 2222}}"#, &["2223"], &["2222", "123"]),
    (r#"{"required": ["a"]}"#, &[r#"{"a": 1}"#, "text"], &["{}"]),
    (r#"{"if": {"const": null}, "then": false}"#, &["nil"], &["null"]),
    (r#"{"type": "string", "minimum": 5, "not": {"const": 3}}"#, &["3"], &[]),
    (r#"{"oneOf": [{"type": "string"}, {"type": "integer"}]}"#, &["80", "a"], &[]),
    (r#"{"oneOf": [{"const": true}, {"const": "true"}]}"#, &["true"], &["false"]),
    (r#"{"type": ["integer", "string"], "pattern": "^auto$"}"#, &["5", "auto"], &["off"]),
    (r#"{"anyOf": [{"type": "integer", "maximum": 9}, {"const": "80"}]}"#, &["9", "80"], &["10"]),
    (r#"{"type": "array", "items": {"enum": [1]}}"#, &["[1.0]"], &[r#"["1"]"#]),
    (r#"{"format": "regex"}"#, &["(?<!a)b"], &["(a"]),
];

/// Checks texts against the schema of a key, which is given as text so that its numbers stay exact.
fn verdicts(schema: &str, good: &[&str], bad: &[&str]) -> Result<(), String> {
    let schema = format!(r#"{{"properties": {{"A": {schema}}}}}"#);
    for text in good.iter().chain(bad) {
        let edit = Edit { schema: Some(schema.clone()), ..edit(&[("A", text)]) };
        let error = Store::new().change(&Action::Set(edit)).err().map(|it| it.to_string());
        let breaks = error.as_ref().map(|it| it.contains("breaks the rule"));
        same(
            &format!("{text} under {schema}: {error:?}"),
            breaks,
            bad.contains(text).then_some(true),
        )?;
    }
    Ok(())
}

/// A condition sees the JSON value of a key, with or without a `type`.
pub fn conditions(seed: u64) -> Result<(), String> {
    let tls = json!({"if": {"properties": {"TLS": {"const": true}}, "required": ["TLS"]}, "then": {"required": ["CERT"]}});
    let accepted = ["true", "false"].map(|text| check(&tls, &[("TLS", text)]).is_ok());
    same("TLS without CERT", accepted, [false, true])?;
    let (schema, good, bad) = UNTYPED[seed as usize % UNTYPED.len()];
    verdicts(schema, good, bad)
}

#[test]
fn numbers_are_exact() {
    let cases: [(&str, &[&str], &[&str]); 9] = [
        (r#"{"multipleOf": 0.1}"#, &["0.3", "-0.70", "0", "3e-1", "1e300"], &["0.35", "1e-400"]),
        (r#"{"multipleOf": 0.01}"#, &["0.07", "19.99"], &["0.070000000000000000001"]),
        (r#"{"multipleOf": 3}"#, &["9007199254740993"], &["9007199254740992", "1e300"]),
        (r#"{"multipleOf": 250}"#, &["1e3", "-0.0"], &["100", "25"]),
        (r#"{"maximum": 9223372036854775807}"#, &["9223372036854775807"], &["9223372036854775808"]),
        (r#"{"exclusiveMinimum": -0.1}"#, &["-0.09999999999999999999", "0"], &["-0.1", "-1"]),
        (
            r#"{"const": 18446744073709551617}"#,
            &["1844674407370955161.7e1"],
            &["18446744073709551616"],
        ),
        (r#"{"uniqueItems": true}"#, &["[0.1, 0.10000000000000000001]"], &["[[1], [1.0]]"]),
        (r#"{"items": {"type": "integer"}}"#, &["[1.0, 1e2]"], &["[1.00000000000000000001]"]),
    ];
    for (schema, good, bad) in cases {
        assert_eq!(verdicts(schema, good, bad), Ok(()));
    }
    refused(
        &json!({"properties": {"A": {"minimum": 0.025}}}),
        &[("A", "-1200")],
        "must be >=0.025, but got -1200",
    );
}

#[test]
fn patterns_are_those_of_ecma_262() {
    let cases: [(&str, &[&str], &[&str]); 21] = [
        ("^(?!-)[a-z0-9-]+(?<!-)$", &["a-b"], &["-a", "a-", "a\n"]),
        (r"^(?=.*\d)(?=.*[A-Z]).{4,}$", &["aB3é"], &["ab3d", "B3"]),
        (r"(?<=^a+)b", &["aab"], &["cab"]),
        (r"^[^[\]]+$", &["a"], &["a[", "]"]),
        (r#"^(?<q>['"]).*\k<q>$"#, &["'a'"], &["'a\""]),
        (r"^(.)\1{2}$", &["ééé"], &["éé", "aab"]),
        (r"^(?!.*(?:ab|(?=c)cd))", &["ac"], &["xcd", "xab"]),
        ("^[^]$|[]", &["\n"], &["ab"]),
        ("^.$", &["😀"], &["\r", "\u{2028}"]),
        (r"^\d\w\s$", &["1a\u{2009}"], &["٣a ", "1é "]),
        (r"\bé", &["aé"], &[" é"]),
        (r"^[\w-.]+\/\<\cJ[\b]$", &["a-./<\n\u{8}"], &["a,/<\n\u{8}"]),
        (r"^\uD83D\uDE00\u{1F600}[\0-\uDFFF]\x41$", &["😀😀éA"], &["😀😀😀A"]),
        (r"^[a&&b~~-]+$", &["a&~-b"], &["c"]),
        (r"^\p{Lu}\P{Script=Greek}$", &["Éa"], &["éa", "Éα"]),
        ("^{a}{{2}$", &["{a}{{"], &["a"]),
        ("^(a*)*$", &["", "aa"], &["b"]),
        // Stored schemas may have these forms of other dialects.
        (r"(?i)\Aab\d\z", &["Ab1"], &["ab٣"]),
        ("^[[:alpha:]]+$", &["ab"], &["a]"]),
        ("^[a-z&&[^b]]$", &["a"], &["b"]),
        (r"^(?P<m0>\pL)\x{41}$", &["éA"], &["1A"]),
    ];
    for (pattern, good, bad) in cases {
        assert_eq!(verdicts(&json!({"pattern": pattern}).to_string(), good, bad), Ok(()));
        let names = json!({"patternProperties": {pattern: {}}});
        let old = json!({"$schema": "http://json-schema.org/draft-07/schema#", "items": names});
        assert_eq!(check(&old, &[]), Ok(()), "{pattern}");
    }
    for pattern in ["(a", "a)", "[a", "[b-a]", "*", r"a\Z", r"(a)\2", r"(?=(a))\1", r"\p{Nothing}"]
    {
        refused(&json!({"pattern": pattern}), &[], "the pattern");
    }
}

#[test]
fn annotations_are_data() {
    let data = json!({"pattern": "*.log", "id": "ada", "$id": "x", "$ref": "other.json", "$dynamicRef": "#a"});
    let key = json!({"$ref": "#/$defs/a", "$id": "#key", "default": data, "examples": [data], "x-own": data, "not": {"enum": [data]}});
    let schema = json!({"$schema": "http://json-schema.org/draft-07/schema#", "$defs": {"a": {}}, "properties": {"A": key}});
    assert_eq!(check(&schema, &[("A", "1")]), Ok(()));
    refused(&json!({"$ref": "#/default", "default": {"type": 1}}), &[], r#"at "/default/type""#);
}

#[test]
fn a_stored_violation_blocks_no_other_change() {
    let mut store = Store::new();
    let schema = r#"{"properties": {"PORT": {"not": {"enum": [21, 80]}}, "A": {"maximum": 5}}}"#;
    let first = Edit { schema: Some(schema.to_owned()), ..edit(&[("PORT", "22")]) };
    store.change(&Action::Set(first)).unwrap();
    // A release that skipped the condition has stored such versions.
    let (key, record) = store.pairs().pop().unwrap();
    assert!(record.contains("[21, 80]"));
    store.put(key, record.replace("[21, 80]", "[22, 80]"));
    let mut accepts = |key, value| store.change(&Action::Set(edit(&[(key, value)]))).is_ok();
    let changes = [("A", "1"), ("A", "6"), ("PORT", "80"), ("PORT", "23"), ("PORT", "22")];
    assert_eq!(changes.map(|(key, value)| accepts(key, value)), [true, false, false, true, false]);
}
