//! Files as editors and shells save them.

use crate::store::{pick, same};
use quorate_base::Dice;
use quorate_config::Values;
use quorate_config::import::parse;

/// Values, each with one way to write it in a `.env` file.
const SPELLINGS: [(&str, &str); 11] = [
    ("", ""),
    ("a b", "a b"),
    ("pass#word=", "pass#word="),
    ("#fff", "'#fff'"),
    (" a # b ", "\" a # b \""),
    ("C:\\new\\$HOME", "'C:\\new\\$HOME'"),
    ("one\ntwo", "\"one\ntwo\""),
    ("one\n\"two\" \\d", r#""one\n\"two\" \d""#),
    ("it's", "it's"),
    ("${OTHER}", "${OTHER}"),
    ("größe", "größe"),
];

/// Random values survive any layout, line end and encoding of a `.env` or JSON file.
pub fn import(seed: u64) -> Result<(), String> {
    let mut dice = Dice::new(seed);
    let (mut values, mut dotenv) = (Values::new(), String::new());
    for i in 0..12 {
        let (value, written) = pick(&mut dice, &SPELLINGS);
        values.insert(format!("K{i}"), value.to_owned());
        dotenv += pick(&mut dice, &["", "export ", "  ", "\n# A=\"comment\n"]);
        dotenv += &format!("K{i}{}{written}", pick(&mut dice, &["=", " = "]));
        dotenv += pick(&mut dice, &["\n", " \t\n", " # note\n"]);
    }
    for text in [dotenv.trim_end(), &serde_json::to_string_pretty(&values).unwrap()] {
        let text = text.replace('\n', pick(&mut dice, &["\n", "\r\n", "\r"]));
        let marked = format!("\u{feff}{text}");
        let little = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let big = marked.encode_utf16().flat_map(u16::to_be_bytes).collect();
        for bytes in [text.clone().into_bytes(), marked.into_bytes(), little, big] {
            same(&format!("{text:?}"), parse(&bytes).as_ref(), Ok(&values))?;
        }
    }
    Ok(())
}

#[test]
fn json_values_keep_their_spelling() {
    let values = parse(br#"{"A":1.10,"B" : 123456789012345678901,"C":[1, {"x":null}],"D":true}"#);
    let values: Vec<String> = values.unwrap().into_values().collect();
    assert_eq!(values, ["1.10", "123456789012345678901", r#"[1, {"x":null}]"#, "true"]);
}

#[test]
fn an_ambiguous_file_is_refused_without_quoting_a_value() {
    for (file, reason) in [
        (&b"A=1\n\nhunter2"[..], "line 3: expected KEY=VALUE"),
        (b"A=1\n+hunter2==", "line 2: the text before"),
        (b"A=\"hunter2\nB=1", "line 1: the value of A has no closing \""),
        (b"A='hunter'2'", "continues after"),
        ("A=\u{201c}hunter2\u{201d}".as_bytes(), "typographic quotes"),
        (b"A=hunter2\nA=hunter3", "line 2: A has two different values"),
        (b"A=hunter\xe4", "save it as UTF-8"),
        (b"A\0=\x001\0", "save it as UTF-8"),
        (br#"{"A":"hunter2","A":"hunter3"}"#, "A has two different values"),
        (br#"{"A":"hunter2",}"#, "line 1 column 16"),
        (br#"{"A":null}"#, "A is null"),
        (br#"["hunter2"]"#, "use an object"),
    ] {
        let error = parse(file).unwrap_err();
        assert!(error.contains(reason) && !error.contains("hunter"), "{error}");
    }
}

#[test]
fn random_bytes_give_valid_keys_or_an_error() {
    let mut dice = Dice::new(1);
    let text = "A|=|A=|\"|'|\\|\n|\r| |#|{|}|\"A\":|,|1|é|\u{a0}|\u{feff}|export ";
    let mut pieces: Vec<&[u8]> = text.split('|').map(str::as_bytes).collect();
    pieces.extend([&b"\xff\xfe"[..], b"\0"]);
    for _ in 0..30_000 {
        let bytes: Vec<&[u8]> = (0..dice.below(9)).map(|_| pick(&mut dice, &pieces)).collect();
        let values = parse(&bytes.concat()).unwrap_or_default();
        assert!(values.keys().all(|key| quorate_config::check_key(key).is_ok()));
    }
}
