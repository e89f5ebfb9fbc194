//! The connections of Redis clients to this member, and the command `CLIENT`.

use bytes::Bytes;
use quorate_env::Instant;
use quorate_resp::errors::NO_SUCH_CLIENT;
use quorate_resp::{ClientCommand, ClientFilter, ClientKind, Protocol, Reply};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use tokio::sync::Notify;

/// The error for a command that needs the role root.
const NOT_ROOT: &str = "NOPERM this command needs a user with the role root";

/// All connections.
#[derive(Default)]
pub struct Clients {
    open: Mutex<BTreeMap<i64, Arc<Client>>>,
    last: AtomicI64,
}

/// A connection.
pub struct Client {
    /// Its number.
    pub number: i64,
    /// The addresses of the member and the client. A unix socket has none.
    addresses: (Option<SocketAddr>, Option<SocketAddr>),
    begun: Instant,
    /// Seconds from the beginning to the last requests.
    used: AtomicU64,
    about: Mutex<About>,
    /// Is notified when another client closes the connection, or when its login ends.
    pub killed: Notify,
}

/// What a client says about itself, or chooses.
#[derive(Clone, Default)]
pub struct About {
    /// The name of the connection.
    pub name: Bytes,
    /// The name of the client's library.
    pub library: Bytes,
    /// The version of the library.
    pub library_version: Bytes,
    /// The user, once it has authenticated.
    pub user: Option<Bytes>,
    /// The number of the database.
    pub database: u32,
    /// The version of the protocol.
    pub protocol: Protocol,
}

impl Clients {
    fn open(&self) -> MutexGuard<'_, BTreeMap<i64, Arc<Client>>> {
        self.open.lock().expect("no holder of this lock panics")
    }

    /// Adds a connection with these addresses of the member and the client.
    pub fn add(&self, addresses: (Option<SocketAddr>, Option<SocketAddr>)) -> Arc<Client> {
        let client = Arc::new(Client {
            number: self.last.fetch_add(1, Ordering::Relaxed) + 1,
            addresses,
            begun: Instant::now(),
            used: AtomicU64::new(0),
            about: Mutex::default(),
            killed: Notify::new(),
        });
        self.open().insert(client.number, client.clone());
        client
    }

    /// Removes a connection that has ended.
    pub fn remove(&self, number: i64) {
        self.open().remove(&number);
    }

    /// The number of open connections, and of all that there were.
    pub fn count(&self) -> (usize, i64) {
        (self.open().len(), self.last.load(Ordering::Relaxed))
    }

    /// The connections that a filter selects.
    pub fn select(&self, filter: &ClientFilter) -> Vec<Arc<Client>> {
        self.open().values().filter(|client| client.is_selected(filter)).cloned().collect()
    }

    /// Answers `CLIENT` for the connection `own`. Returns true if that connection must end after the reply.
    pub fn answer(
        &self,
        own: &Client,
        is_root: bool,
        command: ClientCommand,
        reply: &mut Reply<'_>,
    ) -> bool {
        let copy = |text: Bytes| Bytes::copy_from_slice(&text);
        let mut ends = false;
        match command {
            ClientCommand::Id => reply.integer(own.number),
            ClientCommand::GetName => {
                let name = own.about().name.clone();
                reply.optional(Some(name).filter(|name| !name.is_empty()));
            }
            ClientCommand::SetName(name) => {
                own.about().name = copy(name);
                reply.ok();
            }
            ClientCommand::SetLibraryName(name) => {
                own.about().library = copy(name);
                reply.ok();
            }
            ClientCommand::SetLibraryVersion(version) => {
                own.about().library_version = copy(version);
                reply.ok();
            }
            ClientCommand::NoEvict(_) | ClientCommand::NoTouch(_) => reply.ok(),
            ClientCommand::Info => reply.verbatim(&own.line()),
            ClientCommand::List(_) | ClientCommand::Kill { .. } | ClientCommand::KillAddress(_)
                if !is_root =>
            {
                reply.error(NOT_ROOT);
            }
            ClientCommand::List(filter) => {
                let found = self.select(&filter);
                reply.verbatim(&found.iter().map(|client| client.line()).collect::<String>());
            }
            ClientCommand::Kill { filter, skip_me } => {
                let count;
                (count, ends) = self.kill(own, &filter, skip_me);
                reply.integer(count as i64);
            }
            ClientCommand::KillAddress(address) => {
                let filter = ClientFilter { address: Some(address), ..ClientFilter::default() };
                let count;
                (count, ends) = self.kill(own, &filter, false);
                match count {
                    0 => reply.error(NO_SUCH_CLIENT),
                    _one => reply.ok(),
                }
            }
            // The connection does this before it asks for an answer.
            ClientCommand::Reply(_) => reply.ok(),
        }
        ends
    }

    /// Closes the connections that a filter selects, but for `own`. Returns their number, and whether `own` is among them.
    fn kill(&self, own: &Client, filter: &ClientFilter, skip_me: bool) -> (usize, bool) {
        let mut found = self.select(filter);
        let selected = found.len();
        found.retain(|client| client.number != own.number);
        for client in &found {
            self.remove(client.number);
            client.killed.notify_one();
        }
        let has_own = !skip_me && found.len() < selected;
        (found.len() + usize::from(has_own), has_own)
    }
}

impl Client {
    /// The address of this member that the client reached.
    pub fn local(&self) -> Option<SocketAddr> {
        self.addresses.0
    }

    /// The address of the client.
    pub fn peer(&self) -> Option<SocketAddr> {
        self.addresses.1
    }

    /// What the client says about itself.
    pub fn about(&self) -> MutexGuard<'_, About> {
        self.about.lock().expect("no holder of this lock panics")
    }

    /// Notes that requests have come.
    pub fn note_use(&self) {
        self.used.store(self.begun.elapsed().as_secs(), Ordering::Relaxed);
    }

    fn is_selected(&self, filter: &ClientFilter) -> bool {
        let ClientFilter { ids, kind, address, local_address, user } = filter;
        let is_at = |at: Option<SocketAddr>, wanted: &Option<Bytes>| {
            wanted.as_ref().is_none_or(|wanted| shown(at).as_bytes() == wanted)
        };
        (ids.is_empty() || ids.contains(&self.number))
            && kind.is_none_or(|kind| kind == ClientKind::Normal)
            && is_at(self.addresses.1, address)
            && is_at(self.addresses.0, local_address)
            && user.as_ref().is_none_or(|wanted| self.about().user() == wanted)
    }

    /// The line of `CLIENT LIST`.
    pub fn line(&self) -> String {
        let (about, age) = (self.about().clone(), self.begun.elapsed().as_secs());
        let text = |bytes: &Bytes| String::from_utf8_lossy(bytes).into_owned();
        format!(
            "id={} addr={} laddr={} name={} age={age} idle={} flags=N db={} sub=0 psub=0 multi=-1 user={} lib-name={} lib-ver={} resp={}\n",
            self.number,
            shown(self.addresses.1),
            shown(self.addresses.0),
            text(&about.name),
            age.saturating_sub(self.used.load(Ordering::Relaxed)),
            about.database,
            text(about.user()),
            text(&about.library),
            text(&about.library_version),
            about.protocol.number(),
        )
    }
}

impl About {
    /// The user's name. Whoever has not authenticated is Redis' default user.
    fn user(&self) -> &Bytes {
        static DEFAULT: Bytes = Bytes::from_static(super::rights::DEFAULT_USER);
        self.user.as_ref().unwrap_or(&DEFAULT)
    }
}

fn shown(address: Option<SocketAddr>) -> String {
    address.map_or_else(|| "unix:0".to_owned(), |address| address.to_string())
}
