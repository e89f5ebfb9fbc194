//! Comparison questions between members: asks other members about their states, and answers their questions.
//!
//! The messages are in `quorate_wire::compare`. Fingerprints are a few numbers and cost nothing. A hash reads the
//! whole state on a thread of its own, and a member computes only one at a time.

use crate::group::{Group, Groups};
use crate::peers::greet;
use crate::peers::{GREETING_TIMEOUT, Identity, Peer, PeerStream, malformed, read_frame};
use bytes::BytesMut;
use quorate_env::Instant;
use quorate_node::GroupId;
use quorate_store::{FINGERPRINT, Members};
use quorate_wire::compare::{Question, Told, get_question_of, get_told, put_question_of, put_told};
use quorate_wire::hello::{Answer, Purpose};
use quorate_wire::peer::put_framed;
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::AsyncWriteExt;
use tokio::sync::Semaphore;

/// How long to wait until this member has applied the revision in question.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(2);

/// How long an answer may take: a hash reads the whole state.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(300);

/// Answers comparison questions about this member's state. Cheap to clone.
#[derive(Clone)]
pub struct Responder {
    groups: Arc<Groups>,
    /// Allows one hash at a time.
    turn: Arc<Semaphore>,
}

impl Responder {
    /// Answers from the states of these groups.
    pub fn new(groups: Arc<Groups>) -> Responder {
        Responder { groups, turn: Arc::new(Semaphore::new(1)) }
    }

    /// The newest table of members.
    pub fn members(&self) -> Arc<Members> {
        let catalogue = self.groups.get(GroupId(0)).expect("every member has it");
        catalogue.view.load().members().clone()
    }

    /// Answers a question about the state of a group. Call it from a tokio runtime.
    pub async fn answer_question(&self, group: GroupId, question: Question) -> Told {
        let Some(group) = self.groups.get(group) else {
            return Told::Nothing { why: format!("this member does not keep {group}") };
        };
        match question {
            Question::Fingerprints => {
                let kept = group.fingerprints.lock().expect("no holder of this lock panics").all();
                Told::Fingerprints {
                    version: u64::from(FINGERPRINT),
                    all: kept.into_iter().collect(),
                }
            }
            Question::Hash { revision } => match self.hash(&group, revision).await {
                Ok(told) => told,
                Err(why) => Told::Nothing { why },
            },
        }
    }

    async fn hash(&self, group: &Group, revision: i64) -> Result<Told, String> {
        let _turn = self.turn.acquire().await.map_err(|error| error.to_string())?;
        let asked = Instant::now();
        while group.view.load().revision() < revision && asked.elapsed() < CATCH_UP_TIMEOUT {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        let view = group.view.load_full();
        let scan = quorate_env::blocking(move || {
            let hash = view.hash_kv(revision).map_err(|error| format!("{error:?}"))?;
            let sound = view.is_sound().map_err(|error| error.to_string())?;
            Ok::<_, String>((hash, sound))
        });
        let (hash, sound) = scan.await.map_err(|error| error.to_string())??;
        Ok(Told::Hash {
            hash: hash.hash,
            compact_revision: hash.compact_revision,
            hash_revision: hash.hash_revision,
            sound,
        })
    }
}

/// Reads the one question of a connection and answers it.
pub async fn answer(
    responder: &Responder,
    mut stream: PeerStream,
    mut buffer: BytesMut,
) -> io::Result<()> {
    let body = tokio::time::timeout(GREETING_TIMEOUT, read_frame(&mut stream, &mut buffer)).await?;
    let (group, question) = get_question_of(body?).map_err(malformed)?;
    let told = responder.answer_question(GroupId(group), question).await;
    let mut out = BytesMut::new();
    put_framed(&mut out, |out| put_told(out, &told));
    stream.write_all(&out).await?;
    stream.flush().await
}

/// Asks another member a comparison question about a group.
///
/// # Errors
/// Why there is no answer. The caller must not conclude anything from that.
pub async fn ask(
    peer: &Peer,
    identity: &Identity,
    group: GroupId,
    question: Question,
) -> Result<Told, String> {
    let say = |error: io::Error| error.to_string();
    let greeting = greet(peer, identity, Purpose::Compare);
    let greeted = tokio::time::timeout(GREETING_TIMEOUT, greeting).await;
    let (mut stream, answer) = greeted.map_err(|_| "no answer".to_owned())?.map_err(say)?;
    match answer {
        Answer::Welcome { .. } => {}
        Answer::Refused { why } | Answer::Removed { why } => return Err(why),
        Answer::Cluster { .. } => return Err("an answer to another question".to_owned()),
    }
    let mut out = BytesMut::new();
    put_framed(&mut out, |out| put_question_of(out, group.0, question));
    stream.write_all(&out).await.map_err(say)?;
    stream.flush().await.map_err(say)?;
    let mut buffer = BytesMut::new();
    let read = tokio::time::timeout(ANSWER_TIMEOUT, read_frame(&mut stream, &mut buffer)).await;
    let body = read.map_err(|_| "no answer".to_owned())?.map_err(say)?;
    match get_told(body).map_err(|error| error.to_string())? {
        Told::Nothing { why } => Err(why),
        told @ (Told::Fingerprints { .. } | Told::Hash { .. }) => Ok(told),
    }
}
