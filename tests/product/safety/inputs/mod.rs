//! Files, schemas, flags and fields that must be read right or refused.

mod formats;
mod programs;

use std::time::Duration;

use serde_json::{Value, json};

use crate::services::consul::{Consul, LISTEN};
use crate::services::mock::Mock;
use crate::services::shell::Shell;
use crate::support::*;

#[tokio::test]
async fn an_import_keeps_secrets_and_reads_each_format_by_its_rules() {
    let cluster = Cluster::single(&[]).await;
    let shell = Shell::of(&cluster);
    shell.run("config set --secret=PASSWORD PASSWORD=right LOG=info").ok();
    let listed: Value = serde_json::from_str(&shell.run("config list -w json").ok()).unwrap();
    shell.write("app.json", &listed["values"].to_string().replace("info", "debug"));
    let imported = shell.run("config import app.json --replace").ok();
    assert_eq!(imported, "version 2\n  ~ LOG: info -> debug\n");
    assert!(shell.run("config set PASSWORD=********").ok().starts_with("no value changed"));
    assert_eq!(shell.run("config get PASSWORD").ok(), "right\n");
    let copied = shell.run("config import app.json --app other").failed(1);
    assert!(copied.contains("the value of PASSWORD is the mask"), "{copied}");

    for (name, flag, expected) in [
        ("a.properties", "", Ok("a:b #1\n")),
        ("a.env", "", Ok("a\\:b\n")),
        ("a.txt", "", Err("choose with --format")),
        ("a.txt", "--format properties", Ok("a:b #1\n")),
        ("a.toml", "", Err("a .toml file cannot be imported")),
    ] {
        shell.write(name, "url=a\\:b #1\n");
        let done = shell.run(&format!("config import {name} {flag}"));
        match expected {
            Ok(value) => {
                assert_eq!((done.code, &*shell.run("config get url").ok()), (Some(0), value))
            }
            Err(reason) => assert!(done.failed(3).contains(reason), "{name}"),
        }
    }
}

#[tokio::test]
async fn a_sick_service_of_consul_does_not_pass() {
    let (cluster, mock) = (Cluster::single(&[LISTEN]).await, Mock::start("127.0.0.1").await);
    let (consul, register) = (Consul::of(&cluster, 0), "PUT agent/service/register");
    let mut check = json!({"HTTP": mock.url("to//200"), "Interval": "100ms"});
    let misspelt =
        consul.send(register, &json!({"Name": "web", "HealthCheck": check}).to_string()).await;
    assert!(misspelt.status == 400 && misspelt.body.contains("\"HealthCheck\""), "{misspelt:?}");
    let sick = async || consul.get("health/service/web?filter=Checks.Status!=passing").await.body;
    let limit = Duration::from_secs(60);
    consul.ok(register, json!({"Name": "web", "Check": check})).await;
    eventually("the redirect is followed", limit, async || sick().await.trim() == "[]").await;
    check["disable_redirects"] = json!(true);
    consul.ok(register, json!({"Name": "web", "Check": check})).await;
    assert!(sick().await.contains("critical"), "the old result does not count for the new check");
    let output = async || consul.get("agent/checks").await.body.contains("HTTP 302");
    eventually("the redirect is the result", limit, output).await;
    assert!(sick().await.contains("critical"));
}
