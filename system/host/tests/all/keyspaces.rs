//! Three members with several keyspaces: real threads, disks and sockets.

use bytes::Bytes;
use quorate_host::{GroupId, Host, HostOptions, MemberInfo, member_id};
use quorate_store::{
    Action, Answer, Caller, KeyRange, KeyspaceChange, KeyspaceKind, KeyspaceSettings, Put, Range,
};
use std::net::TcpListener;
use std::path::Path;
use std::time::{Duration, Instant};
use tempfile::TempDir;

const TOKEN: &str = "keyspaces";
const PATIENCE: Duration = Duration::from_secs(20);

/// Repeats a question until its answer is right. No member reports when another one has applied the catalogue.
fn eventually(what: &str, mut holds: impl FnMut() -> bool) {
    let begun = Instant::now();
    while !holds() {
        assert!(begun.elapsed() < PATIENCE, "not in time: {what}");
        std::thread::sleep(Duration::from_millis(5));
    }
}

struct Cluster {
    directory: TempDir,
    members: Vec<MemberInfo>,
    hosts: Vec<Option<Host>>,
    runtime: tokio::runtime::Runtime,
}

impl Cluster {
    fn start() -> Cluster {
        let listeners: Vec<TcpListener> =
            (0..3).map(|_| TcpListener::bind("127.0.0.1:0").unwrap()).collect();
        let member = |(at, listener): (usize, &TcpListener)| {
            let peer_urls = vec![format!("http://{}", listener.local_addr().unwrap())];
            let (id, client_urls) = (member_id(&peer_urls, TOKEN), Vec::new());
            MemberInfo { id, name: format!("n{at}"), peer_urls, client_urls, learner: false }
        };
        let members: Vec<MemberInfo> = listeners.iter().enumerate().map(member).collect();
        let directory = tempfile::tempdir().unwrap();
        let starting = listeners.into_iter().enumerate().map(|(at, listener)| {
            let options = options(directory.path(), &members, at, listener);
            std::thread::spawn(move || quorate_host::start(options).unwrap())
        });
        let starting: Vec<_> = starting.collect();
        let hosts = starting.into_iter().map(|host| Some(host.join().unwrap())).collect();
        let runtime = tokio::runtime::Runtime::new().unwrap();
        Cluster { directory, members, hosts, runtime }
    }

    fn host(&self, at: usize) -> &Host {
        self.hosts[at].as_ref().expect("it runs")
    }

    /// A keyspace at a member, as soon as it has a leader and the member votes. Until then a server passes calls on to other members.
    fn keyspace(&self, at: usize, group: GroupId) -> Host {
        let open = || self.host(at).keyspace(group);
        eventually("the keyspace has a leader", || {
            let has_leader = |keyspace: &Host| keyspace.status().leader.is_some();
            open().is_some_and(|keyspace| has_leader(&keyspace) && !keyspace.is_learner())
        });
        open().unwrap()
    }

    fn change(&self, change: KeyspaceChange) -> quorate_store::Keyspace {
        eventually("a leader", || self.host(0).status().leader.is_some());
        let action = Action::Keyspace(change);
        let outcome = self.host(0).propose(Caller::default(), action, usize::MAX);
        match self.runtime.block_on(outcome).unwrap().result.unwrap() {
            Answer::Keyspace(keyspace) => *keyspace,
            other => panic!("{other:?}"),
        }
    }

    fn create(&self, name: &str) -> GroupId {
        let members = self.members.iter().map(|member| member.id.0).collect();
        let (name, kind) = (name.to_owned(), KeyspaceKind::Strong);
        let settings = KeyspaceSettings { replicas: 3, ..KeyspaceSettings::default() };
        let created = self.change(KeyspaceChange::Create { name, kind, settings, members });
        GroupId(created.id)
    }

    fn put(&self, keyspace: &Host, value: &str) {
        let put = Put { key: "k".into(), value: value.to_owned().into(), ..Put::default() };
        let outcome = keyspace.propose(Caller::default(), Action::Put(put), usize::MAX);
        self.runtime.block_on(outcome).unwrap().result.unwrap();
    }

    /// A linearizable read.
    fn get(&self, keyspace: &Host) -> Option<Bytes> {
        self.runtime.block_on(keyspace.read_index()).unwrap();
        let range = KeyRange { key: "k".into(), end: Bytes::new() };
        let found = keyspace.view().range(&Range { range, ..Range::default() }).unwrap();
        found.kvs.first().map(|pair| pair.value.clone())
    }

    fn restart(&mut self, at: usize) {
        self.stop(at);
        self.begin(at);
    }

    fn stop(&mut self, at: usize) {
        self.hosts[at].take().expect("it runs").stop();
    }

    fn begin(&mut self, at: usize) {
        let address = self.members[at].peer_urls[0].strip_prefix("http://").unwrap();
        let listener = TcpListener::bind(address).unwrap();
        let options = options(self.directory.path(), &self.members, at, listener);
        self.hosts[at] = Some(quorate_host::start(options).unwrap());
    }

    fn has_data(&self, at: usize, group: GroupId) -> bool {
        self.directory.path().join(format!("{at}/groups/{}", group.0)).exists()
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.hosts.iter().flatten().for_each(Host::stop);
    }
}

fn options(root: &Path, members: &[MemberInfo], at: usize, listener: TcpListener) -> HostOptions {
    listener.set_nonblocking(true).unwrap();
    HostOptions {
        data_dir: root.join(at.to_string()),
        name: members[at].name.clone(),
        members: members.to_vec(),
        cluster_token: TOKEN.to_owned(),
        joins: false,
        promotes_learners: false,
        peer_routes: Vec::new(),
        peer_tls: None,
        peer_listeners: vec![listener],
        heartbeat_interval: Duration::from_millis(50),
        election_timeout: Duration::from_millis(300),
        catchup_entries: 100,
        patience: PATIENCE,
        sweep_budget: 1_000,
        slow_apply: Duration::ZERO,
        unsafe_no_fsync: false,
        chaos_disk: None,
    }
}

#[test]
fn keyspaces_are_apart_survive_a_restart_and_go() {
    let mut cluster = Cluster::start();
    let orders = cluster.create("orders");
    let carts = cluster.create("carts");
    assert_eq!((orders, carts), (GroupId(1), GroupId(2)));

    cluster.put(&cluster.keyspace(0, orders), "an order");
    cluster.put(&cluster.keyspace(1, carts), "a cart");
    cluster.put(cluster.host(2), "neither");
    for at in 0..3 {
        assert_eq!(cluster.get(&cluster.keyspace(at, orders)).unwrap(), "an order");
        assert_eq!(cluster.get(&cluster.keyspace(at, carts)).unwrap(), "a cart");
        assert_eq!(cluster.get(cluster.host(at)).unwrap(), "neither");
    }

    cluster.restart(1);
    assert_eq!(cluster.get(&cluster.keyspace(1, orders)).unwrap(), "an order");
    cluster.put(&cluster.keyspace(1, orders), "another order");
    assert_eq!(cluster.get(&cluster.keyspace(0, orders)).unwrap(), "another order");

    cluster.change(KeyspaceChange::Delete { id: orders.0 });
    for at in 0..3 {
        eventually("the data is removed", || !cluster.has_data(at, orders));
        assert!(cluster.host(at).keyspace(orders).is_none());
        assert!(cluster.has_data(at, carts));
    }
    // The same name is another keyspace.
    let orders = cluster.create("orders");
    assert_eq!(orders, GroupId(3));
    assert_eq!(cluster.get(&cluster.keyspace(0, orders)), None);
}

#[test]
fn a_member_that_was_away_at_the_creation_takes_part_later() {
    let mut cluster = Cluster::start();
    eventually("a leader", || cluster.host(0).status().leader.is_some());
    cluster.stop(2);
    let group = cluster.create("orders");
    cluster.put(&cluster.keyspace(0, group), "an order");
    let is_founded =
        || cluster.host(0).catalogue().keyspaces().get(group.0).unwrap().founders.is_empty();
    eventually("nobody may found the group any more", is_founded);
    cluster.begin(2);
    let late = cluster.keyspace(2, group);
    eventually("it knows that it votes", || !late.is_learner());
    assert_eq!(cluster.get(&late).unwrap(), "an order");
    cluster.stop(0);
    eventually("another leader", || {
        late.status().leader.is_some_and(|id| id != cluster.members[0].id)
    });
    cluster.put(&late, "another order");
}

#[test]
fn a_keyspace_moves_and_comes_back() {
    let mut cluster = Cluster::start();
    let group = cluster.create("orders");
    cluster.put(&cluster.keyspace(0, group), "first");
    let place = |cluster: &Cluster, members: &[usize]| {
        let members = members.iter().map(|at| cluster.members[*at].id.0).collect();
        cluster.change(KeyspaceChange::Place { id: group.0, members });
    };

    place(&cluster, &[0, 1]);
    eventually("the former member has removed its data", || !cluster.has_data(2, group));
    cluster.put(&cluster.keyspace(1, group), "second");

    // The member that left returns without its old votes, and gets everything from the others.
    place(&cluster, &[1, 2]);
    eventually("the next one has removed its data", || !cluster.has_data(0, group));
    assert_eq!(cluster.get(&cluster.keyspace(2, group)).unwrap(), "second");
    cluster.restart(2);
    cluster.put(&cluster.keyspace(2, group), "third");
    assert_eq!(cluster.get(&cluster.keyspace(1, group)).unwrap(), "third");
}
