//! Responses as another implementation of DNS reads them.

use quorate_base::Dice;
use quorate_discovery::{Check, Index, Instance, MEMBER_CHECK, Node, Record, Status};
use quorate_dns::{Code, Summary, Transport, Zone, respond};
use quorate_store::KeyValue;
use simple_dns::rdata::RData;
use simple_dns::{Packet, PacketFlag, ResourceRecord};
use std::collections::BTreeSet;
use std::net::{Ipv4Addr, Ipv6Addr};

const A: u16 = 1;
const AAAA: u16 = 28;
const SRV: u16 = 33;

fn pair(record: &impl Record) -> KeyValue {
    KeyValue { key: record.key(), value: record.encode().into(), ..KeyValue::default() }
}

/// A member `n1`, some small services, and `big` with this many instances.
fn catalogue(big: u32) -> Index {
    let instance = |service: &str, address: &str, port: u16, tag: &str| {
        let (node, id, tags) =
            ("n1".into(), format!("{service}-{address}-{port}"), vec![tag.into()]);
        let (service, address) = (service.into(), address.into());
        pair(&Instance { node, id, service, address, port, tags, ..Instance::default() })
    };
    let check = |id: &str, instance: &str, status| {
        pair(&Check {
            node: "n1".into(),
            id: id.into(),
            instance: instance.into(),
            status,
            ..Check::default()
        })
    };
    let (node, id, service) = ("n1".to_owned(), "sick".to_owned(), "sick".to_owned());
    let mut pairs = vec![
        pair(&Node {
            name: node.clone(),
            address: "10.0.0.1".into(),
            member: 1,
            ..Node::default()
        }),
        check(MEMBER_CHECK, "", Status::Passing),
        instance("Web", "", 80, "V1.2"),
        instance("Web", "", 81, "v2"),
        instance("Web", "2001:db8::7", 82, "v2"),
        instance("db", "db.example.com", 5432, "main"),
        pair(&Instance { node, id, service, checks: ["c".into()].into(), ..Instance::default() }),
        check("c", "sick", Status::Critical),
    ];
    let addresses = (0..big).map(|number| Ipv4Addr::from_bits(0x0a01_0000 + number).to_string());
    pairs.extend(addresses.map(|address| instance("big", &address, 80, "x")));
    Index::load(&pairs, 9, Default::default())
}

fn query(name: &str, kind: u16, buffer: Option<u16>) -> Vec<u8> {
    let mut bytes = vec![0xab, 0xcd, 1, 0, 0, 1, 0, 0, 0, 0, 0, buffer.is_some().into()];
    for label in name.split('.').chain([""]) {
        bytes.extend([label.len() as u8].iter().chain(label.as_bytes()));
    }
    bytes.extend([kind, 1].iter().flat_map(|field| field.to_be_bytes()));
    if let Some(buffer) = buffer {
        bytes.push(0);
        bytes.extend([41, buffer, 0, 0, 0].iter().flat_map(|field| field.to_be_bytes()));
    }
    bytes
}

fn ask(index: &Index, query: &[u8], by: Transport, seed: u64) -> Option<(Summary, Vec<u8>)> {
    let (zone, mut out) = (Zone { datacenter: "dc1", index: Ok(index) }, Vec::new());
    Some((respond(query, by, &zone, &mut Dice::new(seed), &mut out)?, out))
}

fn data(record: &ResourceRecord<'_>) -> String {
    match &record.rdata {
        RData::A(it) => Ipv4Addr::from(it.address).to_string(),
        RData::AAAA(it) => Ipv6Addr::from(it.address).to_string(),
        RData::SRV(it) => format!("{}:{}", it.target, it.port),
        RData::CNAME(it) => it.0.to_string(),
        RData::PTR(it) => it.0.to_string(),
        RData::NS(it) => it.0.to_string(),
        RData::SOA(it) => format!("soa-{}-{}", it.serial, it.minimum),
        other => panic!("{other:?}"),
    }
}

#[test]
fn every_form_of_name_has_its_records() {
    let v6 = "20010db8000000000000000000000007";
    let reverse: String = v6.chars().rev().flat_map(|digit| [digit, '.']).collect();
    let tagged = format!("{v6}.addr.dc1.consul:82 n1.node.dc1.consul:81");
    let found = [
        ("wEb.SerVice.ConSul", A, "10.0.0.1"),
        ("web.service.dc1.consul", AAAA, "2001:db8::7"),
        ("web.service.consul", 255, "10.0.0.1 2001:db8::7"),
        ("v1.2.web.service.consul", SRV, "n1.node.dc1.consul:80"),
        ("v2.web.service.consul", SRV, &tagged),
        ("_web._v2.service.consul", SRV, &tagged),
        ("_db._tcp.consul", SRV, "db.example.com:5432"),
        ("db.service.consul", A, "db.example.com"),
        ("N1.node.consul", A, "10.0.0.1"),
        ("0a000009.addr.dc1.consul", A, "10.0.0.9"),
        (&format!("{v6}.addr.consul"), AAAA, "2001:db8::7"),
        ("1.0.0.10.in-addr.arpa", 12, "n1.node.dc1.consul"),
        (&format!("{reverse}ip6.arpa"), 12, "Web.service.dc1.consul"),
        ("consul", 6, "soa-9-0"),
        ("consul", 2, "n1.node.dc1.consul"),
    ];
    for (name, kind, expected) in found {
        let (summary, bytes) =
            ask(&catalogue(0), &query(name, kind, None), Transport::Udp, 1).unwrap();
        let packet = Packet::parse(&bytes).unwrap();
        let mut answers: Vec<String> = packet.answers.iter().map(data).collect();
        answers.sort();
        assert_eq!((summary.code, answers.join(" ").as_str()), (Code::NoError, expected), "{name}");
        assert!(
            packet.answers.iter().all(|it| it.name.to_string() == name && it.ttl == 0),
            "{name}"
        );
        assert!(packet.id() == 0xabcd && packet.has_flags(PacketFlag::RECURSION_DESIRED));
    }
}

#[test]
fn a_name_without_records_differs_from_a_name_that_does_not_exist() {
    let no_data =
        ["v1.2.web.service.consul", "n1.node.consul", "service.dc1.consul", "_tcp.service.consul"];
    let absent =
        ["sick.service.consul", "v3.web.service.consul", "web.service.dc2.consul", "x.consul"];
    for (names, code) in [(no_data, Code::NoError), (absent, Code::NameError)] {
        for name in names {
            let (summary, bytes) =
                ask(&catalogue(0), &query(name, AAAA, None), Transport::Udp, 1).unwrap();
            let packet = Packet::parse(&bytes).unwrap();
            assert_eq!(
                (summary.code, bytes[3], packet.answers.len()),
                (code, code as u8, 0),
                "{name}"
            );
            assert_eq!(packet.name_servers.iter().map(data).collect::<Vec<_>>(), ["soa-9-0"]);
            assert!(packet.has_flags(PacketFlag::AUTHORITATIVE_ANSWER));
        }
    }
}

#[test]
fn a_response_fills_the_buffer_and_says_when_it_is_cut() {
    let udp = [(None, 512), (Some(100), 512), (Some(1232), 1232), (Some(65_000), 8192)];
    let udp = udp.map(|(buffer, limit)| (Transport::Udp, buffer, limit));
    for count in [1, 7, 29, 30, 700, 4200] {
        let index = catalogue(count);
        for (by, buffer, limit) in udp.into_iter().chain([(Transport::Tcp, Some(512), 65_535)]) {
            for kind in [A, SRV] {
                let (summary, bytes) =
                    ask(&index, &query("big.service.consul", kind, buffer), by, 1).unwrap();
                let (packet, case) =
                    (Packet::parse(&bytes).unwrap(), format!("{count} {kind} {limit}"));
                let distinct: BTreeSet<String> = packet.answers.iter().map(data).collect();
                let is_cut = distinct.len() < count as usize;
                assert!(bytes.len() <= limit && (!is_cut || bytes.len() + 90 > limit), "{case}");
                assert_eq!(
                    [packet.has_flags(PacketFlag::TRUNCATION), summary.truncated],
                    [is_cut; 2]
                );
                assert_eq!(packet.opt().is_some(), buffer.is_some(), "{case}");
                let glue = packet.additional_records.iter().map(|it| format!("{}:80", it.name));
                assert!(kind == A || glue.collect::<BTreeSet<_>>() == distinct, "{case}");
            }
        }
    }
}

#[test]
fn every_instance_comes_first_sometimes() {
    let (index, query) = (catalogue(40), query("big.service.consul", A, None));
    let first = |seed| {
        let (_, bytes) = ask(&index, &query, Transport::Udp, seed).unwrap();
        data(&Packet::parse(&bytes).unwrap().answers[0])
    };
    assert_eq!((0..500).map(first).collect::<BTreeSet<_>>().len(), 40);
}

#[test]
fn other_messages_get_their_codes() {
    let (index, good) = (catalogue(0), query("web.service.consul", A, Some(512)));
    let with = |at: usize, byte: u8| [&good[..at], &[byte], &good[at + 1..]].concat();
    let cases = [
        (query("example.com", A, None), Some(Code::Refused)),
        (query("consul", 252, None), Some(Code::Refused)),
        (query("web.service.consul", 65_280, None), Some(Code::NoError)),
        (with(good.len() - 12, 3), Some(Code::Refused)),
        (with(good.len() - 5, 1), Some(Code::BadVersion)),
        (with(2, 5 << 3), Some(Code::NotImplemented)),
        (with(5, 2), Some(Code::FormatError)),
        (with(12, 0xc0), Some(Code::FormatError)),
        (with(2, 0x80), None),
        (good[..11].to_vec(), None),
    ];
    for (query, code) in cases {
        assert_eq!(
            ask(&index, &query, Transport::Udp, 1).map(|(it, _)| it.code),
            code,
            "{query:?}"
        );
    }
}

#[test]
fn random_bytes_get_a_small_response_or_none() {
    let (index, mut dice) = (catalogue(3), Dice::new(5));
    let names = ["_web._tcp.service.consul", "0a000009.addr.consul", "1.0.0.10.in-addr.arpa"];
    for round in 0..30_000 {
        let mut bytes = query(names[round % 3], SRV, Some(512).filter(|_| round % 2 == 0));
        for _ in 0..dice.between(1, 3) {
            let at = dice.below(bytes.len() as u64) as usize;
            bytes[at] = dice.next_u64() as u8 >> dice.below(8);
        }
        bytes.truncate(dice.below(200) as usize);
        if let Some((_, response)) = ask(&index, &bytes, Transport::Udp, 1) {
            assert!(response.len() <= 512 && response[..2] == bytes[..2] && response[2] >= 0x80);
        }
    }
}
