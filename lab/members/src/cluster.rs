//! The members of a world. Each has a supervisor that starts it again, and the workload sees them as its cluster.

use crate::availability::{self, Health};
use crate::files::Disks;
use crate::machine::{Computer, Process, Surroundings};
use crate::nemesis::Nemesis;
use crate::network::PEER_PORT;
use quorate_client::etcd::etcdserverpb::alarm_request::AlarmAction;
use quorate_client::etcd::etcdserverpb::{
    AlarmMember, AlarmRequest, AlarmType, MemberAddRequest, MemberListRequest, MemberRemoveRequest,
};
use quorate_client::native::{KeyspaceKind, KeyspaceListRequest};
use quorate_client::{Client, Error};
use quorate_env::fs::{File, Open};
use quorate_host::backup::ClusterWriter;
use quorate_host::offline::{NewMember, restore_member};
use quorate_server::{Config, Extensions};
use quorate_sim::oracles::Violation;
use quorate_sim::swarm::Plan;
use quorate_sim::trace::{Mixer, What};
use quorate_workloads::client::{PATIENCE, connect, retry};
use quorate_workloads::journal::Journal;
use quorate_workloads::verdict::{Finding, Judged};
use quorate_workloads::{Backup, Injected, Lives, Member, Pending, Probe, Test, Workload};
use std::cell::{Cell, RefCell};
use std::ops::RangeInclusive;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::sleep;

/// The pause before a supervisor starts its member again.
const RESTART: Duration = Duration::from_millis(100);
/// The computers of a cluster that is restored from a backup.
const RESTORED: RangeInclusive<u64> = 11..=13;

/// What a member may lose.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Loss {
    /// It starts from an older copy of its directory. Consensus does not survive that in general.
    OlderCopy,
    /// Its disk, so that an operator replaces it with a new member.
    Disk,
}

/// A computer with the member that it runs.
pub struct Node {
    pub computer: Arc<Computer>,
    pub process: RefCell<Arc<Process>>,
    /// Asks the process to stop in order.
    pub stop: RefCell<Rc<Notify>>,
    /// The number of faults that keep the member from starting.
    pub holds: Cell<u32>,
    /// True if a fault of the disk may stop the process.
    pub may_fail: Cell<bool>,
    pub health: Health,
    /// The options of its next process, if they change.
    pub next_options: Cell<Option<(Config, Extensions)>>,
}

pub struct Cluster {
    pub world: Arc<Surroundings>,
    pub plan: Plan,
    pub nodes: Vec<Rc<Node>>,
    pub loss: Option<Loss>,
    lives: Arc<Lives>,
}

fn url(scheme: &str, node: u64, port: u16) -> String {
    format!("{scheme}://10.0.0.{node}:{port}")
}

fn addresses(node: u64) -> Member {
    let mut member = Member::new(&format!("n{node}"), &url("http", node, 2379));
    (member.redis, member.consul) = (Some(url("redis", node, 6379)), Some(url("http", node, 8500)));
    member
}

impl Node {
    fn new(world: &Arc<Surroundings>, node: u64) -> Rc<Node> {
        let computer = Computer::new(world, node);
        let (process, stop, holds, may_fail, health) =
            (computer.boot().into(), Default::default(), 0.into(), false.into(), Health::default());
        Rc::new(Node {
            computer,
            process,
            stop,
            holds,
            may_fail,
            health,
            next_options: Cell::default(),
        })
    }

    /// Runs one process of the member after the other.
    async fn supervise(
        self: Rc<Self>,
        mut options: (Config, Extensions),
        lives: Option<Arc<Lives>>,
    ) {
        let turn = || lives.iter().for_each(|lives| lives.turn(self.computer.node as usize - 1));
        loop {
            let process = self.process.borrow().clone();
            process.start_thread(Box::pin(self.clone().serve(process.clone(), options.clone())));
            process.ended().await;
            let _down = self.health.impair();
            turn();
            sleep(RESTART).await;
            while self.holds.get() > 0 {
                sleep(RESTART).await;
            }
            self.process.replace(self.computer.boot());
            self.stop.take();
            options = self.next_options.take().unwrap_or(options);
            process.world().recorder.note(self.computer.node, What::Restart);
            turn();
        }
    }

    async fn serve(
        self: Rc<Self>,
        process: Arc<Process>,
        (config, extensions): (Config, Extensions),
    ) {
        let (stop, name) = (self.stop.borrow().clone(), config.name.clone());
        if let Err(error) =
            quorate_server::serve(config, &extensions, Box::pin(stop.notified())).await
        {
            process.world().recorder.count("stops for a disk", 1);
            if !self.may_fail.get() {
                process
                    .world()
                    .recorder
                    .fail(Violation::new("member-runs", format!("{name} has stopped: {error}")));
            }
        }
        process.check_power();
        process.kill(false);
    }
}

impl Cluster {
    pub fn new(world: Arc<Surroundings>, plan: Plan, loss: Option<Loss>) -> Cluster {
        let nodes = (1..=plan.nodes).map(|node| Node::new(&world, node)).collect();
        Cluster { lives: Arc::new(Lives::new(plan.nodes as usize)), world, plan, nodes, loss }
    }

    /// The options of a member, by the flags of `quorate serve`.
    fn options(
        &self,
        node: u64,
        all: RangeInclusive<u64>,
        more: Option<String>,
    ) -> (Config, Extensions) {
        let (member, peer_url) = (addresses(node), |node| url("http", node, PEER_PORT));
        let initial: Vec<String> = all.map(|node| format!("n{node}={}", peer_url(node))).collect();
        let mut flags = vec![
            format!("--name={}", member.name),
            "--data-dir=/data".to_owned(),
            format!("--listen-client-urls={}", member.client_url),
            format!("--advertise-client-urls={}", member.client_url),
            format!("--listen-peer-urls={}", peer_url(node)),
            format!("--initial-advertise-peer-urls={}", peer_url(node)),
            format!("--initial-cluster={}", initial.join(",")),
            format!("--listen-redis-urls={}", member.redis.unwrap_or_default()),
            quorate_workloads::REDIS_DATABASES.to_owned(),
            format!("--snapshot-catchup-entries={}", self.plan.catchup),
            "--bcrypt-cost=4".to_owned(),
        ];
        flags.extend(more);
        let (mut config, mut extensions) =
            quorate_server::flags::parse(&flags).expect("the flags are valid");
        config.client_threads = 1 + self.plan.burst as usize % 2;
        // The flag does not allow so small files.
        extensions.host.log_segment_bytes = 4 * self.plan.segment_bytes;
        (config, extensions)
    }

    /// Starts the members, and waits until they answer.
    pub async fn start(
        &self,
        serves_consul: bool,
        liars: &[String],
    ) -> Result<Vec<Member>, String> {
        for node in &self.nodes {
            let consul = addresses(node.computer.node).consul.filter(|_| serves_consul);
            let consul = consul.map(|url| format!("--listen-consul-urls={url}"));
            let mut options = self.options(node.computer.node, 1..=self.plan.nodes, consul);
            options.1.host.liars = liars.to_vec();
            quorate_env::spawn_local(node.clone().supervise(options, Some(self.lives.clone())));
        }
        let members: Vec<Member> = (1..=self.plan.nodes).map(addresses).collect();
        ready(&members).await.map(|()| members)
    }

    /// Starts the members, runs a workload, and returns the first complaint of its judges.
    pub async fn test(&self, workload: Workload) -> Option<Violation> {
        let mut liars = quorate_workloads::liars(self.nodes.len(), self.plan.seed);
        liars.retain(|_| workload == Workload::Ledger);
        let lies = |node: &&Rc<Node>| liars.contains(&addresses(node.computer.node).name);
        let _impaired = Vec::from_iter(self.nodes.iter().filter(lies).map(|it| it.health.impair()));
        let members: Vec<Member> = (1..=self.plan.nodes).map(addresses).collect();
        let mut test = Test::new(self, members, self.lives.clone(), self.plan.seed);
        test.liars.clone_from(&liars);
        test.clients = self.plan.clients.max(1) as u16;
        test.rate = (self.plan.clients.max(1) * 1_000_000 / self.plan.think_us).max(1) as u32;
        let judged = async {
            self.start(workload == Workload::Consul, &liars).await?;
            test.run(workload).await
        };
        let judged = match judged.await {
            Ok(judged) => judged,
            Err(why) => return Some(Violation::new("liveness", why)),
        };
        judged.into_iter().find_map(|Judged { name, finding }| match finding {
            Finding::Fine(what) => {
                self.world.recorder.add(0, What::Note, 0, || format!("{name}: {what}"));
                None
            }
            Finding::Broken(why) => Some(Violation::new(name, why.join("; "))),
            Finding::Unknown(why) if name == "agreed" => Some(Violation::new("liveness", why)),
            Finding::Unknown(why) => {
                self.world.recorder.add(0, What::Note, 0, || format!("{name} is undecided: {why}"));
                self.world.recorder.count("undecided judges", 1);
                None
            }
        })
    }

    /// Removes a dead member, adds its successor, and empties its disk. Returns false if the cluster refuses the
    /// removal.
    pub async fn replace(
        &self,
        Node { computer, next_options, .. }: &Node,
    ) -> Result<bool, String> {
        let (node, all) = (computer.node, 1..=self.plan.nodes);
        let others = all.clone().filter(|other| *other != node);
        let client =
            connect(&others.map(|it| url("http", it, 2379)).collect::<Vec<_>>(), PATIENCE)?;
        let peer_ur_ls = vec![url("http", node, PEER_PORT)];
        let find = async || {
            let list = async || client.member_list(MemberListRequest { linearizable: true }).await;
            let members = retry("the list of members", list).await?.members;
            Ok::<_, String>(members.iter().find(|it| it.peer_ur_ls == peer_ur_ls).map(|it| it.id))
        };
        while let Some(id) = find().await? {
            match client.member_remove(MemberRemoveRequest { id }).await {
                Err(error) if error.code() == Some(quorate_client::Code::FailedPrecondition) => {
                    return Ok(false);
                }
                Ok(_) | Err(_) => sleep(RESTART).await,
            }
        }
        while find().await?.is_none() {
            let request = MemberAddRequest { peer_ur_ls: peer_ur_ls.clone(), is_learner: false };
            // The list shows whether it was applied.
            let _ = client.member_add(request).await;
            sleep(RESTART).await;
        }
        computer.disks.put_back(Disks::new(node).copy());
        let joins = "--initial-cluster-state=existing".to_owned();
        next_options.set(Some(self.options(node, all, Some(joins))));
        Ok(true)
    }

    /// Ends the alarms of disks that were full, as an operator would.
    async fn disarm(&self, members: &[Member], is_protected: bool) -> Result<(), String> {
        let urls: Vec<String> = members.iter().map(|member| member.client_url.clone()).collect();
        let client =
            if is_protected { quorate_workloads::root(&urls)? } else { connect(&urls, PATIENCE)? };
        loop {
            let alarms = retry("the alarms", async || disarm_all(&client).await).await?;
            if let Some(alarm) = alarms.iter().find(|it| it.alarm() != AlarmType::Nospace) {
                return Err(format!("an alarm is on: {alarm:?}"));
            } else if alarms.is_empty() {
                return Ok(());
            }
            self.world.recorder.count("alarms for space", alarms.len() as u64);
            // A member remembers the free space for a while, and may raise its alarm again.
            tokio::time::sleep(Duration::from_secs(3)).await;
        }
    }

    async fn disturb(&self, journal: &Journal, probe: Probe) -> Result<Injected, String> {
        let mut injected = tokio::select! {
            biased;
            injected = Nemesis::run(self, journal) => injected,
            never = availability::watch(self, &probe) => never,
        };
        journal.stop();
        injected.present = (1..=self.plan.nodes).map(addresses).collect();
        for index in 0..self.nodes.len() {
            retry(&format!("n{} does not answer after the faults", index + 1), async || {
                probe(index).await
            })
            .await?;
        }
        let status = retry("the status of access control", async || {
            let client = connect(&[injected.present[0].client_url.clone()], PATIENCE)?;
            match client.auth_status(Default::default()).await {
                Ok(status) => Ok(status.enabled),
                Err(error) if error.is("etcdserver: user name is empty") => Ok(true),
                Err(error) => Err(error.to_string()),
            }
        });
        self.disarm(&injected.present, status.await?).await?;
        let samples = journal.samples().into_iter().map(|it| (it.at, it.took, it.ending as u8));
        self.world.recorder.add(0, What::Note, Mixer::of(&samples.collect::<Vec<_>>()), || {
            "all members answer".to_owned()
        });
        for (what, count) in
            ["answered", "refused", "unknown outcomes"].into_iter().zip(journal.counts())
        {
            self.world.recorder.count(what, count);
        }
        Ok(injected)
    }

    /// Writes the backup to a file of a new computer, and restores its member from the file.
    fn restore_member(&self, node: u64, backup: &Backup) -> Result<(), Box<dyn std::error::Error>> {
        let (node, options) = (Node::new(&self.world, node), self.options(node, RESTORED, None));
        let Config { data_dir, name, initial_cluster_token: cluster_token, .. } = options.0.clone();
        let (members, thread) = (options.0.members(), node.process.borrow().thread());
        quorate_env::enter(thread, || {
            let mut file = ClusterWriter::new(File::with("/backup", Open::New)?)?;
            for (keyspace, bytes) in backup {
                file.write(bytes)?;
                file.end_keyspace(keyspace);
            }
            file.finish()?;
            let new = NewMember {
                data_dir,
                name,
                members,
                cluster_token,
                skip_hash_check: false,
                bump_revision: 0,
                disable_auth: false,
            };
            restore_member("/backup".as_ref(), &new, |_, _, _| true)
                .map_err(Box::<dyn std::error::Error>::from)
        })?;
        quorate_env::spawn_local(node.supervise(options, None));
        Ok(())
    }
}

/// Waits until each member answers a linearizable read.
async fn ready(members: &[Member]) -> Result<(), String> {
    for member in members {
        let data = connect(std::slice::from_ref(&member.client_url), PATIENCE)?.data();
        retry(&format!("{} does not start", member.name), async || data.get("ready").await).await?;
    }
    Ok(())
}

impl quorate_workloads::Cluster for Cluster {
    fn inject<'a>(&'a self, journal: &'a Arc<Journal>, probe: Probe) -> Pending<'a, Injected> {
        Box::pin(self.disturb(journal, probe))
    }

    fn ledger_key(
        &self,
        member: usize,
        is_new: bool,
    ) -> Result<quorate_ledger::PrivateKey, String> {
        let process = self.nodes[member].process.borrow().clone();
        if process.has_ended() {
            return Err("the machine is off".to_owned());
        }
        quorate_env::enter(process.thread(), || {
            quorate_host::ledger::keys::newest("/data".as_ref(), is_new)
        })
    }

    fn restore(&self, backup: Backup) -> Pending<'_, Vec<Member>> {
        Box::pin(async move {
            // The first cluster has done its part.
            for node in &self.nodes {
                node.holds.set(1);
                node.process.borrow().kill(false);
            }
            RESTORED
                .clone()
                .try_for_each(|node| self.restore_member(node, &backup))
                .map_err(|error| format!("the restore fails: {error}"))?;
            let members: Vec<Member> = RESTORED.map(addresses).collect();
            ready(&members).await.map(|()| members)
        })
    }
}

/// Ends the alarms of every strong keyspace and shard. Returns those that were on.
async fn disarm_all(client: &Client) -> Result<Vec<AlarmMember>, Error> {
    let mut found = Vec::new();
    let keyspaces = client.keyspace_list(KeyspaceListRequest {}).await?.keyspaces;
    for keyspace in keyspaces.into_iter().filter(|it| it.kind() == KeyspaceKind::Strong) {
        let shards = keyspace.sharding.map(|it| it.shards.into_iter().map(|it| it.name).collect());
        for name in shards.unwrap_or(vec![keyspace.name]) {
            let client = client.keyspace(&name)?;
            for alarm in client.alarm(AlarmRequest::default()).await?.alarms {
                let (action, member_id) = (AlarmAction::Deactivate.into(), alarm.member_id);
                client.alarm(AlarmRequest { action, member_id, alarm: alarm.alarm }).await?;
                found.push(alarm);
            }
        }
    }
    Ok(found)
}
