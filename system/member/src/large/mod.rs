//! Reserves memory for large responses before they are read from the store.
//!
//! A range is first read up to the size of a small response. If that is all, it is the response, at no further cost.
//! Otherwise its size is measured, where that needs no read ([`View::measure`](quorate_store::View::measure)), or
//! estimated from the sums in the state and the first pairs of the range. If the response turns out larger than the
//! estimate, it reserves the rest late, and later requests wait.
//!
//! A plain range, whose response is in the order of its keys, needs no more memory than
//! [`RESERVED_BYTES`], however large it is: it is read while its client takes it. Ranges in another
//! order or with filters, transactions, and calls of the JSON API are in memory as a whole.
//!
//! A range that must be read as a whole before the response begins is read in the
//! [background](quorate_env::Background). So is the number of keys at an older revision. The thread that serves the
//! client meanwhile serves its other clients. The number and size of the newest keys take reading some hundred
//! kilobytes at most, or the values at both ends of the range if these are larger.

pub mod buffered_response;
pub mod pinned;
pub mod range_stream;
pub mod response_chunks;
pub mod streamed_response;

use crate::budget::{Permit, SMALL_ANSWER};
use crate::errors::unreadable;
use crate::large::streamed_response::{
    MAX_KEPT_BYTES, RESERVED_BYTES, ResponseLength, Survey, Surveyed,
};
use crate::service::Service;
use quorate_host::View;
use quorate_store::{KeyRange, KeyValue, Range, RangeAnswer, SortOrder, Sum, Txn, TxnOp, UpTo};
use std::sync::Arc;
use tonic::Status;

/// An extension of requests whose caller converts the whole response. Streaming the response would hide from the
/// budget how much memory it takes.
#[derive(Clone, Copy, Debug)]
pub struct NeedsWhole;

/// The result of reading a range.
pub enum Found {
    /// The response is small.
    Small(RangeAnswer),
    /// The response is large and has reserved memory.
    Large(RangeAnswer, Option<Permit>),
    /// The response is too large for memory. It was measured, and [`of_view`](crate::large::streamed_response::of_view)
    /// streams it.
    Streamed(ResponseLength, Option<Permit>),
}

/// Memory that a pair takes besides its key and value.
const OVERHEAD: u64 = 64;

/// Reads of single keys in a transaction are weighed only if there are more than these, because weighing reads them
/// once more.
const UNWEIGHED_READS: u64 = 128;

fn bytes_of(pairs: &[KeyValue]) -> u64 {
    pairs.iter().map(|pair| (pair.key.len() + pair.value.len()) as u64 + OVERHEAD).sum()
}

/// Memory that pairs with this sum take.
fn in_memory(pairs: Sum) -> u64 {
    pairs.bytes.saturating_add(pairs.keys.saturating_mul(OVERHEAD))
}

/// Reads a range and reserves memory for it. `whole` asks for all of it in memory.
pub async fn range(
    service: &Service,
    view: &Arc<View>,
    ask: &Range,
    whole: bool,
) -> Result<Found, Status> {
    if ask.is_plain() && !whole && is_surely_large(view, ask) {
        return Box::pin(streamed(service, view, ask, RESERVED_BYTES)).await;
    }
    let counts = ask.count_only || ask.limit > 0;
    let tried = if counts && view.cost_of_count(&ask.range, ask.revision) > SMALL_ANSWER {
        let (view, ask) = (view.clone(), ask.clone());
        service.background.run(move || view.range_up_to(&ask, SMALL_ANSWER)).await
    } else {
        view.range_up_to(ask, SMALL_ANSWER)
    };
    let (pairs, bytes) = match tried.map_err(unreadable)? {
        UpTo::Whole(answer) => return Ok(Found::Small(answer)),
        UpTo::More { pairs, bytes } => (pairs, bytes),
    };
    let most = view.at_most(&ask.range);
    let each = bytes / pairs.max(1) + OVERHEAD;
    let all = if ask.keys_only { each.saturating_mul(most.keys) } else { in_memory(most) };
    // In another order all pairs are read before the limit applies.
    let limit = u64::try_from(ask.limit).ok().filter(|limit| *limit > 0);
    let limit = limit.filter(|_| ask.order == SortOrder::None);
    let guessed = limit.map_or(all, |limit| {
        let average = in_memory(most) / most.keys.max(1);
        all.min(limit.saturating_mul(each.max(average)))
    });
    if ask.is_plain() && !whole {
        return Box::pin(streamed(service, view, ask, guessed)).await;
    }
    let permit = Box::pin(service.budget.reserve(guessed)).await?;
    let (view, ask) = (view.clone(), ask.clone());
    let answer = service.background.run(move || view.range(&ask)).await.map_err(unreadable)?;
    let permit = service.budget.correct(permit, guessed, bytes_of(&answer.kvs));
    Ok(Found::Large(answer, permit))
}

/// Whether a response is certainly too large for memory. Reads no keys.
fn is_surely_large(view: &View, ask: &Range) -> bool {
    let newest = ask.revision <= 0 || ask.revision == view.revision();
    let all = newest && ask.limit <= 0 && !ask.keys_only;
    all && view.at_least(&ask.range).bytes > MAX_KEPT_BYTES
}

/// Measures a plain range. Its pairs are kept if they turn out to be few.
async fn streamed(
    service: &Service,
    view: &Arc<View>,
    ask: &Range,
    guessed: u64,
) -> Result<Found, Status> {
    let guessed = guessed.min(RESERVED_BYTES);
    let permit = service.budget.reserve(guessed).await?;
    let measure = view.measure(ask).map_err(unreadable)?;
    if let Some(measure) = measure.filter(|measure| measure.pairs.bytes > MAX_KEPT_BYTES) {
        let permit = service.budget.correct(permit, guessed, RESERVED_BYTES);
        return Ok(Found::Streamed(measure.into(), permit));
    }
    let read = measure.map_or_else(|| view.at_most(&ask.range), |measure| measure.pairs).bytes;
    let here = read.saturating_add(view.cost_of_count(&ask.range, ask.revision)) <= MAX_KEPT_BYTES;
    let mut survey = Survey::new(ask);
    let mut is_over = false;
    // A small range is read here, with turns for other tasks in between. In the background it could wait behind reads
    // of gigabytes.
    while here && !is_over && !survey.is_large() {
        is_over = survey.step(view).map_err(unreadable)?;
        tokio::task::yield_now().await;
    }
    let surveyed = if is_over {
        survey.result(view).map(Some)
    } else {
        // Dropped with this future: the survey ends when its client has gone.
        let asker = Arc::new(());
        let (view, waiting) = (view.clone(), Arc::downgrade(&asker));
        service.background.run(move || survey.finish(&view, &waiting)).await
    };
    match surveyed.map_err(unreadable)? {
        Some(Surveyed::Kept(answer)) => {
            let permit = service.budget.correct(permit, guessed, bytes_of(&answer.kvs));
            Ok(Found::Large(answer, permit))
        }
        Some(Surveyed::Measured(length)) => {
            service.surveys.count();
            let permit = service.budget.correct(permit, guessed, RESERVED_BYTES);
            Ok(Found::Streamed(length, permit))
        }
        None => Err(crate::errors::canceled()),
    }
}

/// The number of keys in a range at a revision, counted in the background if that may read much.
pub async fn count(service: &Service, view: &Arc<View>, ask: &Range) -> Result<i64, Status> {
    let ask = Range { count_only: true, ..ask.clone() };
    let answer = if view.cost_of_count(&ask.range, ask.revision) > SMALL_ANSWER {
        let view = view.clone();
        service.background.run(move || view.range(&ask)).await
    } else {
        view.range(&ask)
    };
    Ok(answer.map_err(unreadable)?.count)
}

/// How the pairs of a range are weighed: by an upper bound without reading, or exactly.
type Weigh = fn(&View, &KeyRange, i64) -> Result<u64, Status>;

fn at_most(view: &View, range: &KeyRange, _: i64) -> Result<u64, Status> {
    Ok(in_memory(view.at_most(range)))
}

fn exactly(view: &View, range: &KeyRange, limit: i64) -> Result<u64, Status> {
    let ask = Range { range: range.clone(), limit, ..Range::default() };
    let measure = view.measure(&ask).map_err(unreadable)?;
    measure.map_or_else(|| at_most(view, range, limit), |measure| Ok(in_memory(measure.pairs)))
}

/// Reserves memory for the pairs in the response of a transaction, nested ones included. Of the two branches, the
/// larger counts.
pub async fn reserve_for_txn(
    service: &Service,
    view: &Arc<View>,
    txn: &Txn,
) -> Result<Option<Permit>, Status> {
    let singles = single_reads(txn);
    let is_small = match singles <= UNWEIGHED_READS {
        true => {
            view.size().live <= SMALL_ANSWER || guess(view, txn, at_most, false)? <= SMALL_ANSWER
        }
        false => view.size().live.saturating_mul(singles) <= SMALL_ANSWER,
    };
    if is_small {
        return Ok(None);
    }
    // An answer may exceed the limit because the keyspace is large, but not because it repeats keys.
    let twice_all = in_memory(view.at_most(&KeyRange::all())).saturating_mul(2);
    let limit = service.limits.max_answer_bytes.max(twice_all);
    let txn = txn.clone();
    let checked = move |view: &View, weigh| guess(view, &txn, weigh, singles > UNWEIGHED_READS);
    let bytes = estimate(service, view, checked).await?;
    if bytes > limit {
        return Err(Status::resource_exhausted(format!(
            "quorate: the transaction reads keys repeatedly, and its answer would have {bytes} bytes, the limit is {limit}: read each key once, or raise --max-answer-bytes"
        )));
    }
    service.budget.reserve(bytes).await
}

/// The number of reads of single keys in both branches, nested ones included.
fn single_reads(txn: &Txn) -> u64 {
    let of = |op: &TxnOp| match op {
        TxnOp::Range(read) => u64::from(read.range.is_single()),
        TxnOp::Txn(inner) => single_reads(inner),
        TxnOp::Put(_) | TxnOp::Delete(_) => 0,
    };
    txn.success.iter().chain(&txn.failure).map(of).sum()
}

/// Reserves memory for the deleted pairs in the response of a delete.
pub async fn reserve_for_deleted(
    service: &Service,
    view: &Arc<View>,
    range: &KeyRange,
) -> Result<Option<Permit>, Status> {
    if view.size().live <= SMALL_ANSWER || pairs_in(view, range, 0, at_most)? <= SMALL_ANSWER {
        return Ok(None);
    }
    let range = range.clone();
    let bytes = estimate(service, view, move |view, weigh| pairs_in(view, &range, 0, weigh));
    service.budget.reserve(bytes.await?).await
}

/// An estimate with exact weights, computed in the background if that may read much.
async fn estimate(
    service: &Service,
    view: &Arc<View>,
    guess: impl Fn(&View, Weigh) -> Result<u64, Status> + Send + 'static,
) -> Result<u64, Status> {
    if guess(view, at_most)? <= RESERVED_BYTES {
        return guess(view, exactly);
    }
    let view = view.clone();
    service.background.run(move || guess(&view, exactly)).await
}

/// The memory for the pairs in the answer of a transaction. Reads of single keys count only with `weighs_singles`.
fn guess(view: &View, txn: &Txn, weigh: Weigh, weighs_singles: bool) -> Result<u64, Status> {
    let branch = |ops: &[TxnOp]| {
        ops.iter().try_fold(0u64, |sum, op| {
            let more = match op {
                TxnOp::Put(_) => 0,
                TxnOp::Delete(delete) if delete.prev_kv => pairs_in(view, &delete.range, 0, weigh)?,
                TxnOp::Delete(_) => 0,
                TxnOp::Range(range) if range.count_only => 0,
                TxnOp::Range(range) if weighs_singles && range.range.is_single() => {
                    // A revision that cannot be read fails later, with its own error.
                    view.range(range).map_or(0, |answer| bytes_of(&answer.kvs))
                }
                TxnOp::Range(range) => {
                    // In another order all pairs are read before the limit applies.
                    let limit = if range.is_plain() { range.limit } else { 0 };
                    pairs_in(view, &range.range, limit, weigh)?
                }
                TxnOp::Txn(inner) => guess(view, inner, weigh, weighs_singles)?,
            };
            Ok::<_, Status>(sum.saturating_add(more))
        })
    };
    Ok(branch(&txn.success)?.max(branch(&txn.failure)?))
}

/// Memory that the pairs of a range take.
fn pairs_in(view: &View, range: &KeyRange, limit: i64, weigh: Weigh) -> Result<u64, Status> {
    if range.is_single() { Ok(0) } else { weigh(&view.for_user(range), range, limit) }
}
