//! `Config/Watch`: sends the newest values of an app whenever they change for one instance.

use super::{convert, read_at, records_of};
use quorate_base::mutant;
use quorate_config::{Entry, Snapshot};
use quorate_env::RandomHasher;
use quorate_host::View;
use quorate_member::access::leader_watch;
use quorate_member::access::standing::StreamAuthorization;
use quorate_member::follow::Follow;
use quorate_member::known::Known;
use quorate_member::outcome;
use quorate_member::service::Service;
use quorate_store::KeyRange;
use quorate_wire::native::v1::{ConfigGetResponse, ConfigWatchRequest};
use std::hash::BuildHasher as _;
use std::pin::Pin;
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tokio_stream::{Stream, StreamExt as _};
use tonic::metadata::MetadataValue;
use tonic::{Request, Status};

type Item = Result<ConfigGetResponse, Status>;

/// The responses of a watch.
pub type Responses = Pin<Box<dyn Stream<Item = Item> + Send>>;

/// Opens the stream for a caller that may read the app in `view`.
pub fn open(
    service: &Arc<Service>,
    mut request: Request<ConfigWatchRequest>,
    view: &View,
) -> Result<Responses, Status> {
    // A member without a leader learns of no changes. It ends the stream, so that the client moves to another member.
    request.metadata_mut().insert("hasleader", MetadataValue::from_static("true"));
    let led = leader_watch::while_led(service, request.metadata())?;
    let authorization = StreamAuthorization::of(Known::of(&request), &service.users(view));
    let counted = service.count_watcher()?;
    let (service, (sender, receiver)) = (service.clone(), mpsc::channel(1));
    quorate_env::spawn(async move {
        let _counted = counted;
        let ended = tokio::select! {
            biased;
            ended = send_changes(&service, request.get_ref(), authorization, &sender) => ended,
            () = sender.closed() => return,
        };
        if let Err(status) = ended {
            // The client may have gone away.
            let _ = sender.send(Err(status)).await;
        }
    });
    let responses = leader_watch::guard(ReceiverStream::new(receiver), led);
    Ok(Box::pin(responses.map(|item| item.map_err(|status| outcome::of_read(&status)))))
}

async fn send_changes(
    service: &Arc<Service>,
    ConfigWatchRequest { app, instance, reveal }: &ConfigWatchRequest,
    mut authorization: StreamAuthorization,
    sender: &mpsc::Sender<Item>,
) -> Result<(), Status> {
    let history = service.history().await?;
    // An idle watch keeps only a hash of the values that it has sent.
    let (hasher, mut sent) = (RandomHasher::default(), None);
    // The state is read after the channel has room. So a slow client gets the newest values, checked by its newest rights.
    while let Ok(slot) = sender.reserve().await {
        let revision = {
            let view = service.view();
            authorization.may_read(service, &view, (&records_of(app)).into())?;
            let mut snapshot = read_at(&view, app, |app| match app.newest() {
                0 => Ok(Snapshot::default()),
                newest => app.get(newest, instance, true),
            })?;
            let hash = Some(hasher.hash_one((snapshot.version == 0, &snapshot.entries)));
            if std::mem::replace(&mut sent, hash) != hash {
                snapshot.entries.iter_mut().filter(|_| !reveal).for_each(Entry::mask);
                slot.send(Ok(ConfigGetResponse { history, ..convert::snapshot(snapshot) }));
            }
            view.revision() + i64::from(mutant!(SERVICES_1142_WATCH_MISSES_A_CHANGE))
        };
        let head = KeyRange::single(quorate_config::head_key(app));
        Follow::after(service, [head], revision).next().await?;
    }
    Ok(())
}
