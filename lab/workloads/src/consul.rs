//! Consul's sessions: clients take turns at a lock, and abandon other sessions to their time to live.
//!
//! The lock must have one holder at a time. A session must last for its time to live after its last renewal, and must
//! end some time after it.

use crate::actor::{Actor, Failed};
use crate::client::{PATIENCE, PAUSE, retry};
use crate::journal::part_of;
use crate::verdict::Judged;
use crate::{Member, Test, probe};
use quorate_check::history::Value;
use quorate_env::Instant;
use quorate_env::net::Stream;
use serde_json::{Value as Json, json};
use std::cell::RefCell;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{sleep, timeout};

/// The shortest time to live that Consul allows.
const TTL: Duration = Duration::from_secs(10);

/// Makes a request, and returns the body of a successful response.
async fn call(member: &Member, method: &str, path: &str, body: &str) -> Result<Json, String> {
    let address = member
        .consul
        .as_deref()
        .ok_or("a member serves no Consul clients")?
        .trim_start_matches("http://");
    let exchange = async {
        let (mut stream, mut response, length) =
            (Stream::connect(address).await?, String::new(), body.len());
        let head = format!(
            "{method} /v1/{path} HTTP/1.1\r\nhost: {address}\r\nconnection: close\r\ncontent-length: {length}"
        );
        stream.write_all(format!("{head}\r\n\r\n{body}").as_bytes()).await?;
        stream.read_to_string(&mut response).await.map(|_| response)
    };
    let response = timeout(PATIENCE, exchange)
        .await
        .map_err(|_| "no answer")?
        .map_err(|error| error.to_string())?;
    let (head, body) = response.split_once("\r\n\r\n").ok_or("no response")?;
    serde_json::from_str(body)
        .ok()
        .filter(|_| head.starts_with("HTTP/1.1 200"))
        .ok_or_else(|| body.to_owned())
}

/// Creates a session that depends on no health check.
async fn create(member: &Member, ttl: Option<Duration>) -> Result<String, String> {
    let ttl = ttl.map(|ttl| format!("{}s", ttl.as_secs())).unwrap_or_default();
    let body = json!({"Name": ttl, "TTL": ttl, "LockDelay": "1ms", "NodeChecks": [], "Checks": []});
    let answer = call(member, "PUT", "session/create", &body.to_string()).await?;
    answer["ID"].as_str().map(str::to_owned).ok_or_else(|| answer.to_string())
}

struct Clients<'a> {
    members: &'a [Member],
    /// The abandoned sessions, each with a time before its creation.
    abandoned: RefCell<Vec<(String, Instant)>>,
    complaints: RefCell<Vec<String>>,
}

impl Clients<'_> {
    /// Repeats an idempotent request at one member after the other, until it is answered.
    async fn insist(&self, first: u64, path: &str) -> Json {
        for member in self.members.iter().cycle().skip(first as usize) {
            match call(member, "PUT", path, "").await {
                Ok(answer) => return answer,
                Err(_) => sleep(PAUSE).await,
            }
        }
        unreachable!("a cluster has members")
    }

    /// Renews a session at one member after the other, for longer than it would live without that.
    async fn renew(&self, id: &str, mut renewed: Instant) {
        let end = renewed + 5 * TTL / 2;
        for member in self.members.iter().cycle().take_while(|_| Instant::now() < end) {
            let asked = Instant::now();
            match call(member, "PUT", &format!("session/renew/{id}"), "").await {
                Ok(_) => renewed = asked,
                Err(why) if why.contains("has ended") && renewed.elapsed() < TTL => {
                    let complaint = format!("{why}, {:?} after its renewal", renewed.elapsed());
                    return self.complaints.borrow_mut().push(complaint);
                }
                Err(_) => {}
            }
            sleep(TTL / 10).await;
        }
        self.insist(0, &format!("session/destroy/{id}")).await;
    }

    async fn step(&self, actor: &mut Actor<()>) {
        let (member, begun) = (actor.member.clone(), Instant::now());
        match actor.dice.below(8) {
            0 => {
                let created = create(&member, Some(TTL)).await;
                self.abandoned.borrow_mut().extend(created.map(|id| (id, begun)));
            }
            1 | 2 => {
                let young =
                    self.abandoned.borrow().iter().find(|(_, at)| at.elapsed() < TTL).cloned();
                let Some((id, created)) = young else { return };
                let found = call(&member, "GET", &format!("session/info/{id}"), "").await;
                if found.is_ok_and(|it| it[0].is_null()) && created.elapsed() < TTL {
                    self.complaints
                        .borrow_mut()
                        .push(format!("session {id} has ended after {:?}", created.elapsed()));
                }
            }
            _ => {
                let Ok(session) = create(&member, None).await else { return sleep(PAUSE).await };
                let first = actor.dice.below(self.members.len() as u64);
                let acquire = async {
                    let is_held =
                        self.insist(first, &format!("kv/lock?acquire={session}")).await == true;
                    is_held
                        .then_some(Value::Nil)
                        .ok_or(Failed::read("another session holds the lock"))
                };
                let destroy = async {
                    Ok(Value::Bool(
                        self.insist(first, &format!("session/destroy/{session}")).await == true,
                    ))
                };
                if actor.record(("acquire", "lock", Value::Nil), acquire).await.is_ok() {
                    sleep(Duration::from_millis(actor.dice.below(200))).await;
                    drop(actor.record(("release", "lock", Value::Nil), destroy).await);
                } else {
                    // An earlier attempt to acquire may still be on its way.
                    drop(destroy.await);
                }
            }
        }
    }
}

pub async fn run(test: &mut Test<'_>) -> Result<Vec<Judged>, String> {
    let (members, journal) = (test.members.clone(), test.journal(0)?);
    for member in &members {
        retry("no session can be created", async || create(member, None).await).await?;
    }
    let clients = Clients {
        members: &members,
        abandoned: RefCell::default(),
        complaints: RefCell::default(),
    };
    let probe = probe(members.clone(), async |member: Member| {
        call(&member, "GET", "session/info/00000000-0000-0000-0000-000000000000", "").await
    });
    let begun = Instant::now();
    let kept =
        retry("no session can be created", async || create(&members[0], Some(TTL)).await).await?;
    let acting =
        test.act(("default", &journal, probe), async |actor| clients.step(actor).await, async {});
    let mut judged = tokio::join!(acting, clients.renew(&kept, begun)).0?.judged;
    let ended = retry("abandoned sessions stay", async || {
        sleep(Duration::from_millis(500)).await;
        let all = call(&members[0], "GET", "session/list", "").await?;
        all.as_array()
            .into_iter()
            .flatten()
            .find(|it| it["Name"] != "")
            .map_or(Ok(()), |it| Err(it.to_string()))
    })
    .await;
    let complaints = clients.complaints.take().into_iter().chain(ended.err()).collect();
    judged.push(Judged::of(
        "expired",
        complaints,
        format!("{} abandoned sessions", clients.abandoned.borrow().len()),
    ));
    judged.push(test.check("exclusive", "lock", &part_of(&journal.history()?, "lock")));
    Ok(judged)
}
