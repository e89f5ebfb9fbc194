//! Adds to each failed call whether it was applied and whether a retry helps.
//!
//! A call may fail before it reaches the service: for its token, its keyspace or its deadline. So the detail is added
//! where the response leaves, see [`Expects::explain`].

use http::{Response, Uri};
use quorate_wire::failure::{attach, of_code, of_status};
use tonic::body::Body;
use tonic::{Code, Status};

/// A call whose failure needs the detail.
#[derive(Clone, Copy, Debug)]
pub struct Expects {
    writes: bool,
}

impl Expects {
    /// `None` for the calls of services that do not report outcomes.
    pub fn of(uri: &Uri) -> Option<Expects> {
        let (service, method) = uri.path().strip_prefix("/quorate.v1.")?.split_once('/')?;
        let reads: &[&str] = match service {
            "Data" => &["Get", "Scan", "Watch", "History", "NewOperationId"],
            "Config" => &["Get", "List", "History", "Diff", "Watch"],
            "Discovery" => &["List", "Resolve", "Watch"],
            "Ledger" => &["Get", "Follow", "Prove", "File", "Describe"],
            "Ids" => &["Next", "GetLayout"],
            "Streams" => &["Read", "Subscribe", "List", "ListGroups", "GetSnapshot", "GetTracking"],
            _ => return None,
        };
        Some(Expects { writes: !reads.contains(&method) })
    }

    /// Adds the detail to the response if the call has failed.
    pub fn explain(self, response: Response<Body>) -> Response<Body> {
        let status = Status::from_header_map(response.headers());
        // The router, or a member that the call was forwarded to, may have added the detail already.
        let lacks_it = |status: &Status| status.code() != Code::Ok && of_status(status).is_none();
        match status.filter(lacks_it) {
            None => response,
            Some(status) => attach(&status, &of_code(&status, !self.writes)).into_http(),
        }
    }
}

/// The status of a read that failed after its first response.
pub fn of_read(status: &Status) -> Status {
    attach(status, &of_code(status, true))
}
