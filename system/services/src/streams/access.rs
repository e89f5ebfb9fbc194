//! Checks the rights of a caller on streams, sources and groups, and notes them for the audit log.

use super::convert::refused;
use quorate_host::View;
use quorate_member::audit;
use quorate_member::errors::not_applied;
use quorate_member::known::Known;
use quorate_member::service::Service;
use quorate_store::touch::Right;
use quorate_store::{Caller, Draft, Fence, KeyRange};
use quorate_streams::{Append, Selection, check_name, keys};
use std::collections::BTreeSet;
use std::sync::Arc;
use tonic::{Request, Status};

/// The caller of one request.
pub struct Access<'a> {
    pub service: &'a Arc<Service>,
    pub known: Known,
    /// The fencing tokens that the caller has sent.
    pub fences: Vec<Fence>,
}

/// The key that stands for a stream in permissions.
pub fn stream(name: &str) -> Result<KeyRange, Status> {
    check_name("stream name", name).map_err(refused)?;
    Ok(KeyRange::single(keys::stream_access(name)))
}

/// The keys that a reader of a selection needs a permission for: those of its streams, or of all streams if it names none.
pub fn selected(selection: &Selection) -> Result<Vec<KeyRange>, Status> {
    selection.check().map_err(refused)?;
    match selection.streams.is_empty() {
        true => Ok(vec![KeyRange::prefix(keys::stream_access(""))]),
        false => selection.streams.iter().map(|name| stream(name)).collect(),
    }
}

impl<'a> Access<'a> {
    /// Splits a request into its caller and its message.
    pub fn of<T>(service: &'a Arc<Service>, request: Request<T>) -> Result<(Self, T), Status> {
        let (known, fences) = (Known::of(&request), service.caller(&request)?.fences);
        Ok((Access { service, known, fences }, request.into_inner()))
    }

    /// A view that has every change of rights that was acknowledged before the call. Without authentication, any view will do: the store
    /// refuses the commit if authentication has been turned on meanwhile.
    pub async fn view_of_rights(&self) -> Result<Arc<View>, Status> {
        let view = self.service.view();
        match view.auth().enabled() {
            true => self.service.linearizable().await.map_err(not_applied),
            false => Ok(view),
        }
    }

    pub fn may_read(&self, view: &View, keys: &KeyRange) -> Result<(), Status> {
        self.service.may_read(&self.known, view, keys.into())
    }

    pub fn may_write(&self, view: &View, keys: &KeyRange) -> Result<(), Status> {
        audit::note_span(keys.into(), Right::Write);
        self.service.may_write(&self.known, view, keys.into())
    }

    pub fn may_select(&self, view: &View, selection: &Selection) -> Result<(), Status> {
        selected(selection)?.iter().try_for_each(|keys| self.may_read(view, keys))
    }

    /// An append writes its streams and its source. It reads the streams of its expectations and its condition.
    pub fn may_append(&self, view: &View, append: &Append) -> Result<(), Status> {
        let streams: BTreeSet<_> = append.events.iter().map(|event| &event.stream).collect();
        let source = append.tracking.iter().map(|tracking| keys::source_access(&tracking.source));
        for key in streams.into_iter().map(|name| keys::stream_access(name)).chain(source) {
            self.may_write(view, &KeyRange::single(key))?;
        }
        for (name, _) in &append.expected {
            self.may_read(view, &stream(name)?)?;
        }
        append.condition.iter().try_for_each(|it| self.may_select(view, &it.selection))
    }

    /// Runs [`Service::transact`] in the member's name. `change` must check the caller's rights. Its view is at least as new as the draft.
    pub async fn transact<T>(
        &self,
        mut change: impl FnMut(&View, &mut Draft<'_>) -> Result<T, Status>,
    ) -> Result<T, Status> {
        let caller = Caller { fences: self.fences.clone(), ..self.service.host.myself() };
        let done = self.service.transact(&caller, |draft| change(&self.service.view(), draft));
        Ok(done.await?.0)
    }
}
