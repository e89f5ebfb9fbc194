//! `quorate.v1.Data` in eventual keyspaces, through the Rust client: values of all types, numbers of replicas, rights, and what is refused.

use std::time::{Duration, Instant};

use quorate_client::etcd::authpb::permission::Type::{Read, Readwrite};
use quorate_client::native::keyspace_client::KeyspaceClient;
use quorate_client::native::operation_result::Kind as Result;
use quorate_client::native::{
    Condition, DataDeleteRequest, DataGetRequest, DataPutRequest, DataScanRequest,
    DataUpdateRequest, Item, Keys, KeyspaceCreateRequest, KeyspaceKind, KeyspaceSettings, Level,
    Operation, Served, data_update_request::Change,
};
use quorate_client::{Client, Credentials, Data, Error, Options, WriteError};

use crate::contract::auth::{FLAGS, add_role, add_user, allow, grant_role, with_root};
use crate::support::{Cluster, Code, text};

/// The longest that a test waits.
const LIMIT: Duration = Duration::from_secs(30);

/// Creates the eventual keyspace `carts`.
pub(super) async fn create(cluster: &Cluster, replicas: u32) {
    let settings = Some(KeyspaceSettings { replicas, ..Default::default() });
    let kind = KeyspaceKind::Eventual.into();
    let request = KeyspaceCreateRequest { name: "carts".to_owned(), kind, settings };
    let channel = cluster.client().await.channel();
    KeyspaceClient::new(channel).create(request).await.expect("created");
}

/// The keys of the keyspace `carts`, through one member.
pub(super) fn carts(cluster: &Cluster, member: usize) -> Data {
    let client = Client::with_endpoints([cluster.endpoint(member).to_owned()]).expect("endpoint");
    client.keyspace("carts").expect("a name").data()
}

#[track_caller]
fn refused<T: std::fmt::Debug, E: Into<Reason>>(
    result: std::result::Result<T, E>,
    code: Code,
    words: &[&str],
) {
    let Reason(error) = result.expect_err("it should be refused").into();
    assert_eq!(error.code(), Some(code), "{error}");
    for word in words {
        assert!(error.to_string().contains(word), "{word:?} is missing: {error}");
    }
}

/// The reason of a call that changed nothing.
struct Reason(Error);

impl From<Error> for Reason {
    fn from(error: Error) -> Reason {
        Reason(error)
    }
}

impl From<WriteError> for Reason {
    fn from(error: WriteError) -> Reason {
        match error {
            WriteError::NotApplied(reason) => Reason(reason),
            WriteError::Unknown(reason) => panic!("the outcome is known: {reason}"),
        }
    }
}

fn served(served: &Served) -> (Level, u32, u32) {
    assert_eq!((served.staleness_ms, &served.position[..]), (None, ""));
    (served.level(), served.replicas, served.all_replicas)
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn values_of_all_types_are_changed_read_and_deleted() {
    let cluster = Cluster::single(&[]).await;
    create(&cluster, 1).await;
    let data = carts(&cluster, 0);
    assert_eq!(data.get("a").await.unwrap().value, None);
    assert_eq!(data.put("a", "1").await.unwrap(), "");
    let read = data.get("a").await.unwrap();
    assert_eq!(served(&read.served), (Level::Quorum, 1, 1));
    let expected = Item { key: "a".into(), value: "1".into(), ..Item::default() };
    assert_eq!(read.value, Some(expected));
    assert_eq!((data.add("a", 4).await.unwrap(), data.add("a", -2).await.unwrap()), (5, 3));
    assert_eq!(data.get("a").await.unwrap().value.unwrap().number(), Some(3));

    assert_eq!(data.add_members("s", ["x", "y", "x"]).await.unwrap(), 2);
    assert_eq!(data.remove_members("s", ["y", "z"]).await.unwrap(), 1);
    let set = data.get("s").await.unwrap().value.unwrap();
    assert_eq!(
        (set.members().unwrap(), set.fields(), set.number()),
        (&["x".into()][..], None, None)
    );
    assert_eq!(data.put_fields("h", [("name", "Ada"), ("city", "London")]).await.unwrap(), 2);
    assert_eq!(data.add_to_field("h", "visits", 2).await.unwrap(), 2);
    assert_eq!(data.remove_fields("h", ["city"]).await.unwrap(), 1);
    let hash = data.get("h").await.unwrap().value.unwrap();
    let fields = hash.fields().unwrap().iter();
    let fields: Vec<_> = fields.map(|field| (text(&field.name), text(&field.value))).collect();
    assert_eq!(fields, [("name".into(), "Ada".into()), ("visits".into(), "2".to_owned())]);

    // An expiry is shown, taken away, and kept to.
    assert!(data.expire("a", Some(Duration::from_secs(60))).await.unwrap());
    let left = data.get("a").await.unwrap().value.unwrap().expires_after_ms;
    assert!((1..=60_001).contains(&left), "{left}");
    assert!(data.expire("a", None).await.unwrap());
    assert_eq!(data.get("a").await.unwrap().value.unwrap().expires_after_ms, 0);
    assert!(!data.expire("none", None).await.unwrap());
    let (key, value) = ("short".into(), "v".into());
    let short = DataPutRequest { key, value, expire_after_ms: 1, ..Default::default() };
    data.put_request(short).await.unwrap();
    let begun = Instant::now();
    while data.get("short").await.unwrap().value.is_some() {
        assert!(begun.elapsed() < LIMIT, "it does not expire");
    }

    assert!(data.delete("s").await.unwrap());
    assert!(!data.delete("s").await.unwrap(), "it is deleted already");
    assert_eq!(data.get("s").await.unwrap().value, None);

    let update = DataUpdateRequest::new("a", Change::Add(1));
    let wrong = DataUpdateRequest::new("h", Change::Add(1));
    let operations =
        vec![Operation::get("h"), update.into(), wrong.into(), Operation::delete("none")];
    let results = data.batch(operations).await.unwrap();
    let [Ok(Result::Get(hash)), Ok(Result::Update(sum)), Err(wrong), Ok(Result::Delete(none))] =
        &results[..]
    else {
        panic!("{results:?}")
    };
    assert!(hash.item.as_ref().unwrap().fields().is_some() && !none.existed);
    assert_eq!((sum.number, served(sum.served.as_ref().unwrap())), (4, (Level::Quorum, 1, 1)));
    refused::<(), _>(Err(wrong.clone()), Code::FailedPrecondition, &["\"h\"", "another type"]);
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn a_scan_visits_each_key_once_over_all_its_pages() {
    let cluster = Cluster::single(&[]).await;
    create(&cluster, 1).await;
    let data = carts(&cluster, 0);
    // More than one response.
    let value = vec![b'x'; 20_000];
    for i in 0..40 {
        data.put(format!("k{i:02}"), &value).await.unwrap();
    }
    data.put("other", "1").await.unwrap();
    data.add_members("k-set", ["m"]).await.unwrap();
    let names = |items: &[Item]| {
        let mut names: Vec<_> = items.iter().map(|item| text(&item.key)).collect();
        names.sort();
        names
    };
    let mut all: Vec<String> = (0..40).map(|i| format!("k{i:02}")).collect();
    all.insert(0, "k-set".to_owned());
    let mut scan = data.scan(Keys::prefix("k"));
    let items = scan.rest().await.unwrap();
    assert_eq!(names(&items), all);
    assert_eq!(served(scan.served().unwrap()), (Level::Local, 1, 1));
    let is_whole = |item: &Item| item.value == value || item.members().is_some();
    assert!(items.iter().all(is_whole));
    assert_eq!(names(&data.scan(Keys::one("k07")).rest().await.unwrap()), ["k07"]);

    let page = DataScanRequest {
        keys: Some(Keys::prefix("k")),
        limit: 7,
        keys_only: true,
        ..Default::default()
    };
    let (mut found, mut next) = (Vec::new(), page.clone());
    loop {
        let mut scan = data.scan_request(next);
        let items = scan.rest().await.unwrap();
        assert!(items.len() <= 7 && items.iter().all(|item| item.value.is_empty()));
        found.extend(items);
        if scan.continuation().is_empty() {
            break;
        }
        next =
            DataScanRequest { continuation: scan.continuation().to_vec().into(), ..page.clone() };
    }
    assert_eq!(names(&found), all);
    let wrong = DataScanRequest { continuation: "elsewhere".into(), ..page };
    refused(data.scan_request(wrong).rest().await, Code::InvalidArgument, &["another scan"]);
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn each_request_chooses_how_many_replicas_take_part() {
    let mut cluster = Cluster::three(&[]).await;
    create(&cluster, 3).await;
    let first = carts(&cluster, 0);
    assert_eq!(first.add("n", 1).await.unwrap(), 1);
    let read = first.get("n").await.unwrap();
    assert_eq!(served(&read.served), (Level::Quorum, 2, 3));
    let (all, begun) = (first.clone().quorums(3, 0), Instant::now());
    while let Err(error) = all.put("all", "1").await {
        assert!(begun.elapsed() < LIMIT, "one member does not open the keyspace: {error}");
    }
    for member in 0..3 {
        // Each replica has what all have acknowledged.
        let read = carts(&cluster, member).local(None).get("all").await.unwrap();
        assert_eq!(served(&read.served), (Level::Local, 1, 3));
        assert_eq!(read.value.unwrap().value, "1");
    }
    let four = first.clone().quorums(4, 4);
    refused(four.get("n").await, Code::InvalidArgument, &["4 replicas", "\"carts\" has 3"]);
    refused(four.put("n", "1").await, Code::InvalidArgument, &["4 replicas", "has 3"]);

    // One replica is left. Nobody can know whether the write will spread.
    cluster.kill(1);
    cluster.kill(2);
    let error = first.put("n", "7").await.expect_err("two replicas are gone");
    let WriteError::Unknown(reason) = error else { panic!("{error}") };
    refused::<(), _>(Err(reason), Code::Unavailable, &["fewer than 2 of the 3 replicas"]);
    let one = first.quorums(1, 1);
    assert_eq!(one.add("alone", 2).await.unwrap(), 2);
    assert_eq!(one.get("alone").await.unwrap().value.unwrap().number(), Some(2));
    assert!(one.delete("alone").await.unwrap());
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn a_member_without_the_keyspace_passes_calls_on() {
    let cluster = Cluster::three(&[]).await;
    create(&cluster, 1).await;
    for member in 0..3 {
        let sum = carts(&cluster, member).add("n", 1).await.unwrap();
        assert_eq!(sum, member as i64 + 1);
    }
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn what_a_kind_does_not_offer_is_refused_with_the_way_out() {
    let cluster = Cluster::single(&[]).await;
    create(&cluster, 1).await;
    let (data, unable) = (carts(&cluster, 0), Code::FailedPrecondition);
    let put = DataPutRequest { key: "a".into(), ..Default::default() };
    let get = DataGetRequest { key: "a".into(), ..Default::default() };
    refused(data.put_if("a", "1", "").await, unable, &["no versions", "strong keyspace"]);
    refused(data.delete_if("a", "1").await, unable, &["no versions"]);
    let leased = DataPutRequest { lease: 7, ..put.clone() };
    refused(data.put_request(leased).await, unable, &["no leases", "expire_after_ms"]);
    let linearizable = Level::Linearizable.into();
    let chosen = DataGetRequest { level: linearizable, read_replicas: 1, ..get.clone() };
    let result = data.batch(vec![chosen.into()]).await.unwrap().remove(0);
    refused(result, Code::InvalidArgument, &["a quorum of 1", "always use a majority"]);
    let fresh = data.clone().local(Some(Duration::from_secs(1)));
    refused(fresh.get("a").await, unable, &["max_staleness_ms", "read_replicas"]);
    let conditions = vec![Condition::exists("a", false)];
    let several = vec![put.clone().into(), put.into()];
    refused(data.transact(conditions, several).await, unable, &["no transactions over several"]);
    refused(data.watch(Keys::all()).next().await, unable, &["no watches", "strong keyspace"]);
    refused(data.get("").await, Code::InvalidArgument, &["key is not provided"]);
    refused(data.get("k".repeat(32_001)).await, Code::InvalidArgument, &["32001", "32000"]);
    let none = DataUpdateRequest { key: "a".into(), ..Default::default() };
    refused(data.update_request(none).await, Code::InvalidArgument, &["set one of add"]);
    let large = data.put("a", vec![b'x'; 1_600_000]).await;
    refused(large, Code::InvalidArgument, &["request is too large"]);
    data.put("text", "ten").await.unwrap();
    refused(data.add("text", 1).await, unable, &["\"text\"", "no integer"]);
    refused(data.add_members("text", ["m"]).await, unable, &["another type"]);

    // The default keyspace is strong.
    let strong = Client::with_endpoints([cluster.endpoint(0).to_owned()]).unwrap().data();
    refused(strong.add("a", 1).await, unable, &["this keyspace is strong", "if_version"]);
    let quorums = strong.clone().quorums(1, 1);
    refused(quorums.get("a").await, unable, &["this keyspace is strong", "read_replicas"]);
    refused(quorums.put("a", "1").await, unable, &["this keyspace is strong"]);
    refused(quorums.delete("a").await, unable, &["this keyspace is strong"]);
    let short = DataPutRequest { key: "a".into(), expire_after_ms: 5, ..Default::default() };
    refused(strong.put_request(short).await, unable, &["lease"]);
    let delete = DataDeleteRequest { key: "a".into(), read_replicas: 1, ..Default::default() };
    refused(strong.transact(Vec::new(), vec![delete.into()]).await, unable, &["is strong"]);
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn all_members_agree_on_serial_keys() {
    let mut cluster = Cluster::three(FLAGS).await;
    create(&cluster, 3).await;
    let members = [0, 1, 2].map(|member| carts(&cluster, member).serial());
    // One of them gets the key.
    let mut owners = 0;
    for (at, member) in members.iter().enumerate() {
        match member.compare_and_set("owner", None, at.to_string()).await {
            Ok(()) => owners += 1,
            Err(error) => assert!(error.is_conflict(), "{error}"),
        }
    }
    assert_eq!(owners, 1);
    for member in &members {
        let read = member.get("owner").await.unwrap();
        assert_eq!(read.value.unwrap().value, "0");
        assert_eq!(read.served.level(), Level::Linearizable);
        member
            .add_members("seen", [member.add("visits", 1).await.unwrap().to_string()])
            .await
            .unwrap();
    }
    let seen = members[1].get("seen").await.unwrap().value.unwrap();
    assert_eq!(seen.members().unwrap(), ["1", "2", "3"]);

    // A key is plain or serial until it is deleted.
    let plain = carts(&cluster, 0);
    let unable = Code::FailedPrecondition;
    refused(plain.put("owner", "me").await, unable, &["the key is serial", "for a plain key"]);
    assert!(members[2].delete("owner").await.unwrap());
    plain.put("owner", "me").await.unwrap();
    refused(members[0].put("owner", "me").await, unable, &["the key is plain"]);

    // The others go on without one of them.
    cluster.kill(2);
    assert_eq!(members[0].add("visits", 1).await.unwrap(), 4);
    assert_eq!(members[1].add("visits", 1).await.unwrap(), 5);
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn the_permissions_in_the_keyspace_decide() {
    let cluster = Cluster::single(FLAGS).await;
    let client = cluster.client().await;
    create(&cluster, 1).await;
    let root = with_root(&client).await;
    add_user(&root, "app", "pw").await;
    add_role(&root, "shop").await;
    grant_role(&root, "app", "shop").await;
    let as_app = |keyspace: &str| {
        let credentials =
            Some(Credentials::Password { name: "app".to_owned(), password: "pw".to_owned() });
        let endpoints = vec![cluster.endpoint(0).to_owned()];
        let client = Client::new(Options { endpoints, credentials, ..Options::default() });
        client.unwrap().keyspace(keyspace).unwrap().data()
    };
    let data = as_app("carts");
    refused(data.get("mine/1").await, Code::NotFound, &["no keyspace \"carts\""]);
    let here = root.with_keyspace("carts");
    allow(&here, "shop", Readwrite, b"mine/", b"mine0").await.expect("granted");
    allow(&here, "shop", Read, b"all/", b"all0").await.expect("granted");
    assert_eq!(data.add("mine/1", 1).await.unwrap(), 1);
    assert_eq!(data.scan(Keys::prefix("mine/")).rest().await.unwrap().len(), 1);
    assert_eq!(data.get("all/1").await.unwrap().value, None);
    let denied = (Code::PermissionDenied, &["permission denied"][..]);
    refused(data.put("all/1", "1").await, denied.0, denied.1);
    refused(data.add("all/1", 1).await, denied.0, denied.1);
    refused(data.delete("all/1").await, denied.0, denied.1);
    refused(data.get("others/1").await, denied.0, denied.1);
    refused(data.scan(Keys::all()).rest().await, denied.0, denied.1);
}
