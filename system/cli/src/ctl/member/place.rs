//! `member place` and `member drain`: where a member is, and moving its keyspaces to others.

use clap::Args;
use quorate_client::Client;
use quorate_client::native::{
    KeyspaceListRequest, MemberPlace, PlacementListRequest, PlacementSetRequest,
};
use serde_json::json;
use std::time::{Duration, Instant};

use super::super::failure::{ERROR, Failure};
use super::super::global::Global;
use super::super::output::{Format, Output};
use crate::sim::progress::Line;

/// Time between two questions about a draining member.
const POLL: Duration = Duration::from_millis(250);

/// After this time without progress or without an answer, the operator hears of it.
const PATIENCE: Duration = Duration::from_secs(15);

/// Arguments of `member place`.
#[derive(Debug, Args)]
#[command(
    after_help = "Keyspaces move by themselves: their replicas lie in as many different zones as there are, and a member
with the weight 2 keeps twice as many keyspaces as one with the weight 1. A member with the weight 0 keeps none.

A member that is started with --zone or --weight publishes them again at each start.

Example:
  quorate member place n3 --zone eu-1 --weight 2"
)]
pub struct Place {
    /// The member's id or name
    member: String,
    /// What fails together with the member, such as a rack or a data centre; '' for none
    #[arg(long)]
    zone: Option<String>,
    /// How many keyspaces it keeps in proportion to others, from 0 to 100
    #[arg(long)]
    weight: Option<u32>,
}

/// Arguments of `member drain`.
#[derive(Debug, Args)]
#[command(
    after_help = "The member keeps its vote and the default keyspace, and answers calls as before. Remove it with
`quorate member remove` when no keyspace is left on it. If this command is interrupted, the keyspaces move on.

Example:
  quorate member drain n3
  quorate member drain n3 --undo"
)]
pub struct Drain {
    /// The member's id or name
    member: String,
    /// Let the member take keyspaces again
    #[arg(long)]
    undo: bool,
}

pub async fn place(arguments: &Place, global: &Global) -> Result<(), Failure> {
    let Place { member, zone, weight } = arguments;
    if zone.is_none() && weight.is_none() {
        return Err(Failure::arguments("name what to change: --zone, --weight or both"));
    }
    let (mut output, client) = (global.output()?, global.client()?);
    let member = find(&client, member).await?.member;
    let request =
        PlacementSetRequest { member, zone: zone.clone(), weight: *weight, draining: None };
    let place = client.placement_set(request).await?.member.unwrap_or_default();
    let zone = match place.zone.as_str() {
        "" => "no zone".to_owned(),
        zone => format!("zone {zone}"),
    };
    let done = format!("member {} is in {zone} and has the weight {}", name(&place), place.weight);
    print(&mut output, &place, &done)
}

pub async fn drain(arguments: &Drain, global: &Global) -> Result<(), Failure> {
    let (mut output, client) = (global.output()?, global.client()?);
    let member = find(&client, &arguments.member).await?.member;
    let draining = Some(!arguments.undo);
    let request = PlacementSetRequest { member, draining, ..PlacementSetRequest::default() };
    let place = client.placement_set(request).await?.member.unwrap_or_default();
    if arguments.undo {
        let done = format!("member {} takes keyspaces again", name(&place));
        return print(&mut output, &place, &done);
    }
    let (place, moved) = until_empty(&client, place).await?;
    let mut done =
        format!("moved {}: member {} keeps none of them", keyspaces(moved), name(&place));
    let all = client.keyspace_list(KeyspaceListRequest {}).await.unwrap_or_default().keyspaces;
    for ledger in
        all.iter().filter(|it| it.is_ledger() && it.replicas.iter().any(|it| it.member == member))
    {
        done += &format!(
            "\nIt is still a replica of the ledger {}: replace it with quorate ledger approve",
            ledger.name
        );
    }
    print(&mut output, &place, &done)
}

/// Waits until no keyspace needs the member. Returns its place then, and the number of keyspaces that have moved.
async fn until_empty(
    client: &Client,
    mut place: MemberPlace,
) -> Result<(MemberPlace, u32), Failure> {
    let line = Line::new();
    let (mut total, mut left) = (0, u32::MAX);
    let (mut changed, mut answered) = (Instant::now(), Instant::now());
    loop {
        total = total.max(place.keyspaces);
        if place.keyspaces < left {
            (left, changed) = (place.keyspaces, Instant::now());
            let words = format!("moved {} of {}", total - left, keyspaces(total));
            if line.is_hidden() { line.above_err(&words) } else { line.say(words) }
        }
        if place.keyspaces == 0 {
            return Ok((place, total));
        }
        if place.keyspaces == place.must_stay {
            return Err(Failure::new(ERROR, stuck(&place)));
        }
        if changed.elapsed() > PATIENCE {
            changed = Instant::now();
            line.above_err("no keyspace has moved for a while: see quorate endpoint health --cluster for members that are down");
        }
        tokio::time::sleep(POLL).await;
        match places(client).await {
            Ok(places) => {
                answered = Instant::now();
                let gone = || Failure::new(ERROR, "the member was removed from the cluster");
                let found = places.into_iter().find(|other| other.member == place.member);
                place = found.ok_or_else(gone)?;
            }
            Err(failure) if answered.elapsed() > PATIENCE => return Err(failure),
            // A leader may just be elected.
            Err(_) => {}
        }
    }
}

fn keyspaces(count: u32) -> String {
    if count == 1 { "1 keyspace".to_owned() } else { format!("{count} keyspaces") }
}

fn stuck(place: &MemberPlace) -> String {
    format!(
        "member {} must keep {}. Each has more replicas than there are other members that take \
         keyspaces: add a member, or lower the number of replicas (quorate keyspace alter NAME --replicas N). The member goes on draining \
         until quorate member drain {} --undo",
        name(place),
        keyspaces(place.must_stay),
        name(place)
    )
}

async fn places(client: &Client) -> Result<Vec<MemberPlace>, Failure> {
    Ok(client.placement_list(PlacementListRequest { linearizable: true }).await?.members)
}

/// Finds a member by its id or its name.
async fn find(client: &Client, wanted: &str) -> Result<MemberPlace, Failure> {
    let places = places(client).await?;
    let id = u64::from_str_radix(wanted, 16).ok();
    let by_id = places.iter().position(|place| Some(place.member) == id);
    let named: Vec<usize> = (0..places.len()).filter(|at| places[*at].name == wanted).collect();
    let found = match (by_id, named.as_slice()) {
        (Some(at), _) => at,
        (None, [at]) => *at,
        (None, []) => {
            let mut all: Vec<String> = places.iter().map(name).collect();
            all.sort();
            let all = all.join(", ");
            return Err(Failure::new(ERROR, format!("there is no member {wanted:?}, only {all}")));
        }
        (None, several) => {
            let ids: Vec<String> =
                several.iter().map(|at| format!("{:x}", places[*at].member)).collect();
            let ids = ids.join(", ");
            return Err(Failure::new(
                ERROR,
                format!("several members are called {wanted:?}: name one of {ids}"),
            ));
        }
    };
    Ok(places[found].clone())
}

/// The name of a member, or its id as long as it has none.
fn name(place: &MemberPlace) -> String {
    if place.name.is_empty() { format!("{:x}", place.member) } else { place.name.clone() }
}

fn print(output: &mut Output, place: &MemberPlace, done: &str) -> Result<(), Failure> {
    match output.format {
        Format::Simple => output.line(done),
        Format::Json => {
            let MemberPlace { member, name, zone, weight, draining, keyspaces, must_stay } = place;
            let member = format!("{member:x}");
            let place = json!({
                "member": member, "name": name, "zone": zone, "weight": weight, "draining": draining,
                "keyspaces": keyspaces, "mustStay": must_stay,
            });
            output.line(place.to_string());
        }
        Format::Protobuf => output.message(place),
        Format::Fields | Format::Table => return Err(output.unsupported()),
    }
    output.flush()
}
