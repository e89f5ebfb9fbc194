//! Runs the operations of a batch, in every kind of keyspace.
//!
//! The size of a value is unknown until it is read. So equal reads run once, only some reads run at the same time, and
//! those above the limit of an answer fail.

use prost::Message;
use quorate_member::load::measure;
use quorate_member::service::Service;
use quorate_member::{audit, errors};
use quorate_wire::native::v1::{self as pb, operation, operation_result::Kind};
use std::collections::BTreeMap;
use tokio::task::JoinSet;
use tonic::Status;

/// The most reads of a batch that run at the same time.
const READS_AT_ONCE: usize = 32;

/// The bytes that the reads of a batch have returned.
struct Total {
    bytes: u64,
    limit: u64,
}

impl Total {
    fn refusal(&self) -> Option<Kind> {
        let limit = (self.bytes > self.limit).then_some(self.limit)?;
        let status = Status::resource_exhausted(format!(
            "quorate: the reads of the batch return more than the limit of {limit} bytes: read fewer keys at once, or raise --max-answer-bytes"
        ));
        Some(Kind::Failure(quorate_wire::failure::of_code(&status, true)))
    }

    /// Counts the result of a read. Returns it if it fits.
    fn admit(&mut self, result: Kind) -> Kind {
        let Kind::Get(found) = &result else { return result };
        self.bytes += found.encoded_len() as u64;
        self.refusal().unwrap_or(result)
    }
}

/// Returns the result of each operation.
pub async fn run_all<W: Future<Output = Kind> + Send + 'static>(
    service: &Service,
    pb::DataBatchRequest { operations }: pb::DataBatchRequest,
    run: impl Fn(pb::Operation) -> W,
) -> Result<pb::DataBatchResponse, Status> {
    errors::check_count("operations", operations.len(), service.limits.max_txn_ops)?;
    let mut results = vec![pb::OperationResult::default(); operations.len()];
    let mut total = Total { bytes: 0, limit: service.limits.max_answer_bytes };
    // Dropped with this future: the operations end when their client has gone.
    let mut running = JoinSet::new();
    let start = |running: &mut JoinSet<_>, numbers: Vec<usize>, operation| {
        let work = run(operation);
        let work = async move { (numbers, measure::access_of(std::pin::pin!(work)).await) };
        quorate_env::spawn_in(running, audit::sharing_notes(work));
    };
    let mut reads = BTreeMap::new();
    for (number, operation) in operations.into_iter().enumerate() {
        if let Some(operation::Kind::Get(get)) = &operation.kind {
            reads.entry(get.encode_to_vec()).or_insert((Vec::new(), operation)).0.push(number);
        } else {
            start(&mut running, vec![number], operation);
        }
    }
    loop {
        while total.refusal().is_none()
            && running.len() < READS_AT_ONCE
            && let Some((_, (numbers, operation))) = reads.pop_first()
        {
            start(&mut running, numbers, operation);
        }
        let Some(ended) = running.join_next().await else { break };
        let (numbers, (kind, access)) =
            ended.map_err(|error| Status::internal(error.to_string()))?;
        access.into_iter().for_each(measure::Access::note);
        if let Kind::Failure(failure) = &kind {
            audit::note_failure(&Status::new(failure.code.into(), &failure.message));
        }
        for number in numbers {
            results[number].kind = Some(total.admit(kind.clone()));
        }
    }
    for number in reads.into_values().flat_map(|(numbers, _)| numbers) {
        results[number].kind = total.refusal();
    }
    Ok(pb::DataBatchResponse { results })
}
