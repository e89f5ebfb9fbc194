//! Identities, rights and audit records, in every face.

mod audit;
mod logins;
mod strangers;
mod web;

use std::time::Duration;

use serde_json::Value;

use crate::support::http::{self, Answer};
use crate::support::*;

const LIMIT: Duration = Duration::from_secs(30);
const CONSUL: &str = "--listen-consul-urls=http://127.0.0.1:0";

/// The URL of a member's port for Consul's API.
fn consul_url(cluster: &Cluster, member: usize) -> String {
    let log = cluster.log(member);
    let (_, after) = log.rsplit_once("(--listen-consul-urls): the system chose ").unwrap();
    let address = after.split(|c: char| !c.is_ascii_digit() && !".:".contains(c)).next();
    format!("http://{}", address.unwrap())
}

/// Sends a request to Consul's API.
async fn consul(url: &str, token: &str, method: &str, path: &str, body: &str) -> Answer {
    let length = body.len().to_string();
    let headers = [("X-Consul-Token", token), ("Content-Length", &length)];
    http::send(url, method, path, &headers, body).await
}

/// A user of the JSON API.
#[derive(Clone)]
struct Json {
    url: String,
    token: String,
}

impl Json {
    async fn log_in(cluster: &Cluster, member: usize, name: &str, password: &str) -> Json {
        let token = cluster.client_of(member).await.login(name, password).await.expect("a login");
        Json { url: cluster.endpoint(member).to_owned(), token }
    }

    async fn post(&self, path: &str, body: Value) -> Answer {
        let headers = [("Authorization", self.token.as_str())];
        http::send(&self.url, "POST", path, &headers, &body.to_string()).await
    }

    /// Makes a call that must succeed.
    async fn ok(&self, path: &str, body: Value) -> Value {
        let answer = self.post(path, body).await;
        assert_eq!(answer.status, 200, "{path}: {answer:?}");
        answer.json()
    }

    /// Opens a stream, and returns it with its first response.
    async fn open(&self, path: &str, body: Value) -> (Lines, Value) {
        let address = self.url.strip_prefix("http://").unwrap();
        let socket = tokio::net::TcpStream::connect(address).await.expect("the member listens");
        let headers = [("Authorization", self.token.as_str())];
        let mut lines = http::begin(socket, "POST", path, &headers, &body.to_string()).await;
        let first = lines.line().await.expect("a response");
        assert!(first["result"].is_object(), "{path}: {first}");
        (lines, first["result"].clone())
    }
}

type Lines = http::Streaming<tokio::net::TcpStream>;

/// `k` in base64.
const KEY: &str = "aw==";
