//! Cuts for the commands that read several keyspaces at one moment.

use std::time::Duration;

use quorate_client::native::{CutBeginRequest, CutBeginResponse, KeyspaceListResponse};
use quorate_client::{Client, Error};
use tonic::{Code, Streaming};

/// How many cuts a command tries. A cut is lost when replicas restart or move while it is read.
const ATTEMPTS: u32 = 6;

/// A cut, which the cluster holds until this is dropped.
pub struct Cut {
    pub number: u64,
    /// The keyspaces of the cut.
    pub list: KeyspaceListResponse,
    _held: Streaming<CutBeginResponse>,
}

impl Cut {
    /// Begins a cut.
    ///
    /// # Errors
    /// Any error of a call. A cluster without cuts answers Unimplemented.
    pub async fn begin(client: &Client) -> Result<Cut, Error> {
        let mut held = client.cut_begin(CutBeginRequest {}).await?;
        let first = held.message().await.map_err(|status| broken(&status))?;
        let ended =
            || broken(&tonic::Status::aborted("the consistent cut has ended before it began"));
        let CutBeginResponse { header, cut, keyspaces } = first.ok_or_else(ended)?;
        Ok(Cut { number: cut, list: KeyspaceListResponse { header, keyspaces }, _held: held })
    }
}

/// The error with which a stream has ended.
pub fn broken(status: &tonic::Status) -> Error {
    Error::Server { code: status.code(), message: status.message().to_owned() }
}

/// True if the cut cannot be read any more, and another one may succeed.
pub fn is_lost(error: &Error) -> bool {
    error.code() == Some(Code::Aborted)
}

/// Counts the cuts that a command has lost.
#[derive(Default)]
pub struct Losses(u32);

impl Losses {
    /// Waits before the next cut. Returns false if the command should give up.
    pub async fn allow_another(&mut self) -> bool {
        self.0 += 1;
        if self.0 < ATTEMPTS {
            tokio::time::sleep(Duration::from_millis(100 << self.0)).await;
        }
        self.0 < ATTEMPTS
    }
}
