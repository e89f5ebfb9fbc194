//! Refuses requests that the caller may not make, or that the kind of the keyspace does not offer.

use super::Open;
use crate::data::served;
use bytes::Bytes;
use prost::Message;
use quorate_host::eventual::Operation;
use quorate_member::errors;
use quorate_member::known::Known;
use quorate_store::touch::{Right, Span};
use quorate_wire::native::v1::Level;
use tonic::Status;

/// The level of the cluster from which all members know flags and operation ids.
pub const FLAGS_AND_IDS: u32 = 7;

impl Open {
    /// The error for what this kind of keyspace does not offer, with what to use instead.
    pub(super) fn lacks(&self, what: &str, instead: &str) -> Status {
        let (name, kind) = (&self.name, self.kind.name());
        Status::failed_precondition(format!(
            "quorate: keyspace {name:?} is {kind} and has no {what}: {instead}"
        ))
    }

    /// Refuses a level that this kind of keyspace cannot give.
    pub(super) fn check_level(&self, level: i32) -> Result<Level, Status> {
        let level = served::check_level(level)?;
        let instead = match (level, self.is_causal()) {
            (Level::Linearizable, true) => {
                "use a strong keyspace, or a serial key of an eventual one"
            }
            (Level::Quorum, true) => "leave the consistency level out, and send a session token",
            (Level::Causal, false) => "use a causal or a strong keyspace",
            (Level::Sequential, _) => "use a strong keyspace",
            _ => return Ok(level),
        };
        let is_serial = level == Level::Linearizable;
        Err(self.lacks(
            if is_serial { "serial keys (LEVEL_LINEARIZABLE)" } else { level.as_str_name() },
            instead,
        ))
    }

    pub(super) fn check_read_replicas(&self, asked: u32) -> Result<(), Status> {
        if self.is_causal() && asked > 1 {
            let instead = "leave --read (read_replicas in the API) out, and send a session token";
            return Err(self.lacks("reads that compare replicas", instead));
        }
        Ok(())
    }

    /// Refuses a feature that the build of some member does not know.
    pub(super) fn check_builds(&self, feature: &str) -> Result<(), Status> {
        let level = self.service.host.level();
        if level >= FLAGS_AND_IDS {
            return Ok(());
        }
        Err(Status::failed_precondition(format!(
            "quorate: {feature} need feature level {FLAGS_AND_IDS}, and the cluster has feature level {level}: upgrade all members"
        )))
    }

    /// Checks that the user may perform an operation, and that all members know it.
    pub(super) fn check_operation(
        &self,
        known: &Known,
        key: &Bytes,
        operation: &Operation,
    ) -> Result<(), Status> {
        if matches!(operation, Operation::SetFlag(_)) {
            self.check_builds("flags")?;
        }
        // The answer to these operations tells what the key had.
        if matches!(
            operation,
            Operation::Add(_) | Operation::AddToField { .. } | Operation::SetFlag(_)
        ) {
            self.check_right(known, key, Right::Read)?;
        }
        self.check_right(known, key, Right::Write)
    }

    pub(super) fn check_version(&self, if_version: Option<String>) -> Result<(), Status> {
        match if_version {
            None => Ok(()),
            Some(_) => Err(self.lacks(
                "versions",
                "leave if_version out, or use a strong keyspace for writes with conditions",
            )),
        }
    }

    pub(super) fn check_staleness(&self, max_staleness_ms: Option<u64>) -> Result<(), Status> {
        match max_staleness_ms {
            None => Ok(()),
            Some(_) => Err(self.lacks(
                "bound for the age of its answers",
                match self.is_causal() {
                    true => "leave max_staleness_ms out, and send a session token",
                    false => {
                        "leave max_staleness_ms out, and compare more replicas (read_replicas; --read N)"
                    }
                },
            )),
        }
    }

    pub(super) fn check_size(&self, request: &impl Message) -> Result<(), Status> {
        let fits = request.encoded_len() <= self.service.limits.max_request_bytes;
        if fits { Ok(()) } else { Err(errors::request_too_large()) }
    }

    pub(super) fn check_right(
        &self,
        known: &Known,
        key: &Bytes,
        right: Right,
    ) -> Result<(), Status> {
        self.service.may_touch_in(known, self.id, Span::key(key), right)
    }
}
