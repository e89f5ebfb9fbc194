//! The nemesis: injects one fault at a time and checks that the cluster makes progress.
//!
//! A fault lasts for a random time, and at least until the other members have acknowledged new operations: a cluster
//! that stops serving while only a minority is broken has failed. Then the fault is repaired. The next one follows when
//! all members agree on a leader and have acknowledged operations again. First every fault strikes the leader once, the
//! most critical member. After that, seeded random numbers choose the fault and the victim, two times out of three the
//! leader.

mod harsh;

pub use harsh::HarshFault;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use quorate_base::Dice;
use quorate_client::etcd::etcdserverpb::StatusRequest;
use quorate_local::control::{self, Request};
use quorate_local::directory::MemberEntry;
use quorate_local::ready::client_of;
use tokio::time::sleep;

use crate::crew::{Crew, Place};
use crate::fault::Fault;
use crate::journal::{Journal, map, text};
use quorate_workloads::Lives;

/// The number of operations that must be acknowledged during a fault, and again after it.
const PROGRESS: u64 = 20;
/// The time limit for these operations while a quorum is healthy.
const PROGRESS_LIMIT: Duration = Duration::from_secs(30);
/// The time limit for the members to agree on a leader.
const LEADER_LIMIT: Duration = Duration::from_secs(30);
/// The pause between two checks.
const POLL: Duration = Duration::from_millis(20);
/// The longest pause between two faults, in milliseconds.
const CALM: u64 = 1_000;

/// A fault that was injected.
#[derive(Clone, Debug)]
pub struct Struck {
    pub fault: Fault,
    /// Its name, or that of the harsh fault that resembles it.
    pub name: &'static str,
    /// The victim, counted from 0; `None` for all members.
    pub victim: Option<usize>,
    /// Whether the victim was the leader.
    pub led: bool,
    /// When the fault began, since the start of the journal.
    pub begun: Duration,
    /// When the fault was repaired, since the start of the journal.
    pub ended: Duration,
}

/// The first strike of each fault, and how often that fault struck.
pub fn counts(struck: &[Struck]) -> impl Iterator<Item = (&Struck, usize)> {
    let names = Fault::ALL.map(Fault::name).into_iter();
    names.chain(HarshFault::ALL.iter().map(|fault| fault.name())).filter_map(|name| {
        let mut all = struck.iter().filter(|struck| struck.name == name);
        Some((all.next()?, 1 + all.count()))
    })
}

pub struct Nemesis<'a> {
    /// The data directory of the cluster, which leads to its supervisor.
    pub directory: PathBuf,
    pub members: Vec<MemberEntry>,
    /// The faults to choose from. A harsh one stands beside the fault that it resembles.
    pub faults: Vec<(Fault, Option<HarshFault>)>,
    /// The sum of the steps of clocks.
    pub clock_error: Duration,
    pub journal: Arc<Journal>,
    /// The incarnations of the members.
    pub lives: Arc<Lives>,
    /// The current membership.
    pub crew: Arc<Crew>,
    /// The members that lie in a ledger. It tolerates no further fault, so it may pause while another member is struck.
    pub liars: Vec<String>,
    pub dice: Dice,
    /// Prints a line of progress.
    pub tell: &'a dyn Fn(&str),
    /// The faults so far.
    pub struck: Vec<Struck>,
}

impl Nemesis<'_> {
    /// Injects faults until the journal is stopped.
    ///
    /// # Errors
    /// One sentence on what the cluster failed to do.
    pub async fn rage(&mut self) -> Result<(), String> {
        for fault in self.faults.clone() {
            let leader = self.leader().await?;
            self.strike(fault, leader, true).await?;
            if self.journal.stopped() {
                return Ok(());
            }
        }
        if self.faults.is_empty() {
            self.journal.until_stopped().await;
        }
        while !self.journal.stopped() {
            let at = self.below(self.faults.len());
            let fault = self.faults[at];
            let leader = self.leader().await?;
            let mut others = self.crew.at(Place::Voter);
            others.retain(|other| *other != leader);
            let struck = match self.below(3) {
                0 if !others.is_empty() => others[self.below(others.len())],
                _ => leader,
            };
            self.strike(fault, struck, struck == leader).await?;
            let calm = Duration::from_millis(self.dice.below(CALM));
            // The end of the test also ends this pause.
            let _ = tokio::time::timeout(calm, self.journal.until_stopped()).await;
        }
        Ok(())
    }

    fn below(&mut self, bound: usize) -> usize {
        self.dice.below(bound as u64) as usize
    }

    async fn strike(
        &mut self,
        (fault, harsh): (Fault, Option<HarshFault>),
        victim: usize,
        led: bool,
    ) -> Result<(), String> {
        let lasting = Duration::from_millis(self.dice.between(400, 2500));
        let mut others = self.crew.serving();
        others.retain(|other| *other != victim);
        let other = if others.is_empty() { victim } else { others[self.below(others.len())] };
        let delay = self.dice.between(50, 400);
        let is_all = fault == Fault::Blackout;
        let victims = if is_all { self.crew.at(Place::Voter) } else { vec![victim] };
        let (victims, survives) = self.crew.strike(&victims);
        if victims.is_empty() {
            // The victim has left the cluster in the meantime.
            return Ok(());
        }
        let survives =
            survives && (self.liars.is_empty() || self.liars.contains(&self.members[victim].name));
        let role = if led { "the leader" } else { "a follower" };
        let name = harsh.map_or(fault.name(), HarshFault::name);
        let told = match is_all {
            true => format!("{fault}: everybody"),
            false => format!("{name} {}, {role}", self.members[victim].name),
        };
        let begun = self.journal.begun().elapsed();
        (self.tell)(&format!("{:7.1} s  {told}", begun.as_secs_f64()));
        self.journal.note("fault", map([("begin", text(&*told))]));
        let over = async |nemesis: &Self, lasting| {
            // This sleep does not wait for an event: its duration is part of the fault.
            let _ = tokio::time::timeout(lasting, nemesis.journal.until_stopped()).await;
            match survives {
                true => nemesis.until_more(&format!("{told}: the others must go on")).await,
                false => Ok(()),
            }
        };
        let mended = match harsh {
            Some(harsh) => self.hold_harsh(harsh, victim, lasting, over).await,
            None => match self.begin(fault, &victims, other, delay).await {
                Ok(()) => over(self, lasting).await,
                failed => failed,
            },
        };
        let healed = self.mend(fault, &victims).await;
        self.crew.mend();
        let ended = self.journal.begun().elapsed();
        self.journal.note("fault", map([("end", text(&*told))]));
        let victim = (!is_all).then_some(victim);
        self.struck.push(Struck { fault, name, victim, led, begun, ended });
        mended.and(healed)?;
        self.leader().await.map_err(|why| format!("{told}, mended: {why}"))?;
        self.until_more(&format!("{told}, mended")).await
    }

    /// Injects a fault.
    async fn begin(
        &self,
        fault: Fault,
        victims: &[usize],
        other: usize,
        delay: u64,
    ) -> Result<(), String> {
        for victim in victims {
            if fault.kills() {
                self.lives.turn(*victim);
            }
        }
        for victim in victims {
            let others: Vec<usize> = match fault.is_one_way() {
                true => (0..self.members.len()).filter(|peer| peer != victim).collect(),
                false => vec![other],
            };
            for other in others {
                let (victim, other) = (&self.members[*victim].name, &self.members[other].name);
                for request in fault.begin(victim, other, delay) {
                    self.ask(request).await?;
                }
            }
        }
        for victim in victims {
            if fault.kills() {
                self.lives.turn(*victim);
            }
        }
        Ok(())
    }

    /// Repairs a fault on every victim, and returns the first error.
    async fn mend(&self, fault: Fault, victims: &[usize]) -> Result<(), String> {
        let mut first = Ok(());
        for victim in victims {
            let done = self.ask(fault.end(&self.members[*victim].name)).await;
            first = first.and(done);
        }
        first
    }

    async fn ask(&self, request: Request) -> Result<(), String> {
        control::request(&self.directory, request).await
    }

    /// Waits until [`PROGRESS`] more operations are acknowledged.
    async fn until_more(&self, why: &str) -> Result<(), String> {
        let (begun, before) = (Instant::now(), self.journal.acknowledged());
        // The clients end with the test.
        while self.journal.acknowledged() < before + PROGRESS && !self.journal.stopped() {
            if begun.elapsed() > PROGRESS_LIMIT {
                let seconds = PROGRESS_LIMIT.as_secs();
                return Err(format!(
                    "{why}, but {PROGRESS} operations were not done in {seconds} s"
                ));
            }
            sleep(POLL).await;
        }
        Ok(())
    }

    /// The member that all members name as the leader, counted from 0.
    async fn leader(&self) -> Result<usize, String> {
        let begun = Instant::now();
        while begun.elapsed() < LEADER_LIMIT {
            if let Some(leader) = self.agreed_leader().await {
                return Ok(leader);
            }
            sleep(POLL).await;
        }
        Err(format!("the members did not agree on a leader in {} s", LEADER_LIMIT.as_secs()))
    }

    async fn agreed_leader(&self) -> Option<usize> {
        let (mut named, mut found) = (None, None);
        for i in self.crew.serving() {
            let member = &self.members[i];
            let client = client_of(&member.client_url, Duration::from_secs(1)).ok()?;
            let status = client.status(StatusRequest {}).await.ok()?;
            if status.leader == 0 || *named.get_or_insert(status.leader) != status.leader {
                return None;
            }
            if status.header?.member_id == status.leader {
                found = Some(i);
            }
        }
        found
    }
}
