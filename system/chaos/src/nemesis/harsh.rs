//! The faults that only strike when they are named: they take long, or change more than a process and its links.

use std::io;
use std::path::Path;
use std::time::Duration;

use quorate_client::etcd::etcdserverpb::{AlarmRequest, alarm_request::AlarmAction};
use quorate_client::native::KeyspaceDeleteRequest;
use quorate_local::control::{Action, Request};
use quorate_workloads::client::{OPEN_LIMIT, connect, data_at, retry};
use quorate_workloads::{Member, stall_watchers};
use tokio::time::sleep;

use crate::crew::Place;
use crate::fault::Fault;
use crate::nemesis::Nemesis;

/// How long a frozen member stays so, unless the test ends.
const FREEZE: Duration = Duration::from_secs(120);
/// The time in which a member notices its control file, or in which the other replicas get what it has.
const NOTICE: [Duration; 2] = [Duration::from_millis(500), Duration::from_secs(5)];
/// The time after which an impatient client gives up.
const IMPATIENCE: Duration = Duration::from_millis(1);

/// A fault besides those of [`Fault`], which does not grow.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum HarshFault {
    /// SIGSTOP for two minutes.
    Freeze,
    /// The member's time of day is wrong by up to an hour.
    ClockStep,
    /// The member finds 10 MiB of free space.
    FullDisk,
    /// The member starts from a copy of its directory that is some seconds old. Consensus does not survive that in
    /// general.
    OlderCopy,
    /// Some clients of the member stop reading, and others give up at once.
    BadClients,
}

impl HarshFault {
    /// All of them.
    pub const ALL: &[HarshFault] = &[
        HarshFault::ClockStep,
        HarshFault::FullDisk,
        HarshFault::BadClients,
        HarshFault::OlderCopy,
        HarshFault::Freeze,
    ];

    /// The name on the command line and in reports.
    pub fn name(self) -> &'static str {
        match self {
            HarshFault::Freeze => "freeze",
            HarshFault::ClockStep => "clock-step",
            HarshFault::FullDisk => "full-disk",
            HarshFault::OlderCopy => "older-copy",
            HarshFault::BadClients => "bad-clients",
        }
    }

    /// The fault that has its colour on the page, and whose request repairs it.
    pub(crate) fn resembles(self) -> Fault {
        match self {
            HarshFault::Freeze => Fault::Pause,
            HarshFault::OlderCopy => Fault::Kill,
            HarshFault::ClockStep | HarshFault::FullDisk | HarshFault::BadClients => {
                Fault::SlowDisk
            }
        }
    }
}

impl Nemesis<'_> {
    /// Injects a fault, and waits for `over` with the time that it lasts.
    pub(crate) async fn hold_harsh(
        &mut self,
        fault: HarshFault,
        victim: usize,
        lasting: Duration,
        over: impl AsyncFn(&Self, Duration) -> Result<(), String>,
    ) -> Result<(), String> {
        let name = self.members[victim].name.clone();
        let control = |text| Request { disk: Some(text), ..Request::of(Action::Disk, &name) };
        match fault {
            HarshFault::Freeze => {
                self.ask(Request::of(Action::Pause, &name)).await?;
                over(self, FREEZE).await
            }
            HarshFault::ClockStep => {
                let error = self.dice.between(1, 1_000) * [2, 60, 3_600][self.below(3)];
                self.clock_error += Duration::from_millis(error);
                let sign = ["-", ""][self.below(2)];
                self.ask(control(format!("clock {sign}{error}"))).await?;
                over(self, NOTICE[0] + lasting).await
            }
            HarshFault::FullDisk => {
                self.ask(control("full".to_owned())).await?;
                sleep(NOTICE[0] + lasting).await;
                self.ask(control("ok".to_owned())).await?;
                // The member remembers the free space for a while, and would raise its alarm again.
                sleep(NOTICE[1]).await;
                self.disarm().await
            }
            HarshFault::OlderCopy => {
                self.put_back_a_copy(victim).await?;
                over(self, lasting).await?;
                self.ask(Request::of(Action::Restart, &name)).await?;
                self.replace_leaders(victim).await
            }
            HarshFault::BadClients => {
                let (members, at) = self.voters(victim);
                let name = format!("neighbour{}", self.struck.len());
                let stalled = stall_watchers(&members, at, &name).await?;
                let data = data_at(&members[at], &name, IMPATIENCE)?;
                let give_up = async {
                    loop {
                        let _ = tokio::join!(data.get("large"), sleep(10 * IMPATIENCE));
                    }
                };
                tokio::select! {
                    done = over(self, lasting) => done?,
                    () = give_up => {}
                }
                drop(stalled);
                let client = connect(&[members[at].client_url.clone()], OPEN_LIMIT)?;
                let deleted = client.keyspace_delete(KeyspaceDeleteRequest { name, force: true });
                deleted.await.map(drop).map_err(|error| error.to_string())
            }
        }
    }

    /// The voters, and the place of one member among them.
    fn voters(&self, member: usize) -> (Vec<Member>, usize) {
        let voters = self.crew.at(Place::Voter);
        let entries = voters.iter().map(|at| &self.members[*at]);
        let at = voters.iter().position(|voter| *voter == member).unwrap_or(0);
        (entries.map(|it| Member::new(&it.name, &it.client_url)).collect(), at)
    }

    /// Clears all alarms, as an operator does after freeing space.
    async fn disarm(&self) -> Result<(), String> {
        let urls: Vec<_> = self.voters(0).0.into_iter().map(|it| it.client_url).collect();
        let client = connect(&urls, OPEN_LIMIT)?;
        retry("the alarm stays", async || {
            for alarm in client.alarm(AlarmRequest::default()).await?.alarms {
                let (action, member_id) = (AlarmAction::Deactivate.into(), alarm.member_id);
                client.alarm(AlarmRequest { action, member_id, alarm: alarm.alarm }).await?;
            }
            Ok::<_, quorate_client::Error>(())
        })
        .await
    }

    /// Restarts all voters but one in turn. A leader of Raft never sends entries again that a follower has
    /// acknowledged, so only new leaders repair the strong keyspaces of a member with an older directory.
    async fn replace_leaders(&self, victim: usize) -> Result<(), String> {
        for other in self.crew.at(Place::Voter).into_iter().filter(|other| *other != victim) {
            sleep(NOTICE[0]).await;
            self.ask(Request::of(Action::Restart, &self.members[other].name)).await?;
        }
        Ok(())
    }

    /// Copies the data directory of a member, lets the member run on, then kills it and puts the copy back.
    async fn put_back_a_copy(&mut self, victim: usize) -> Result<(), String> {
        let (name, data) = (&self.members[victim].name, &self.members[victim].data_dir);
        let (older, say) = (data.with_extension("older"), |error| format!("{name}: {error}"));
        self.ask(Request::of(Action::Kill, name)).await?;
        copy(data, &older).map_err(say)?;
        self.ask(Request::of(Action::Restart, name)).await?;
        sleep(NOTICE[1]).await;
        self.ask(Request::of(Action::Kill, name)).await?;
        std::fs::remove_dir_all(data).and_then(|()| std::fs::rename(&older, data)).map_err(say)
    }
}

fn copy(from: &Path, to: &Path) -> io::Result<()> {
    if !from.is_dir() {
        return std::fs::copy(from, to).map(drop);
    }
    std::fs::create_dir_all(to)?;
    std::fs::set_permissions(to, from.metadata()?.permissions())?;
    from.read_dir()?.try_for_each(|entry| {
        let name = entry?.file_name();
        copy(&from.join(&name), &to.join(&name))
    })
}
