//! Four validators of CometBFT, and a client of their JSON-RPC, for `xtask bench ledger`.

use super::cluster::free_ports;
use super::failure::{Failure, Result, file_failure, io_failure, wrong};
use super::server::Server;
use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper::client::conn::http1::{SendRequest, handshake};
use serde_json::Value;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicU64, Ordering};

/// The settings that differ from the defaults. They switch off the waits, the limits, and all work but the consensus
/// and the storing of blocks. `peer_gossip_sleep_duration` is a pause between two polls, so 0 would take a whole core.
const SETTINGS: &str = r#"proxy_app = "noop"
log_level = "error"
indexer = "null"
discard_abci_responses = true
recheck = false
pex = false
timeout_commit = "0s"
skip_timeout_commit = true
create_empty_blocks = false
flush_throttle_timeout = "0s"
peer_gossip_sleep_duration = "2ms"
send_rate = 1000000000
recv_rate = 1000000000
max_packet_msg_payload_size = 65536
max_request_batch_size = 100
size = 20000
cache_size = 200000"#;

/// Numbers the transactions, because CometBFT drops one that it has seen.
static SENT: AtomicU64 = AtomicU64::new(0);

/// Starts the validators, on loopback.
pub fn start(binary: &Path, directory: &Path) -> Result<Vec<Server>> {
    let made = Command::new(binary).args(["testnet", "--v=4", "--o"]).arg(directory).output();
    made.map_err(file_failure("run", binary))?;
    let ports = free_ports(8)?;
    let start = |node: usize| {
        let home = directory.join(format!("node{node}"));
        let file = home.join("config/config.toml");
        let mut text = std::fs::read_to_string(&file).map_err(file_failure("read", &file))?;
        for (other, port) in ports[4..].iter().enumerate() {
            text = text.replace(&format!("@node{other}:26656"), &format!("@127.0.0.1:{port}"));
        }
        let set = |line| {
            let has_key = |new: &&str| new.split('=').next() == str::split(line, '=').next();
            format!("{}\n", SETTINGS.lines().find(has_key).unwrap_or(line))
        };
        let text = String::from_iter(text.lines().map(set));
        std::fs::write(&file, text).map_err(file_failure("write", &file))?;
        let mut command = Command::new(binary);
        command.args(["start", "--home"]).arg(&home);
        command.arg(format!("--rpc.laddr=tcp://127.0.0.1:{}", ports[node]));
        command.arg(format!("--p2p.laddr=tcp://127.0.0.1:{}", ports[4 + node]));
        let server = Server::start("CometBFT", ports[node], &mut command, &home)?;
        server.until("JSON-RPC", |_| Ok(true)).map(|()| server)
    };
    (0..4).map(start).collect()
}

/// A connection to one validator.
pub struct Rpc(SendRequest<Full<Bytes>>);

impl Rpc {
    pub async fn connect(port: u16) -> Result<Rpc> {
        let stream = tokio::net::TcpStream::connect(("127.0.0.1", port)).await;
        let stream = stream.and_then(|it| it.set_nodelay(true).map(|()| it));
        let stream = hyper_util::rt::TokioIo::new(stream.map_err(io_failure("reach CometBFT"))?);
        let (sender, connection) = handshake(stream).await.map_err(wrong)?;
        tokio::spawn(connection);
        Ok(Rpc(sender))
    }

    /// Makes calls of one method in one request, and returns the results of those that succeed.
    async fn call(&mut self, method: &str, parameters: &[String]) -> Result<Vec<Value>> {
        let call = |it| format!(r#"{{"jsonrpc":"2.0","id":1,"method":"{method}","params":{it}}}"#);
        let body = format!("[{}]", Vec::from_iter(parameters.iter().map(call)).join(","));
        let request = http::Request::post("/").header("host", "localhost").body(Full::from(body));
        self.0.ready().await.map_err(wrong)?;
        let response = self.0.send_request(request.map_err(wrong)?).await.map_err(wrong)?;
        let body = response.into_body().collect().await.map_err(wrong)?.to_bytes();
        let answers = match serde_json::from_slice(&body).map_err(wrong)? {
            Value::Array(answers) => answers,
            answer => vec![answer],
        };
        let results = answers.into_iter().map(|mut answer| answer["result"].take());
        Ok(results.filter(|result| !result.is_null()).collect())
    }

    /// Sends transactions of 256 bytes, and returns how many were taken. `wait` is `commit`, or `sync` for the mempool.
    pub async fn send(&mut self, wait: &str, count: usize) -> Result<u64> {
        let in_base64 =
            |_| format!(r#"{{"tx":"{:0340x}eA=="}}"#, SENT.fetch_add(1, Ordering::Relaxed));
        let (method, all) =
            (format!("broadcast_tx_{wait}"), Vec::from_iter((0..count).map(in_base64)));
        Ok(self.call(&method, &all).await?.len() as u64)
    }

    /// Whether all transactions in the mempool have got into blocks.
    pub async fn is_idle(&mut self) -> Result<bool> {
        let results = self.call("num_unconfirmed_txs", &["{}".to_owned()]).await?;
        let idle = results.first().map(|it| it["total"] == "0");
        idle.ok_or_else(|| Failure::Wrong("CometBFT does not show its mempool".into()))
    }
}
