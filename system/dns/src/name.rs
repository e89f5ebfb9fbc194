//! What the name of a question asks for.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// The meaning of a name.
pub enum Name {
    /// `consul` itself.
    Apex,
    /// A name that only has names below it, such as `service.consul`. Resolvers that ask label by label stop at NXDOMAIN.
    Parent,
    /// A service, and a tag that may be empty.
    Service(String, String),
    Node(String),
    Address(IpAddr),
    /// The name for the reverse lookup of an address.
    Reverse(IpAddr),
    /// A name in the zone that means nothing.
    Unknown,
    /// A name outside of the zone.
    Foreign,
}

impl Name {
    /// Reads an encoded name without pointers.
    pub fn parse(encoded: &[u8], datacenter: &str) -> Name {
        // The lengths of labels are below 64, so they are no letters.
        let lower = encoded.to_ascii_lowercase();
        let (mut labels, mut rest) = (Vec::with_capacity(8), &lower[..]);
        while let Some((&length @ 1.., tail)) = rest.split_first() {
            let (label, tail) = tail.split_at(length.into());
            // No record has a control character in its name.
            labels.push(str::from_utf8(label).unwrap_or("\0"));
            rest = tail;
        }
        match &labels[..] {
            ["consul"] => Name::Apex,
            [inner @ .., last, "consul"] if *last == datacenter => Name::in_zone(inner),
            [inner @ .., "consul"] => Name::in_zone(inner),
            [digits @ .., "in-addr", "arpa"] => reverse_v4(digits).unwrap_or(Name::Foreign),
            [digits @ .., "ip6", "arpa"] => reverse_v6(digits).unwrap_or(Name::Foreign),
            _ => Name::Foreign,
        }
    }

    fn in_zone(labels: &[&str]) -> Name {
        match labels {
            [] | ["service" | "node" | "addr"] => Name::Parent,
            [tag] | [tag, "service"] if tag.starts_with('_') => Name::Parent,
            [name, tag] | [name, tag, "service"]
                if name.starts_with('_') && tag.starts_with('_') =>
            {
                let tag = if matches!(*tag, "_tcp" | "_udp") { "" } else { &tag[1..] };
                Name::Service(name[1..].to_owned(), tag.to_owned())
            }
            [tag @ .., name, "service"] => Name::Service((*name).to_owned(), tag.join(".")),
            [name @ .., "node"] => Name::Node(name.join(".")),
            [hex, "addr"] => from_hex(hex).map_or(Name::Unknown, Name::Address),
            _ => Name::Unknown,
        }
    }
}

fn from_hex(hex: &str) -> Option<IpAddr> {
    let bits = u128::from_str_radix(hex, 16).ok().filter(|_| !hex.starts_with('+'))?;
    match hex.len() {
        8 => Some(Ipv4Addr::from_bits(bits as u32).into()),
        32 => Some(Ipv6Addr::from_bits(bits).into()),
        _ => None,
    }
}

/// The first label of the name of an address below `addr`.
pub fn to_hex(ip: IpAddr) -> String {
    match ip {
        IpAddr::V4(ip) => format!("{:08x}", ip.to_bits()),
        IpAddr::V6(ip) => format!("{:032x}", ip.to_bits()),
    }
}

fn reverse_v4(digits: &[&str]) -> Option<Name> {
    let [d, c, b, a] = digits else { return None };
    Some(Name::Reverse(IpAddr::V4([*a, *b, *c, *d].join(".").parse().ok()?)))
}

fn reverse_v6(digits: &[&str]) -> Option<Name> {
    let hex: String = digits.iter().rev().copied().collect();
    from_hex(&hex).filter(|_| digits.len() == 32).map(Name::Reverse)
}
