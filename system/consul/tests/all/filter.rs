//! Filter expressions.

use quorate_base::Dice;
use quorate_consul::Filter;
use serde_json::{Value, json};

fn entry() -> Value {
    json!({
        "Node": "nota", "Port": 443, "Tags": ["v1", "in"], "Notes": "", "On": true, "Ports": null,
        "Meta": {"env": "prod", "a.b": "say \"hi\""},
        "Checks": [{"Status": "passing", "Tags": ["a"]}, {"Status": "warning", "Tags": []}], "None": [],
    })
}

#[test]
fn expressions_select_what_they_say() {
    let holding = r#"Node == nota; Node=="nota"; Node != not; Port == 443; On == true; v1 in Tags; "in" in Tags; v2 not in Tags
        env in Meta; ot in Node; Tags contains v1; Tags not contains v; Notes is empty; Ports is empty; Tags is not empty
        Meta["a.b"] == "say \"hi\""; Meta.absent != x; Meta.absent is empty; Node matches `^n.*a$`; Node not matches x
        Checks.Status == warning; Checks.0.Status == passing; Checks.1.Status != passing; not not On == true
        Checks.Status != passing; Checks.Status not matches pass; Checks.Status not contains warn; a not in Checks.Tags
        Checks.Tags is empty; Checks.Tags is not empty; not Checks.Status == critical; not None.Status != passing
        Port == 443 or Port == 1 and On == false; not (Port == 1 or On == false)"#;
    for text in holding.split([';', '\n']) {
        let matches = |text: &str| Filter::parse(text).and_then(|filter| filter.matches(&entry()));
        assert_eq!(matches(text), Ok(true), "{text}");
        assert_eq!(matches(&format!("not ({text})")), Ok(false), "{text}");
    }
}

#[test]
fn classes_of_characters_are_ascii() {
    for (pattern, text, expected) in [
        (r"^\w{1,63}-\d{1,63}$", "web_a-12", true),
        (r"\w", "é", false),
        (r"\d", "٣", false),
        (r"^\W\D$", "é٣", true),
        (r"^[\w.]+$", "a.b", true),
        (r"^\\w$", r"\w", true),
    ] {
        let filter = Filter::parse(&format!("Node matches `{pattern}`")).unwrap();
        assert_eq!(filter.matches(&json!({"Node": text})), Ok(expected), "{pattern}");
    }
}

#[test]
fn mistakes_are_named() {
    for (text, part) in [
        ("Node ==", "at its end: expected a selector or a value"),
        ("Node = a", "at \"= a\": expected =="),
        ("(Node == a", "expected \")\""),
        ("Node == a b", "at \"b\""),
        ("Node == \"a", "closing"),
        ("Node matches `(`", "regular expression"),
        ("Node matches `(a{1000}){1000}`", "regular expression"),
        ("On == true or Nod == a", "selects \"Nod\": expected one of"),
        (&"(".repeat(4000), "32 levels"),
        (&["Node matches a"; 9].join(" or "), "at most 8"),
        (&"a".repeat(5000), "5000, and the limit is 4096"),
    ] {
        let error = Filter::parse(text).and_then(|filter| filter.matches(&entry())).unwrap_err();
        assert!(error.message.contains(part), "{text}: {error}");
    }
}

#[test]
fn random_text_never_panics() {
    let parts = "Node|Tags|Checks|0|.|[|]|(|)|\"|`|\\|==|!=| | | in | not | and | or | is | empty| matches |é|\0|-";
    let (parts, mut dice, mut valid) = (parts.split('|').collect::<Vec<_>>(), Dice::new(1), 0);
    for _ in 0..100_000 {
        let length = dice.below(8) + 1;
        let text: String =
            (0..length).map(|_| parts[dice.below(parts.len() as u64) as usize]).collect();
        valid +=
            u32::from(Filter::parse(&text).and_then(|filter| filter.matches(&entry())).is_ok());
    }
    assert!(valid > 100, "only {valid} texts were expressions");
}
