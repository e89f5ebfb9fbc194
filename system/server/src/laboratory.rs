//! `quorate.v1.Laboratory`: passes each call to a child process, so that a simulation cannot harm the member.
//!
//! The member runs `PROGRAM sim answer CALL --parent PID`, writes the request to its standard input, and reads the response from its
//! standard output. After a failure, the exit code is a gRPC code and the output is the message. The member limits the time, the input and
//! the output. The child lowers its own priority, limits its own memory, and ends when the member ends.

use prost::Message;
use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::laboratory_server::{Laboratory, LaboratoryServer};
use std::io;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::process::{Child, Command};
use tokio::sync::{Mutex, OnceCell, Semaphore};
use tokio_stream::{Stream, StreamExt as _, once};
use tonic::{Code, Request, Response, Status, Streaming};

/// How long a child may run.
const MAX_TIME: Duration = Duration::from_secs(60);
/// The most bytes of a request and of a response.
const MAX_BYTES: usize = 16 << 20;
/// The most calls that wait for the running one.
const MAX_WAITING: usize = 8;
/// What a caller can do about a limit.
const ADVICE: &str = "`quorate sim` and `quorate check` on the command line have no such limit";

/// The service.
pub struct LaboratoryService {
    program: Option<PathBuf>,
    /// A permit for each call that runs or waits.
    admitted: Semaphore,
    /// Locked while a child runs.
    running: Mutex<()>,
    /// The list never changes, so only its first call needs a child.
    list: OnceCell<pb::LaboratoryListResponse>,
}

/// The service for this program. Without a program, every call fails.
pub fn server(program: Option<PathBuf>) -> LaboratoryServer<LaboratoryService> {
    LaboratoryServer::new(LaboratoryService::new(program))
}

impl LaboratoryService {
    fn new(program: Option<PathBuf>) -> LaboratoryService {
        let (admitted, running) = (Semaphore::new(1 + MAX_WAITING), Mutex::new(()));
        LaboratoryService { program, admitted, running, list: OnceCell::new() }
    }

    /// Runs one call in a child. Dropping the future kills the child.
    async fn run<Out: Message + Default>(
        &self,
        call: &str,
        request: impl Stream<Item = Result<impl Message, Status>> + Unpin,
    ) -> Result<Out, Status> {
        let program = self.program.as_ref().ok_or_else(|| {
            Status::failed_precondition(
                "quorate: this member has no laboratory: it runs with --dashboard=false, or inside another program",
            )
        })?;
        let _admitted = self.admitted.try_acquire().map_err(|_| {
            Status::resource_exhausted(format!(
                "quorate: {MAX_WAITING} calls wait for the laboratory already: try again later"
            ))
        })?;
        let _running = self.running.lock().await;
        let mut command = Command::new(program);
        command.arg0("quorate").args(["sim", "answer", call, "--parent"]);
        command.arg(std::process::id().to_string()).env_clear().kill_on_drop(true);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        let child = command.spawn().map_err(failed)?;
        let output = tokio::time::timeout(MAX_TIME, exchange(child, request)).await;
        let output = output.map_err(|_| {
            Status::deadline_exceeded(format!(
                "quorate: the laboratory has not finished within {MAX_TIME:?}; {ADVICE}"
            ))
        })??;
        Out::decode(output.as_slice()).map_err(|error| failed(error.into()))
    }
}

/// Writes the request to the child, and returns its output. The child reads all of its input before it writes.
async fn exchange(
    mut child: Child,
    mut request: impl Stream<Item = Result<impl Message, Status>> + Unpin,
) -> Result<Vec<u8>, Status> {
    let (mut input, mut written) = (child.stdin.take().expect("it is piped"), 0);
    while let Some(part) = request.next().await {
        let part = part?.encode_to_vec();
        written += part.len();
        if written > MAX_BYTES {
            return Err(too_large("request"));
        }
        input.write_all(&part).await.map_err(failed)?;
    }
    drop(input);
    let (stdout, mut output) = (child.stdout.take().expect("it is piped"), Vec::new());
    stdout.take(MAX_BYTES as u64 + 1).read_to_end(&mut output).await.map_err(failed)?;
    if output.len() > MAX_BYTES {
        return Err(too_large("result"));
    }
    let status = child.wait().await.map_err(failed)?;
    let message = || format!("quorate: {}", String::from_utf8_lossy(&output));
    match status.code().map(Code::from_i32) {
        Some(Code::Ok) => Ok(output),
        Some(Code::InvalidArgument) => Err(Status::invalid_argument(message())),
        Some(Code::ResourceExhausted) => {
            Err(Status::resource_exhausted(format!("{}; {ADVICE}", message())))
        }
        Some(_) | None => Err(failed(io::Error::other(status.to_string()))),
    }
}

fn too_large(what: &str) -> Status {
    let most = MAX_BYTES >> 20;
    Status::resource_exhausted(format!("quorate: the {what} is larger than {most} MiB; {ADVICE}"))
}

fn failed(error: io::Error) -> Status {
    Status::internal(format!("quorate: the process of the laboratory has failed: {error}"))
}

#[tonic::async_trait]
impl Laboratory for LaboratoryService {
    async fn list(
        &self,
        request: Request<pb::LaboratoryListRequest>,
    ) -> Result<Response<pb::LaboratoryListResponse>, Status> {
        let ask = || self.run("list", once(Ok(request.into_inner())));
        self.list.get_or_try_init(ask).await.cloned().map(Response::new)
    }

    async fn play(
        &self,
        request: Request<pb::LaboratoryPlayRequest>,
    ) -> Result<Response<pb::LaboratoryResult>, Status> {
        self.run("play", once(Ok(request.into_inner()))).await.map(Response::new)
    }

    async fn check(
        &self,
        request: Request<Streaming<pb::LaboratoryCheckRequest>>,
    ) -> Result<Response<pb::LaboratoryResult>, Status> {
        self.run("check", request.into_inner()).await.map(Response::new)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    /// The error of a call whose child runs this shell command.
    async fn error_of(command: &str) -> Status {
        let directory = tempfile::tempdir().expect("a directory");
        let program = directory.path().join("child");
        std::fs::write(&program, format!("#!/bin/sh\n{command}\n")).expect("it is writable");
        std::fs::set_permissions(&program, PermissionsExt::from_mode(0o700)).expect("it exists");
        let request = Request::new(pb::LaboratoryListRequest::default());
        LaboratoryService::new(Some(program)).list(request).await.expect_err("the child fails")
    }

    #[tokio::test]
    async fn a_child_that_crashes_writes_too_much_or_runs_too_long_fails_its_call() {
        let crashed = error_of("kill -9 $$").await;
        assert_eq!(crashed.code(), Code::Internal);
        assert!(crashed.message().contains("SIGKILL"), "{crashed}");

        let large = error_of("exec head -c 17000000 /dev/zero").await;
        assert_eq!(large.code(), Code::ResourceExhausted);
        assert!(large.message().contains("the result is larger than 16 MiB"), "{large}");

        tokio::time::pause();
        let slow = error_of("exec sleep 120").await;
        assert_eq!(slow.code(), Code::DeadlineExceeded);
        assert!(slow.message().contains("within 60s"), "{slow}");
    }
}
