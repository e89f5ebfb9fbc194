//! Which keyspace a database number means.

use super::strong::Strong;
use quorate_host::eventual::Eventual;
use quorate_host::{GroupId, SharedSession};
use quorate_member::keyspace::Keyspaces as Handles;
use quorate_member::quota::usage::Usage;
use quorate_member::service::Service;
use quorate_resp::errors::NO_SUCH_DATABASE;
use quorate_services::admin::create::create;
use quorate_store::{DEFAULT_KEYSPACE, Keyspace, KeyspaceKind, KeyspaceSettings, Keyspaces};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The keyspace of database 0 unless the operator names others.
const DEFAULT: &str = "redis";

/// The pause between two attempts to create the default keyspace.
const CREATE_AGAIN: Duration = Duration::from_millis(500);

/// What the operator writes behind the name of a keyspace to get its serial keys.
const SERIAL: &str = ":serial";

/// The keyspaces by database number.
pub struct Databases {
    /// The name of each, and whether the database has its serial keys.
    names: BTreeMap<u32, (String, bool)>,
    /// Whether the members create the keyspace: see [`create_default`].
    is_created: bool,
}

/// The keyspace of a database.
#[derive(Clone)]
pub enum Database {
    Eventual(Arc<Open>),
    Strong(Arc<Strong>),
}

impl Database {
    /// The number of the keyspace in the catalogue.
    pub fn id(&self) -> u64 {
        match self {
            Database::Eventual(open) => open.keyspace.id,
            Database::Strong(strong) => strong.id(),
        }
    }

    /// The number of replicas that have each acknowledged write on disk.
    pub fn write_quorum(&self) -> usize {
        match self {
            Database::Eventual(open) => open.write_quorum,
            Database::Strong(strong) => strong.write_quorum(),
        }
    }
}

/// An eventual or a causal keyspace that a connection uses.
pub struct Open {
    /// Reads and writes its keys, through the replica of this member or of another one.
    pub replica: Eventual,
    /// Its record in the catalogue.
    pub keyspace: Keyspace,
    /// Counts and limits its requests.
    pub usage: Arc<Usage>,
    /// The database has the serial keys of the keyspace.
    pub is_serial: bool,
    /// The number of replicas that have each acknowledged write on disk.
    pub write_quorum: usize,
}

impl Databases {
    /// The databases of the operator, or the default one.
    pub fn new(named: &[(u32, String)]) -> Databases {
        let is_created = named.is_empty();
        let default = is_created.then(|| (0, (DEFAULT.to_owned(), false)));
        let named = named.iter().map(|(number, name)| {
            let serial = name.strip_suffix(SERIAL);
            (*number, (serial.unwrap_or(name).to_owned(), serial.is_some()))
        });
        Databases { names: named.chain(default).collect(), is_created }
    }

    /// The greatest number, and one more.
    pub fn count(&self) -> u32 {
        self.names.last_key_value().map_or(0, |(last, _)| last.saturating_add(1))
    }

    /// The numbers of all databases.
    pub fn numbers(&self) -> impl Iterator<Item = u32> {
        self.names.keys().copied()
    }

    /// The name of the keyspace of a database.
    pub fn name(&self, number: u32) -> Option<&str> {
        self.names.get(&number).map(|(name, _)| name.as_str())
    }

    /// Finds the keyspace of a database.
    ///
    /// # Errors
    /// A reply that says why there is none here.
    pub fn open(
        &self,
        handles: &Arc<Handles>,
        catalogue: &Keyspaces,
        number: u32,
        session: &SharedSession,
    ) -> Result<Database, String> {
        let (name, is_serial) = self.names.get(&number).ok_or(NO_SUCH_DATABASE)?;
        let no_serial_keys = |kind| {
            format!(
                "ERR database {number} is keyspace {name:?}, which is {kind} and has no serial keys: remove {SERIAL} from --redis-db"
            )
        };
        let strong = |keyspace| match is_serial {
            true => Err(no_serial_keys("strong")),
            false => Ok(Database::Strong(Arc::new(Strong::new(handles.clone(), keyspace)))),
        };
        if name == DEFAULT_KEYSPACE {
            return strong(None);
        }
        let Some(keyspace) = catalogue.find(name) else {
            return Err(match self.is_created {
                true => {
                    format!(
                        "LOADING keyspace {name:?} is created once a majority of the members answers; if you have deleted it: quorate keyspace create {name} --kind eventual"
                    )
                }
                false => format!(
                    "ERR database {number} is keyspace {name:?}, which does not exist: quorate keyspace create {name} --kind eventual"
                ),
            });
        };
        match keyspace.kind {
            KeyspaceKind::Causal if *is_serial => return Err(no_serial_keys("causal")),
            KeyspaceKind::Eventual | KeyspaceKind::Causal => {}
            KeyspaceKind::Strong if keyspace.is_sharded() => {
                return Err(format!(
                    "ERR database {number} is keyspace {name:?}, which has shards: name a keyspace without shards in --redis-db"
                ));
            }
            KeyspaceKind::Strong => return strong(Some(keyspace.clone())),
        }
        let replica = handles.default.host.eventual(GroupId(keyspace.id));
        let replica =
            replica.ok_or_else(|| format!("LOADING this member opens keyspace {name:?}"))?;
        let (usage, is_serial) = (handles.eventual_usage(catalogue, keyspace.id), *is_serial);
        let (replica, write_quorum) = match is_serial {
            true => (replica.serial(), keyspace.copies() / 2 + 1),
            false => (replica.in_session(session).with_quorum_scans(), keyspace.write_quorum()),
        };
        let open = Open { replica, keyspace: keyspace.clone(), usage, is_serial, write_quorum };
        Ok(Database::Eventual(Arc::new(open)))
    }
}

/// Creates the default keyspace if there is none. All members may try at once. Returns when it exists.
pub async fn create_default(service: &Service) {
    let mut last = String::new();
    loop {
        if service.view().keyspaces().find(DEFAULT).is_some() {
            return;
        }
        let (caller, settings) = (service.host.myself(), KeyspaceSettings::default());
        let kind = KeyspaceKind::Eventual;
        match create(service, caller, DEFAULT.to_owned(), kind, settings).await {
            Ok(_) => return tracing::info!("created keyspace {DEFAULT:?} for Redis clients"),
            Err(status) => {
                let why = status.message();
                if why != last && service.view().keyspaces().find(DEFAULT).is_none() {
                    tracing::info!(
                        "keyspace {DEFAULT:?}, for Redis clients, cannot be created yet: {why}"
                    );
                    last = why.to_owned();
                }
            }
        }
        tokio::time::sleep(CREATE_AGAIN).await;
    }
}
