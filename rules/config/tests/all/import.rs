//! Files as editors and shells save them.

use crate::store::{Store, edit, pick, same};
use quorate_base::Dice;
use quorate_config::import::{Format, parse};
use quorate_config::{Action, Audience, Edit, MASK, Values};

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
        let mut values = parse(&bytes.concat()).unwrap_or_default();
        values.extend(Format::Properties.parse(&bytes.concat()).unwrap_or_default());
        assert!(values.keys().all(|key| quorate_config::check_key(key).is_ok()));
    }
}

fn read(name: &str, bytes: &[u8]) -> Result<Vec<String>, String> {
    let values = Format::of(name, bytes)?.parse(bytes)?;
    Ok(values.iter().map(|(key, value)| format!("{key}={value}")).collect())
}

#[test]
fn properties_are_read_as_java_reads_them() {
    let file = "# a comment \\\na=caf\\u00e9 \\uD83D\\uDE00\n! another\n  b : jdbc\\:x\\://h\nc see #12 \nd=1,\\\n   #2\\\n\n\
        e=\"q\" C:\\\\t\\t\\x\nf\ng==\\ 1\nh\\u002ei=größe\\";
    let expected = [
        "a=café 😀",
        "b=jdbc:x://h",
        "c=see #12 ",
        "d=1,#2",
        "e=\"q\" C:\\t\tx",
        "f=",
        "g== 1",
        "h.i=größe",
    ];
    for end in ["\n", "\r\n", "\r"] {
        let file = file.replace('\n', end);
        let latin1: Vec<u8> = file.chars().map(|it| u8::try_from(it).unwrap()).collect();
        let wide = format!("\u{feff}{file}").encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [format!("\u{feff}{file}").into_bytes(), file.into_bytes(), latin1, wide] {
            assert_eq!(read("App.PROPERTIES.bak", &bytes).unwrap(), expected);
        }
    }
}

#[test]
fn a_file_of_another_or_an_unclear_format_is_refused() {
    for (name, file, reason) in [
        ("a.toml", &b"A = 1_000"[..], "a .toml file cannot be imported"),
        ("a.ini", b"A=hunter2 ; note", "a .ini file cannot be imported"),
        ("a.env.yml", b"A: hunter2", "a .yml file cannot be imported"),
        ("-", b"[db]\nA=hunter2", "has sections"),
        ("-", b"A: hunter=2", "line 1: the text before"),
        ("-", b"B=1\nA=hunter\\u00e9", "line 2 has a backslash"),
        ("a.conf", b"A=hunter,\\\n  b=2", "line 1 has a backslash"),
        ("a.properties", b"\nA=C:\\users\\hunter", "line 2: the value of A has an invalid \\u"),
        ("a.properties", b"A=hunter\\uD83D", "invalid \\u"),
        ("a.properties", b"hunter[0]=1", "line 1: the key is not valid"),
        ("a.properties", b"A=hunter\x80", "save it as UTF-8"),
        ("a.properties", b"A=1\nA=2", "two different values"),
    ] {
        let error = read(name, file).unwrap_err();
        assert!(error.contains(reason) && !error.contains("hunter"), "{name}: {error}");
    }
    assert_eq!(read(".env.local", br"A=a\:b").unwrap(), [r"A=a\:b"]);
    assert_eq!(read("-", b"A=C:\\users\\\nB='\\:'").unwrap(), [r"A=C:\users\", r"B=\:"]);
    assert_eq!(read("a.yaml", br#"{"A": 1}"#).unwrap(), ["A=1"]);
}

/// No way to write a mask loses a secret.
pub fn masks(seed: u64) -> Result<(), String> {
    let marked = |pairs: &[(&str, &str)]| Edit {
        secrets: pairs.iter().map(|it| it.0.to_owned()).collect(),
        ..edit(pairs)
    };
    let mut store = Store::new();
    store.change(&Action::Set(marked(&[("A", "hunter2")]))).unwrap();
    let stage = (seed & 1 == 1).then(|| Audience { percent: 100, ..Audience::default() });
    let mut listed = Edit { stage, replace: seed & 2 == 2, ..edit(&[("A", MASK), ("B", MASK)]) };
    listed.secrets.extend((seed & 4 == 4).then(|| "A".to_owned()));
    store.change(&Action::Set(listed)).unwrap();
    for lost in [marked(&[("C", MASK)]), marked(&[("A", "")])] {
        same(&format!("{lost:?} is refused"), store.change(&Action::Set(lost)).is_err(), true)?;
    }
    let entries = store.read(|app| app.get(0, "web-1", true)).unwrap().entries;
    let entries = Vec::from_iter(entries.iter().map(|it| (it.value.as_str(), it.secret)));
    same("the values", entries, vec![("hunter2", true), (MASK, false)])
}
