//! The failure of a command: an exit code and a message on standard error. Both are etcdctl's where scripts may depend
//! on them.

use std::fmt::Display;
use std::process::ExitCode;

use quorate_client::{Error, Outcome};

/// Any error without an exit code of its own.
pub const ERROR: u8 = 1;
/// No connection, or a lease command that failed.
pub const BAD_CONNECTION: u8 = 2;
/// A transaction or an interactive watch that cannot be parsed.
pub const INVALID_INPUT: u8 = 3;
/// A flag with an unknown value.
pub const BAD_FEATURE: u8 = 4;
/// A stream that ended too early: of a watch or a snapshot.
pub const INTERRUPTED: u8 = 5;
/// A file that cannot be written.
pub const IO: u8 = 6;
/// A write whose condition does not hold: another client was faster.
pub const LOST_RACE: u8 = 7;
/// A wait that reached its `--timeout`. The program `timeout` has the same code.
pub const TIMED_OUT: u8 = 124;
/// Missing, superfluous or contradictory arguments.
pub const BAD_ARGUMENTS: u8 = 128;
/// The exit code that a shell reports for a program killed by SIGPIPE.
const BROKEN_PIPE: u8 = 141;

/// The advice after a call whose outcome is unknown.
const UNKNOWN_WRITE: &str = "If it was a write, it may have been applied, or may still be: repeat it only if twice does no harm.";

#[derive(Debug)]
pub struct Failure {
    pub code: u8,
    /// The message for standard error; `None` if it was printed already.
    pub message: Option<String>,
}

impl Failure {
    pub fn new(code: u8, message: impl Display) -> Self {
        Self { code, message: Some(message.to_string()) }
    }

    /// A failure whose message was printed already.
    pub fn silent(code: u8) -> Self {
        Self { code, message: None }
    }

    pub fn arguments(message: impl Display) -> Self {
        Self::new(BAD_ARGUMENTS, message)
    }

    /// A failed call, with the exit code that the command chooses.
    pub fn call(code: u8, error: &Error) -> Self {
        Self::new(code, describe(error))
    }

    /// The same failure without the advice for writes, for a command that only reads.
    pub fn of_read(self) -> Self {
        let plain = |text: String| text.replace(&format!("\n{UNKNOWN_WRITE}"), "");
        Self { message: self.message.map(plain), ..self }
    }

    /// Prints the message and returns the exit code.
    pub fn report(self) -> ExitCode {
        if let Some(message) = self.message {
            eprintln!("Error: {message}");
        }
        ExitCode::from(self.code)
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        // etcdctl logs in before it opens other connections, so a refused login counts as a failed connection.
        let refused = error.is("etcdserver: authentication failed, invalid user ID or password")
            || error.is("auth: authentication failed, password was given for no password user");
        Self::call(if refused { BAD_CONNECTION } else { ERROR }, &error)
    }
}

impl From<std::io::Error> for Failure {
    fn from(error: std::io::Error) -> Self {
        if error.kind() == std::io::ErrorKind::BrokenPipe {
            Self::silent(BROKEN_PIPE)
        } else {
            Self::new(IO, error)
        }
    }
}

/// The error, and the next step if it is not obvious.
pub fn describe(error: &Error) -> String {
    let next = match error {
        Error::NotConnected { reasons } if reasons.contains("UnknownIssuer") => {
            "Name the authority that signed the certificate with --cacert."
        }
        // A member has answered, and its text names the next step.
        Error::NotConnected { reasons } if reasons.contains("(quorate: ") => {
            return error.to_string();
        }
        Error::NotConnected { reasons } if reasons.contains("refused") => {
            "Start a cluster with `quorate up`, or name the endpoints of a running one with --endpoints."
        }
        Error::ConnectionLost { .. } | Error::Timeout { .. }
            if error.outcome() == Outcome::Unknown =>
        {
            UNKNOWN_WRITE
        }
        Error::NotConnected { .. }
        | Error::Server { .. }
        | Error::ConnectionLost { .. }
        | Error::Timeout { .. }
        | Error::Settings(_) => return error.to_string(),
    };
    format!("{error}\n{next}")
}
