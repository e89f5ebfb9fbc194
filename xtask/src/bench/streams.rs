//! `xtask bench streams`: compares appends of events with UmaDB on one node, and with NATS JetStream on three nodes.
//!
//! Every system syncs an event before it answers. Each client has its own connection and waits for each answer, and the
//! clients are spread over all nodes. An event has an id and 128 bytes of data. On one node it also has a new tag, and
//! the condition that no event has this tag. The systems are measured alternately, and the last position of each must
//! equal the number of its answers.

use super::cluster::{free_ports, lazy_channel};
use super::failure::{Failure, Result, file_failure, io_failure, rpc_failure};
use super::members::data_directory;
use super::server::member_flags;
use clap::Args;
use prost::Message;
use quorate_wire::native::v1 as pb;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;
use tonic::transport::Channel;

/// The longest wait for a server or an answer.
const PATIENCE: Duration = Duration::from_secs(60);
const DATA: [u8; 128] = [b'x'; 128];
const KIND: &str = "Happened";
const NATS_STREAM: &str =
    r#"{"name":"events","subjects":["events.*"],"storage":"file","num_replicas":3}"#;

/// Numbers the events of all systems.
static EVENTS: AtomicU64 = AtomicU64::new(0);

/// Options of `xtask bench streams`.
#[derive(Args)]
pub struct StreamsArguments {
    /// The quorate to measure.
    #[arg(long, env = "QUORATE_BIN", default_value = "target/release/quorate")]
    quorate_bin: PathBuf,
    /// The server of UmaDB; without it, the lines for one node are left out.
    #[arg(long, required_unless_present = "nats_bin")]
    umadb_bin: Option<PathBuf>,
    /// nats-server, 2.10 or newer; without it, the lines for three nodes are left out.
    #[arg(long)]
    nats_bin: Option<PathBuf>,
    /// Rounds per line; the report shows the medians.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..=99))]
    rounds: u32,
    /// Seconds per round.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..=600))]
    seconds: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum System {
    /// One member, with conditions.
    QuorateAlone,
    /// Three members, with a stream for each client.
    Quorate,
    Umadb,
    Nats,
}

/// The processes of one system, which end with this value.
struct Servers {
    system: System,
    ports: Vec<u16>,
    children: Vec<Child>,
}

impl Drop for Servers {
    fn drop(&mut self) {
        for child in &mut self.children {
            // It may have ended already.
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

impl Servers {
    async fn start(system: System, binary: &Path, directory: &Path) -> Result<Servers> {
        let nodes = if matches!(system, System::Quorate | System::Nats) { 3 } else { 1 };
        let mut ports = free_ports(2 * nodes)?;
        let peers = ports.split_off(nodes);
        let mut servers = Servers { system, ports: ports.clone(), children: Vec::new() };
        for (node, port) in ports.into_iter().enumerate() {
            let data = directory.join(format!("{system:?}-{node}"));
            let mut command = Command::new(binary);
            command.args(flags(system, node, port, &peers, &data)?);
            command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
            servers.children.push(command.spawn().map_err(file_failure("start", binary))?);
        }
        let begun = Instant::now();
        for number in 0..nodes {
            while let Err(failure) = servers.probe(number).await {
                if begun.elapsed() > PATIENCE {
                    return Err(failure);
                }
                tokio::time::sleep(Duration::from_millis(200)).await;
            }
        }
        Ok(servers)
    }

    /// Appends one event, and returns its position.
    async fn probe(&self, number: usize) -> Result<u64> {
        let probe = async {
            let mut client = self.connect(number).await?;
            if let Connection::Nats(nats) = &mut client.connection {
                nats.request("$JS.API.STREAM.CREATE.events", "", NATS_STREAM.as_bytes()).await?;
            }
            client.append().await
        };
        let late = Failure::Wrong(format!("{:?} does not answer", self.system));
        tokio::time::timeout(PATIENCE / 10, probe).await.unwrap_or(Err(late))
    }

    async fn connect(&self, number: usize) -> Result<Client> {
        let address = format!("127.0.0.1:{}", self.ports[number % self.ports.len()]);
        let connection = match self.system {
            System::Nats => Connection::Nats(Nats::connect(&address).await?),
            System::QuorateAlone | System::Quorate | System::Umadb => {
                Connection::Grpc(tonic::client::Grpc::new(lazy_channel(&address)?))
            }
        };
        Ok(Client { system: self.system, number, connection })
    }

    /// Appends per second. Round `round` of a single client uses another node each time.
    async fn measure(&self, clients: usize, round: usize, time: Duration) -> Result<f64> {
        let (before, begun) = (self.probe(0).await?, Instant::now());
        let mut tasks = tokio::task::JoinSet::new();
        for number in round..round + clients {
            let mut client = self.connect(number).await?;
            tasks.spawn(async move {
                let mut appends = 0;
                while begun.elapsed() < time {
                    client.append().await?;
                    appends += 1;
                }
                Ok(appends)
            });
        }
        let wrong = |why: &str| Failure::Wrong(format!("{:?} {why}", self.system));
        let counts = tokio::time::timeout(time + PATIENCE, tasks.join_all()).await;
        let appends =
            counts.map_err(|_| wrong("does not answer"))?.into_iter().sum::<Result<u64>>()?;
        let rate = appends as f64 / begun.elapsed().as_secs_f64();
        match self.probe(0).await? == before + appends + 1 {
            true => Ok(rate),
            false => Err(wrong("has another number of events than it has acknowledged")),
        }
    }
}

fn flags(
    system: System,
    node: usize,
    port: u16,
    peers: &[u16],
    data: &Path,
) -> Result<Vec<String>> {
    let (address, peer) = (format!("127.0.0.1:{port}"), format!("127.0.0.1:{}", peers[node]));
    Ok(match system {
        System::Umadb => {
            vec![format!("--listen={address}"), format!("--db-path={}", data.display())]
        }
        System::QuorateAlone | System::Quorate => member_flags(node, port, peers, data),
        System::Nats => {
            let routes = peers.iter().map(|port| format!("\"nats://127.0.0.1:{port}\""));
            let routes = Vec::from_iter(routes).join(",");
            let settings = format!(
                "server_name: n{node}\nlisten: \"{address}\"\njetstream {{ store_dir: {data:?}, sync_interval: always }}\n\
                 cluster {{ name: bench, listen: \"{peer}\", routes: [{routes}] }}\n"
            );
            let file = data.with_extension("conf");
            std::fs::write(&file, settings).map_err(file_failure("write", &file))?;
            vec!["--config".to_owned(), file.display().to_string()]
        }
    })
}

struct Client {
    system: System,
    number: usize,
    connection: Connection,
}

enum Connection {
    Grpc(tonic::client::Grpc<Channel>),
    Nats(Nats),
}

impl Client {
    /// Appends one event, and returns its position.
    async fn append(&mut self) -> Result<u64> {
        // Ids and tags are scattered, as random UUIDs are.
        let serial = EVENTS.fetch_add(1, Ordering::Relaxed).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let id = format!("{:08x}-0000-4000-8000-{:012x}", serial >> 32, serial & 0xffff_ffff);
        let grpc = match &mut self.connection {
            Connection::Grpc(grpc) => grpc,
            Connection::Nats(nats) => {
                let answer = nats.request(&format!("events.{}", self.number), &id, &DATA).await?;
                let position = answer["seq"].as_u64().filter(|_| answer["error"].is_null());
                return position.ok_or_else(|| Failure::Wrong(format!("NATS answered {answer}")));
            }
        };
        let tag = format!("order:{serial:016x}");
        if self.system == System::Umadb {
            let request = umadb::Append::new(id, tag);
            return Ok(unary::<_, umadb::Appended>(grpc, "/umadb.v1.DCB/Append", request)
                .await?
                .position);
        }
        let (event, mut request) =
            (pb::StreamEvent::new(KIND, DATA).with_id(id), pb::StreamAppendRequest::default());
        if self.system == System::QuorateAlone {
            let fail_if_match = Some(pb::StreamSelection::all().matching(&[], &[&tag]));
            request.condition = Some(pb::StreamCondition { fail_if_match, after: 0 });
            request.events.push(event.with_tag(tag));
        } else {
            request.events.push(event.in_stream(format!("events.{}", self.number)));
        }
        let answer: pb::StreamAppendResponse =
            unary(grpc, "/quorate.v1.Streams/Append", request).await?;
        Ok(answer.positions.last().copied().unwrap_or(0))
    }
}

async fn unary<Q: Message + 'static, R: Message + Default + 'static>(
    grpc: &mut tonic::client::Grpc<Channel>,
    path: &'static str,
    request: Q,
) -> Result<R> {
    grpc.ready().await.map_err(|error| Failure::Wrong(format!("{path}: {error}")))?;
    let (method, codec) =
        (http::uri::PathAndQuery::from_static(path), tonic_prost::ProstCodec::default());
    let answer = grpc.unary(tonic::Request::new(request), method, codec).await;
    Ok(answer.map_err(rpc_failure(path))?.into_inner())
}

/// The fields of UmaDB's messages that a conditional append uses.
mod umadb {
    use prost::Message;

    #[derive(Message)]
    pub struct Append {
        #[prost(message, required, tag = "1")]
        event: Event,
        #[prost(message, required, tag = "2")]
        condition: Condition,
    }

    #[derive(Message)]
    struct Event {
        #[prost(string, tag = "1")]
        kind: String,
        #[prost(string, tag = "2")]
        tag: String,
        #[prost(bytes, tag = "3")]
        data: Vec<u8>,
        #[prost(string, tag = "4")]
        id: String,
    }

    #[derive(Message)]
    struct Condition {
        #[prost(message, required, tag = "1")]
        query: Query,
    }

    #[derive(Message)]
    struct Query {
        #[prost(message, required, tag = "1")]
        item: Item,
    }

    #[derive(Message)]
    struct Item {
        #[prost(string, tag = "2")]
        tag: String,
    }

    #[derive(Message)]
    pub struct Appended {
        #[prost(uint64, tag = "1")]
        pub position: u64,
    }

    impl Append {
        pub fn new(id: String, tag: String) -> Append {
            let condition = Condition { query: Query { item: Item { tag: tag.clone() } } };
            let event = Event { kind: super::KIND.into(), tag, data: super::DATA.into(), id };
            Append { event, condition }
        }
    }
}

/// A connection that speaks the text protocol of NATS.
struct Nats {
    stream: BufReader<TcpStream>,
    inbox: String,
    /// Each request has its own subject for the answer, because several nodes may answer.
    requests: u64,
}

impl Nats {
    async fn connect(address: &str) -> Result<Nats> {
        let mut stream =
            TcpStream::connect(address).await.map_err(io_failure("connect to NATS"))?;
        stream.set_nodelay(true).map_err(io_failure("set up a socket"))?;
        let inbox = format!("inbox.{}", EVENTS.fetch_add(1, Ordering::Relaxed));
        let options = r#"{"verbose":false,"headers":true,"no_responders":true}"#;
        let hello = format!("CONNECT {options}\r\nSUB {inbox}.* 1\r\n");
        stream.write_all(hello.as_bytes()).await.map_err(io_failure("greet NATS"))?;
        Ok(Nats { stream: BufReader::new(stream), inbox, requests: 0 })
    }

    /// Publishes a message, and returns the JSON of the answer; null if nobody has answered.
    async fn request(&mut self, subject: &str, id: &str, data: &[u8]) -> Result<serde_json::Value> {
        let id = if id.is_empty() { String::new() } else { format!("Nats-Msg-Id: {id}\r\n") };
        self.requests += 1;
        let reply = format!("{}.{}", self.inbox, self.requests);
        let head = format!("NATS/1.0\r\n{id}\r\n");
        let line = format!("HPUB {subject} {reply} {} {}\r\n", head.len(), head.len() + data.len());
        let exchange = async {
            self.stream
                .write_all(&[line.as_bytes(), head.as_bytes(), data, b"\r\n"].concat())
                .await?;
            loop {
                let mut line = String::new();
                self.stream.read_line(&mut line).await?;
                let words: Vec<_> = line.split_whitespace().collect();
                match words[..] {
                    ["PING"] => self.stream.write_all(b"PONG\r\n").await?,
                    ["INFO", ..] => {}
                    ["MSG" | "HMSG", to, .., bytes] => {
                        let mut body =
                            vec![0; bytes.parse::<usize>().map_err(std::io::Error::other)? + 2];
                        self.stream.read_exact(&mut body).await?;
                        if to == reply {
                            return Ok(serde_json::from_slice(&body).unwrap_or_default());
                        }
                    }
                    _ => return Err(std::io::Error::other(format!("unexpected line {line:?}"))),
                }
            }
        };
        exchange.await.map_err(io_failure("ask NATS"))
    }
}

/// Runs the benchmark and prints its table.
pub fn run(arguments: &StreamsArguments) -> Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.map_err(io_failure("start a runtime"))?.block_on(compare(arguments))
}

async fn compare(arguments: &StreamsArguments) -> Result<()> {
    let directory = data_directory()?;
    let time = Duration::from_secs(arguments.seconds);
    println!("| appends a second | clients | Quorate | peer | ratio |\n|---|---:|---:|---:|---:|");
    for (name, ours, theirs, binary) in [
        ("conditional, one node, UmaDB", System::QuorateAlone, System::Umadb, &arguments.umadb_bin),
        ("three nodes, NATS JetStream", System::Quorate, System::Nats, &arguments.nats_bin),
    ] {
        let Some(binary) = binary else { continue };
        let ours = Servers::start(ours, &arguments.quorate_bin, directory.path()).await?;
        let systems = [ours, Servers::start(theirs, binary, directory.path()).await?];
        for clients in [1, 64] {
            let mut rates = [Vec::new(), Vec::new()];
            for round in 0..arguments.rounds as usize {
                for (servers, rates) in systems.iter().zip(&mut rates) {
                    rates.push(servers.measure(clients, round, time).await?);
                }
            }
            let [ours, theirs] = rates.map(|mut rates| {
                rates.sort_by(f64::total_cmp);
                rates[rates.len() / 2]
            });
            println!("| {name} | {clients} | {ours:.0} | {theirs:.0} | {:.2} |", ours / theirs);
        }
    }
    Ok(())
}
