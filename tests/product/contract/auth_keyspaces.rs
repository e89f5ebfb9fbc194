//! Every call of the API with the metadata of another keyspace, made by users with and without rights in it.

use quorate_client::etcd::calls::Rpc;
use quorate_client::native::KeyspaceCreateRequest;
use quorate_client::native::keyspace_client::KeyspaceClient;

use crate::contract::auth::{FLAGS, add_role, add_user, allow, as_user, grant_role, with_root};
use crate::contract::auth_table::{compare, prepare, refusal, takes};
use crate::support::*;

/// Calls that concern the whole cluster, whatever keyspace their metadata name.
fn is_of_the_cluster(rpc: Rpc) -> bool {
    let of = [
        "/etcdserverpb.Auth/",
        "/etcdserverpb.Cluster/",
        "/quorate.v1.Backup/",
        "/quorate.v1.Cut/",
        "/quorate.v1.Discovery/",
        "/quorate.v1.Faults/",
        "/quorate.v1.Gossip/",
        "/quorate.v1.Ids/",
        "/quorate.v1.Keyspace/",
        "/quorate.v1.Laboratory/",
        "/quorate.v1.LedgerOperator/",
        "/quorate.v1.Monitor/",
        "/quorate.v1.Placement/",
    ];
    rpc == Rpc::MaintenanceDowngrade || of.iter().any(|service| rpc.path().starts_with(service))
}

/// Calls that are refused by the table of rights, before anybody looks for the keyspace.
fn needs_root(rpc: Rpc) -> bool {
    matches!(
        rpc,
        Rpc::KvCompact
            | Rpc::MaintenanceDefragment
            | Rpc::MaintenanceHash
            | Rpc::MaintenanceHashKV
            | Rpc::MaintenanceSnapshot
            | Rpc::MaintenanceMoveLeader
    )
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn every_call_to_another_keyspace_is_refused_alike() {
    let cluster = Cluster::single(FLAGS).await;
    let client = cluster.client().await;
    let create = KeyspaceCreateRequest { name: "shop".to_owned(), ..Default::default() };
    KeyspaceClient::new(client.channel()).create(create).await.expect("created");
    let root = with_root(&client).await.with_keyspace("shop");
    // The tenant has a right in the keyspace, but on none of the keys that the calls name. The stranger has the same
    // right in the default one.
    for (name, home) in [("tenant", "shop"), ("stranger", "default")] {
        add_user(&root, name, "pw").await;
        add_role(&root, name).await;
        grant_role(&root, name, name).await;
        let kind = quorate_client::etcd::authpb::permission::Type::Readwrite;
        allow(&root.with_keyspace(home), name, kind, b"z", b"").await.expect("granted");
    }
    let tenant = as_user(&client, "tenant", "pw").await.with_keyspace("shop");
    let stranger = as_user(&client, "stranger", "pw").await.with_keyspace("shop");
    let (nobody, liar) =
        (client.with_keyspace("shop"), client.with_token("x.1").with_keyspace("shop"));
    prepare(&root).await;
    let callers = [
        ("nobody", &nobody),
        ("liar", &liar),
        ("stranger", &stranger),
        ("tenant", &tenant),
        ("root", &root),
    ];
    let unknown =
        "quorate: there is no keyspace \"shop\": `quorate keyspace list` shows those that exist";
    compare(&callers, |rpc, name| match name {
        "stranger" if !is_of_the_cluster(rpc) && !needs_root(rpc) => {
            Some((Code::NotFound, unknown))
        }
        "stranger" | "tenant" => refusal(takes(rpc), "user"),
        other => refusal(takes(rpc), other),
    })
    .await;
}
