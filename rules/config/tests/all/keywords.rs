//! Random schemas of every draft, against another validator. The numbers are small, so that its floats are exact.

use crate::schemas::check;
use crate::store::pick;
use quorate_base::Dice;
use serde_json::{Value, json};

fn value(dice: &mut Dice, depth: u32) -> Value {
    match dice.below(if depth == 0 { 2 } else { 5 }) {
        0 => pick(dice, &[json!(0), json!(1), json!(1.5), json!(-2), json!(3)]),
        1 => pick(
            dice,
            &[json!(null), json!(true), json!("a"), json!("bé"), json!("1"), json!("::1")],
        ),
        2 => (0..dice.below(4)).map(|_| value(dice, depth - 1)).collect(),
        _ => (0..dice.below(4))
            .map(|_| (pick(dice, &["a", "b", "ab"]), value(dice, depth - 1)))
            .collect(),
    }
}

fn schema(dice: &mut Dice, depth: u32, may_refer: bool) -> Value {
    let plain = "type enum const minimum maximum exclusiveMinimum exclusiveMaximum multipleOf minLength maxLength pattern format \
        minItems maxItems uniqueItems minContains maxContains minProperties maxProperties required dependentRequired $ref";
    let nested = "allOf anyOf oneOf not if then else properties patternProperties additionalProperties unevaluatedProperties \
        propertyNames dependencies dependentSchemas items prefixItems additionalItems unevaluatedItems contains";
    let mut object = json!({});
    for _ in 0..=dice.below(3) + u64::from(depth) {
        let words = if depth > 0 && dice.below(4) > 0 { nested } else { plain };
        let keyword = pick(dice, &Vec::from_iter(words.split(' ')));
        let inner = |dice: &mut Dice| schema(dice, depth - 1, may_refer);
        object[keyword] = match keyword {
            "type" => {
                json!(pick(dice, &["integer", "number", "string", "array", "object", "null"]))
            }
            "enum" => json!([value(dice, 1), "z"]),
            "const" => value(dice, 1),
            "multipleOf" => pick(dice, &[json!(0.5), json!(3)]),
            "exclusiveMinimum" | "exclusiveMaximum" if dice.below(4) == 0 => json!(true),
            "pattern" => json!("^a|é$"),
            "format" => json!("ipv6"),
            "uniqueItems" => json!(true),
            "required" => json!(["a"]),
            "dependentRequired" => json!({"a": ["b"]}),
            // Up to draft 7, a reference hides all keywords beside it. The other validator hides only those of draft 4.
            "$ref" if may_refer => return json!({"$ref": "#/definitions/shared", "type": "array"}),
            "$ref" => continue,
            "allOf" | "anyOf" | "oneOf" | "prefixItems" => json!([inner(dice), inner(dice)]),
            "items" if dice.below(4) == 0 => json!([inner(dice)]),
            "properties" | "patternProperties" | "dependentSchemas" => json!({"a": inner(dice)}),
            "dependencies" => json!({"a": ["b"], "b": inner(dice)}),
            _ if words == plain => json!(dice.below(3)),
            _ if dice.below(4) == 0 => json!(false),
            _ => inner(dice),
        };
    }
    object
}

#[test]
fn the_keywords_agree_with_another_validator() {
    let drafts = ["draft-04", "draft-06", "draft-07", "draft/2019-09", "draft/2020-12"];
    let (mut dice, mut counts) = (Dice::new(1), [0; 3]);
    for _ in 0..800 {
        // The items of a key's array are plain JSON.
        let whole = json!({
            "$schema": format!("http://json-schema.org/{}/schema", pick(&mut dice, &drafts)),
            "definitions": {"shared": schema(&mut dice, 1, false)},
            "properties": {"A": {"type": "array", "items": schema(&mut dice, 2, true)}},
        });
        let (mut compiler, mut schemas) = (boon::Compiler::new(), boon::Schemas::new());
        compiler.enable_format_assertions();
        compiler.add_resource("test:///schema", whole.clone()).unwrap();
        let Ok(root) = compiler.compile("test:///schema", &mut schemas) else {
            assert!(check(&whole, &[]).unwrap_err().contains("the schema is invalid"), "{whole}");
            counts[2] += 1;
            continue;
        };
        for _ in 0..3 {
            let list = json!([value(&mut dice, 2)]);
            let is_valid = schemas.validate(&json!({"A": list}), root).is_ok();
            let verdict = check(&whole, &[("A", &list.to_string())]);
            assert_eq!(verdict.is_ok(), is_valid, "{list} under {whole}: {verdict:?}");
            counts[usize::from(is_valid)] += 1;
        }
    }
    assert!(counts.iter().all(|count| *count > 100), "{counts:?}");
}
