//! The flags of service discovery and DNS.

use std::net::{IpAddr, SocketAddr};

use crate::DiscoveryOptions;

use super::FlagError;
use super::settings::Settings;
use super::value;

/// Reads the flags. An error names the flag, its origin and what it takes.
pub fn options(settings: &Settings) -> Result<DiscoveryOptions, FlagError> {
    let wrong = |flag: &str, why: String| {
        FlagError(format!("--{flag} ({}): {why}", settings.get(flag).origin))
    };
    let socket = |text: &str| {
        text.replacen("localhost:", "127.0.0.1:", 1).parse::<SocketAddr>().map_err(|_| {
            wrong("listen-dns", format!("{text:?} is not an address such as 127.0.0.1:8600"))
        })
    };
    let datacenter = settings.text("datacenter").to_ascii_lowercase();
    if !DiscoveryOptions::is_label(&datacenter) {
        let why = format!("{datacenter:?} must have 1 to 63 letters, digits, - or _");
        return Err(wrong("datacenter", why));
    }
    let address = settings.text("node-address");
    if !address.is_empty() && !DiscoveryOptions::is_address(address) {
        let why = format!("{address:?} is not an IP address or a host name");
        return Err(wrong("node-address", why));
    }
    let advertised = hosts(settings, "advertise-client-urls");
    let given = Some(address.to_owned()).filter(|address| !address.is_empty());
    let all = given.into_iter().chain(advertised).chain(hosts(settings, "listen-client-urls"));
    let all = all.chain(hosts(settings, "initial-advertise-peer-urls"));
    let addresses: Vec<String> = all.chain(["127.0.0.1".to_owned()]).collect();
    let targets = settings.text("check-targets").parse();
    Ok(DiscoveryOptions {
        listen_dns: value::urls(settings.text("listen-dns"))
            .map(socket)
            .collect::<Result<_, _>>()?,
        dns_user: settings.text("dns-user").to_owned(),
        datacenter,
        node_address: addresses[0].clone(),
        own_addresses: addresses.iter().filter_map(|address| address.parse().ok()).collect(),
        check_targets: targets.map_err(|why| wrong("check-targets", why))?,
        command_checks: settings.is("enable-command-checks"),
        protection: settings.time("service-protection"),
    })
}

/// The hosts in the URLs of a flag, without those that stand for all interfaces.
fn hosts(settings: &Settings, flag: &str) -> Vec<String> {
    let host = |url: &String| {
        let (host, _) = value::host_and_port(url).ok().filter(|_| !value::is_unix(url))?;
        let host = if host == "localhost" { "127.0.0.1" } else { host.trim_matches(['[', ']']) };
        let is_any = host.parse::<IpAddr>().is_ok_and(|ip| ip.is_unspecified());
        (!is_any).then(|| host.to_owned())
    };
    settings.urls(flag).iter().filter_map(host).collect()
}
