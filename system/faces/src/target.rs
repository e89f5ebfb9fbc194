//! Finds who serves a gRPC call, by the kind of its keyspace.

use crate::data::Leaderless;
use quorate_member::errors::{eventual_keyspace, is_a_ledger};
use quorate_member::keyspace::{Destination, Keyspaces, Replica, unseen, visible, visible_ledger};
use quorate_member::service::Service;
use quorate_services::shards::{Whole, needs_one_shard};
use quorate_store::Keyspace;
use std::sync::Arc;
use tonic::Status;

/// Who serves a call.
pub enum Target {
    /// This member's replica of a strong keyspace or of one shard, or any replica at another member.
    Replica(Replica),
    /// This member's replica of an eventual or a causal keyspace.
    Leaderless(Box<Leaderless>),
    /// A sharded keyspace as a whole.
    Sharded(Whole),
}

impl Target {
    /// The id of the keyspace; `None` if another member serves the call.
    pub fn keyspace(&self) -> Option<u64> {
        match self {
            Target::Replica(Replica::Here(service)) => Some(service.host.group().0),
            Target::Replica(Replica::There(_)) => None,
            Target::Leaderless(data) => Some(data.id),
            Target::Sharded(whole) => Some(whole.id),
        }
    }
}

/// Finds who serves a call.
///
/// # Errors
/// The reason for which no member can serve the call.
pub async fn find(
    keyspaces: &Keyspaces,
    destination: Option<Destination>,
) -> Result<Target, Status> {
    let service = &keyspaces.default;
    let Some(Destination { name, known, is_forwarded, is_data, is_kv, has_own_keys }) = destination
    else {
        return Ok(Target::Replica(Replica::Here(service.clone())));
    };
    let text = String::from_utf8_lossy(name.as_bytes());
    let (whole, shard) = text.split_at(text.find(['#', '{']).unwrap_or(text.len()));
    let mut catalogue = service.view();
    if visible(service, &known, &catalogue, whole)?.is_none() {
        // This member may not have applied the creation or the permission yet.
        catalogue = service.linearizable().await?;
    }
    let keyspace = visible(service, &known, &catalogue, whole)?;
    if keyspace.is_none() && visible_ledger(service, &known, &catalogue, whole)?.is_some() {
        return Err(is_a_ledger(whole));
    }
    let mut keyspace = keyspace.ok_or_else(|| unseen(&catalogue, whole))?;
    if keyspace.is_sharded() && has_own_keys {
        return Err(Status::failed_precondition(format!(
            "quorate: keyspace {whole:?} has shards, and event streams, configuration and Redis need a keyspace without shards"
        )));
    }
    if keyspace.is_sharded() && shard.is_empty() {
        if !is_data && !is_kv {
            return Err(needs_one_shard(whole));
        }
        keyspaces.eventual_usage(catalogue.keyspaces(), keyspace.id).admit(keyspace)?;
        let whole = Whole { service: service.clone(), id: keyspace.id };
        return Ok(Target::Sharded(whole));
    }
    if !shard.is_empty() {
        let shard = &name.as_bytes()[whole.len()..];
        keyspace = named_shard(service, catalogue.keyspaces(), keyspace, shard).await?;
    }
    if keyspace.kind.is_leaderless() {
        if !is_data {
            return Err(eventual_keyspace(&text, keyspace.kind.name()));
        }
        if let Some(data) = Leaderless::new(service, keyspace) {
            keyspaces.eventual_usage(catalogue.keyspaces(), keyspace.id).admit(keyspace)?;
            return Ok(Target::Leaderless(Box::new(data)));
        }
    }
    keyspaces.replica(keyspace, &known, is_forwarded).map(Target::Replica)
}

/// The shard of a keyspace that `#NUMBER` or `{TAG}` names.
async fn named_shard<'a>(
    service: &Arc<Service>,
    catalogue: &'a quorate_store::Keyspaces,
    whole: &'a Keyspace,
    shard: &[u8],
) -> Result<&'a Keyspace, Status> {
    let (name, text) = (&whole.name, String::from_utf8_lossy(shard));
    if !whole.is_sharded() {
        return Err(Status::failed_precondition(format!(
            "quorate: keyspace {name:?} has no shards: leave {text:?} out of its name"
        )));
    }
    let index = match quorate_store::shard::tag(shard) {
        Some(tag) if tag == shard => {
            Some(Whole { service: service.clone(), id: whole.id }.shard_of(tag).await?)
        }
        _ => quorate_store::split_shard_name(&text).map(|(_, index)| index),
    };
    index.and_then(|index| catalogue.shards(whole).nth(index as usize)).ok_or_else(|| {
        let last = catalogue.shards(whole).count() - 1;
        Status::not_found(format!("quorate: keyspace {name:?} has no shard {text:?}: name a hash tag such as {{jobs}}, or a number from #0 to #{last}"))
    })
}
