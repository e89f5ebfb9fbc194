//! Configuration files as people write them.

use super::*;

fn read(path: &str, text: &str) -> Result<Vec<(String, String)>, String> {
    let entries = parse(path, text, &mut Vec::new()).map_err(|error| error.0)?;
    Ok(entries.into_iter().map(|entry| (entry.flag.name.to_owned(), entry.value)).collect())
}

fn pairs(expected: &[(&str, &str)]) -> Vec<(String, String)> {
    expected.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect()
}

#[test]
fn a_comment_does_not_begin_inside_of_quotes() {
    let one = |text: &str| read("x", text).map(|read| read[0].1.clone());
    assert_eq!(one("name: \"a \\\" #b\" # c\n").unwrap(), "a \" #b");
    assert_eq!(one("name: \"a \\\\\" # c\n").unwrap(), "a \\");
    assert_eq!(one("name: 'it''s #1' # c\n").unwrap(), "it's #1");
    assert_eq!(one("name: '' # c\n").unwrap(), "");
}

#[test]
fn the_yaml_of_a_sample_is_read() {
    let text = "# A comment.\n---\nname: 'n 1' # another\ndata-dir:\nheartbeat-interval: 50\n\
                    listen-client-urls: http://a:1,http://b:2\npre-vote: True\n\
                    watch-progress-notify-interval: 600000000000\n\
                    log-outputs: [stderr, \"x y\"]\ncipher-suites: [\n  A, # one\n  B\n]\ninitial-cluster:\n  - a=http://a:1\n  - b=http://b:1\n\
                    client-transport-security:\n  cert-file:\n  client-cert-auth: false\n\
                    peer-transport-security:\n  auto-tls: true\nmetrics: basic\n";
    let expected = pairs(&[
        ("name", "n 1"),
        ("heartbeat-interval", "50"),
        ("listen-client-urls", "http://a:1,http://b:2"),
        ("pre-vote", "true"),
        ("watch-progress-notify-interval", "600000000000ns"),
        ("log-outputs", "stderr,x y"),
        ("cipher-suites", "A,B"),
        ("initial-cluster", "a=http://a:1,b=http://b:1"),
        ("client-cert-auth", "false"),
        ("peer-auto-tls", "true"),
        ("metrics", "basic"),
    ]);
    assert_eq!(read("etcd.conf.yml", text).unwrap(), expected);
}

#[test]
fn toml_and_json_say_the_same() {
    let toml = "name = 'a'\nheartbeat_interval = 50\nlog-outputs = ['stderr', 'x']\n\
                    [client-transport-security]\ncert-file = 'c'\n";
    let json = r#"{"name":"a","heartbeat-interval":50,"log-outputs":["stderr","x"],"wal-dir":null,
                     "client-transport-security":{"cert-file":"c"}}"#;
    let mut expected = pairs(&[
        ("name", "a"),
        ("heartbeat-interval", "50"),
        ("log-outputs", "stderr,x"),
        ("cert-file", "c"),
    ]);
    expected.sort();
    for (path, text) in [("a.toml", toml), ("a.json", json)] {
        let mut read = read(path, text).unwrap();
        read.sort();
        assert_eq!(read, expected, "{path}");
    }
}

#[test]
fn yaml_is_read_as_people_write_it() {
    let one = |text: &str| read("x.YML", text).map(|read| read[0].clone());
    let cluster = ("initial-cluster".to_owned(), "a=http://h:1,b=http://h:2".to_owned());
    for text in [
        "initial-cluster: >-\n  a=http://h:1,b=http://h:2\n",
        "initial-cluster: |\n  a=http://h:1,b=http://h:2\n",
        "initial-cluster:\n  a=http://h:1,b=http://h:2\n",
        "initial-cluster:\n- a=http://h:1\n- b=http://h:2\n",
        "\u{feff}initial-cluster: a=http://h:1,b=http://h:2\r\n",
        "# an old Mac's\rinitial-cluster: a=http://h:1,b=http://h:2\r...\r",
        "{\n\t\"initial-cluster\": \"a=http:\\/\\/h:1,b=http:\\/\\/h:2\"\n}\n",
        "INITIAL_CLUSTER: 'a=http://h:1,b=http://h:2'",
    ] {
        assert_eq!(one(text).unwrap(), cluster, "{text:?}");
    }
    for (text, value) in [("yes", "true"), ("On", "true"), ("no", "false"), ("off", "false")] {
        assert_eq!(one(&format!("pre-vote: {text}")).unwrap().1, value);
        assert_eq!(one(&format!("name: {text}")).unwrap().1, text, "a name is a text");
    }
    assert_eq!(
        read("x", "client-transport-security: {auto-tls: true}").unwrap(),
        pairs(&[("auto-tls", "true")])
    );
    assert_eq!(read("x.TOML", "name = 'a'\r\n").unwrap(), pairs(&[("name", "a")]));
    assert_eq!(read("x", "# nothing\n").unwrap(), []);
}

#[test]
fn files_of_windows_are_text_too() {
    let utf16 =
        |unit: fn(u16) -> [u8; 2]| "\u{feff}name: ü".encode_utf16().flat_map(unit).collect();
    assert_eq!(decode(utf16(u16::to_le_bytes)).unwrap(), "\u{feff}name: ü");
    assert_eq!(decode(utf16(u16::to_be_bytes)).unwrap(), "\u{feff}name: ü");
    assert_eq!(decode(b"name: \xfc".to_vec()), None);
}

#[test]
fn keys_without_a_flag_are_warnings() {
    let text = "name: a\nmy-tool: {x: [1]}\nenable-v2: false\nproxy: 'off'\nlog-output: stderr\n";
    let mut warnings = Vec::new();
    let entries = parse("x", text, &mut warnings).unwrap();
    assert_eq!(entries.len(), 1);
    assert_eq!(warnings.len(), 4, "{warnings:?}");
    assert_eq!(warnings[0], "x: line 2: the unknown key \"my-tool\" has no effect");
}

#[test]
fn what_is_not_understood_is_named_with_its_line() {
    let cases = [
        ("name: a\nno such\n", "x: line 3: "),
        ("name: a\n\nnmae: b\n", "x: line 3: unknown key \"nmae\": did you mean \"name\"?"),
        (
            "client-transport-security:\n  client-cert-auht: true\n",
            "x: line 2: unknown key \"client-cert-auht\": did you mean \"client-cert-auth\"?",
        ),
        ("name: {a: b}\n", "x: line 1: \"name\" holds a map; expected a value or a list"),
        ("name: a\nname: b\n", "x: line 2: the key \"name\" is in line 1 already"),
        ("name: &a [*a]\n", "x: line 1: an alias stands inside of its own anchor"),
        ("name: *a\n", "x: line 1: "),
        ("name: &a b\n<<: *a\n", "x: line 2: \"<<\" needs a map"),
        ("nmae: &a b\n", "x: line 1: unknown key"),
        ("peer-transport-securty: {auto-tls: true}", "x: line 1: unknown key"),
        (
            "peer-transport-security: {peer-auto-tls: true}",
            "x: line 1: the key \"peer-auto-tls\" does not",
        ),
        (
            "name: [[[[[[[[[[[[[[[[[a]]]]]]]]]]]]]]]]]\n",
            "x: line 1: settings are not nested as deeply as this",
        ),
        ("- a\n", "x: expected lines of the form `key: value`"),
        ("name: 'a\n", "x: line 1: "),
        ("name: a\nlog-outputs: [a,\nname: b\n", "x: line "),
    ];
    for (text, expected) in cases {
        let error = read("x", text).unwrap_err();
        assert!(error.starts_with(expected), "{error:?} does not start with {expected:?}");
    }
    assert!(read("x.toml", "name = ").is_err());
    assert!(read("x", "{\"name\": {\"a\": 1}}").is_err());
}

#[test]
fn aliases_and_merge_keys_are_expanded() {
    let text = "base: &tls {cert-file: c, key-file: k}\n\
                x-more: &more {key-file: other, auto-tls: false}\n\
                listen-client-urls: &urls [http://a:1, http://b:1]\nadvertise-client-urls: *urls\n\
                client-transport-security: *tls\n\
                peer-transport-security:\n  <<: [*tls, *more]\n  cert_file: own\n";
    let expected = pairs(&[
        ("listen-client-urls", "http://a:1,http://b:1"),
        ("advertise-client-urls", "http://a:1,http://b:1"),
        ("cert-file", "c"),
        ("key-file", "k"),
        ("peer-cert-file", "own"),
        ("peer-key-file", "k"),
        ("peer-auto-tls", "false"),
    ]);
    assert_eq!(read("x", text).unwrap(), expected);
    let top = "x-all: &all {name: a, metrics: basic}\n<<: *all\nname: b\n";
    assert_eq!(read("x", top).unwrap(), pairs(&[("name", "b"), ("metrics", "basic")]));
}

#[test]
fn the_expansion_of_aliases_is_bounded() {
    for (copies, levels) in [(10, 12), (1, 40)] {
        let level =
            |n: usize| format!("x-{n}: &a{n} [{}]\n", format!("*a{} ,", n - 1).repeat(copies));
        let text = format!("x-0: &a0 a\n{}", (1..levels).map(level).collect::<String>());
        let error = read("x", &text).unwrap_err();
        assert!(error.contains("aliases may expand to 16777216 bytes and 16 levels"), "{error}");
    }
}

#[test]
fn retired_keys_in_a_section_are_warnings() {
    for (section, flag) in
        [("client_transport_security", "cert-file"), ("peer-transport-security", "peer-cert-file")]
    {
        let text = format!(
            "{section}:\n  ca-file: a\n  cert-file: c\n  log-output: stderr\npeer-ca-file: a\n"
        );
        let mut warnings = Vec::new();
        let entries = parse("x", &text, &mut warnings).unwrap();
        assert_eq!((entries.len(), entries[0].flag.name, warnings.len()), (1, flag, 3));
        assert!(warnings[0].contains("line 2: the retired key \"ca-file\" has no effect: use"));
    }
}
