//! One call to a ledger: it asks the endpoints in turn until one gives a response that can be verified.

use std::sync::Mutex;
use std::time::Duration;

use bytes::Bytes;
use prost::Message;
use quorate_wire::etcd::calls::Rpc;
use tonic::{Code, Request, Response, Status};

use super::{Error, Ledger, Unproven};
use crate::call::Kind;
use crate::channel::Channel;
use crate::{Outcome, encoded};

/// How long an endpoint may be silent in the first round. Each further round doubles it.
const PATIENCE: Duration = Duration::from_secs(2);

/// What has happened in the attempts of a call.
#[derive(Default)]
struct Attempts {
    made: usize,
    /// An append may have been applied.
    is_unknown: bool,
    /// An endpoint has taken the request, and has not answered in time.
    was_silent: bool,
    unproven: Vec<Unproven>,
}

impl Ledger {
    /// `wait` is the time for which a replica may hold the request. Every call may be repeated: an append has an id.
    pub(super) async fn ask<R: Message + Default, T>(
        &self,
        (rpc, wait): (Rpc, Duration),
        request: &impl Message,
        verify: impl Fn(R) -> Result<T, Unproven>,
    ) -> Result<T, Error> {
        let (client, attempts) = (&self.client, Mutex::new(Attempts::default()));
        let (picker, options) = (&client.shared.picker, &client.shared.options);
        let (noted, verify) =
            (|| attempts.lock().expect("nothing panics with the lock held"), &verify);
        let send = |channel: Channel, request: Request<Bytes>| async move {
            let (slot, round) = (picker.slot(channel.slot), noted().made / picker.count());
            noted().made += 1;
            let patience = wait + PATIENCE * (1 << round.min(8));
            let response =
                tokio::time::timeout(patience, encoded::unary(channel, options, rpc, request))
                    .await;
            let response = response.unwrap_or_else(|_| {
                slot.suspect();
                noted().was_silent = true;
                Err(Status::unavailable(format!("no answer within {patience:?}")))
            });
            let outcome =
                response.as_ref().err().map(|it| crate::Error::of_write(it, &slot.name).outcome());
            noted().is_unknown |= rpc == Rpc::LedgerAppend && outcome != Some(Outcome::NotApplied);
            let response =
                R::decode(response?.into_inner()).map_err(|it| Unproven::invalid(it.to_string()));
            response.and_then(verify).map(Response::new).map_err(|unproven| {
                slot.suspect();
                let mut noted = noted();
                noted.unproven.push(Unproven { endpoint: slot.name.clone(), ..unproven });
                let code = if noted.unproven.len() < picker.count() {
                    Code::Unavailable
                } else {
                    Code::DataLoss
                };
                Status::new(code, "the response is not proven")
            })
        };
        let timeout = options.request_timeout.map(|timeout| timeout + wait);
        let error = match client
            .call_within(timeout, Kind::Read, request.encode_to_vec().into(), send)
            .await
        {
            Ok(answer) => return Ok(answer),
            Err(error) => error,
        };
        let Attempts { is_unknown, was_silent, unproven, .. } = std::mem::take(&mut *noted());
        let is_refusal = error.code().is_some() && error.outcome() == Outcome::NotApplied;
        // Two signed checkpoints that do not fit together say more than a response that is malformed.
        match unproven.into_iter().max_by_key(|it| it.offered.is_some()) {
            Some(unproven) if !is_refusal || unproven.offered.is_some() => {
                Err(Error::Unproven(Box::new(unproven)))
            }
            _ if was_silent && !is_refusal => {
                let message = "the ledger does not answer in time, and may lack a quorum: see quorate ledger status".into();
                Err(Error::Call(crate::Error::Server { code: Code::Unknown, message }))
            }
            _ if is_unknown && error.outcome() == Outcome::NotApplied => {
                let message = format!("{error}; an earlier attempt may have been applied");
                Err(Error::Call(crate::Error::Server { code: Code::Unknown, message }))
            }
            _ => Err(Error::Call(error)),
        }
    }
}
