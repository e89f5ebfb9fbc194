//! `ring`: which members have a key, and where keyspaces would be if members joined or left.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt as _;

use clap::{Args, Subcommand};
use quorate_client::Client;
use quorate_client::native::{
    KeyspaceDescribeRequest, KeyspaceInfo, KeyspaceListRequest, PlacementListRequest,
};
use quorate_node::placement::Placement;
use quorate_ring::{Assignment, NodeId, PARTITIONS, hashed, partition};
use quorate_store::{DEFAULT_KEYSPACE, Keyspace, KeyspaceKind, MAX_WEIGHT, MemberPlace};

use super::failure::{ERROR, Failure};
use super::global::Global;
use super::json::{self, Object};
use super::output::{Format, Output};

/// The commands below `ring`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Shows which members have a key
    #[command(
        after_help = "A strong or causal keyspace has every key on all its members. An eventual keyspace divides its keys into 256 hash partitions, each with members of its own.

Example:
  quorate ring show cart/7 visits --keyspace carts"
    )]
    Show {
        /// The keys
        #[arg(value_name = "KEY", required = true)]
        keys: Vec<OsString>,
    },
    /// Shows where keyspaces would be if members joined or left, and changes nothing
    WhatIf(WhatIf),
}

/// Arguments of `ring what-if`.
#[derive(Debug, Args)]
#[command(
    after_help = "The place of a new member on the ring depends on the id that it gets when it is added. So it will take about as many keyspaces as
shown, and maybe others.

Examples:
  quorate ring what-if --add n4
  quorate ring what-if --add n4,n5 --zone eu-2 --weight 2
  quorate ring what-if --remove n1"
)]
pub struct WhatIf {
    /// Members that join
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    add: Vec<String>,
    /// Members that leave
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    remove: Vec<String>,
    /// The zone of the members that join
    #[arg(long, default_value = "", hide_default_value = true)]
    zone: String,
    /// The weight of the members that join
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(0..=i64::from(MAX_WEIGHT)))]
    weight: u32,
}

pub async fn run(command: Command, global: &Global) -> Result<(), Failure> {
    let (mut output, client) = (global.output()?, global.client_of_cluster()?);
    match command {
        Command::Show { keys } => {
            let name = global.keyspace()?.unwrap_or(DEFAULT_KEYSPACE).to_owned();
            show(&mut output, &client, name, keys).await?;
        }
        Command::WhatIf(change) => what_if(&mut output, &client, &change).await?,
    }
    output.flush()
}

async fn show(
    output: &mut Output,
    client: &Client,
    name: String,
    keys: Vec<OsString>,
) -> Result<(), Failure> {
    let answer = client.keyspace_describe(KeyspaceDescribeRequest { name }).await?;
    let keyspace = answer.keyspace.unwrap_or_default();
    let keys = keys.into_iter().map(OsString::into_vec);
    let keys = keys.map(|key| (owners(&keyspace, partition(&hashed(&key))), key));
    match output.format {
        Format::Simple => {
            for (members, key) in keys {
                output.line([&key[..], b"  ", members.join(" ").as_bytes()].concat());
            }
        }
        Format::Json => {
            let key = |(members, key): (Vec<String>, Vec<u8>)| {
                let object = Object::new().some_bytes("key", &key);
                object.raw("members", &names(&members)).end()
            };
            output.line(Object::new().raw("keys", &json::list(keys.map(key))).end());
        }
        Format::Fields | Format::Protobuf | Format::Table => return Err(output.unsupported()),
    }
    Ok(())
}

/// The names of the members that have the keys of a partition, sorted.
pub fn owners(keyspace: &KeyspaceInfo, partition: u8) -> Vec<String> {
    let have_all = keyspace.replicas.iter().all(|replica| replica.partitions.is_empty());
    let owners =
        keyspace.replicas.iter().filter(|it| have_all || it.partitions.contains(&partition.into()));
    let mut names: Vec<_> = owners.map(|replica| replica.name.clone()).collect();
    names.sort();
    names
}

/// Where a keyspace is, and where it would be.
struct Forecast {
    name: String,
    now: Vec<String>,
    then: Vec<String>,
    /// The part of all copies of keys that would go to another member, in percent.
    copied: usize,
}

impl Forecast {
    fn of(
        keyspace: &KeyspaceInfo,
        placement: &Placement,
        names: &BTreeMap<u64, String>,
    ) -> Forecast {
        let (name, replicas) =
            (keyspace.name.clone(), keyspace.settings.unwrap_or_default().replicas.max(1) as usize);
        let kind = KeyspaceKind::from(keyspace.kind());
        let next = match kind.is_leaderless() && !kind.keeps_causal_order() {
            true => placement.assignment(&name, replicas),
            false => {
                let (voters, up) =
                    (placement.owners(&name, replicas), names.keys().copied().collect());
                let settings = keyspace.settings.unwrap_or_default().into();
                let new = Keyspace { name: name.clone(), settings, ..Keyspace::default() };
                let read_replicas = placement.read_replicas(&new, &voters, &up);
                Assignment::everywhere(voters.into_iter().chain(read_replicas).map(NodeId))
            }
        };
        let joining = |partition| {
            let current = owners(keyspace, partition);
            next.owners(partition).iter().filter(|node| !current.contains(&names[&node.0])).count()
        };
        let copied = (100 * (0..=u8::MAX).map(joining).sum::<usize>())
            .div_ceil(PARTITIONS * next.copies().max(1));
        let then: BTreeSet<_> = next.nodes().iter().map(|node| names[&node.0].clone()).collect();
        Forecast { name, now: members(keyspace), then: then.into_iter().collect(), copied }
    }
}

/// The names of the members that keep a keyspace, in their order.
fn members(keyspace: &KeyspaceInfo) -> Vec<String> {
    let mut names: Vec<_> = keyspace.replicas.iter().map(|replica| replica.name.clone()).collect();
    names.sort();
    names
}

fn names(names: &[String]) -> String {
    json::list(names.iter().map(|name| json::string(name)))
}

async fn what_if(output: &mut Output, client: &Client, change: &WhatIf) -> Result<(), Failure> {
    if change.add.is_empty() && change.remove.is_empty() {
        return Err(Failure::arguments("name members that join or leave: --add, --remove"));
    }
    let known = client.placement_list(PlacementListRequest { linearizable: true }).await?.members;
    let known = known.into_iter().filter(|member| !member.name.is_empty()).map(|member| {
        let place =
            MemberPlace { zone: member.zone, weight: member.weight, draining: member.draining };
        (member.name, (member.member, place))
    });
    let (placement, names) = changed(known.collect(), change)?;
    let keyspaces =
        super::shards::groups(&client.keyspace_list(KeyspaceListRequest {}).await?.keyspaces);
    let rows = keyspaces.iter().filter(|keyspace| keyspace.id != 0 && !keyspace.is_ledger());
    let rows: Vec<_> = rows.map(|keyspace| Forecast::of(keyspace, &placement, &names)).collect();
    match output.format {
        Format::Simple => {
            let changing = rows.iter().filter(|row| row.now != row.then).count();
            let total = format!("{changing} of {} keyspaces would change", rows.len());
            let cells = rows.into_iter().map(|Forecast { name, now, then, copied }| {
                let then = if now == then { "the same".to_owned() } else { then.join(" ") };
                vec![name, now.join(" "), then, format!("{copied} %")]
            });
            output
                .line(crate::columns::table(&["NAME", "NOW", "THEN", "TO COPY"], cells).trim_end());
            output.line(total);
        }
        Format::Json => {
            let row = |Forecast { name, now, then, copied }: &Forecast| {
                let object = Object::new().string("name", name).raw("now", &self::names(now));
                object
                    .raw("then", &self::names(then))
                    .raw("percent_to_copy", &copied.to_string())
                    .end()
            };
            output.line(Object::new().raw("keyspaces", &json::list(rows.iter().map(row))).end());
        }
        Format::Fields | Format::Protobuf | Format::Table => return Err(output.unsupported()),
    }
    Ok(())
}

/// The placement after a change, and the names of its members by their ids.
fn changed(
    mut known: BTreeMap<String, (u64, MemberPlace)>,
    change: &WhatIf,
) -> Result<(Placement, BTreeMap<u64, String>), Failure> {
    for name in &change.remove {
        if known.remove(name).is_none() {
            let all: BTreeSet<_> = known.into_keys().collect();
            let all = all.into_iter().collect::<Vec<_>>().join(", ");
            return Err(Failure::new(ERROR, format!("there is no member {name:?}, only {all}")));
        }
    }
    for name in &change.add {
        let (zone, weight) = (change.zone.clone(), change.weight);
        let place = MemberPlace { zone, weight, draining: false };
        // Any id serves, if it is always the same for this name: FNV-1a.
        let id = name.bytes().fold(0xcbf2_9ce4_8422_2325, |hash: u64, byte| {
            (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
        });
        if known.insert(name.clone(), (id, place)).is_some() {
            return Err(Failure::new(ERROR, format!("there is a member {name:?} already")));
        }
    }
    if known.is_empty() {
        return Err(Failure::new(ERROR, "no member would be left: remove fewer, or add one"));
    }
    let names = known.iter().map(|(name, (id, _))| (*id, name.clone())).collect();
    Ok((Placement::new(known.into_values().collect()), names))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cluster() -> BTreeMap<String, (u64, MemberPlace)> {
        (1..=3).map(|id| (format!("n{id}"), (id, MemberPlace::default()))).collect()
    }

    fn change(add: &[&str], remove: &[&str]) -> WhatIf {
        let [add, remove] = [add, remove].map(|names| names.iter().map(|&it| it.into()).collect());
        WhatIf { add, remove, zone: String::new(), weight: 1 }
    }

    #[test]
    fn a_new_member_takes_its_share_and_a_removed_one_keeps_nothing() {
        let keyspaces: Vec<String> = (0..300).map(|number| format!("k{number}")).collect();
        let owned = |change: &WhatIf, name: &str| {
            let (placement, names) = changed(cluster(), change).expect("possible");
            let owns = |keyspace: &&String| {
                placement.owners(keyspace, 1).iter().any(|id| names[id] == name)
            };
            keyspaces.iter().filter(owns).count()
        };
        let share = owned(&change(&["n4"], &[]), "n4");
        assert!((40..=110).contains(&share), "a quarter of 300, and not {share}");
        assert_eq!(owned(&change(&[], &["n1"]), "n1"), 0);
        for wrong in [change(&["n1"], &[]), change(&[], &["n9"]), change(&[], &["n1", "n2", "n3"])]
        {
            assert_eq!(changed(cluster(), &wrong).expect_err("impossible").code, ERROR);
        }
    }
}
