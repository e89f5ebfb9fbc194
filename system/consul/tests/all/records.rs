//! Stored formats, events, transactions, and bodies that make no sense.

use crate::Store;
use quorate_base::Dice;
use quorate_consul::fields::Fields;
use quorate_consul::kv::{self, Mode};
use quorate_consul::{Query, event, keys, registration, session, txn};
use quorate_discovery::Probe;
use quorate_store::{Action, Delete, Put};
use serde_json::{Value, json};

fn stored(store: &mut Store, key: &str) -> Vec<u8> {
    store.run(|draft| Ok(draft.get(key.to_owned())?)).unwrap().unwrap().value.to_vec()
}

#[test]
fn the_formats_stay() {
    let mut store = Store::new();
    let id = store.session(1, &json!({"name": "x", "ttl": "10s", "lock_delay": 2}), 0).unwrap();
    store.run(|draft| kv::put(draft, "k", "v".into(), 258, &Mode::Acquire(id.clone()))).unwrap();
    store.run(|draft| event::fire(draft, "e", &Query::parse("node=n"), b"p", 5)).unwrap();
    let entry =
        b"\x01\0\0\0\0\0\0\x01\x02\0\0\0\0\0\0\0\x01\x2400000000-0000-0000-0000-000000000001v";
    assert_eq!(stored(&mut store, "/quorate/consul/kv/k"), entry);
    let session = r#"{"node":"n1","lock_delay_ms":2000,"name":"x","deletes":false,"ttl":"10s","node_checks":["serfHealth"],"service_checks":[]}"#;
    let event = r#"{"ID":"00000000-0000-0005-0000-000000000007","Name":"e","Payload":"cA==","NodeFilter":"n","ServiceFilter":"","TagFilter":"","Version":1,"LTime":2}"#;
    for (key, json) in [(&*format!("session/{id}"), session), ("event/0000000000000002", event)] {
        assert_eq!(
            stored(&mut store, &format!("/quorate/consul/{key}")),
            format!("\x01{json}").as_bytes()
        );
    }
}

#[test]
fn foreign_values_are_plain_entries_and_no_other_records() {
    let (mut store, mut dice, id) = (Store::new(), Dice::new(1), keys::uuid(1));
    for _ in 0..500 {
        let bytes: Vec<u8> = (0..dice.below(24)).map(|_| dice.below(3) as u8).collect();
        let all = [kv::stored_key("k"), session::stored_key(&id), format!("{}1", keys::EVENT)];
        let put = |draft: &mut quorate_store::Draft<'_>| {
            all.iter().for_each(|key| draft.put(key.clone(), bytes.clone(), 0));
            Ok(())
        };
        store.run(put).unwrap();
        assert!(bytes.ends_with(&store.run(|draft| kv::get(draft, "k")).unwrap().unwrap().value));
        assert_eq!(store.run(|draft| session::find(draft, "")).unwrap().0, []);
        assert_eq!(store.run(|draft| event::list(draft, "", |_| true)).unwrap().0, []);
    }
}

#[test]
fn the_newest_events_are_kept_and_their_index_never_falls() {
    let (mut store, mut last) = (Store::new(), 1);
    for round in 0..300 {
        let name = if round == 3 { "rare" } else { "common" };
        store.run(|draft| event::fire(draft, name, &Query::default(), b"", round)).unwrap();
        let (_, index) = store.run(|draft| event::list(draft, "rare", |_| true)).unwrap();
        assert!(index >= last && (round != 3 || index > last), "{round}: {last}, {index}");
        last = index;
    }
    let (events, index) = store.run(|draft| event::list(draft, "", |_| true)).unwrap();
    assert_eq!((events.len(), index), (256, 301));
    let query = Query::parse("node=^n&service=web&tag=v[12]");
    let event = store.run(|draft| event::fire(draft, "e", &query, b"", 0)).unwrap();
    let concerns = |node, service, tag: &str| event.concerns(node, &[(service, &[tag.to_owned()])]);
    assert!(concerns("n1", "web", "v2"));
    assert!(
        !concerns("m1", "web", "v2") && !concerns("n1", "db", "v2") && !concerns("n1", "web", "v3")
    );
}

#[test]
fn a_transaction_names_each_failed_operation() {
    let mut store = Store::new();
    let mut run = |body: Value| store.run(|draft| txn::run(draft, &txn::parse(&body)?, "dc1"));
    let entry = |verb, key, index: u64| json!({"KV": {"Verb": verb, "Key": key, "Index": index}});
    let node = |verb, index: u64| json!({"Node": {"Verb": verb, "Node": {"Node": "x", "ModifyIndex": index}}});
    let created = run(json!([entry("cas", "a", 0), node("cas", 0)])).unwrap();
    assert_eq!(txn::response(created, 3)["Results"][1]["Node"]["CreateIndex"], 3);
    let error = run(json!([
        entry("check-index", "a", 3),
        entry("check-index", "a", 2),
        entry("check-not-exists", "a", 0),
        entry("delete-cas", "a", 2),
        entry("get", "b", 0),
        entry("get-or-empty", "b", 0),
        entry("unlock", "a", 0),
        node("cas", 0),
        node("delete-cas", 2),
        node("delete-cas", 3),
        node("get", 0),
    ]));
    let errors: Value = serde_json::from_str(&error.unwrap_err().message).unwrap();
    let failed = errors["Errors"].as_array().unwrap().iter().map(|error| &error["OpIndex"]);
    assert_eq!(json!(failed.collect::<Vec<_>>()), json!([1, 2, 3, 4, 6, 7, 8, 10]));
    let rest =
        run(json!([entry("set", "ab", 0), entry("delete-tree", "a", 0), entry("get-tree", "", 0)]));
    assert_eq!(rest.unwrap().len(), 1, "only the result of the first operation");
}

#[test]
fn the_fields_of_a_check_become_its_probe() {
    let body = json!({"name": "web", "checks": [
        {"grpc": "h:1/a.B", "grpc_use_tls": true, "interval": "1ms"},
        {"HTTP": "http://h/", "Header": {"A": ["1", "2"]}, "Timeout": 2_000_000_000}, {},
    ]});
    let (_, checks) = registration::agent_service(Fields::of("", &body).unwrap(), "n1").unwrap();
    let [grpc, http] = [&checks[0].definition, &checks[1].definition];
    assert!(matches!(&grpc.probe, Probe::Grpc { service, tls: Some(_), .. } if service == "a.B"));
    assert!(matches!(&http.probe, Probe::Http { headers, .. } if headers.len() == 2));
    assert_eq!((checks.len(), grpc.interval_ms, http.timeout_ms), (2, 100, 2000));
}

#[test]
fn a_field_that_no_consul_has_is_refused() {
    let check = json!({"Name": "c", "ttl": "1s", "output_max_size": 1, "Shell": "", "Token": "t"});
    let proxy = json!({"destination_service_name": "a", "Upstreams": [{"local_bind_port": 1}]});
    let mut service = json!({
        "ID": "web", "enable_tag_override": true, "NAMESPACE": "", "Weights": {"Passing": 1}, "Proxy": proxy,
        "tagged_addresses": {"lan": {"Port": 1}}, "Connect": {"Native": true}, "Ports": [{"Port": 1}],
    });
    let mut own = service.clone();
    (own["Name"], own["Check"], own["Checks"]) = (json!("web"), check.clone(), json!([check]));
    service["Service"] = json!("web");
    let stored = json!({"Node": "x", "Name": "c", "ExposedPort": 0, "ModifyIndex": 0});
    let node = json!({"Node": "x", "Address": "10.0.0.2", "Locality": {"Zone": "a"}});
    let mut whole = node.clone();
    (whole["Service"], whole["Check"]) = (service.clone(), stored.clone());
    let operations = json!([
        {"KV": {"Verb": "get", "Key": "a"}}, {"Node": {"Verb": "set", "Node": node}},
        {"Service": {"Verb": "set", "Node": "x", "Service": service}}, {"Check": {"Verb": "set", "Check": stored}},
    ]);
    let bodies = [
        own,
        check,
        json!({"Status": "passing"}),
        whole,
        json!({"Node": "x", "Address": ""}),
        operations,
    ];
    for (kind, body) in bodies.iter().enumerate() {
        let read = |body: &Value| match (kind, Fields::of("the body", body)) {
            (0, fields) => registration::agent_service(fields?, "n1").map(drop),
            (1, fields) => registration::agent_check(fields?, "n1").map(drop),
            (2, fields) => registration::heartbeat(fields?).map(drop),
            (3, fields) => Store::new().run(|draft| registration::register(draft, fields.clone()?)),
            (4, fields) => {
                Store::new().run(|draft| registration::deregister(draft, fields.clone()?))
            }
            _ => txn::parse(body).map(drop),
        };
        assert_eq!(read(body), Ok(()), "{body}");
        let text = body.to_string();
        // The names of tagged addresses are free.
        for (at, _) in text.match_indices('{').filter(|(at, _)| !text[*at..].starts_with("{\"lan"))
        {
            let misspelt = format!("{}{{\"Chekc\": 1, {}", &text[..at], &text[at + 1..]);
            let error = read(&serde_json::from_str(&misspelt).unwrap()).expect_err(&misspelt);
            assert!(
                error.status == 400 && error.message.contains("unknown field \"Chekc\""),
                "{error}"
            );
        }
    }
}

#[test]
fn a_service_is_deregistered_after_a_minute_at_the_earliest() {
    for (given, expected) in [("0s", 0), ("5s", 60_000), ("90s", 90_000)] {
        let body = json!({"Name": "c", "TTL": "1s", "DeregisterCriticalServiceAfter": given});
        let check = registration::agent_check(Fields::of("", &body).unwrap(), "n1").unwrap();
        assert_eq!(check.definition.deregister_after_ms, expected);
    }
}

fn random_json(dice: &mut Dice, depth: u32) -> Value {
    let words = "KV Node Service Check Checks Verb Key Name ID TTL Address Port Definition HTTP Weights LockDelay set get 9h";
    let word = |dice: &mut Dice| words.split(' ').nth(dice.below(19) as usize).unwrap();
    match dice.below(if depth == 0 { 4 } else { 7 }) {
        0 => [json!(null), json!(-1), json!(u64::MAX), json!(1e300), json!(80)]
            [dice.below(5) as usize]
            .clone(),
        1..=3 => json!(word(dice)),
        4 => (0..dice.below(3)).map(|_| random_json(dice, depth - 1)).collect(),
        _ => (0..dice.below(12)).map(|_| (word(dice), random_json(dice, depth - 1))).collect(),
    }
}

#[test]
fn random_bodies_never_panic() {
    let (mut store, mut dice, mut accepted) = (Store::new(), Dice::new(2), 0);
    for number in 0..10_000 {
        let mut body = random_json(&mut dice, 3);
        if body.is_object() && dice.chance(500_000) {
            (body["Node"], body["Address"]) = (json!("x"), json!("10.0.0.2"));
        }
        let list = json!([body]);
        let _ = store.prepare(|draft| txn::run(draft, &txn::parse(&list)?, "dc1"));
        let Ok(fields) = Fields::of("the body", &body) else { continue };
        let _ =
            (registration::agent_service(fields, "n1"), registration::agent_check(fields, "n1"));
        let _ = store.session(number, &body, 0);
        accepted += u32::from(store.run(|draft| registration::register(draft, fields)).is_ok());
        let _ = store.run(|draft| registration::deregister(draft, fields));
    }
    assert!(accepted > 100, "only {accepted} bodies were registrations");
}

#[test]
fn a_session_record_that_a_user_has_written_deletes_no_entry() {
    for (is_created_again, locks_first) in
        [(false, true), (true, true), (false, false), (true, false)]
    {
        let mut store = Store::new();
        let id = store.plain_session(1);
        let acquire = |store: &mut Store| {
            store.run(|draft| kv::put(draft, "k", "v".into(), 0, &Mode::Acquire(id.clone())))
        };
        assert!(!locks_first || acquire(&mut store).unwrap());
        let key = session::stored_key(&id);
        let forged = String::from_utf8(stored(&mut store, &key)).unwrap().replace("false", "true");
        if is_created_again {
            store.apply(Action::Delete(Delete { range: keys::range(&key, false), prev_kv: false }));
        }
        store.apply(Action::Put(Put { key: key.into(), value: forged.into(), ..Put::default() }));
        assert!(acquire(&mut store).is_err(), "the session gets no further lock");
        store.run(|draft| session::invalidate(draft, &id)).unwrap();
        assert!(store.run(|draft| session::release(draft, &id, 0)).unwrap());
        let entry = store.run(|draft| kv::get(draft, "k")).unwrap();
        assert_eq!(entry.map(|entry| entry.session), locks_first.then(String::new));
    }
}

#[test]
fn a_forged_entry_does_not_take_the_lock_of_another_from_its_session() {
    let mut store = Store::new();
    let id = store.plain_session(1);
    store
        .run(|draft| kv::put(draft, "other/k", "v".into(), 0, &Mode::Acquire(id.clone())))
        .unwrap();
    let session = format!("{id}/other");
    let value = [&[1][..], &[0; 16], &[session.len() as u8], session.as_bytes()].concat().into();
    store.apply(Action::Put(Put { key: kv::stored_key("k").into(), value, ..Put::default() }));
    store.run(|draft| kv::delete(draft, "k", None)).unwrap();
    store.run(|draft| session::release(draft, &id, 0)).unwrap();
    assert_eq!(store.run(|draft| kv::get(draft, "other/k")).unwrap().unwrap().session, "");
}
