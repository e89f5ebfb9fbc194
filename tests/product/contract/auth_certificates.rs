//! Behaviour 64: when the common name of a client's certificate is the user on whose behalf the client calls.

use std::path::Path;

use quorate_client::etcd::authpb::UserAddOptions;
use quorate_client::{Client as TlsClient, Credentials};
use quorate_tls::{CipherSuites, ClientFiles, ClientTls, Versions};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;

use crate::contract::tls::{Secured, connect, here, start_as, text, until_it_serves};
use crate::support::api::*;
use crate::support::authority::{Authority, Identity, client, server};
use crate::support::*;

const NOBODY: &str = "etcdserver: user name is empty";

/// A member with access control on and the users `root` and `alice`, and a client whose certificate says `root`.
struct Realm {
    member: Secured,
    authority: Authority,
    certificate: Identity,
    client: TlsClient,
}

async fn realm(directory: &Path, flags: &[&str]) -> Realm {
    let authority = Authority::new(directory, "ca");
    let own = authority.issue("server", &server());
    let certificate = authority.issue("client", &client("root"));
    let files = [
        ("--cert-file", &own.certificate),
        ("--key-file", &own.key),
        ("--trusted-ca-file", &authority.certificate),
    ];
    let files = files.iter().flat_map(|(flag, path)| [*flag, text(path)]);
    let flags: Vec<&str> = files.chain(["--bcrypt-cost=4"]).chain(flags.iter().copied()).collect();
    let member = start_as(Kind::current(), directory, &flags);
    let client = connect(&member.url, &authority.certificate, Some(&certificate));
    until_it_serves(&member, &client).await;
    for name in ["root", "alice"] {
        let request = AuthUserAddRequest {
            name: name.to_owned(),
            password: "pw".to_owned(),
            options: Some(UserAddOptions { no_password: false }),
            hashed_password: String::new(),
        };
        client.user_add(request).await.expect("add a user");
    }
    let role = AuthUserGrantRoleRequest { user: "root".to_owned(), role: "root".to_owned() };
    client.user_grant_role(role).await.expect("grant a role");
    client.auth_enable(AuthEnableRequest {}).await.expect("enable");
    Realm { member, authority, certificate, client }
}

#[tokio::test]
async fn c64_a_trusted_authority_alone_makes_nobody_a_user() {
    let directory = here();
    let Realm { client, .. } = &realm(directory.path(), &[]).await;
    let error = client.user_list(AuthUserListRequest {}).await.expect_err("nobody calls");
    assert!(error.is(NOBODY), "{error}");
    let error = client.put(put("k", "v")).await.expect_err("nobody calls");
    assert!(error.is(NOBODY), "{error}");
}

#[tokio::test]
async fn c64_with_client_cert_auth_the_common_name_is_the_user() {
    let directory = here();
    let mut flags = vec!["--client-cert-auth"];
    if Kind::current() == Kind::Quorate {
        flags.extend(["--listen-consul-urls=https://127.0.0.1:0", "--listen-dns=127.0.0.1:0"]);
    }
    let realm = realm(directory.path(), &flags).await;
    realm.client.user_list(AuthUserListRequest {}).await.expect("root may");
    realm.client.put(put("k", "v")).await.expect("root may");
    // A token counts before the certificate: alice may do nothing.
    let mut options = realm.client.options().clone();
    let (name, password) = ("alice".to_owned(), "pw".to_owned());
    options.credentials = Some(Credentials::Password { name, password });
    let alice = TlsClient::new(options).expect("settings that can work");
    let error = alice.user_list(AuthUserListRequest {}).await.expect_err("alice may not");
    assert!(error.is("etcdserver: permission denied"), "{error}");
    // The JSON API knows tokens only. That of etcd refuses certificates with a common name altogether.
    let answer = over_json(&realm, "/v3/auth/user/list", "{}").await;
    let why = match Kind::current() {
        Kind::Quorate => NOBODY,
        Kind::Etcd => "CommonName of client sending a request against gateway will be ignored",
    };
    assert!(answer.status == 400 && answer.body.contains(why), "{answer:?}");
    if Kind::current() == Kind::Quorate {
        consul_takes_the_user_from_the_certificate(&realm, directory.path()).await;
    }
}

async fn consul_takes_the_user_from_the_certificate(realm: &Realm, directory: &Path) {
    let log = std::fs::read_to_string(directory.join("member.log")).expect("a log");
    let chosen = |flag: &str| {
        let (_, after) = log.split_once(&format!("({flag}): the system chose ")).expect(flag);
        after.split(|c: char| !c.is_ascii_digit() && !".:".contains(c)).next().expect("an address")
    };
    TcpStream::connect(chosen("--listen-dns")).await.expect("the log names the port of DNS");
    let alice = realm.authority.issue("alice", &client("alice"));
    for (certificate, token, status, text) in [
        (&realm.certificate, "", 200, "true"),
        (&alice, "", 403, "\"alice\" may not"),
        (&realm.certificate, "alice:pw", 403, "\"alice\" may not"),
    ] {
        let stream = secured(realm, chosen("--listen-consul-urls"), certificate).await;
        let headers = [("X-Consul-Token", token), ("Content-Length", "1")];
        let answer = http::send_over(stream, "PUT", "/v1/kv/k", &headers, "v").await;
        assert!(answer.status == status && answer.body.contains(text), "{answer:?}");
    }
}

/// Posts JSON to the member over a connection that shows the client's certificate.
async fn over_json(realm: &Realm, path: &str, json: &str) -> http::Answer {
    let address = realm.member.url.strip_prefix("https://").expect("a secure URL");
    http::send_over(secured(realm, address, &realm.certificate).await, "POST", path, &[], json)
        .await
}

/// Opens a connection that shows a certificate.
async fn secured(
    realm: &Realm,
    address: &str,
    identity: &Identity,
) -> impl AsyncRead + AsyncWrite + Unpin + use<> {
    let Identity { certificate, key } = identity.clone();
    let tls = ClientTls::new(ClientFiles {
        trusted: Some(realm.authority.certificate.clone()),
        identity: Some((certificate, key)),
        skip_verify: false,
        versions: Versions::ALL,
        suites: CipherSuites::default(),
        protocols: vec![b"http/1.1".to_vec()],
    });
    let stream = TcpStream::connect(address).await.expect("the member listens");
    tls.expect("files of the test").connect("127.0.0.1", stream).await.expect("secured")
}
