//! Sends the same requests to redis-server and to this crate, and compares.

use std::collections::BTreeMap;

use bytes::{Bytes, BytesMut};
use quorate_base::Dice;
use quorate_resp::table::{self, Query, Spec};
use quorate_resp::{Command, Float, Parser, Protocol, Reply, errors, glob, slot};

use crate::redis::{Redis, Value, written};

/// Arguments that are keys, numbers, options, and nothing of the kind.
const WORDS: &[&str] = &[
    "s",
    "t",
    "h",
    "missing",
    "0",
    "1",
    "2",
    "5",
    "-1",
    "-5",
    "05",
    "+1",
    "1.5",
    "1e2",
    "abc",
    "",
    " 1",
    "9223372036854775807",
    "-9223372036854775808",
    "9223372036854775808",
    "-9223372036854775807",
    "9223372036854775",
    "4611686018427387904",
    "65536",
    "16384",
    "3000000000",
    "nx",
    "XX",
    "gt",
    "LT",
    "get",
    "keepttl",
    "persist",
    "EX",
    "px",
    "exat",
    "pxat",
    "match",
    "count",
    "type",
    "limit",
    "db",
    "replace",
    "withvalues",
    "withscores",
    "auth",
    "setname",
    "on",
    "off",
    "skip",
    "yes",
    "no",
    "id",
    "addr",
    "laddr",
    "user",
    "skipme",
    "normal",
    "master",
    "sync",
    "async",
    "filterby",
    "module",
    "aclcat",
    "pattern",
    "a b",
    "caf\u{e9}",
    "line\r\nbreak",
    "nul\0byte",
    "inf",
    "nan",
    "default",
];

fn bytes(text: &str) -> Bytes {
    Bytes::copy_from_slice(text.as_bytes())
}

/// One of the elements.
fn pick<T: Copy>(elements: &[T], dice: &mut Dice) -> T {
    elements[dice.below(elements.len() as u64) as usize]
}

fn random_text(letters: &[u8], longest: u64, dice: &mut Dice) -> Bytes {
    let length = dice.between(0, longest);
    (0..length).map(|_| pick(letters, dice)).collect::<Vec<u8>>().into()
}

/// A command with random arguments, whose first key has the right type.
fn random_request(spec: &Spec, dice: &mut Dice) -> Vec<Bytes> {
    let mut request: Vec<Bytes> = spec.name().split('|').map(bytes).collect();
    let key = match spec.group() {
        "string" => "s",
        "set" => "t",
        "hash" => "h",
        _ => pick(&WORDS[..4], dice),
    };
    let usual = spec.arity().unsigned_abs().saturating_sub(request.len() as u64);
    let count = if dice.chance(200_000) { dice.below(8) } else { usual + dice.below(4) };
    for index in 0..count {
        let has_type = ["string", "set", "hash"].contains(&spec.group());
        let is_key = if has_type { spec.name() != "sintercard" } else { dice.chance(500_000) };
        request.push(bytes(if index == 0 && is_key { key } else { pick(WORDS, dice) }));
    }
    request
}

/// Commands that would end the connection, wait, or never end. They are sent only if they are wrong.
fn is_safe(command: &Command) -> bool {
    let is_small = |count: Option<i64>| count.is_none_or(|count| count.abs() < 100);
    match command {
        Command::Client(_) | Command::Quit | Command::Wait { .. } => false,
        Command::SRandMember(_, count) | Command::HRandField { count, .. } => is_small(*count),
        _ => true,
    }
}

/// Errors of valid commands.
const LATER: &[&str] = &[
    errors::WRONG_TYPE,
    errors::HASH_NOT_AN_INTEGER,
    errors::HASH_NOT_A_FLOAT,
    errors::OVERFLOW,
    errors::NO_SUCH_KEY,
    errors::SAME_KEY,
    errors::STRING_TOO_LONG,
    errors::NO_SUCH_DATABASE,
    errors::NO_FREQUENCIES,
    errors::EXEC_WITHOUT_MULTI,
    errors::DISCARD_WITHOUT_MULTI,
    errors::WRONG_PASSWORD,
    errors::NO_PASSWORD_SET,
];

fn is_later(text: &str) -> bool {
    LATER.contains(&text)
        || text.starts_with("ERR Unknown option or number of arguments for CONFIG")
}

/// Every command that redis-server knows too.
fn shared_specs() -> Vec<&'static Spec> {
    let all = table::commands().flat_map(|spec| std::iter::once(spec).chain(spec.subcommands()));
    all.filter(|spec| {
        !["client|setinfo", "client|no-touch", "nextid", "session"].contains(&spec.name())
    })
    .collect()
}

/// Collects differences, one for each command and pair of texts.
#[derive(Default)]
struct Differences(BTreeMap<String, String>);

impl Differences {
    fn add(&mut self, what: &str, ours: &str, theirs: &str, request: &[Bytes]) {
        self.0
            .entry(format!("{what}\n  ours   {ours}\n  theirs {theirs}"))
            .or_insert(format!("{request:?}"));
    }

    fn check(self) {
        let shown = self.0.iter().map(|(what, request)| format!("{what}\n  for    {request}\n"));
        assert!(self.0.is_empty(), "{} differences:\n{}", self.0.len(), shown.collect::<String>());
    }
}

#[test]
#[ignore = "needs redis-server 7.0.15"]
fn wrong_arguments_have_the_errors_of_redis() {
    let options = ["--cluster-enabled", "yes"];
    let (redis, cluster) = (Redis::start(&[]), Redis::start(&options));
    let mut dice = Dice::new(1);
    let mut keys = redis.connect();
    let mut differences = Differences::default();
    for spec in shared_specs() {
        let redis = if spec.group() == "cluster" { &cluster } else { &redis };
        for _ in 0..150 {
            let request = random_request(spec, &mut dice);
            let ours = Command::parse(&request);
            if ours.as_ref().is_ok_and(|command| !is_safe(command)) {
                continue;
            }
            for fixture in ["flushall", "set s 5", "sadd t 1 2", "hset h 1 5 2 6"] {
                keys.ask_words(fixture);
            }
            let theirs = redis.connect().ask(&request);
            let theirs = match &theirs {
                Value::Line(line) => line.strip_prefix('-'),
                Value::Text(..) | Value::Many(..) => None,
            };
            match (ours, theirs) {
                (Err(ours), theirs) if Some(ours.to_string().as_str()) == theirs => {}
                (Err(ours), theirs) => {
                    differences.add(
                        spec.name(),
                        &ours.to_string(),
                        theirs.unwrap_or("valid"),
                        &request,
                    );
                }
                (Ok(Command::Describe(_)), _) | (Ok(_), None) => {}
                (Ok(_), Some(theirs)) if is_later(theirs) => {}
                (Ok(_), Some(theirs)) => differences.add(spec.name(), "valid", theirs, &request),
            }
        }
    }
    differences.check();
}

#[test]
#[ignore = "needs redis-server 7.0.15"]
fn unknown_commands_are_quoted_as_in_redis() {
    let redis = Redis::start(&[]);
    let mut dice = Dice::new(2);
    let mut differences = Differences::default();
    let mut connection = redis.connect();
    for _ in 0..3000 {
        let count = dice.between(2, 6);
        let longest = if dice.chance(200_000) { 150 } else { 30 };
        let request = (0..count).map(|_| random_text(b"abcXYZ '\"%s\r\n\0|", longest, &mut dice));
        let mut request: Vec<Bytes> = request.collect();
        if dice.chance(300_000) {
            request[0] = bytes(pick(&["Client", "OBJECT", "command", "config"], &mut dice));
        }
        let Value::Line(theirs) = connection.ask(&request) else { panic!("{request:?}") };
        let ours = Command::parse(&request).expect_err("an unknown command");
        if theirs != format!("-{ours}") {
            differences.add("unknown", &ours.to_string(), &theirs, &request);
        }
        assert!(ours.refuses_queueing());
    }
    differences.check();
}

#[test]
#[ignore = "needs redis-server 7.0.15"]
fn every_command_of_redis_is_known_or_absent() {
    let redis = Redis::start(&[]);
    let Value::Many(_, names) = redis.connect().ask_words("command list") else {
        panic!("no list")
    };
    let mut unknown = Vec::new();
    for name in names {
        let Value::Text(_, name) = name else { panic!("{name:?}") };
        let request: Vec<Bytes> = name.split('|').map(bytes).collect();
        let known = table::find(&request).is_some_and(|spec| spec.name() == name);
        let absent =
            Command::parse(&request).is_ok_and(|command| matches!(command, Command::Absent(_)));
        if !known && !absent {
            unknown.push(name);
        }
    }
    assert!(unknown.is_empty(), "{unknown:?}");
}

/// Removes notes, which are for people, and the subcommands, which are compared by themselves.
fn comparable(mut value: Value) -> Value {
    fn strip(value: &mut Value) {
        let Value::Many(_, values) = value else { return };
        if values.first() == Some(&Value::Text('$', "notes".to_owned())) {
            values.drain(..2);
        }
        values.iter_mut().for_each(strip);
    }
    if let Value::Many(_, values) = &mut value
        && let Some(Value::Many(_, info)) = values.first_mut()
    {
        info.truncate(9);
    }
    strip(&mut value);
    value
}

#[test]
#[ignore = "needs redis-server 7.0.15"]
fn command_info_is_the_one_of_redis() {
    let redis = Redis::start(&[]);
    let mut connection = redis.connect();
    let mut differences = Differences::default();
    for protocol in [Protocol::Resp2, Protocol::Resp3] {
        connection.ask_words(&format!("hello {}", protocol.number()));
        for spec in shared_specs() {
            let theirs = comparable(connection.ask_words(&format!("command info {}", spec.name())));
            let query = Query::Info(vec![bytes(spec.name())]);
            let ours = comparable(written(protocol, |reply| query.answer(reply)));
            if ours != theirs {
                differences.add(spec.name(), &format!("{ours:?}"), &format!("{theirs:?}"), &[]);
            }
        }
    }
    differences.check();
}

#[test]
#[ignore = "needs redis-server 7.0.15"]
fn the_keys_of_requests_are_those_of_redis() {
    let redis = Redis::start(&[]);
    let mut connection = redis.connect();
    let mut dice = Dice::new(3);
    let mut differences = Differences::default();
    for spec in shared_specs() {
        for _ in 0..20 {
            let request = random_request(spec, &mut dice);
            for (name, query) in [
                ("getkeys", Query::GetKeys(request.clone())),
                ("getkeysandflags", Query::GetKeysAndFlags(request.clone())),
            ] {
                let question = [vec![bytes("command"), bytes(name)], request.clone()].concat();
                if Command::parse(&question).is_err() {
                    continue;
                }
                let theirs = connection.ask(&question);
                let ours = written(Protocol::Resp2, |reply| query.answer(reply));
                if ours != theirs {
                    differences.add(
                        spec.name(),
                        &format!("{ours:?}"),
                        &format!("{theirs:?}"),
                        &request,
                    );
                }
            }
        }
    }
    differences.check();
}

#[test]
#[ignore = "needs redis-server 7.0.15"]
fn broken_streams_have_the_errors_of_redis() {
    let redis = Redis::start(&[]);
    let mut dice = Dice::new(4);
    let mut differences = Differences::default();
    let start =
        b"*1\r\n$4\r\nPING\r\n*2\r\n$4\r\nECHO\r\n$12\r\n0123456789ab\r\nPING \"a b\" \r\nPING\r\n";
    let long =
        [b"*".repeat(70_000), [&b"*1\r\n"[..], &b"$".repeat(70_000)].concat(), b"a".repeat(70_000)];
    for round in 0..3000 {
        let mut stream = long.get(round).cloned().unwrap_or(start.to_vec());
        for _ in 0..if round < long.len() { 0 } else { dice.between(1, 3) } {
            let at = dice.below(stream.len() as u64) as usize;
            match dice.below(3) {
                0 => drop(stream.remove(at)),
                1 => stream.insert(at, pick(b"-0129*$\r\n\"'\\ ", &mut dice)),
                _ => stream[at] = pick(b"-0129*$\r\n\"'\\ ", &mut dice),
            }
        }
        let (mut parser, mut arguments) = (Parser::new(), Vec::new());
        let (mut input, mut count) = (BytesMut::from(&stream[..]), 0);
        let ours = loop {
            match parser.read(&mut input, &mut arguments) {
                Ok(true) => count += 1,
                Ok(false) => break format!("{count} requests"),
                Err(error) => break format!("{count} requests, -{error}"),
            }
        };
        let answers = redis.connect().exhaust(&stream);
        let theirs = match answers.last() {
            Some(Value::Line(line)) if line.starts_with("-ERR Protocol error") => {
                format!("{} requests, {line}", answers.len() - 1)
            }
            _ => format!("{} requests", answers.len()),
        };
        if ours != theirs {
            differences.add("stream", &ours, &theirs, &[stream.into()]);
        }
    }
    differences.check();
}

#[test]
#[ignore = "needs redis-server 7.0.15"]
fn values_are_written_as_in_redis() {
    type Write = fn(&mut Reply);
    let redis = Redis::start(&[]);
    let mut connection = redis.connect();
    let values: [(&str, Write); 10] = [
        ("string", |reply| reply.bulk("Hello World")),
        ("integer", |reply| reply.integer(12345)),
        ("double", |reply| reply.double(3141.0 / 1000.0)),
        ("null", |reply| reply.null()),
        ("bignum", |reply| reply.big_number("1234567999999999999999999999999999999")),
        ("true", |reply| reply.boolean(true)),
        ("false", |reply| reply.boolean(false)),
        ("verbatim", |reply| reply.verbatim("This is a verbatim\nstring")),
        ("set", |reply| {
            reply.set(3);
            (0..3).for_each(|value| reply.integer(value));
        }),
        ("map", |reply| {
            reply.map(3);
            for value in 0..3 {
                reply.integer(value);
                reply.boolean(value == 1);
            }
        }),
    ];
    for protocol in [Protocol::Resp2, Protocol::Resp3] {
        connection.ask_words(&format!("hello {}", protocol.number()));
        for (name, write) in values {
            let theirs = connection.ask_words(&format!("debug protocol {name}"));
            assert_eq!(written(protocol, write), theirs, "{name}");
        }
    }
}

#[test]
#[ignore = "needs redis-server 7.0.15"]
fn patterns_are_those_of_redis() {
    let redis = Redis::start(&[]);
    let mut connection = redis.connect();
    let mut dice = Dice::new(5);
    let keys = (0..200).map(|_| random_text(b"abc-]^*\\[", 5, &mut dice));
    // Redis 7.0 finds an empty key with `*` but not with `**`; this crate finds it with both.
    let keys: Vec<Bytes> = keys.filter(|key| !key.is_empty()).collect();
    for key in &keys {
        connection.ask(&[bytes("set"), key.clone(), bytes("1")]);
    }
    let mut differences = Differences::default();
    for _ in 0..3000 {
        let pattern = random_text(b"abc-]^*\\[?*", 7, &mut dice);
        let theirs = connection.ask(&[bytes("keys"), pattern.clone()]);
        let Value::Many(_, mut theirs) = theirs else { panic!("{theirs:?}") };
        theirs.sort();
        let ours = keys.iter().filter(|key| glob::matches(&pattern, key, false));
        let ours = ours.map(|key| Value::Text('$', String::from_utf8_lossy(key).into_owned()));
        let mut ours: Vec<Value> = ours.collect();
        ours.sort();
        ours.dedup();
        if ours != theirs {
            differences.add("pattern", &format!("{ours:?}"), &format!("{theirs:?}"), &[pattern]);
        }
    }
    differences.check();
}

#[test]
#[ignore = "needs redis-server 7.0.15"]
fn slots_are_those_of_redis() {
    let redis = Redis::start(&["--cluster-enabled", "yes"]);
    let mut connection = redis.connect();
    let mut dice = Dice::new(6);
    for _ in 0..3000 {
        let key = random_text(b"abc{}{}", 12, &mut dice);
        let theirs = connection.ask(&[bytes("cluster"), bytes("keyslot"), key.clone()]);
        assert_eq!(theirs, Value::Line(format!(":{}", slot::slot(&key))), "{key:?}");
    }
}

/// Redis calculates in binary with 64 digits, so the test keeps to sums that these digits can hold.
#[test]
#[ignore = "needs redis-server 7.0.15"]
fn decimal_sums_are_those_of_redis() {
    let redis = Redis::start(&[]);
    let mut connection = redis.connect();
    let mut dice = Dice::new(7);
    for _ in 0..3000 {
        let [one, two] = [(); 2].map(|()| {
            let sign = if dice.chance(500_000) { "-" } else { "" };
            let fraction = random_text(b"0123456789", 12, &mut dice);
            bytes(&format!("{sign}{}.{}", dice.below(8), String::from_utf8_lossy(&fraction)))
        });
        connection.ask(&[bytes("set"), bytes("number"), one.clone()]);
        let theirs = connection.ask(&[bytes("incrbyfloat"), bytes("number"), two.clone()]);
        let sum = Float::parse(&one).and_then(|one| one.checked_add(Float::parse(&two)?));
        assert_eq!(theirs, Value::Text('$', sum.expect("a sum").to_string()), "{one:?} {two:?}");
    }
}
