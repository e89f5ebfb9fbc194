//! Finds the records for a question in the catalogue.

use crate::message::*;
use crate::name::{Name, to_hex};
use quorate_base::Dice;
use quorate_discovery::{Entry, Index, MEMBER_CHECK, Node, Select, Status};
use std::collections::BTreeSet;
use std::net::IpAddr;

const APEX: &[u8] = b"\x06consul\0";
/// The most members in the NS records.
const MAX_SERVERS: usize = 3;
/// A pointer can name only the positions below this one.
const POINTER_RANGE: usize = 0x4000;

/// What the responses are made from.
pub struct Zone<'a> {
    /// The name of the datacenter, in lower case.
    pub datacenter: &'a str,
    /// The catalogue, or the code for all questions while it must not be read.
    pub index: Result<&'a Index, Code>,
}

/// Writes the response to a message into `out`. Returns `None` if the message gets no response.
pub fn respond(
    message: &[u8],
    transport: Transport,
    zone: &Zone<'_>,
    dice: &mut Dice,
    out: &mut Vec<u8>,
) -> Option<Summary> {
    if is_ignored(message) {
        return None;
    }
    let query = Query::parse(message);
    let mut response = Response::new(message, &query.unwrap_or_default(), transport, out);
    let code = match (query, zone.index) {
        _ if message[2] & 0x78 != 0 => Code::NotImplemented,
        (None, _) => Code::FormatError,
        (Some(query), _) if query.edns.is_some_and(|edns| edns.version > 0) => Code::BadVersion,
        (Some(Query { kind: AXFR | IXFR, .. }), _) => Code::Refused,
        (Some(query), _) if !matches!(query.class, IN | ANY) => Code::Refused,
        (Some(_), Err(code)) => code,
        (Some(query), Ok(index)) => {
            let (datacenter, response) = (zone.datacenter, &mut response);
            let name = Name::parse(query.name, datacenter);
            Lookup { index, datacenter, kind: query.kind, dice, response }.run(name)
        }
    };
    Some(response.finish(code))
}

struct Lookup<'a, 'out> {
    index: &'a Index,
    datacenter: &'a str,
    /// The type that the question asks for.
    kind: u16,
    dice: &'a mut Dice,
    response: &'a mut Response<'out>,
}

/// The type and the data of the record of an address, with the length of the data.
fn address_data(ip: IpAddr) -> (u16, [u8; 16], usize) {
    match ip {
        IpAddr::V4(ip) => (A, (u128::from(ip.to_bits()) << 96).to_be_bytes(), 4),
        IpAddr::V6(ip) => (AAAA, ip.octets(), 16),
    }
}

fn host_name(host: &str) -> Option<Vec<u8>> {
    host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte)).then_some(())?;
    encode_name(&[host.strip_suffix('.').unwrap_or(host)])
}

impl Lookup<'_, '_> {
    fn run(mut self, name: Name) -> Code {
        self.response.is_authoritative = !matches!(name, Name::Foreign | Name::Reverse(_));
        let exists = match name {
            Name::Foreign => return Code::Refused,
            Name::Reverse(ip) => self.reverse(ip),
            Name::Apex => self.apex(),
            Name::Parent => true,
            Name::Unknown => false,
            Name::Service(name, tag) => self.service(&name, &tag),
            Name::Node(name) => self.node(&name),
            Name::Address(ip) => {
                self.addresses([ip]);
                true
            }
        };
        if self.response.is_empty() && self.response.is_authoritative {
            let data = self.soa();
            self.response.authority(Record { name: APEX, kind: SOA, data: &[&data] });
        }
        if exists { Code::NoError } else { Code::NameError }
    }

    fn wants(&self, kind: u16) -> bool {
        self.kind == kind || self.kind == ANY
    }

    fn add(&mut self, kind: u16, data: &[u8]) -> bool {
        self.response.answer(Record { name: &QUESTION, kind, data: &[data] }, None)
    }

    /// The data of the SOA record. Its last field is 0, so that resolvers do not cache the absence of a service.
    fn soa(&self) -> Vec<u8> {
        let mut data = b"\x02ns\x06consul\0\x0ahostmaster\x06consul\0".to_vec();
        let numbers = [self.index.revision() as u32, 3600, 600, 86_400, 0];
        data.extend(numbers.iter().flat_map(|number| number.to_be_bytes()));
        data
    }

    fn name_in(&self, name: &str, kind: &str) -> Option<Vec<u8>> {
        encode_name(&[name, kind, self.datacenter, "consul"])
    }

    fn apex(&mut self) -> bool {
        if self.wants(SOA) {
            self.add(SOA, &self.soa());
        }
        let index = self.index;
        let is_up = |node: &Node| {
            index.check(&node.name, MEMBER_CHECK).is_some_and(|it| it.status == Status::Passing)
        };
        if self.wants(NS) {
            for node in index.nodes().filter(|it| it.member != 0 && is_up(it)).take(MAX_SERVERS) {
                if let Some(name) = self.name_in(&node.name, "node") {
                    self.add_target(NS, &[], &name, node.address.parse().ok());
                }
            }
        }
        true
    }

    /// Answers with each distinct address of the wanted type, until the response is full.
    fn addresses(&mut self, ips: impl IntoIterator<Item = IpAddr>) {
        let mut seen = BTreeSet::new();
        for ip in ips {
            let (kind, data, length) = address_data(ip);
            if self.wants(kind) && seen.insert(ip) && !self.add(kind, &data[..length]) {
                break;
            }
        }
    }

    /// Answers a question for an address with a host name, which the client's resolver looks up.
    fn alias(&mut self, name: Option<Vec<u8>>) {
        if let Some(name) = name.filter(|_| matches!(self.kind, A | AAAA | CNAME | ANY)) {
            self.add(CNAME, &name);
        }
    }

    fn node(&mut self, name: &str) -> bool {
        let Some(node) = self.index.node(name) else { return false };
        match node.address.parse() {
            Ok(ip) => self.addresses([ip]),
            Err(_) => self.alias(host_name(&node.address)),
        }
        true
    }

    fn service(&mut self, name: &str, tag: &str) -> bool {
        let resolved = self.index.resolve(name, tag, Select::Available);
        self.response.is_stale = resolved.protected > 0;
        let mut entries = resolved.entries;
        for last in (1..entries.len()).rev() {
            entries.swap(last, self.dice.below(last as u64 + 1) as usize);
        }
        if self.kind == SRV {
            self.locations(&entries);
        } else if entries.iter().any(|entry| entry.ip.is_some()) {
            self.addresses(entries.iter().filter_map(|entry| entry.ip));
        } else {
            self.alias(entries.iter().find_map(|entry| host_name(entry.address())));
        }
        !entries.is_empty()
    }

    /// Answers with SRV records, and adds the address of each target once.
    fn locations(&mut self, entries: &[&Entry]) {
        let (mut targets, mut locations) = (BTreeSet::new(), BTreeSet::new());
        for entry in entries {
            let node = Some(entry.node.name.as_str()).filter(|_| entry.instance.address.is_empty());
            let target = match entry.ip {
                None => host_name(entry.address()),
                Some(ip) => node
                    .and_then(|node| self.name_in(node, "node"))
                    .or_else(|| self.name_in(&to_hex(ip), "addr")),
            };
            let (key, port) = ((node, entry.address()), entry.instance.port);
            let Some(target) = target.filter(|_| locations.insert((key, port))) else { continue };
            // The priority is 1 for all instances.
            let fields = [1, entry.weight(), port].map(u16::to_be_bytes);
            let ip = entry.ip.filter(|_| targets.insert(key));
            if !self.add_target(SRV, fields.as_flattened(), &target, ip) {
                break;
            }
        }
    }

    /// Adds an answer whose data ends in a name, together with the address of that name. RFC 2782 forbids to compress the target.
    fn add_target(&mut self, kind: u16, fields: &[u8], target: &[u8], ip: Option<IpAddr>) -> bool {
        let position = self.response.position() + QUESTION.len() + FIXED_BYTES + fields.len();
        let pointer = (0xc000 | position as u16).to_be_bytes();
        let name = if position < POINTER_RANGE { &pointer[..] } else { target };
        let answer = Record { name: &QUESTION, kind, data: &[fields, target] };
        let Some((kind, data, length)) = ip.map(address_data) else {
            return self.response.answer(answer, None);
        };
        self.response.answer(answer, Some(Record { name, kind, data: &[&data[..length]] }))
    }

    fn reverse(&mut self, ip: IpAddr) -> bool {
        let (nodes, entries) = self.index.at_address(ip);
        let nodes = nodes.iter().map(|node| (node.name.as_str(), "node"));
        let services = entries.iter().map(|entry| (entry.instance.service.as_str(), "service"));
        let names: BTreeSet<_> = nodes.chain(services).collect();
        for (name, kind) in &names {
            if let Some(name) = self.name_in(name, kind).filter(|_| self.wants(PTR)) {
                self.add(PTR, &name);
            }
        }
        !names.is_empty()
    }
}
