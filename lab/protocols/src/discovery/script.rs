//! Stories of the catalogue of services.
//!
//! `nodes 3`, then `register 2 a [interval=500ms]`, `kill 2 a` and `deregister 2 a` for the instance `a` on node 2. Keys of `expect`:
//! `served` has the instances that the node serves, separated by commas, or `none`; `protected` is how many of them have vanished.

use super::DiscoveryLab;
use super::member::{Member, Request, SERVICE, probed};
use quorate_cluster::wires::Start;
use quorate_cluster::{Args, Fallible, Scripted, Wires};
use quorate_discovery::Select;

impl Scripted for DiscoveryLab {
    type Protocol = Member;
    type Settings = ();

    fn settings(_args: &Args) -> Fallible<()> {
        Ok(())
    }

    fn start((): &(), start: Start<'_, Member>) -> Member {
        Member::new(start.node, start.nodes, start.journal, start.dice, start.now)
    }

    fn request(args: &Args) -> Fallible<Option<Request>> {
        let id = || args.word(0).map(str::to_owned);
        let interval = args.time("interval")?.unwrap_or_default().as_millis() as u64;
        Ok(match args.verb {
            "register" => Some(Request::Register(id()?, probed(interval))),
            "deregister" => Some(Request::Deregister(id()?)),
            "kill" => Some(Request::Kill(id()?)),
            _ => None,
        })
    }

    fn look(member: &Member, key: &str) -> Option<String> {
        let resolved = member.index.as_ref()?.resolve(SERVICE, "", Select::Available);
        let mut ids: Vec<&str> =
            resolved.entries.iter().map(|it| it.instance.id.as_str()).collect();
        ids.sort_unstable();
        match key {
            "served" => Some(if ids.is_empty() { "none".into() } else { ids.join(",") }),
            "protected" => Some(resolved.protected.to_string()),
            _ => None,
        }
    }

    /// No member serves an instance twice.
    fn check(wires: &Wires<DiscoveryLab>) -> Result<(), String> {
        for (node, member) in wires.running() {
            let served = DiscoveryLab::look(member, "served").unwrap_or_default();
            if !served.split(',').is_sorted_by(|one, next| one < next) {
                return Err(format!("served-once: {node} serves {served}"));
            }
        }
        Ok(())
    }
}
