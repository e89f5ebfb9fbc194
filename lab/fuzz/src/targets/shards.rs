//! The target for calls to shards.

use bytes::Bytes;
use quorate_store::shard::{Codec, Part, Prepare, Query, Reply, Step, TransactionId};
use quorate_store::{Action, Applier, Command, KeyRange, MemEngine, OpId, Options, Put, TxnOp};

use crate::Target;

/// Steps and a query, which a shard then answers.
pub const SHARD_CALLS: Target = Target {
    name: "shard_calls",
    reads: "the steps of a log entry of a shard, and a query",
    words: &[],
    seeds,
    run: |input| {
        let input = Bytes::copy_from_slice(input);
        _ = Reply::decode(input.clone());
        let Some(calls) = <(Vec<Step>, Query)>::decode(input) else { return };
        assert_eq!(Codec::decode(calls.encode().into()).as_ref(), Some(&calls));
        let mut shard = Applier::open(MemEngine::new(), Options::default()).expect("empty");
        let command = Command::new(OpId::default(), Action::Shard(calls.0));
        shard.apply(1, 1, Some(&command)).expect("in memory");
        shard.publish().expect("in memory").view.query(&calls.1).expect("in memory");
        Applier::open(shard.into_engine(), Options::default()).expect("a shard reads its records");
    },
};

fn seeds() -> Vec<Vec<u8>> {
    use quorate_store::shard::{ShardSet, Share, Transfer};
    let (id, range) = (TransactionId::default(), KeyRange::all());
    let share = |number| Share { group: 0, serial: (1, number), chosen: vec![true] };
    let map = quorate_store::ShardMap::of(1).into();
    let writes = vec![TxnOp::Put(Put { key: "a".into(), ..Put::default() })];
    let part = Part { shards: ShardSet(1), writes, ..Part::default() };
    // The shard gets its map, and then commits a put.
    let steps = vec![
        Step::Prepare(Box::new(Prepare { moves: Some((0, range.clone())), ..Prepare::default() })),
        Step::Stage {
            id,
            serial: (1, 0),
            transfer: Box::new(Transfer { map, ..Transfer::default() }),
        },
        Step::Finish { id, share: Some(share(0)) },
        Step::Prepare(Box::new(Prepare { part: part.clone(), ..Prepare::default() })),
        Step::Decide { id, shares: vec![share(3)], operation: None },
        Step::Inquire { id },
    ];
    let queries = [
        Query::Status,
        Query::Validate { part, revision: 1 },
        Query::Peek { range: range.clone(), keys: 1, bytes: 1, lists_pinned: true },
        Query::Changes { range, epoch: 1, from: (0, 0) },
    ];
    queries.map(|query| (steps.clone(), query).encode()).into()
}
