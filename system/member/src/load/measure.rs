//! Finds out whether a request reads or writes, which key it uses, and how long it takes.
//!
//! Every service checks the caller's rights on the keys of a request, so those checks call [`note`]. A request that is passed on to another member
//! notes nothing here, and so it counts only once.

use super::seconds::Load;
use crate::rights::{Needs, is_long, needs};
use quorate_base::Dice;
use quorate_env::Instant;
use quorate_store::Action;
use quorate_store::touch::{self, Right, Touch};
use quorate_wire::etcd::calls::Rpc;
use std::cell::RefCell;
use std::pin::{Pin, pin};
use tonic::Code;
use tonic::codegen::http::Response;

/// How many bytes of a key are remembered.
pub const KEY_BYTES: usize = 64;

/// The key for which a request counts.
#[derive(Clone, Copy, Debug)]
pub struct Access {
    pub keyspace: u64,
    pub is_write: bool,
    bytes: [u8; KEY_BYTES],
    length: usize,
}

impl Access {
    pub fn new(keyspace: u64, key: &[u8], is_write: bool) -> Access {
        let (mut bytes, length) = ([0; KEY_BYTES], key.len().min(KEY_BYTES));
        bytes[..length].copy_from_slice(&key[..length]);
        Access { keyspace, is_write, bytes, length }
    }

    /// Notes the access for the running request, when a task of that request has made it.
    pub fn note(self) {
        note(self.keyspace, self.key(), if self.is_write { Right::Write } else { Right::Read });
    }

    pub fn key(&self) -> &[u8] {
        &self.bytes[..self.length]
    }
}

tokio::task_local! {
    /// The chosen access of the running request, and the number of accesses that it was chosen from.
    static CHOSEN: RefCell<Option<(Access, u64)>>;
}

thread_local! {
    static DICE: RefCell<Dice> = RefCell::new(Dice::new(super::now().as_nanos() as u64));
}

/// A random number below `bound`.
pub fn random(bound: u64) -> u64 {
    DICE.with_borrow_mut(|dice| dice.below(bound))
}

/// Notes that the running request uses a key. The request counts for a random one of the keys that it writes, or else of those that it reads.
pub fn note(keyspace: u64, key: &[u8], right: Right) {
    let is_write = right != Right::Read;
    // Work outside of a measured request counts for nothing.
    let _ = CHOSEN.try_with(|chosen| match &mut *chosen.borrow_mut() {
        Some((access, _)) if access.is_write && !is_write => {}
        Some((access, count)) if access.is_write == is_write => {
            *count += 1;
            if random(*count) == 0 {
                *access = Access::new(keyspace, key, is_write);
            }
        }
        chosen => *chosen = Some((Access::new(keyspace, key, is_write), 1)),
    });
}

/// Notes the keys that an action uses.
pub fn note_action(keyspace: u64, action: &Action) {
    let Ok(()) = touch::visit(action, &mut |touch| {
        if let Touch::Keys { span, right, .. } = touch {
            note(keyspace, span.key, right);
        }
        Ok::<(), std::convert::Infallible>(())
    });
}

/// Runs a request, and returns the key for which it counts.
pub async fn access_of<T>(request: Pin<&mut impl Future<Output = T>>) -> (T, Option<Access>) {
    let mut scope = pin!(CHOSEN.scope(RefCell::new(None), request));
    let output = scope.as_mut().await;
    (output, scope.take_value().and_then(RefCell::into_inner).map(|(access, _)| access))
}

/// True for the calls that read or write keys and wait for nobody. Redis commands are measured at their connections.
pub fn is_measured(rpc: Rpc) -> bool {
    let is_read = matches!(rpc, Rpc::DataScan | Rpc::KvRangeStream);
    let is_other = is_long(rpc) || matches!(rpc, Rpc::StreamsReceive | Rpc::RedisExecute);
    needs(rpc) == Needs::Keys && (is_read || !is_other)
}

/// Counts a failure when it is dropped, as it is when the client gives up.
struct Unfinished<'a>(Option<&'a Load>);

impl Drop for Unfinished<'_> {
    fn drop(&mut self) {
        self.0.inspect(|load| load.count_failure());
    }
}

/// Runs a call of gRPC or of Consul's API, and counts it. The member that has forwarded a call counts its failure.
pub async fn call<B>(
    load: &Load,
    is_forwarded: bool,
    call: Pin<&mut impl Future<Output = Response<B>>>,
) -> Response<B> {
    let (begun, mut unfinished) = (Instant::now(), Unfinished((!is_forwarded).then_some(load)));
    let (response, access) = access_of(call).await;
    let code = response.headers().get("grpc-status").map(|code| Code::from_bytes(code.as_bytes()));
    let has_failed = matches!(
        code,
        Some(Code::Unavailable | Code::DeadlineExceeded | Code::ResourceExhausted)
            | Some(Code::Internal | Code::Unknown | Code::DataLoss)
    );
    if !has_failed && !response.status().is_server_error() {
        unfinished.0 = None;
        let is_refused = code == Some(Code::PermissionDenied) || response.status() == 403;
        load.count(access.filter(|_| !is_refused), begun.elapsed());
    }
    response
}
