//! The instances of one service. Each client registers its instance at one member again and again, with a new port each time.
//!
//! The port of each instance must be a linearizable register. After the faults a watcher must have the last instances, and
//! an instance whose check nobody renews must be critical.

use crate::actor::{Actor, Failed};
use crate::client::{OPEN_LIMIT, PATIENCE, connect, retry};
use crate::verdict::Judged;
use crate::{Test, probe};
use quorate_check::history::Value;
use quorate_client::native::{
    DiscoveryRegisterRequest, DiscoveryResolveRequest, DiscoveryResolveResponse,
    HealthCheckDefinition, HealthStatus,
};
use quorate_client::{Client, Error};
use std::cell::RefCell;
use std::time::Duration;
use tokio::time::sleep;

/// The time to live of each instance's check.
const TTL: Duration = Duration::from_secs(2);

fn query() -> DiscoveryResolveRequest {
    DiscoveryResolveRequest { service: "web".into(), all: true, ..Default::default() }
}

pub async fn run(test: &mut Test<'_>) -> Result<Vec<Judged>, String> {
    let (client, journal, clients) = (test.client("default")?, test.journal(0)?, test.clients);
    retry("no service can be resolved", async || client.service_resolve(query()).await).await?;
    let probe = probe(test.each_member("default")?, async |client: Client| {
        client.service_resolve(query()).await
    });
    let (watched, complaints) =
        (RefCell::new(DiscoveryResolveResponse::default()), RefCell::new(Vec::new()));
    let watch = async {
        loop {
            let mut watcher = client.service_watch(query());
            watched.take();
            while let Ok(answer) = watcher.next().await {
                let (now, before) = (answer.revision, watched.replace(answer).revision);
                complaints.borrow_mut().extend(
                    (now < before)
                        .then(|| format!("a watcher went from revision {before} to {now}")),
                );
            }
            sleep(Duration::from_millis(100)).await;
        }
    };
    let work = async {
        let injected = test
            .act(("default", &journal, probe), async |actor| step(actor, clients).await, async {})
            .await?;
        let settled = retry(&format!("after {OPEN_LIMIT:?}"), async || {
            sleep(Duration::from_millis(200)).await;
            let last =
                client.service_resolve(query()).await.map_err(|error| error.to_string())?.instances;
            match last.iter().find(|instance| instance.status() != HealthStatus::Critical) {
                Some(instance) => {
                    Err(format!("the check of an instance has not expired: {instance:?}"))
                }
                None if watched.borrow().instances != last => {
                    Err(format!("the watcher has {:?}, and not {last:?}", watched.borrow()))
                }
                None => Ok(()),
            }
        })
        .await;
        complaints.borrow_mut().extend(settled.err());
        Ok::<_, String>(injected.judged)
    };
    let mut judged = tokio::select! {
        biased;
        judged = work => judged?,
        never = watch => never,
    };
    judged.push(Judged::of(
        "settled",
        complaints.take(),
        "all checks have expired, and the watcher knows it".to_owned(),
    ));
    judged.push(test.check("linearizable", "register", &journal.history()?));
    Ok(judged)
}

/// The state of a client is its connection to the member of its instance, and the last port.
async fn step(actor: &mut Actor<(Option<Client>, u32)>, clients: u16) {
    if actor.dice.below(2) == 0 {
        let (client, id) =
            (actor.client.clone(), format!("web-{}", actor.dice.below(clients.into())));
        let read = async {
            let instances = client.service_resolve(query()).await.map_err(Failed::read)?.instances;
            Ok(instances
                .iter()
                .find(|it| it.id == id)
                .map_or(Value::Nil, |it| Value::Int(it.port.into())))
        };
        return drop(actor.record(("read", &id, Value::Nil), read).await);
    }
    let own = || {
        connect(std::slice::from_ref(&actor.member.client_url), PATIENCE)
            .expect("the URL was used before")
    };
    let (client, id) = (actor.state.0.get_or_insert_with(own).clone(), format!("web-{}", actor.id));
    actor.state.1 += 1;
    let port = actor.state.1;
    let write = async { Ok(register(&client, &id, port).await.map(|()| Value::Nil)?) };
    drop(actor.record(("write", &id, Value::Int(port.into())), write).await);
}

async fn register(client: &Client, id: &str, port: u32) -> Result<(), Error> {
    let (ttl_ms, initial_status) = (TTL.as_millis() as u64, HealthStatus::Passing.into());
    let checks = vec![HealthCheckDefinition { ttl_ms, initial_status, ..Default::default() }];
    let (service, id, address) = ("web".into(), id.into(), "192.0.2.1".into());
    client
        .service_register(DiscoveryRegisterRequest {
            service,
            id,
            address,
            port,
            checks,
            ..Default::default()
        })
        .await
        .map(drop)
}
