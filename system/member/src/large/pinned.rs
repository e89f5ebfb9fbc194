//! Reads one revision of the state over a long time.
//!
//! A view always shows the same state and costs nothing to take. But it keeps data alive that the engine could delete:
//! the memtables of its moment, 16 MiB each, and the tables that were merged since. The amount depends on the writes
//! meanwhile, so the time for which a view is held is limited, not the number of views:
//!
//! - After [`EXCHANGE`] a view is replaced by the newest one, which has the same revision in its history.
//! - If that revision was compacted meanwhile, an active reader keeps its view, for at most [`LONGEST`].
//! - After [`IDLE_TIMEOUT`] without a read, the view is released ([`Pinned::release`]). The next read takes the newest view.
//!
//! A reader whose revision was compacted and whose view was released gets the error `compacted`, as in etcd.

use crate::service::Service;
use crate::write::records::user_view;
use quorate_env::Instant;
use quorate_host::View;
use quorate_store::KeyRange;
use std::sync::Arc;
use std::time::Duration;

/// How long a view is held without a read.
pub const IDLE_TIMEOUT: Duration = Duration::from_secs(10);

/// How long a view is held if the newest one has the revision too.
const EXCHANGE: Duration = Duration::from_secs(10);

/// How long a view is held at most.
const LONGEST: Duration = Duration::from_secs(60);

/// A revision and a view that has it.
pub struct Pinned {
    revision: i64,
    hides_records: bool,
    held: Option<(Arc<View>, Instant)>,
}

impl Pinned {
    /// Reads `revision`, at first from `view`, which must have it.
    pub fn new(view: Arc<View>, revision: i64) -> Pinned {
        Pinned { revision, hides_records: view.hides_records(), held: Some((view, Instant::now())) }
    }

    /// The view to read from. If the revision was compacted, the read fails.
    pub fn view(&mut self, service: &Service) -> Arc<View> {
        if let Some((view, since)) = &self.held {
            let age = since.elapsed();
            if age < EXCHANGE {
                return view.clone();
            }
            let newest_has_it = service.view().compacted() <= self.revision;
            if age < LONGEST && !newest_has_it {
                return view.clone();
            }
        }
        let view = match self.hides_records {
            true => user_view(service.view(), &KeyRange::all()),
            false => service.view(),
        };
        self.held = Some((view.clone(), Instant::now()));
        view
    }

    /// Releases the view until the next read.
    pub fn release(&mut self) {
        self.held = None;
    }
}
