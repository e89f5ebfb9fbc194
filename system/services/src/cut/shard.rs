//! The keys of a shard at a cut. A transaction that has committed in its home shard may still be an intent in the others, so a scan applies such intents.

use super::{Reader, Source, client};
use bytes::Bytes;
use quorate_host::View;
use quorate_member::errors;
use quorate_member::known::FORWARDED;
use quorate_member::known::Known;
use quorate_store::shard::{Codec, Decision, Intent, TransactionId};
use quorate_store::{KeyRange, KeyValue, Range, TxnOp};
use quorate_wire::native::v1 as pb;
use std::collections::{BTreeMap, BTreeSet};
use tonic::{Request, Status};

/// The writes of committed transactions that a shard has not applied yet.
#[derive(Default)]
pub struct Unfinished {
    /// The keys that these transactions put. The items have no versions.
    pub puts: BTreeMap<Bytes, pb::Item>,
    deletes: Vec<KeyRange>,
}

impl Unfinished {
    /// Asks the home shards about the intents in the view of a group. `request` is the scan, whose caller is passed on.
    pub async fn of(
        reader: &Reader,
        view: &View,
        request: &Request<pb::CutScanRequest>,
    ) -> Result<Unfinished, Status> {
        let pb::CutScanRequest { cut, keyspace: group, .. } = *request.get_ref();
        let mut unfinished = Unfinished::default();
        // Committed intents hold their locks, so no two of them write the same key.
        for home in view.intents().map(|intent| intent.holder.home).collect::<BTreeSet<_>>() {
            let intents: Vec<&Intent> =
                view.intents().filter(|it| it.holder.home == home).collect();
            let transactions = intents.iter().map(|it| it.holder.id.encode().into()).collect();
            let question = pb::CutDecisionsRequest { cut, keyspace: home, transactions };
            let (metadata, extensions) = (request.metadata().clone(), request.extensions().clone());
            let mut question = Request::from_parts(metadata, extensions, question);
            // The scan may have been forwarded already, but this is a new call.
            question.metadata_mut().remove(FORWARDED);
            for (intent, decision) in
                intents.iter().zip(decisions(reader, question).await?.decisions)
            {
                let decision = Option::<Decision>::decode(decision);
                let decision =
                    decision.ok_or_else(|| Status::internal("a decision cannot be read"))?;
                if let Some(Decision::Committed(shares, _)) = decision
                    && let Some(share) = intent.share(group, &shares)
                {
                    intent
                        .changes(share)
                        .into_iter()
                        .try_for_each(|it| unfinished.add(view, it))?;
                }
            }
        }
        Ok(unfinished)
    }

    fn add(&mut self, view: &View, write: TxnOp) -> Result<(), Status> {
        match write {
            TxnOp::Put(put) => {
                let (key, value) = (put.key.clone(), put.value);
                let mut item = pb::Item { key, value, ..pb::Item::default() };
                if put.ignore_value || put.ignore_lease {
                    let range =
                        Range { range: KeyRange::single(put.key.clone()), ..Range::default() };
                    let old = view.range(&range).map_err(errors::unreadable)?.kvs.pop();
                    let KeyValue { value, lease, .. } = old.unwrap_or_default();
                    item.value = if put.ignore_value { value } else { item.value };
                    item.lease = if put.ignore_lease { lease } else { 0 };
                }
                self.puts.insert(put.key, item);
            }
            TxnOp::Delete(delete) => {
                self.puts.retain(|key, _| !delete.range.contains(key));
                self.deletes.push(delete.range);
            }
            TxnOp::Range(_) | TxnOp::Txn(_) => {}
        }
        Ok(())
    }

    /// True if the stored value of a key is replaced or deleted.
    pub fn hides(&self, key: &Bytes) -> bool {
        self.puts.contains_key(key) || self.deletes.iter().any(|range| range.contains(key))
    }
}

/// Answers `Cut/Decisions`.
pub async fn decisions(
    reader: &Reader,
    request: Request<pb::CutDecisionsRequest>,
) -> Result<pb::CutDecisionsResponse, Status> {
    let pb::CutDecisionsRequest { cut, keyspace: id, transactions } = request.get_ref();
    let (service, keyspace) = (&reader.service, reader.keyspace(*id).await);
    if !service.may_enter(&Known::of(&request), &service.view(), reader.owner_of_rights(*id))? {
        return Err(Status::permission_denied("etcdserver: permission denied"));
    }
    let keyspace = keyspace?;
    let Source::Here(view) = reader.source(&keyspace, *cut).await? else {
        let call = |keeper, request| async move { client(keeper).decisions(request).await };
        return reader.forward(&keyspace, &request, call).await;
    };
    let decision = |id: &Bytes| {
        Some(view.decision(TransactionId::decode(id.clone())?).cloned().encode().into())
    };
    let decisions = transactions.iter().map(decision).collect::<Option<_>>();
    let malformed = || Status::invalid_argument("quorate: the id of a transaction cannot be read");
    Ok(pb::CutDecisionsResponse { decisions: decisions.ok_or_else(malformed)? })
}
