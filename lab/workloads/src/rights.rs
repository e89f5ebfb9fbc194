//! Users that lose their rights: by the revocation of their role, a new password, or their deletion.
//!
//! No call that begins after the loss may succeed in the default keyspace. In another keyspace, a member may use its
//! old users for `--users-max-age`. A key outside of the role is never allowed, and neither is a call without a login.

use crate::actor::{Actor, Failed};
use crate::client::{PATIENCE, PAUSE, connect, create_keyspace, retry};
use crate::journal::text;
use crate::verdict::Judged;
use crate::{PROBE_PATIENCE, Test, probe};
use futures_util::future::join_all;
use quorate_check::history::Value;
use quorate_client::etcd::authpb::{Permission, permission};
use quorate_client::etcd::etcdserverpb as pb;
use quorate_client::native::{KeyspaceKind, KeyspaceSettings};
use quorate_client::{Client, Credentials, Error, Options};
use quorate_env::Instant;
use quorate_env::net::Stream;
use std::cell::RefCell;
use std::time::Duration;
use tokio::time::sleep;

/// The keyspaces, each with the time for which a lost right may still count.
const KEYSPACES: [(&str, Duration); 3] = [
    ("default", Duration::ZERO),
    ("private", Duration::from_secs(10)),
    ("shared", Duration::from_secs(10)),
];

/// A client that logs in. Every user's first password is its name.
fn login(endpoints: &[String], user: &str, patience: Duration) -> Result<Client, String> {
    let credentials = Some(Credentials::Password { name: user.into(), password: user.into() });
    let options = Options {
        endpoints: endpoints.to_vec(),
        credentials,
        request_timeout: Some(patience),
        ..Options::default()
    };
    Client::new(options).map_err(|error| error.to_string())
}

/// A client of the administrator, who exists in this workload only.
///
/// # Errors
/// An endpoint cannot be parsed.
pub fn root(endpoints: &[String]) -> Result<Client, String> {
    login(endpoints, "root", PATIENCE)
}

async fn add_user(client: &Client, name: &str, role: &str) -> Result<(), Error> {
    client
        .user_add(pb::AuthUserAddRequest {
            name: name.into(),
            password: name.into(),
            ..Default::default()
        })
        .await?;
    client
        .user_grant_role(pb::AuthUserGrantRoleRequest { user: name.into(), role: role.into() })
        .await
        .map(drop)
}

async fn enable(client: &Client) -> Result<(), Error> {
    client.role_add(pb::AuthRoleAddRequest { name: "worker".into() }).await?;
    for (keyspace, _) in KEYSPACES {
        let perm = Some(Permission {
            perm_type: permission::Type::Readwrite.into(),
            key: "open".into(),
            ..Default::default()
        });
        let request = pb::AuthRoleGrantPermissionRequest { name: "worker".into(), perm };
        client.keyspace(keyspace)?.role_grant_permission(request).await?;
    }
    add_user(client, "root", "root").await?;
    client.auth_enable(pb::AuthEnableRequest {}).await.map(drop)
}

/// The users in the order of their creation, each with the time at which the loss of its rights was acknowledged.
type Users = RefCell<Vec<(String, Option<Instant>)>>;

pub async fn run(test: &mut Test<'_>) -> Result<Vec<Judged>, String> {
    for ((name, _), kind) in
        KEYSPACES[1..].iter().zip([KeyspaceKind::Strong, KeyspaceKind::Eventual])
    {
        // A member that is cut off still serves the eventual keyspace.
        let one = u32::from(kind == KeyspaceKind::Eventual);
        let settings = KeyspaceSettings { read: one, write: one, ..Default::default() };
        create_keyspace(&test.members, name, kind, settings).await?;
    }
    enable(&test.client("default")?)
        .await
        .map_err(|error| format!("access control cannot be enabled: {error}"))?;
    let (root, journal, mut dice) =
        (root(&test.urls())?, test.journal(0)?, test.dice.fork(u64::MAX));
    let (users, complaints) = (Users::default(), RefCell::new(Vec::new()));
    retry("no user can be added", async || add_user(&root, "lasting", "worker").await).await?;
    users.borrow_mut().push(("lasting".to_owned(), None));
    let administrator = async {
        for number in 0.. {
            let name = format!("user{number}");
            let is_added = add_user(&root, &name, "worker").await.is_ok();
            users.borrow_mut().extend(is_added.then(|| (name.clone(), None)));
            sleep(Duration::from_millis(dice.between(200, 3_000))).await;
            let is_lost = match dice.below(3) {
                0 => root
                    .user_revoke_role(pb::AuthUserRevokeRoleRequest { name, role: "worker".into() })
                    .await
                    .is_ok(),
                1 => root.user_delete(pb::AuthUserDeleteRequest { name }).await.is_ok(),
                _ => {
                    let request = pb::AuthUserChangePasswordRequest {
                        name,
                        password: "new".into(),
                        ..Default::default()
                    };
                    root.user_change_password(request).await.is_ok()
                }
            };
            if is_added && is_lost {
                users.borrow_mut().last_mut().expect("it was added").1 = Some(Instant::now());
            }
        }
    };
    // Every member has applied the users before a stranger asks it.
    for url in test.urls() {
        let data = login(&[url], "lasting", PATIENCE)?.data();
        retry("the first user cannot read", async || data.get("open").await).await?;
    }
    let clients = test
        .urls()
        .into_iter()
        .map(|url| login(&[url], "lasting", PROBE_PATIENCE))
        .collect::<Result<_, _>>()?;
    let probe =
        probe(clients, async |client: Client| client.keyspace("private")?.data().get("open").await);
    let step = async |actor: &mut Actor<_>| step(actor, &users, &complaints).await;
    let urls = test.urls();
    let others = async {
        let strangers = join_all(urls.iter().map(|url| intrude(url, &complaints)));
        let former = join_all(urls.iter().map(|url| outstay(url, &users, &complaints)));
        tokio::join!(administrator, strangers, former).0
    };
    let mut judged = test.act(("default", &journal, probe), step, others).await?.judged;
    judged.push(Judged::of(
        "refused",
        complaints.take(),
        format!("{} users", users.borrow().len()),
    ));
    Ok(judged)
}

/// Reads at one member without a login, above all as soon as the member has started again.
async fn intrude(url: &String, complaints: &RefCell<Vec<String>>) {
    let request =
        pb::RangeRequest { key: "secret".into(), serializable: true, ..Default::default() };
    loop {
        let client = connect(std::slice::from_ref(url), PROBE_PATIENCE).expect("the URL is valid");
        while Stream::connect(url.trim_start_matches("http://")).await.is_err() {
            sleep(PAUSE).await;
        }
        loop {
            match client.range(request.clone()).await {
                Ok(_) => complaints.borrow_mut().push(format!("{url} asks for no login")),
                Err(Error::Server { .. }) => {}
                Err(_) => break,
            }
            sleep(Duration::from_millis(100)).await;
        }
    }
}

/// Keeps the login of the first user that will lose its rights, at one member.
async fn outstay(url: &String, users: &Users, complaints: &RefCell<Vec<String>>) {
    let (keyspace, grace) = KEYSPACES[2];
    let client = login(std::slice::from_ref(url), "user0", PATIENCE).expect("the URL is valid");
    let data = client.keyspace(keyspace).expect("the name is valid").data();
    loop {
        sleep(Duration::from_millis(500)).await;
        let lost = users.borrow().iter().find(|(name, _)| name == "user0").and_then(|it| it.1);
        let since = lost.map(|at| at.elapsed()).filter(|since| *since > grace);
        if let (Ok(_), Some(since)) = (data.get("open").await, since) {
            complaints.borrow_mut().push(format!("{url} serves user0 {since:?} after its end"));
        }
    }
}

/// The state of a client is a user with its login. The client keeps them for a while after the user has lost its
/// rights.
async fn step(
    actor: &mut Actor<Option<(usize, Client)>>,
    users: &Users,
    complaints: &RefCell<Vec<String>>,
) {
    let lost = |user: usize| users.borrow()[user].1;
    let is_spent = actor.state.as_ref().is_none_or(|(user, _)| *user == 0 || lost(*user).is_some());
    if actor.state.is_none()
        || is_spent && actor.dice.below(if actor.id == 0 { 200 } else { 10 }) == 0
    {
        let (user, url) =
            (users.borrow().len() - 1, std::slice::from_ref(&actor.member.client_url));
        actor.state =
            login(url, &users.borrow()[user].0, PATIENCE).ok().map(|client| (user, client));
    }
    let Some((user, client)) = actor.state.clone() else { return };
    let ((keyspace, grace), writes) =
        (KEYSPACES[actor.dice.below(3) as usize], actor.dice.below(2) == 0);
    let (key, name) =
        (if actor.dice.below(8) == 0 { "secret" } else { "open" }, users.borrow()[user].0.clone());
    let (data, since) = (
        client.keyspace(keyspace).expect("the name is valid").data(),
        lost(user).map(|at| at.elapsed()),
    );
    let call = async {
        match writes {
            true => drop(data.put(key, &name).await?),
            false => drop(data.get(key).await.map_err(Failed::read)?),
        }
        Ok(Value::Nil)
    };
    let f = if writes { "write" } else { "read" };
    let is_allowed =
        actor.record((f, &format!("{keyspace}/{key}"), text(&*name)), call).await.is_ok();
    if is_allowed && (key == "secret" || since.is_some_and(|since| since > grace)) {
        complaints.borrow_mut().push(format!(
            "{name} could {f} {key} in {keyspace}, {since:?} after the loss of its rights"
        ));
    }
}
