//! Calls that a member passes on to another one which keeps the keyspace, with TLS for clients.

use quorate_client::etcd::etcdserverpb::{
    AuthEnableRequest, AuthUserAddRequest, AuthUserGrantRoleRequest,
};
use quorate_client::native::{KeyspaceDescribeRequest, KeyspaceSettings};
use quorate_client::{Client, Credentials, Options, Tls};
use tempfile::TempDir;

use crate::contract::keyspaces::{PATIENCE, create, refused};
use crate::contract::tls::{connect, here, text};
use crate::support::authority::{Authority, Identity, Says, client, server};
use crate::support::ports::free_ports;
use crate::support::{Cluster, Code, eventually};

/// Three members that serve clients over TLS alone.
struct Secured {
    _cluster: Cluster,
    urls: Vec<String>,
    authority: Authority,
    certificate: Identity,
    _directory: TempDir,
}

impl Secured {
    /// Members whose certificate is valid for these hosts.
    async fn start(hosts: &[&str], flags: &[&str]) -> Secured {
        let directory = here();
        let authority = Authority::new(directory.path(), "ca");
        let own = authority.issue("server", &Says { hosts, ..server() });
        let certificate = authority.issue("client", &client("root"));
        let ports = free_ports(6);
        let urls: Vec<String> =
            ports[..3].iter().map(|port| format!("https://127.0.0.1:{port}")).collect();
        let flag = |name: &str, value: &str| format!("--{name}={value}");
        let cluster = Cluster::spawn(&ports, &mut |i| {
            let own = [
                flag("listen-client-urls", &urls[i]),
                flag("advertise-client-urls", &urls[i]),
                flag("cert-file", text(&own.certificate)),
                flag("key-file", text(&own.key)),
                flag("trusted-ca-file", text(&authority.certificate)),
            ];
            own.into_iter().chain(flags.iter().map(|flag| (*flag).to_owned())).collect()
        });
        let secured =
            Secured { _cluster: cluster, urls, authority, certificate, _directory: directory };
        for i in 0..3 {
            let client = secured.client(i);
            eventually("the member serves", PATIENCE, async || client.kv().get("k").await.is_ok())
                .await;
        }
        secured
    }

    fn client(&self, i: usize) -> Client {
        let identity = (self.certificate.certificate.clone(), self.certificate.key.clone());
        // These tests are about the certificates that members show to each other.
        let tls = Tls { trusted: None, identity: Some(identity), skip_verify: true };
        let endpoints = vec![self.urls[i].clone()];
        Client::new(Options { endpoints, tls: Some(tls), ..Options::default() }).expect("settings")
    }

    /// Creates a keyspace with one copy. Returns the number of the member that keeps it.
    async fn create(&self) -> usize {
        let one = KeyspaceSettings { replicas: 1, ..KeyspaceSettings::default() };
        create(&self.client(0), "orders", one).await;
        let request = KeyspaceDescribeRequest { name: "orders".to_owned() };
        for i in 0..3 {
            let answer = self.client(i).keyspace_describe(request.clone()).await;
            if answer.is_ok_and(|answer| answer.keyspace.expect("one").keys.is_some()) {
                let name = self.client(i).keyspace_describe(request.clone()).await.unwrap();
                let name = name.keyspace.expect("one").replicas[0].name.clone();
                return (0..3).find(|i| name == format!("n{}", i + 1)).expect("one of them");
            }
        }
        panic!("no member knows the size of the keyspace");
    }
}

fn orders(client: &Client) -> Client {
    client.keyspace("orders").expect("a valid name")
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn any_member_serves_any_keyspace_over_tls() {
    let secured = Secured::start(&["127.0.0.1"], &[]).await;
    secured.create().await;
    for i in 0..3 {
        // This client verifies the members too.
        let client =
            connect(&secured.urls[i], &secured.authority.certificate, Some(&secured.certificate));
        orders(&client).kv().put("k", i.to_string()).await.expect("passed on");
        assert_eq!(orders(&client).kv().get("k").await.unwrap().unwrap(), i.to_string());
    }
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn a_certificate_without_the_right_names_is_the_named_cause() {
    let secured = Secured::start(&["somewhere.else"], &[]).await;
    let keeper = secured.create().await;
    orders(&secured.client(keeper)).kv().put("k", "v").await.expect("no other member is needed");
    let other = orders(&secured.client((keeper + 1) % 3)).kv().get("k").await;
    refused(other, Code::Unavailable, &["certificate", "127.0.0.1", "use", &secured.urls[keeper]]);
}

/// The user in a client's certificate stays with the member that verified the certificate.
#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn a_user_that_only_a_certificate_names_is_told_where_to_go() {
    let secured = Secured::start(&["127.0.0.1"], &["--client-cert-auth", "--bcrypt-cost=4"]).await;
    let keeper = secured.create().await;
    let root = secured.client(0);
    // The members' own certificate names the user `server`, who must not be taken for the caller.
    for name in ["root", "server"] {
        let (name, password) = (name.to_owned(), "pw".to_owned());
        let user = AuthUserAddRequest { name: name.clone(), password, ..Default::default() };
        root.user_add(user).await.expect("added");
        let role = AuthUserGrantRoleRequest { user: name, role: "root".to_owned() };
        root.user_grant_role(role).await.expect("granted");
    }
    root.auth_enable(AuthEnableRequest {}).await.expect("enabled");
    orders(&secured.client(keeper)).kv().put("k", "v").await.expect("the certificate says root");
    let other = secured.client((keeper + 1) % 3);
    let answer = orders(&other).kv().get("k").await;
    refused(answer, Code::Unavailable, &["client certificate", "use", &secured.urls[keeper]]);
    let mut options = other.options().clone();
    options.endpoints.push(secured.urls[keeper].clone());
    let both = orders(&Client::new(options).expect("settings"));
    for _ in 0..4 {
        both.kv().put("k", "v").await.expect("the client goes to the other endpoint");
    }
    let request = KeyspaceDescribeRequest { name: "orders".to_owned() };
    let described = other.keyspace_describe(request).await.expect("any member knows where it is");
    assert_eq!(described.keyspace.expect("one").keys, None);

    let mut options = other.options().clone();
    let (name, password) = ("root".to_owned(), "pw".to_owned());
    options.credentials = Some(Credentials::Password { name, password });
    let with_token = Client::new(options).expect("settings");
    assert_eq!(orders(&with_token).kv().get("k").await.unwrap().unwrap(), "v", "tokens pass");
}
