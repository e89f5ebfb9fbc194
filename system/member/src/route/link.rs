//! A connection to the client port of another member. It fails when gossip finds that the member has failed, so that open calls need not wait for a
//! time-out.

use hyper_util::rt::TokioIo;
use quorate_host::{Health, Host};
use quorate_tls::ClientTls;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf, ReadHalf};

/// The time between two looks at gossip.
const LOOK: Duration = Duration::from_millis(500);

/// An open connection.
pub trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

/// Returns when a member that was alive is suspected at two looks in a row. A member that is suspected from the beginning may be
/// the only one with a replica, and its client port may work.
pub async fn until_failed(host: Host, member: u64) {
    let mut suspected = None;
    while suspected != Some(2) {
        let all = host.suspicions();
        let suspicion = all.iter().find(|(other, _)| other.id.0 == member).and_then(|it| it.1);
        suspected = match suspicion.map(|it| it.health) {
            Some(Health::Suspected | Health::Dead) => suspected.map(|looks| looks + 1),
            Some(Health::Alive | Health::Unreachable) | None => Some(0),
        };
        if suspected != Some(2) {
            tokio::time::sleep(LOOK).await;
        }
    }
}

/// Opens a connection that fails when `failed` returns.
pub async fn connect(
    authority: String,
    tls: Option<ClientTls>,
    failed: impl Future<Output = ()> + Send + 'static,
) -> io::Result<TokioIo<Box<dyn Stream>>> {
    let stream = quorate_env::net::Stream::connect(&authority).await?;
    let host = authority.rsplit_once(':').map_or(authority.as_str(), |(host, _)| host);
    let stream: Box<dyn Stream> = match tls {
        Some(tls) => Box::new(tls.connect(host, stream).await?),
        None => Box::new(stream),
    };
    let (half, writer) = tokio::io::split(stream);
    let reader = Reader { half, failed: Some(Box::pin(failed)) };
    Ok(TokioIo::new(Box::new(tokio::io::join(reader, writer))))
}

struct Reader {
    half: ReadHalf<Box<dyn Stream>>,
    /// `None` after it has returned.
    failed: Option<Pin<Box<dyn Future<Output = ()> + Send>>>,
}

impl AsyncRead for Reader {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.failed.take_if(|failed| failed.as_mut().poll(context).is_ready());
        if self.failed.is_none() {
            return Poll::Ready(Err(io::Error::other("gossip reports that it has failed")));
        }
        Pin::new(&mut self.half).poll_read(context, buffer)
    }
}
