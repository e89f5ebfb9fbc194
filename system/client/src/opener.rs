//! Opens streams: at one endpoint after the other, and again when a connection broke.

use std::fmt;
use std::pin::Pin;

use tonic::Code;

use crate::call::Attempts;
use crate::picker::Slot;
use crate::{Client, Error, MAX_ATTEMPTS};

/// A request that a member answers with a stream.
pub(crate) trait Opens: Clone + Send + Sync + 'static {
    /// The open stream.
    type Stream: Send + 'static;

    /// Sends the request to one endpoint.
    fn open_at(
        &self,
        client: &Client,
        slot: &Slot,
    ) -> impl Future<Output = Result<Self::Stream, Error>> + Send;
}

/// Opens the streams of one request, one after the other.
#[derive(Debug)]
pub(crate) struct Opener<R: Opens> {
    client: Client,
    /// The attempt to open a stream, while the caller waits for one.
    opening: Option<Opening<R::Stream>>,
    attempts: Attempts,
}

impl<R: Opens> Opener<R> {
    /// Nothing is opened yet.
    pub(crate) fn new(client: &Client) -> Self {
        Self { client: client.clone(), opening: None, attempts: Attempts::new() }
    }

    /// The stream that was opened last has answered.
    pub(crate) fn has_answered(&mut self) {
        self.attempts = Attempts::new();
    }

    /// Opens a stream. If this future is dropped, the next call continues its work, so that a caller with short timeouts
    /// gets a connection, too. With `resumes`, it does not give up because of the client's settings: they have worked before,
    /// and certificates are replaced at one member after the other.
    ///
    /// # Errors
    /// A final error of a member; or no member reached in [`MAX_ATTEMPTS`] attempts.
    pub(crate) async fn open(&mut self, request: &R, resumes: bool) -> Result<R::Stream, Error> {
        let opening = self.opening.get_or_insert_with(|| {
            let attempts = std::mem::replace(&mut self.attempts, Attempts::new());
            let (client, request) = (self.client.clone(), request.clone());
            Opening(Box::pin(open(client, request, attempts, resumes)))
        });
        let (attempts, opened) = opening.0.as_mut().await;
        self.opening = None;
        self.attempts = attempts;
        opened
    }
}

/// A stream that is being opened, and the attempts that were made for it.
struct Opening<S>(Pin<Box<dyn Future<Output = (Attempts, Result<S, Error>)> + Send>>);

impl<S> fmt::Debug for Opening<S> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Opening")
    }
}

async fn open<R: Opens>(
    client: Client,
    request: R,
    mut attempts: Attempts,
    resumes: bool,
) -> (Attempts, Result<R::Stream, Error>) {
    while attempts.made < MAX_ATTEMPTS {
        if let Some(missing) = attempts.missing_everywhere(&client) {
            return (Attempts::new(), Err(missing));
        }
        let (index, slot) = attempts.next(&client).await;
        if !client.check_endpoint(index, &mut attempts).await {
            continue;
        }
        let error = match request.open_at(&client, slot).await {
            Ok(open) => {
                slot.mark(true);
                // Counts as an attempt until a response comes, to avoid a tight loop with a member that closes every
                // stream.
                attempts.pass(index);
                return (attempts, Ok(open));
            }
            Err(error) => slot.explain(error),
        };
        attempts.note(index, slot, &error);
        if is_final(&error) {
            return (attempts, Err(error));
        }
        if !resumes && attempts.is_hopeless(&client) {
            break;
        }
    }
    let error = attempts.not_connected();
    (attempts, Err(error))
}

/// Whether a stream is not opened again: as in etcd's clients, after any code but these two.
pub(crate) fn is_final(error: &Error) -> bool {
    match error {
        Error::Server { code, .. } => !matches!(code, Code::Unavailable | Code::Internal),
        Error::NotConnected { .. } | Error::ConnectionLost { .. } | Error::Timeout { .. } => false,
        Error::Settings(_) => true,
    }
}
