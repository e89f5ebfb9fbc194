//! The body of an answer on its way to the client. It owns what must last as long as the request.

use crate::fill::Fill;
use crate::live::Running;
use crate::observe::Record;
use crate::pool::Connection;
use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};
use hyper::body::Incoming;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

/// An answer of an instance that has begun.
pub struct Stream {
    pub body: Incoming,
    pub connection: Connection,
    pub running: Running,
}

#[derive(Default)]
pub struct Download {
    whole: Bytes,
    stream: Option<Box<Stream>>,
    pub fill: Option<Box<Fill>>,
    pub record: Option<Box<Record>>,
    /// Keeps the connection of the client from being parked.
    pub running: Option<Arc<()>>,
}

impl From<Bytes> for Download {
    fn from(whole: Bytes) -> Download {
        Download { whole, stream: None, fill: None, record: None, running: None }
    }
}

impl From<Stream> for Download {
    fn from(stream: Stream) -> Download {
        Download {
            whole: Bytes::new(),
            stream: Some(stream.into()),
            fill: None,
            record: None,
            running: None,
        }
    }
}

impl Download {
    /// Takes the request out of a body whose connection has changed its protocol.
    pub fn take_running(&mut self) -> Option<Running> {
        self.stream.take().map(|stream| stream.running)
    }

    fn complete(&mut self) {
        if let Some(stream) = self.stream.take() {
            stream.connection.release();
            self.fill.take().into_iter().for_each(|fill| fill.complete());
        }
    }
}

/// hyper never reads an empty body, so the drop must release its connection.
impl Drop for Download {
    fn drop(&mut self) {
        if self.is_end_stream() {
            self.complete();
        } else if let Some(record) = &mut self.record {
            record.error.get_or_insert("unread-answer");
        }
    }
}

impl Body for Download {
    type Data = Bytes;
    type Error = hyper::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<hyper::Result<Frame<Bytes>>>> {
        let Download { stream, whole, .. } = &mut *self;
        let frame = match stream {
            Some(stream) => ready!(Pin::new(&mut stream.body).poll_frame(cx)),
            None => (!whole.is_empty()).then(|| Ok(Frame::data(std::mem::take(whole)))),
        };
        match frame.as_ref().map(|frame| frame.as_ref().map(Frame::data_ref)) {
            Some(Ok(Some(piece))) => {
                self.fill = self.fill.take().and_then(|fill| fill.add(piece));
                self.record.iter_mut().for_each(|record| record.bytes += piece.len() as u64);
                if self.is_end_stream() {
                    self.complete();
                }
            }
            Some(Ok(None)) | None => self.complete(),
            Some(Err(_)) => {
                (self.fill, self.stream) = (None, None);
                self.record.iter_mut().for_each(|record| record.error = Some("broken-answer"));
            }
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.stream.as_ref().map_or(self.whole.is_empty(), |stream| stream.body.is_end_stream())
    }

    fn size_hint(&self) -> SizeHint {
        let whole = || SizeHint::with_exact(self.whole.len() as u64);
        self.stream.as_ref().map_or_else(whole, |stream| stream.body.size_hint())
    }
}
