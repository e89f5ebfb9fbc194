//! The settings of a client.

use std::path::PathBuf;
use std::time::Duration;

/// Settings of a [`crate::Client`]. The defaults are those of etcdctl.
#[derive(Debug, Clone)]
pub struct Options {
    /// Client addresses of the members: `host:port`, also with `http://` or `https://` in front, or `unix://path` or
    /// `unixs://path`.
    pub endpoints: Vec<String>,
    /// TLS settings for `https://` and `unixs://` endpoints and for those without a scheme. `None` means the system's
    /// authorities for the first two, and no TLS for the others.
    pub tls: Option<Tls>,
    /// Maximum time to open one connection, until the member's first answer.
    pub dial_timeout: Duration,
    /// Maximum time for one call, including retries. `None` sets no limit; a call that reaches no endpoint then fails
    /// after [`crate::MAX_ATTEMPTS`] attempts.
    pub request_timeout: Option<Duration>,
    /// The client pings a connection in use after this much silence; at least 10 s.
    pub keepalive_time: Duration,
    /// The client closes a connection when a ping gets no response for this long.
    pub keepalive_timeout: Duration,
    /// Maximum size of one request. A larger one is refused before it is sent. Raise it if the members have a larger
    /// `--max-request-bytes`.
    pub max_request_bytes: usize,
    /// Maximum size of one response.
    pub max_answer_bytes: usize,
    /// How the client authenticates; `None` where access control is off.
    pub credentials: Option<Credentials>,
    /// Locks that the client holds. Their tokens go with every request, for writes to guarded keys.
    pub fences: Vec<crate::Fence>,
}

/// TLS settings of a client. The files are read again when they change.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Tls {
    /// The authorities that may sign members' certificates, in PEM; `None` means the system's.
    pub trusted: Option<PathBuf>,
    /// The client's certificate and its key, in PEM.
    pub identity: Option<(PathBuf, PathBuf)>,
    /// Accept any server certificate.
    pub skip_verify: bool,
}

/// How a client authenticates.
#[derive(Clone)]
pub enum Credentials {
    /// A user name and password. The client fetches and refreshes the token.
    Password {
        /// Name of the user.
        name: String,
        /// Its password.
        password: String,
    },
    /// A token that was issued elsewhere.
    Token(String),
}

/// Shows the user, never the secret.
impl std::fmt::Debug for Credentials {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Password { name, .. } => write!(formatter, "Password({name})"),
            Self::Token(_) => write!(formatter, "Token"),
        }
    }
}

impl Default for Options {
    fn default() -> Self {
        Self {
            endpoints: vec!["127.0.0.1:2379".to_owned()],
            dial_timeout: Duration::from_secs(2),
            request_timeout: Some(Duration::from_secs(5)),
            keepalive_time: Duration::from_secs(10),
            keepalive_timeout: Duration::from_secs(6),
            max_request_bytes: 2 << 20,
            max_answer_bytes: i32::MAX as usize,
            credentials: None,
            tls: None,
            fences: Vec::new(),
        }
    }
}
