//! The addresses that probes may reach. These tests only call the function that judges.

use quorate_base::Dice;
use quorate_discovery::{Policy, Refusal};
use std::net::{IpAddr, Ipv4Addr};

pub fn only_allowed_addresses_are_reached(seed: u64) -> Result<(), String> {
    let mut dice = Dice::new(seed);
    let (network, bits) = (Ipv4Addr::new(10, dice.below(256) as u8, 7, 9), dice.between(8, 32));
    let narrow: Policy = format!("{network}/{bits}").parse()?;
    let everything: Policy = "self, 0.0.0.0/0, ::/0".parse()?;
    for _ in 0..100 {
        let ip = Ipv4Addr::from_bits(network.to_bits() ^ (1 << dice.below(26)));
        let digits = |ip: Ipv4Addr| format!("{:032b}", ip.to_bits())[..bits as usize].to_owned();
        let local = Ipv4Addr::new(169, 254, dice.below(256) as u8, dice.below(256) as u8);
        for form in [IpAddr::V4, |ip: Ipv4Addr| ip.to_ipv6_mapped().into()] {
            let is_allowed = narrow.judge(form(ip), &[]).is_ok();
            ensure!(is_allowed == (digits(ip) == digits(network)), "{} in {narrow:?}", form(ip));
            ensure!(everything.judge(form(local), &[form(local)]).is_err(), "{}", form(local));
        }
    }
    Ok(())
}

#[test]
fn the_default_is_the_own_machine_and_some_addresses_are_never_allowed() {
    let ip = |text: &str| text.parse::<IpAddr>().unwrap();
    let own = [ip("192.0.2.1")];
    for allowed in ["127.0.0.1", "127.9.9.9", "::1", "192.0.2.1"].map(ip) {
        assert_eq!(Policy::default().judge(allowed, &own), Ok(()));
        assert!("none".parse::<Policy>().unwrap().judge(allowed, &own).is_err());
    }
    for foreign in ["192.0.2.2", "10.0.0.1", "2001:db8::1"].map(ip) {
        assert_eq!(Policy::default().judge(foreign, &own), Err(Refusal::NotAllowed(foreign)));
    }
    let everything: Policy = "0.0.0.0/0,::/0".parse().unwrap();
    let never =
        ["169.254.169.254", "fe80::1", "fd00:ec2::254", "64:ff9b::a9fe:a9fe", "0.0.0.0", "::"];
    for never in
        never.into_iter().chain(["224.0.0.1", "255.255.255.255", "100.100.100.200"]).map(ip)
    {
        assert_eq!(everything.judge(never, &own), Err(Refusal::Never(never)));
    }
    for wrong in ["", "10.0.0.0/33", "10.0.0/8", "example.com", "::/129", "self,"] {
        assert!(wrong.parse::<Policy>().is_err(), "{wrong}");
    }
}
