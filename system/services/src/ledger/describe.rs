//! What a replica tells people about itself: its description and its metrics.

use quorate_base::NodeId;
use quorate_host::ledger::State;
use quorate_ledger::{Block, Error, PublicKey};
use quorate_member::metrics_page::{Kind, Page};
use quorate_member::service::Service;
use quorate_wire::native::v1 as pb;

/// The number of blocks in a description.
const BLOCKS: usize = 20;

pub fn describe(service: &Service, state: &State) -> Result<pb::LedgerDescription, Error> {
    let (reader, epoch, me) = (state.reader(), state.policy.epoch(), service.host.member_id());
    let (signed, members) = (reader.checkpoint().ok(), service.host.members());
    let replica = |(id, key): (&NodeId, &PublicKey)| {
        let member = members.iter().find(|member| member.id == *id);
        let own = signed.map_or(0, |it| it.1.size);
        Ok(pb::LedgerReplica {
            member: id.0,
            name: member.map_or_else(|| format!("{:x}", id.0), |member| member.name.clone()),
            key: key.to_string(),
            primary: state.primary.is_some_and(|(_, primary)| primary == *id),
            signed: signed.is_some_and(|(note, _)| note.names(key)),
            size: if id.0 == me { Some(own) } else { state.heard.get(id).copied() },
            approves: reader
                .approved(epoch.number, *id)?
                .map(|it| it.to_string())
                .unwrap_or_default(),
        })
    };
    let block =
        |(block, hash, entries): (Block, quorate_ledger::tree::Hash, u64)| pb::LedgerBlock {
            number: block.number,
            hash: hash.0.to_vec().into(),
            previous: block.previous.0.to_vec().into(),
            member: block.replica.0,
            first: block.first,
            entries,
        };
    let (entries, bytes) = reader.usage()?;
    let mut replicas =
        epoch.roster.keys().iter().map(replica).collect::<Result<Vec<_>, Error>>()?;
    replicas.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(pb::LedgerDescription {
        origin: state.policy.origin().to_owned(),
        policy: state.policy.to_string(),
        checkpoint: signed.map(|it| it.0.to_string()).unwrap_or_default(),
        entries,
        bytes,
        epoch: epoch.number,
        view: state.primary.map_or(0, |(view, _)| view),
        quorum: epoch.roster.quorum() as u32,
        replicas,
        blocks: reader.last_blocks(BLOCKS)?.into_iter().map(block).collect(),
        member: me,
        problem: state.problem.clone().unwrap_or_default(),
    })
}

/// Writes the metrics of the ledgers whose rosters have this member.
pub fn write_metrics(page: &mut Page, service: &Service) {
    type Number = fn(&State) -> u64;
    let gauges: [(&str, &str, Number); 7] = [
        ("quorate_ledger_entries", "Entries in the newest signed checkpoint of a ledger.", |it| {
            it.reader().checkpoint().map_or(0, |signed| signed.1.size)
        }),
        ("quorate_ledger_epoch", "How often the roster of a ledger was changed.", |it| {
            it.policy.epoch().number
        }),
        (
            "quorate_ledger_view",
            "How often the primary of a ledger was changed in its epoch.",
            |it| it.primary.map_or(0, |(view, _)| view),
        ),
        ("quorate_ledger_replicas", "Replicas in the roster of a ledger.", |it| {
            it.policy.epoch().roster.keys().len() as u64
        }),
        ("quorate_ledger_quorum", "Replicas that a ledger needs for an append.", |it| {
            it.policy.epoch().roster.quorum() as u64
        }),
        (
            "quorate_ledger_replicas_heard",
            "Replicas of a ledger that this member hears, itself included.",
            |it| 1 + it.heard.len() as u64,
        ),
        (
            "quorate_ledger_stopped",
            "1 if this member's replica is damaged or lacks its key, 0 otherwise.",
            |it| it.problem.is_some().into(),
        ),
    ];
    let mut states = Vec::from_iter(service.host.ledgers().iter().map(|ledger| ledger.state()));
    states.retain(|state| super::is_in_roster(service, state));
    for (name, help, number) in gauges {
        page.metric(name, Kind::Gauge, help);
        for state in &states {
            let labels = [
                ("keyspace", state.policy.founding().name.as_str()),
                ("origin", state.policy.origin()),
            ];
            page.sample(name, &labels, number(state));
        }
    }
}
