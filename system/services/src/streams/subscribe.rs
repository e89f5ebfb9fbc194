//! Subscriptions. A subscription is a position: it reads the next page when its client has taken the last one.
//!
//! Stored and new events take the same way, so no event can be lost at the change from one to the other. A slow client costs one page.

use super::access::selected;
use super::convert::{self, refused};
use quorate_base::mutant;
use quorate_env::Instant;
use quorate_host::View;
use quorate_member::access::leader_watch;
use quorate_member::access::standing::StreamAuthorization;
use quorate_member::follow::Follow;
use quorate_member::known::Known;
use quorate_member::outcome::of_read;
use quorate_member::quota::usage::CountedWatcher;
use quorate_member::service::Service;
use quorate_store::KeyRange;
use quorate_streams::{Log, Read};
use quorate_wire::failure;
use quorate_wire::native::v1::{StreamSubscribeRequest, StreamSubscribeResponse};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tokio_stream::{Stream, StreamExt as _};
use tonic::metadata::MetadataValue;
use tonic::{Request, Status};

/// How often a subscription without events checks its rights, and reports that its position has moved.
const PROGRESS_EVERY: Duration = Duration::from_secs(2);

/// The responses of a subscription.
pub type Responses = Pin<Box<dyn Stream<Item = Result<StreamSubscribeResponse, Status>> + Send>>;

/// Opens a subscription.
pub async fn open(
    service: &Arc<Service>,
    mut request: Request<StreamSubscribeRequest>,
) -> Result<Responses, Status> {
    // A member without a leader gets no new events. It ends the subscription, so that the client goes to another member.
    request.metadata_mut().insert("hasleader", MetadataValue::from_static("true"));
    let ending = leader_watch::while_led(service, request.metadata())?;
    let known = Known::of(&request);
    let StreamSubscribeRequest { selection, after, skip_removed, history } = request.into_inner();
    let selection = convert::selection(selection);
    let rights = selected(&selection)?;
    let view = service.linearizable().await?;
    let mut subscription = Subscription {
        service: service.clone(),
        caller: StreamAuthorization::of(known, &service.users(&view)),
        rights,
        read: Read { selection, skip_removed, ..Read::default() },
        history: service.history().await?,
        reported: None,
        _counted: service.count_watcher()?,
    };
    subscription.check_rights(&view)?;
    if history != 0 && history != subscription.history {
        // Like a refusal for removed events, this one is a response in the stream.
        return Ok(Box::pin(tokio_stream::once(Err(convert::other_history(subscription.history)))));
    }
    let log = Log::recover(&view).map_err(refused)?;
    subscription.read.after = after
        .filter(|after| *after == 0 || !mutant!(SERVICES_1144_SUBSCRIPTION_RESUMES_AT_THE_END))
        .unwrap_or(log.head());
    log.check_position(subscription.read.after).map_err(refused)?;
    let (sender, receiver) = mpsc::channel(1);
    quorate_env::spawn(subscription.send_to(sender));
    let explain =
        |status| if failure::of_status(&status).is_some() { status } else { of_read(&status) };
    let responses = leader_watch::guard(ReceiverStream::new(receiver), ending);
    Ok(Box::pin(responses.map(move |response| response.map_err(explain))))
}

struct Subscription {
    service: Arc<Service>,
    caller: StreamAuthorization,
    /// The keys that the caller must be allowed to read.
    rights: Vec<KeyRange>,
    /// The read of the next page.
    read: Read,
    /// The history that the positions belong to.
    history: u64,
    /// The position and the time of the last response, if that response said that the subscription has caught up.
    reported: Option<(u64, Instant)>,
    _counted: CountedWatcher,
}

impl Subscription {
    async fn send_to(mut self, sender: mpsc::Sender<Result<StreamSubscribeResponse, Status>>) {
        while let Ok(permit) = sender.reserve().await {
            let response = tokio::select! {
                biased;
                response = self.next() => response,
                () = sender.closed() => return,
            };
            let has_failed = response.is_err();
            permit.send(response);
            if has_failed {
                return;
            }
        }
    }

    fn check_rights(&mut self, view: &View) -> Result<(), Status> {
        self.rights
            .iter()
            .try_for_each(|keys| self.caller.may_read(&self.service, view, keys.into()))
    }

    /// Waits until there is something to tell the client.
    async fn next(&mut self) -> Result<StreamSubscribeResponse, Status> {
        loop {
            let view = self.service.view();
            self.check_rights(&view)?;
            // The log is behind the subscription only if somebody has overwritten its head.
            let page = Log::recover(&view).and_then(|log| {
                log.check_position(self.read.after)?;
                log.read(&self.read)
            });
            let page = page.map_err(refused)?;
            let (position, revision) = (page.next, view.revision());
            self.read.after = position;
            drop(view);
            let is_due =
                |(last, at): (u64, Instant)| last < position && at.elapsed() >= PROGRESS_EVERY;
            if !page.records.is_empty() || page.more || self.reported.is_none_or(is_due) {
                self.reported = (!page.more).then(|| (position, Instant::now()));
                let records = page.records.into_iter().map(convert::record).collect();
                let (caught_up, history) = (!page.more, self.history);
                return Ok(StreamSubscribeResponse { records, position, caught_up, history });
            }
            let mut changes =
                Follow::after(&self.service, self.read.selection.watched_keys(), revision);
            if let Ok(Err(status)) = tokio::time::timeout(PROGRESS_EVERY, changes.next()).await {
                return Err(status);
            }
        }
    }
}
