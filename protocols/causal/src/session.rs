//! Sessions over all keyspaces of a cluster: their tokens, and which guarantees they ask for.

use crate::token::{read_integer, write_integer};
use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use quorate_base::{NodeId, mutant};
use quorate_clock::{Dot, VectorClock};
use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

/// The first byte of an encoded [`SessionToken`]. A [`Token`](crate::Token) begins with 1.
const VERSION: u8 = 2;
/// The bytes of the history id that a token carries.
const HISTORY_BYTES: usize = 4;
/// The keyspace and the replica under which a token has its cut. The default keyspace has no such replica, and builds without cuts pass the entry on.
const CUT: (u64, NodeId) = (0, NodeId(1));
/// The text of a token that has seen nothing.
const NEW: &str = "new";

/// What a session depends on: for each keyspace, the writes that a replica must have before it answers.
///
/// A causal keyspace has one entry for each replica whose writes have not reached all other replicas. A strong keyspace has one entry, its revision.
///
/// ```
/// use quorate_causal::Dependencies;
///
/// let mut seen = Dependencies::revision(3, 17);
/// seen.merge(&Dependencies::revision(3, 12));
/// assert_eq!((seen.position(3), seen.position(4)), (17, 0));
/// ```
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Dependencies(BTreeMap<u64, VectorClock>);

impl Dependencies {
    /// The entry that belongs to no replica: the revision of a strong keyspace, or the epoch of the layout of a causal one.
    pub const POSITION: NodeId = NodeId(0);

    /// Writes of one keyspace.
    pub fn of(keyspace: u64, writes: VectorClock) -> Dependencies {
        let mut dependencies = Dependencies::default();
        dependencies.replace(keyspace, writes);
        dependencies
    }

    /// The state of a strong keyspace at a revision.
    pub fn revision(keyspace: u64, revision: u64) -> Dependencies {
        let mut writes = VectorClock::default();
        writes.insert(Dot { node: Dependencies::POSITION, counter: revision });
        Dependencies::of(keyspace, writes)
    }

    /// The entry [`POSITION`](Dependencies::POSITION) of a keyspace; 0 if there is none.
    pub fn position(&self, keyspace: u64) -> u64 {
        self.get(keyspace).map_or(0, |writes| writes.get(Dependencies::POSITION))
    }

    /// The writes of one keyspace.
    pub fn get(&self, keyspace: u64) -> Option<&VectorClock> {
        self.0.get(&keyspace)
    }

    /// The keyspaces that have entries.
    pub fn keyspaces(&self) -> impl Iterator<Item = u64> + '_ {
        self.0.keys().copied()
    }

    /// True if no keyspace has an entry.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Replaces the writes of one keyspace. An empty vector removes the keyspace.
    pub fn replace(&mut self, keyspace: u64, writes: VectorClock) {
        if writes.newest().next().is_none() {
            self.0.remove(&keyspace);
        } else {
            self.0.insert(keyspace, writes);
        }
    }

    /// Removes the entries of one keyspace that name exactly these writes.
    pub fn forget(&mut self, keyspace: u64, writes: &VectorClock) {
        let mut left = VectorClock::default();
        let entries = self.get(keyspace).into_iter().flat_map(VectorClock::newest);
        entries.filter(|dot| writes.get(dot.node) != dot.counter).for_each(|dot| left.insert(dot));
        self.replace(keyspace, left);
    }

    /// Adds the writes that `other` names.
    pub fn merge(&mut self, other: &Dependencies) {
        for (keyspace, writes) in &other.0 {
            self.0.entry(*keyspace).or_default().merge(writes);
        }
    }

    /// Appends the encoding: for each keyspace its id, the number of its entries, and each entry as replica and counter. All are variable-length integers.
    pub fn write_to(&self, bytes: &mut Vec<u8>) {
        for (keyspace, writes) in &self.0 {
            write_integer(*keyspace, bytes);
            write_integer(writes.newest().count() as u64, bytes);
            for Dot { node, counter } in writes.newest() {
                write_integer(node.0, bytes);
                write_integer(counter, bytes);
            }
        }
    }

    /// Reads all that [`write_to`](Dependencies::write_to) has appended. `None` for other bytes.
    pub fn decode(bytes: &[u8]) -> Option<Dependencies> {
        let (mut all, at) = (Dependencies::default(), &mut 0);
        while *at < bytes.len() {
            let (keyspace, mut writes) = (read_integer(bytes, at).ok()?, VectorClock::default());
            for _ in 0..read_integer(bytes, at).ok()? {
                let node = NodeId(read_integer(bytes, at).ok()?);
                writes.insert(Dot { node, counter: read_integer(bytes, at).ok()? });
            }
            all.replace(keyspace, writes);
        }
        // Equal values have equal bytes: no entry is repeated, empty or out of order.
        let mut again = Vec::with_capacity(bytes.len());
        all.write_to(&mut again);
        (again == bytes).then_some(all)
    }
}

/// The token of a session, for all keyspaces of a cluster. Its text is opaque and safe in headers, URLs and shells.
///
/// ```
/// use quorate_causal::{Dependencies, SessionToken, SessionError};
///
/// let mut token = SessionToken::default();
/// assert_eq!(token.to_string(), "new");
/// token.merge(&SessionToken::new(7, Dependencies::revision(0, 300)))?;
///
/// // Another process continues the session.
/// assert_eq!(token.to_string().parse::<SessionToken>()?, token);
///
/// let of_other_cluster = SessionToken::new(8, Dependencies::default());
/// assert_eq!(token.merge(&of_other_cluster), Err(SessionError::Foreign));
/// # Ok::<(), SessionError>(())
/// ```
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct SessionToken {
    /// Identifies the cluster and its last restore. `None` until the session has had an answer.
    history: Option<[u8; HISTORY_BYTES]>,
    dependencies: Dependencies,
}

/// Why a session token or a list of guarantees is refused.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum SessionError {
    /// The text is no token.
    Malformed,
    /// The text has this many characters, more than [`SessionToken::MAX_TEXT`].
    TooLong(usize),
    /// The token comes from another cluster, or from before a restore.
    Foreign,
    /// No guarantee has this name.
    UnknownGuarantee(String),
}

impl fmt::Display for SessionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SessionError::Malformed => write!(
                f,
                "the session token is damaged: pass the token of an answer on unchanged, or begin a session with {NEW:?}"
            ),
            SessionError::TooLong(length) => write!(
                f,
                "the session token has {length} characters, and the limit is {}: begin a session with {NEW:?}",
                SessionToken::MAX_TEXT
            ),
            SessionError::Foreign => f.write_str(
                "the session token comes from another cluster, or from before a restore: begin a new session",
            ),
            SessionError::UnknownGuarantee(name) => write!(
                f,
                "{name:?} is no session guarantee: choose from all, {}",
                Guarantees::NAMES.map(|(name, _)| name).join(", ")
            ),
        }
    }
}

impl std::error::Error for SessionError {}

impl SessionToken {
    /// The most characters of a token.
    pub const MAX_TEXT: usize = 8_192;

    /// A token of the cluster with this history id.
    pub fn new(history: u64, dependencies: Dependencies) -> SessionToken {
        let bytes = (history ^ history >> 32).to_le_bytes();
        SessionToken { history: Some(std::array::from_fn(|at| bytes[at])), dependencies }
    }

    /// What the session depends on.
    pub fn dependencies(&self) -> &Dependencies {
        &self.dependencies
    }

    /// The newest cut over the cluster that the session has passed; 0 if there is none.
    pub fn cut(&self) -> u64 {
        self.dependencies.get(CUT.0).map_or(0, |entries| entries.get(CUT.1))
    }

    /// The same token with another cut.
    #[must_use]
    pub fn with_cut(mut self, cut: u64) -> SessionToken {
        if self.cut() != cut {
            let mut entries = VectorClock::default();
            let counter = self.dependencies.position(CUT.0);
            entries.insert(Dot { node: Dependencies::POSITION, counter });
            entries.insert(Dot { node: CUT.1, counter: cut });
            self.dependencies.replace(CUT.0, entries);
        }
        self
    }

    /// Adds what another token has seen, such as that of an answer or of another session.
    ///
    /// # Errors
    /// [`SessionError::Foreign`]; the token is then unchanged.
    pub fn merge(&mut self, other: &SessionToken) -> Result<(), SessionError> {
        let is_foreign = self.history.zip(other.history).is_some_and(|(one, other)| one != other);
        if is_foreign && !mutant!(CAUSAL_638_FOREIGN_TOKEN) {
            return Err(SessionError::Foreign);
        }
        self.history = self.history.or(other.history);
        if mutant!(CAUSAL_632_TOKEN_REPLACED) {
            self.dependencies = other.dependencies.clone();
        }
        self.dependencies.merge(&other.dependencies);
        Ok(())
    }

    /// Takes the token that came with the answer to a request, which had carried `sent`.
    ///
    /// An answer's token covers the request's, and leaves out the writes that all replicas have. So it replaces this token, unless another answer has
    /// arrived meanwhile.
    ///
    /// # Errors
    /// As [`SessionToken::merge`].
    pub fn answered(
        &mut self,
        sent: &SessionToken,
        answer: SessionToken,
    ) -> Result<(), SessionError> {
        if self != sent {
            return self.merge(&answer);
        }
        *self = answer;
        Ok(())
    }
}

/// Finds tokens that were cut or mistyped (FNV-1a). It stops no forger.
fn checksum(bytes: &[u8]) -> [u8; 2] {
    let add = |hash: u32, byte: &u8| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193);
    let hash = bytes.iter().fold(0x811c_9dc5, add);
    ((hash ^ hash >> 16) as u16).to_le_bytes()
}

/// The version, four bytes of the history id, the [`Dependencies`] and a checksum, in base64 for URLs. Five replicas with 2³⁵ writes each take at most 64 characters,
/// and so do five with 2²⁸ writes together with a cut.
impl fmt::Display for SessionToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(history) = self.history else { return f.write_str(NEW) };
        let mut bytes = Vec::with_capacity(48);
        bytes.push(VERSION);
        bytes.extend(history);
        self.dependencies.write_to(&mut bytes);
        bytes.extend(checksum(&bytes));
        f.write_str(&BASE64_URL_SAFE_NO_PAD.encode(bytes))
    }
}

/// An empty text is a new session, too.
impl FromStr for SessionToken {
    type Err = SessionError;

    fn from_str(text: &str) -> Result<SessionToken, SessionError> {
        if text.is_empty() || text == NEW {
            return Ok(SessionToken::default());
        }
        if text.len() > SessionToken::MAX_TEXT {
            return Err(SessionError::TooLong(text.len()));
        }
        let read = || {
            let bytes = BASE64_URL_SAFE_NO_PAD.decode(text).ok()?;
            let (bytes, _) =
                bytes.split_last_chunk().filter(|(bytes, sum)| checksum(bytes) == **sum)?;
            let (history, rest) = bytes.strip_prefix(&[VERSION])?.split_first_chunk()?;
            Some(SessionToken {
                history: Some(*history),
                dependencies: Dependencies::decode(rest)?,
            })
        };
        read().ok_or(SessionError::Malformed)
    }
}

/// A set of the four session guarantees (Terry et al., 1994). The default is all of them, which is causal consistency.
///
/// ```
/// use quorate_causal::Guarantees;
///
/// let chosen: Guarantees = "read-your-writes,monotonic-reads".parse()?;
/// assert_eq!(chosen, Guarantees::READ_YOUR_WRITES | Guarantees::MONOTONIC_READS);
/// assert!(!chosen.contains(Guarantees::MONOTONIC_WRITES));
/// # Ok::<(), quorate_causal::SessionError>(())
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Guarantees(u8);

impl Guarantees {
    /// A read sees the earlier writes of its session, or newer ones.
    pub const READ_YOUR_WRITES: Guarantees = Guarantees(1);
    /// A read sees what earlier reads of its session saw, or newer values.
    pub const MONOTONIC_READS: Guarantees = Guarantees(2);
    /// Everybody sees the writes of a session in their order.
    pub const MONOTONIC_WRITES: Guarantees = Guarantees(4);
    /// Everybody who sees a write sees what its session had read before.
    pub const WRITES_FOLLOW_READS: Guarantees = Guarantees(8);
    /// All four guarantees.
    pub const ALL: Guarantees = Guarantees(15);

    const NAMES: [(&str, Guarantees); 4] = [
        ("read-your-writes", Guarantees::READ_YOUR_WRITES),
        ("monotonic-reads", Guarantees::MONOTONIC_READS),
        ("monotonic-writes", Guarantees::MONOTONIC_WRITES),
        ("writes-follow-reads", Guarantees::WRITES_FOLLOW_READS),
    ];

    /// True if this set has all guarantees of `other`.
    pub fn contains(self, other: Guarantees) -> bool {
        self.0 & other.0 == other.0
    }

    fn has_any(self, other: Guarantees) -> bool {
        self.0 & other.0 != 0
    }
}

impl Default for Guarantees {
    fn default() -> Guarantees {
        Guarantees::ALL
    }
}

impl std::ops::BitOr for Guarantees {
    type Output = Guarantees;

    fn bitor(self, other: Guarantees) -> Guarantees {
        Guarantees(self.0 | other.0)
    }
}

/// The names, separated by commas.
impl fmt::Display for Guarantees {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let chosen = Guarantees::NAMES.into_iter().filter(|(_, one)| self.contains(*one));
        f.write_str(&chosen.map(|(name, _)| name).collect::<Vec<_>>().join(","))
    }
}

impl FromStr for Guarantees {
    type Err = SessionError;

    fn from_str(text: &str) -> Result<Guarantees, SessionError> {
        text.split(',').map(str::trim).try_fold(Guarantees(0), |chosen, name| {
            let mut known = Guarantees::NAMES.into_iter().chain([("all", Guarantees::ALL)]);
            let found = known.find(|(known, _)| known.eq_ignore_ascii_case(name));
            let unknown = || SessionError::UnknownGuarantee(name.chars().take(40).collect());
            Ok(chosen | found.ok_or_else(unknown)?.1)
        })
    }
}

/// Whether a request reads or writes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Access {
    /// The request reads.
    Read,
    /// The request writes.
    Write,
}

/// A session at the member that serves it: what each request must wait for, and what each answer adds to the token.
///
/// The token has one set of dependencies, and not one for reads and one for writes. So a combination of guarantees may get more than it asks for.
///
/// ```
/// use quorate_causal::{Access, Dependencies, Guarantees, Session, SessionToken};
///
/// let mut session = Session::resume(7, &SessionToken::default(), Guarantees::READ_YOUR_WRITES)?;
/// session.observe(Access::Write, &Dependencies::revision(0, 5));
/// session.observe(Access::Read, &Dependencies::revision(0, 9));
/// assert_eq!(session.demands(Access::Read).unwrap().position(0), 5); // only its own write
/// assert_eq!(session.demands(Access::Write), None);
/// # Ok::<(), quorate_causal::SessionError>(())
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Session {
    token: SessionToken,
    /// The guarantees that the session asks for.
    pub guarantees: Guarantees,
}

impl Session {
    /// Continues a session in the cluster with this history id.
    ///
    /// # Errors
    /// [`SessionError::Foreign`].
    pub fn resume(
        history: u64,
        token: &SessionToken,
        guarantees: Guarantees,
    ) -> Result<Session, SessionError> {
        let mut own = SessionToken::new(history, Dependencies::default());
        own.merge(token)?;
        Ok(Session { token: own, guarantees })
    }

    /// The token for the client.
    pub fn token(&self) -> &SessionToken {
        &self.token
    }

    /// The dependencies, so that a member can add those of another token or remove those that all replicas have.
    pub fn dependencies_mut(&mut self) -> &mut Dependencies {
        &mut self.token.dependencies
    }

    /// What a replica must have before it serves a request. `None` if no guarantee concerns the request.
    pub fn demands(&self, access: Access) -> Option<&Dependencies> {
        let concerned = match access {
            Access::Read => Guarantees::READ_YOUR_WRITES | Guarantees::MONOTONIC_READS,
            Access::Write if mutant!(CAUSAL_631_WRITE_WITHOUT_TOKEN) => Guarantees(0),
            Access::Write => Guarantees::MONOTONIC_WRITES | Guarantees::WRITES_FOLLOW_READS,
        };
        self.guarantees.has_any(concerned).then_some(&self.token.dependencies)
    }

    /// Records what a request has read or written, if a guarantee needs it later.
    pub fn observe(&mut self, access: Access, seen: &Dependencies) {
        let concerned = match access {
            Access::Read => Guarantees::MONOTONIC_READS | Guarantees::WRITES_FOLLOW_READS,
            Access::Write => Guarantees::READ_YOUR_WRITES | Guarantees::MONOTONIC_WRITES,
        };
        if mutant!(CAUSAL_632_TOKEN_REPLACED) {
            self.token.dependencies = seen.clone();
        }
        if self.guarantees.has_any(concerned) {
            self.token.dependencies.merge(seen);
        }
    }
}
