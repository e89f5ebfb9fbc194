//! `Data/History`: the earlier versions of one key, in pages.

use super::convert::{checked_key, item, revision};
use super::served::{CallSession, Shown};
use quorate_member::convert::key_value;
use quorate_member::errors::unreadable;
use quorate_member::known::Known;
use quorate_member::service::Service;
use quorate_store::touch::Span;
use quorate_store::{Event, KeyHistory};
use quorate_wire::native::v1::{Change, DataHistoryRequest, DataHistoryResponse, Level};
use tonic::Status;

/// The most changes of a page.
const PAGE_CHANGES: u32 = 1_000;
/// A page ends when its keys or its values have this many bytes.
const PAGE_BYTES: usize = 1 << 20;

/// Reads a page.
pub async fn read(
    service: &Service,
    known: &Known,
    session: &CallSession,
    request: DataHistoryRequest,
) -> Result<DataHistoryResponse, Status> {
    let DataHistoryRequest { key, limit, before, mut level, max_staleness_ms } = request;
    let key = checked_key(key)?;
    if limit > PAGE_CHANGES {
        return Err(Status::invalid_argument(format!(
            "quorate: the limit is {limit}, and a page has {PAGE_CHANGES} changes at most: read further pages with \"before\""
        )));
    }
    let before = if before.is_empty() { None } else { Some(revision("version", &before)?) };
    if before.is_some_and(|before| service.view().revision() < before - 1) {
        // Another member gave the last page. The changes right before it must not be missing.
        level = Level::Linearizable.into();
    }
    let shown = Shown::new(service, session, level, max_staleness_ms).await?;
    service.may_read(known, &shown.view, Span::key(&key))?;
    service.host.stats().ranges.count();
    let limit = if limit == 0 { PAGE_CHANGES } else { limit } as usize;
    let limit = limit.min(PAGE_BYTES / key.len());
    let page = shown.view.key_history(&key, before.unwrap_or(i64::MAX), limit, PAGE_BYTES);
    let KeyHistory { changes, more, is_cut } = page.map_err(|error| unreadable(error.into()))?;
    let text = |revision: Option<i64>| revision.map(|it| it.to_string()).unwrap_or_default();
    let change =
        |Event { delete, kv, .. }| Change { item: Some(item(key_value(kv))), deleted: delete };
    Ok(DataHistoryResponse {
        served: Some(shown.served()),
        next: text(changes.last().filter(|_| more).map(|last| last.kv.mod_revision)),
        compacted: text(Some(shown.view.compacted()).filter(|compacted| *compacted > 0 && !more)),
        cut: is_cut,
        changes: changes.into_iter().map(change).collect(),
    })
}
