//! Divides the limit of open files among the parts of a member.
//!
//! A member that cannot open a file of its state must stop. So every part whose number of descriptors depends on
//! clients has a share, and refuses or delays what does not fit. A keyspace needs no descriptor of its own.

use rustix::process::{Resource, getrlimit};

/// From this limit on, each part gets as many descriptors as it can use.
const AMPLE: usize = 32_768;

/// The most descriptors that each part of a member may use at once. Half of what the clients leave is in no share: it is
/// for the log, merges of tables, and the connections between members.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Descriptors {
    /// Connections of clients.
    pub clients: usize,
    /// Tables of all keyspaces. The least used one is closed for another one.
    pub tables: usize,
    /// Probes of health checks.
    pub probes: usize,
    /// TCP connections of DNS clients.
    pub dns: usize,
    /// Connections at the peer port that have not greeted yet.
    pub greetings: usize,
}

impl Descriptors {
    /// The shares under the limit that this process has now.
    pub fn of_process() -> Descriptors {
        let limit = getrlimit(Resource::Nofile).current.and_then(|it| it.try_into().ok());
        Descriptors::within(limit.unwrap_or(usize::MAX))
    }

    fn within(limit: usize) -> Descriptors {
        if limit >= AMPLE {
            let clients = limit - 4096;
            return Descriptors { clients, tables: 512, probes: 256, dns: 1024, greetings: 256 };
        }
        let own = (limit / 2).min(512);
        let [tables, probes, dns, greetings] = [4, 8, 16, 16].map(|part| (own / part).max(4));
        Descriptors { clients: limit - own, tables, probes, dns, greetings }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_shares_leave_descriptors_for_the_log_and_the_peers() {
        for (limit, clients, left) in
            [(256, 128, 64), (1_024, 512, 256), (20_000, 19_488, 256), (AMPLE, 28_672, 2_048)]
        {
            let all = Descriptors::within(limit);
            let shared = all.clients + all.tables + all.probes + all.dns + all.greetings;
            assert_eq!((all.clients, limit - shared), (clients, left), "{limit}");
        }
    }
}
