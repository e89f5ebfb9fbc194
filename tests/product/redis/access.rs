//! Users and their permissions.

use quorate_client::etcd::authpb::permission::Type;

use super::client::{LISTEN, Redis};
use crate::contract::auth::{self, FLAGS, add_role, add_user, grant_role, with_root};
use crate::support::cluster::Cluster;

#[tokio::test]
async fn roles_decide_which_keys_a_client_reads_and_writes() {
    let cluster = Cluster::single(&[FLAGS[0], LISTEN]).await;
    let mut early = Redis::ready(&cluster, 0);
    assert!(early.ask("AUTH pw").starts_with("-ERR AUTH <password> called without any password"));
    assert_eq!(early.ask("MSET app/a 1 app/b 2 other 3"), "OK");

    let root = with_root(&cluster.client().await).await;
    add_user(&root, "ann", "pw").await;
    add_role(&root, "app").await;
    grant_role(&root, "ann", "app").await;
    let inside = root.with_keyspace("redis");
    auth::allow(&inside, "app", Type::Readwrite, b"app/", b"app0").await.expect("granted");
    auth::allow(&inside, "app", Type::Read, b"config", b"").await.expect("granted");

    const NO_RIGHT: &str =
        "-NOPERM this user has no permissions to access one of the keys used as arguments";
    let mut redis = Redis::connect(&cluster, 0);
    for (line, expected) in [
        ("GET app/a", "-NOAUTH Authentication required."),
        ("AUTH ann wrong", "-WRONGPASS invalid username-password pair or user is disabled."),
        ("AUTH nobody pw", "-WRONGPASS invalid username-password pair or user is disabled."),
        ("AUTH ann pw", "OK"),
        ("GET app/a", "1"),
        ("INCR app/a", "2"),
        ("GET other", NO_RIGHT),
        ("MGET app/a other", NO_RIGHT),
        ("SET config 1", NO_RIGHT),
        ("GET config", "null"),
        ("RENAME other app/c", NO_RIGHT),
        ("COPY app/a other", NO_RIGHT),
        ("FLUSHALL", NO_RIGHT),
        ("DBSIZE", "2"),
        ("KEYS o*", "[]"),
        ("CLIENT LIST", "-NOPERM this command needs a user with the role root"),
        ("RESET", "RESET"),
        ("PING", "-NOAUTH Authentication required."),
        (
            "HELLO 2",
            "-NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time",
        ),
        ("AUTH root rootpw", "OK"),
        ("DBSIZE", "3"),
    ] {
        assert_eq!(redis.ask(line), expected, "{line}");
    }
    // A connection that was open before access control was turned on has no rights left.
    assert_eq!(early.ask("GET other"), "-NOAUTH Authentication required.");
    assert!(early.ask("HELLO 2 AUTH ann pw").starts_with("[server redis"));
    assert_eq!(early.ask("GET app/b"), "2");
}
