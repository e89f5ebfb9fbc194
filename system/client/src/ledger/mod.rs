//! Ledgers: lists of entries that only grow, on replicas of which some may lie.
//!
//! ```no_run
//! # async fn pay(client: quorate_client::Client) -> Result<(), Box<dyn std::error::Error>> {
//! let ledger = client.ledger("audit")?;
//! ledger.trust(std::fs::read_to_string("audit.policy")?.parse()?);
//! let proof = ledger.append("paid invoice 7").await?;
//! assert_eq!(ledger.get(proof.index).await?.entry, "paid invoice 7");
//! std::fs::write("invoice-7.proof", proof.to_string())?;
//! # Ok(()) }
//! ```
//!
//! Every response is verified: its checkpoint has the signatures of a quorum, has the entries, and is on one history
//! with all checkpoints that this client has seen. An endpoint that fails this, or stays silent, is passed over.
//!
//! Without [`Ledger::trust`], the client takes the policy in the first response. It need not if the ledger is named by
//! its origin, which has the hash of the founding keys. Refusals are not signed, so a replica that lies can invent one.

mod ask;
mod memory;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use quorate_ledger::Operation;
use quorate_ledger::tree::Hash;
pub use quorate_ledger::{Checkpoint, Growth, Note, Policy, Proof};
use quorate_wire::etcd::calls::Rpc;
use quorate_wire::native::v1 as pb;

use crate::native_calls::calls;
use crate::{Client, Outcome};
pub(crate) use memory::Memories;
use memory::{Memory, Verified};
pub use memory::{Signed, Trusted};

/// How long a follower waits at one replica before it asks the next one.
const WAIT: Duration = Duration::from_secs(1);

calls! {
    /// Describes the ledger of this client's keyspace, as one replica sees it. Nothing is verified.
    Read LedgerDescribe as ledger_describe: LedgerDescribeRequest -> LedgerDescription;
    /// Passes a signed instruction to the replica of one member.
    Write LedgerOperatorInstruct as ledger_instruct: LedgerInstruction -> LedgerInstructed;
}

/// Why a call to a ledger failed.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// No response came, or a member refused the call.
    #[error(transparent)]
    Call(#[from] crate::Error),
    /// No endpoint gave a response that could be verified.
    #[error("{0}")]
    Unproven(Box<Unproven>),
}

impl Error {
    /// Whether a failed append may have been applied. It can be repeated with the same id in any case.
    #[must_use]
    pub fn outcome(&self) -> Outcome {
        match self {
            Error::Call(error) => error.outcome(),
            Error::Unproven(_) => Outcome::Unknown,
        }
    }
}

/// A response that was not believed.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Unproven {
    /// The endpoint that gave it.
    pub endpoint: String,
    /// What is wrong with it.
    pub why: quorate_ledger::Error,
    /// After a fork or a roll-back, the evidence: the checkpoint that the client had verified before.
    pub seen: Option<Box<Note>>,
    /// And the one that does not fit it.
    pub offered: Option<Box<Note>>,
}

impl Unproven {
    fn invalid(why: String) -> Unproven {
        quorate_ledger::Error::Invalid(why).into()
    }

    fn between(why: quorate_ledger::Error, seen: Option<Note>, offered: &Note) -> Unproven {
        match why {
            quorate_ledger::Error::Invalid(_) => why.into(),
            _ => Unproven {
                seen: seen.map(Box::new),
                offered: Some(offered.clone().into()),
                ..why.into()
            },
        }
    }
}

impl From<quorate_ledger::Error> for Unproven {
    fn from(why: quorate_ledger::Error) -> Unproven {
        Unproven { endpoint: String::new(), why, seen: None, offered: None }
    }
}

impl fmt::Display for Unproven {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let from = if self.endpoint.is_empty() { "the ledger" } else { &self.endpoint };
        write!(f, "the response of {from} is not believed: {}", self.why)
    }
}

/// Consecutive entries, verified.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Entries {
    /// The index of the first one.
    pub index: u64,
    /// The entries.
    pub entries: Vec<Bytes>,
    /// A checkpoint that has them.
    pub signed: Arc<Signed>,
    hashes: Vec<Hash>,
}

impl Entries {
    /// The proof, if there is exactly one entry.
    #[must_use]
    pub fn proof(&self) -> Option<Proof> {
        let [entry] = &self.entries[..] else { return None };
        let (hashes, checkpoint) = (self.hashes.clone(), self.signed.note.clone());
        Some(Proof { entry: entry.clone(), index: self.index, hashes, checkpoint })
    }
}

/// A handle to one ledger. All handles of a client for one name share what they have verified.
#[derive(Debug, Clone)]
pub struct Ledger {
    client: Client,
    name: String,
    memory: Arc<Memory>,
}

impl Client {
    /// The ledger with this name or origin.
    ///
    /// # Errors
    /// [`crate::Error::Settings`] if the name has characters that no keyspace has.
    pub fn ledger(&self, name: &str) -> Result<Ledger, crate::Error> {
        Ok(Ledger {
            client: self.keyspace(name)?,
            name: name.to_owned(),
            memory: self.shared.ledgers.of(name),
        })
    }
}

fn seen(base: Option<&Trusted>) -> Option<pb::LedgerSeen> {
    base.map(|Trusted { policy, newest }| pb::LedgerSeen {
        origin: policy.origin().to_owned(),
        size: newest.as_ref().map_or(0, |newest| newest.checkpoint.size),
        epochs: policy.epochs().len() as u64,
    })
}

#[allow(clippy::missing_errors_doc)] // Every call can fail with every `Error`.
impl Ledger {
    /// Replaces what the client trusts: by a policy, or by what [`Ledger::trusted`] has returned earlier.
    pub fn trust(&self, trusted: Trusted) {
        *self.memory.known() = memory::Known { trusted: Some(trusted), ..Default::default() };
    }

    /// What the client trusts; `None` before its first response.
    #[must_use]
    pub fn trusted(&self) -> Option<Trusted> {
        self.memory.known().trusted.clone()
    }

    /// Appends an entry of at most 65,535 bytes. The client repeats the call by itself, and the entry is appended once.
    pub async fn append(&self, entry: impl Into<Bytes>) -> Result<Proof, Error> {
        let id = format!("{:x}-{:x}", quorate_env::random(), quorate_env::random());
        Ok(self.append_once(&id, vec![entry.into()]).await?.proof().expect("it is one entry"))
    }

    /// Appends entries with nothing between them, at most 256 KiB. A call with the same id and the same entries, at any
    /// later time, gets the same index.
    pub async fn append_once(&self, id: &str, entries: Vec<Bytes>) -> Result<Entries, Error> {
        let checked = Operation::Append { nonce: [0; 16], entries: entries.clone() }.check();
        checked.map_err(|why| crate::Error::Settings(why.to_string()))?;
        if id.is_empty() {
            return Err(crate::Error::Settings("the id of an append is empty".into()).into());
        }
        let base = self.trusted();
        let request =
            pb::LedgerAppendRequest { entries, id: id.to_owned(), seen: seen(base.as_ref()) };
        let verify = |answer: pb::LedgerEntries| {
            self.verify(
                base.as_ref(),
                pb::LedgerEntries { entries: request.entries.clone(), ..answer },
            )
        };
        let answer = self.ask((Rpc::LedgerAppend, Duration::ZERO), &request, verify).await?;
        self.remember(base.clone(), answer).await
    }

    /// The entry with this index, and its proof.
    pub async fn get(&self, index: u64) -> Result<Proof, Error> {
        Ok(self.read(index, 1).await?.proof().expect("it is one entry"))
    }

    /// At least one entry from this index on, and at most `count`, 4,096 or about 1 MiB.
    pub async fn read(&self, index: u64, count: u32) -> Result<Entries, Error> {
        self.page(index, count.max(1), Duration::ZERO).await
    }

    /// Waits until there are entries from this index on, and returns some of them. To follow a ledger, call it again
    /// with the index after them.
    pub async fn follow(&self, index: u64) -> Result<Entries, Error> {
        loop {
            let page = self.page(index, u32::MAX, WAIT).await?;
            if !page.entries.is_empty() {
                return Ok(page);
            }
        }
    }

    async fn page(&self, index: u64, count: u32, wait: Duration) -> Result<Entries, Error> {
        let base = self.trusted();
        let request = pb::LedgerGetRequest {
            index,
            count,
            seen: seen(base.as_ref()),
            wait_ms: wait.as_millis() as u32,
        };
        let verify = |answer: pb::LedgerEntries| {
            let (page, verified) = self.verify(base.as_ref(), answer)?;
            let may_be_empty = !wait.is_zero() && page.signed.checkpoint.size <= index;
            match page.index == index
                && (usize::from(!may_be_empty)..=count as usize).contains(&page.entries.len())
            {
                true => Ok((page, verified)),
                false => Err(Unproven::invalid(format!("it does not have the entry {index}"))),
            }
        };
        let answer = self.ask((Rpc::LedgerGet, wait), &request, verify).await?;
        self.remember(base.clone(), answer).await
    }

    /// A checkpoint with every append that was acknowledged before this call, unless the replica that answers lies.
    /// That needs a quorum of the replicas.
    pub async fn checkpoint(&self) -> Result<Arc<Signed>, Error> {
        self.state(true).await
    }

    /// The newest checkpoint of one replica.
    pub async fn local_checkpoint(&self) -> Result<Arc<Signed>, Error> {
        self.state(false).await
    }

    async fn state(&self, latest: bool) -> Result<Arc<Signed>, Error> {
        let base = self.trusted();
        let request = pb::LedgerProveRequest { seen: seen(base.as_ref()), size: 0, latest };
        let verify = |state| {
            self.verify(
                base.as_ref(),
                pb::LedgerEntries { state: Some(state), ..Default::default() },
            )
        };
        let answer = self.ask((Rpc::LedgerProve, Duration::ZERO), &request, verify).await?;
        Ok(self.remember(base.clone(), answer).await?.signed)
    }

    /// The proof that a checkpoint contains the one in an older note, whose signatures are not checked.
    pub async fn prove(&self, old: &Note, new: &Signed) -> Result<Growth, Error> {
        let unproven = |why| Unproven::between(why, Some(old.clone()), &new.note);
        let failed = |why| Error::Unproven(Box::new(unproven(why)));
        let (was, is) = (old.text().parse::<Checkpoint>().map_err(failed)?, &new.checkpoint);
        let (seen, offered) = (was.size, is.size);
        let verify = |hashes: Vec<Hash>| {
            is.check_contains(&was, &hashes).map_err(unproven)?;
            Ok(Growth { old: seen, hashes, checkpoint: new.note.clone() })
        };
        match seen == 0 || offered <= seen {
            true => verify(Vec::new()).map_err(|it| Error::Unproven(Box::new(it))),
            false => self.consistency(seen, is, verify).await,
        }
    }

    /// The request to a witness that has a checkpoint of `old` entries. Only the witness can verify it.
    pub async fn for_witness(&self, old: u64, new: &Signed) -> Result<Growth, Error> {
        self.consistency(old, &new.checkpoint, |hashes| {
            Ok(Growth { old, hashes, checkpoint: new.note.clone() })
        })
        .await
    }

    async fn consistency<T>(
        &self,
        old: u64,
        new: &Checkpoint,
        verify: impl Fn(Vec<Hash>) -> Result<T, Unproven>,
    ) -> Result<T, Error> {
        let seen = Some(pb::LedgerSeen { origin: new.origin.clone(), size: old, epochs: u64::MAX });
        let request = pb::LedgerProveRequest { seen, size: new.size, latest: false };
        let verify = |state: pb::LedgerState| verify(memory::hashes(&state.consistency)?);
        self.ask((Rpc::LedgerProve, Duration::ZERO), &request, verify).await
    }

    fn verify(
        &self,
        base: Option<&Trusted>,
        answer: pb::LedgerEntries,
    ) -> Result<(Entries, Verified), Unproven> {
        let pb::LedgerEntries { index, entries, hashes, state, .. } = answer;
        let (verified, hashes) =
            (self.memory.verify(&self.name, base, state)?, memory::hashes(&hashes)?);
        if !entries.is_empty() {
            memory::check_entries(index, &entries, &hashes, &verified.signed.checkpoint)?;
        }
        Ok((Entries { index, entries, signed: verified.signed.clone(), hashes }, verified))
    }

    /// Adds the checkpoint of a response to the memory. If a concurrent call has added another one, they are compared
    /// first.
    async fn remember(
        &self,
        base: Option<Trusted>,
        (entries, verified): (Entries, Verified),
    ) -> Result<Entries, Error> {
        let (offered, memory) = (&entries.signed.checkpoint, &self.memory);
        let newest = || self.trusted().and_then(|it| it.newest);
        let is_ahead = || newest().is_none_or(|it| it.checkpoint.size < offered.size);
        let _comparing = verified.comparing.lock().await;
        if is_ahead() {
            let _adding = memory.adding.lock().await;
            match newest() {
                // The response has proven that its checkpoint contains the newest one.
                newest if newest == base.and_then(|it| it.newest) => {
                    self.add(None, &verified).await?
                }
                // The greatest checkpoint is added, so that the waiting calls can compare theirs with it in parallel.
                newest if is_ahead() => self.add(newest, &memory.greatest(&verified)).await?,
                _ => {}
            }
        }
        // A known checkpoint may come with a newer policy.
        self.add(newest().filter(|_| !memory.has(offered)), &verified).await?;
        Ok(entries)
    }

    /// Adds a checkpoint to the memory, if it is on one history with another one.
    async fn add(&self, other: Option<Arc<Signed>>, verified: &Verified) -> Result<(), Error> {
        if let Some(other) = other {
            let mut both = [&other, &verified.signed];
            both.sort_by_key(|signed| signed.checkpoint.size);
            // The response has come, so a failure must not say that nothing was applied.
            self.prove(&both[0].note, both[1]).await.map_err(|error| match error {
                Error::Call(error) => {
                    crate::Error::Server { code: tonic::Code::Unknown, message: error.to_string() }
                        .into()
                }
                unproven @ Error::Unproven(_) => unproven,
            })?;
        }
        self.memory.add(verified.clone()).map_err(|why| Error::Unproven(Box::new(why.into())))
    }
}
