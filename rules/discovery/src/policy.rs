//! Which addresses the probes of a member may reach.
//!
//! Whoever registers a check makes the member send requests and show the answers. The policy keeps those requests away
//! from machines that the operator has not named.

use quorate_base::mutant;
use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::str::FromStr;

/// A range of addresses, written as `10.0.0.0/8`, `fd00::/8` or a single address.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Network {
    address: IpAddr,
    bits: u32,
}

/// The bits of an address, and their number.
fn number(address: IpAddr) -> (u128, u32) {
    match address {
        IpAddr::V4(address) => (address.to_bits().into(), 32),
        IpAddr::V6(address) => (address.to_bits(), 128),
    }
}

impl Network {
    /// Whether an address is in the range.
    pub fn contains(self, address: IpAddr) -> bool {
        let ((own, width), (other, other_width)) = (number(self.address), number(address));
        width == other_width && (own ^ other).checked_shr(width - self.bits).unwrap_or(0) == 0
    }
}

impl FromStr for Network {
    type Err = String;

    fn from_str(text: &str) -> Result<Network, String> {
        let wrong = || format!("{text:?} is not an IP address or a network such as 10.0.0.0/8");
        let (address, bits) = text.split_once('/').map_or((text, None), |(a, b)| (a, Some(b)));
        let address: IpAddr = address.parse().map_err(|_| wrong())?;
        let width = number(address).1;
        let bits = bits.map_or(Ok(width), str::parse).ok().filter(|bits| *bits <= width);
        Ok(Network { address, bits: bits.ok_or_else(wrong)? })
    }
}

/// Why a probe may not reach an address.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Refusal {
    /// No policy allows the address: it is link-local, a cloud's metadata service, multicast, broadcast or unspecified.
    Never(IpAddr),
    /// The operator has not allowed the address.
    NotAllowed(IpAddr),
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Refusal::Never(ip) => {
                write!(f, "checks never reach {ip}: it is link-local or reserved")
            }
            Refusal::NotAllowed(ip) => {
                write!(f, "checks may not reach {ip}: add it to --check-targets of the member")
            }
        }
    }
}

/// The addresses that probes may reach.
///
/// ```
/// use quorate_discovery::Policy;
/// let policy: Policy = "self,10.1.0.0/16".parse()?;
/// assert!(policy.judge([10, 1, 2, 3].into(), &[]).is_ok());
/// assert!(policy.judge([10, 2, 2, 3].into(), &[]).is_err());
/// # Ok::<(), String>(())
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Policy {
    /// Allow the loopback addresses and the node's own addresses.
    pub own: bool,
    /// Allow these networks.
    pub networks: Vec<Network>,
}

impl Default for Policy {
    fn default() -> Policy {
        Policy { own: true, networks: Vec::new() }
    }
}

impl FromStr for Policy {
    type Err = String;

    /// Reads networks and the word `self`, separated by commas, or the word `none`.
    fn from_str(text: &str) -> Result<Policy, String> {
        let mut policy = Policy { own: false, networks: Vec::new() };
        for part in text.split(',').map(str::trim).filter(|_| text != "none") {
            match part {
                "self" => policy.own = true,
                network => policy.networks.push(network.parse()?),
            }
        }
        Ok(policy)
    }
}

/// The metadata services of clouds that are not at link-local addresses.
const METADATA: [IpAddr; 2] = [
    IpAddr::V4(Ipv4Addr::new(100, 100, 100, 200)),
    IpAddr::V6(Ipv6Addr::new(0xfd00, 0xec2, 0, 0, 0, 0, 0, 0x254)),
];

fn is_never_allowed(ip: IpAddr) -> bool {
    let is_special = match ip {
        IpAddr::V4(ip) => ip.is_link_local() || ip.is_broadcast(),
        // A NAT64 gateway forwards to the IPv4 address in the last 32 bits (RFC 6052).
        IpAddr::V6(ip) if ip.segments()[..6] == [0x64, 0xff9b, 0, 0, 0, 0] => {
            is_never_allowed(Ipv4Addr::from_bits(ip.to_bits() as u32).into())
        }
        IpAddr::V6(ip) => ip.is_unicast_link_local(),
    };
    is_special || ip.is_unspecified() || ip.is_multicast() || METADATA.contains(&ip)
}

impl Policy {
    /// Judges the address to which a probe would connect. `own` has the addresses of the node.
    pub fn judge(&self, ip: IpAddr, own: &[IpAddr]) -> Result<(), Refusal> {
        let ip = if mutant!(DISCOVERY_812_MAPPED_ADDRESS_PASSES) { ip } else { ip.to_canonical() };
        if is_never_allowed(ip) {
            return Err(Refusal::Never(ip));
        }
        let is_own = self.own && (ip.is_loopback() || own.contains(&ip));
        let is_allowed = is_own || self.networks.iter().any(|network| network.contains(ip));
        if is_allowed { Ok(()) } else { Err(Refusal::NotAllowed(ip)) }
    }
}
