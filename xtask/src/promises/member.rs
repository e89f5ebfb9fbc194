//! Lists the HTTP routes, the metrics and the Redis commands, by asking a member that runs on this machine.

use std::fs::File;
use std::io::{BufRead, BufReader, Read as _, Write as _};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::time::{Duration, Instant};

use super::listing::{CLOSED, Listing};
use super::{Result, output};

/// How long a member may take to start, and to answer.
const PATIENCE: Duration = Duration::from_secs(60);

/// What a member logs when all its ports are open.
const READY: &str = "ready to serve client";

/// A member with a temporary directory. It ends when this value is dropped.
pub struct Member {
    process: Child,
    program: PathBuf,
    client: SocketAddr,
    /// The ports for Redis and Consul, if the build has them.
    redis: Option<SocketAddr>,
    consul: Option<SocketAddr>,
    directory: tempfile::TempDir,
}

impl Drop for Member {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

impl Member {
    /// Starts a member with all ports that `commands` has flags for, and waits until it serves.
    pub fn start(program: &Path, commands: &Listing) -> Result<Member> {
        let bind = |_| TcpListener::bind((Ipv4Addr::LOCALHOST, 0));
        let free = (0..4).map(bind).collect::<std::io::Result<Vec<_>>>()?;
        let free =
            free.into_iter().map(|it| it.local_addr()).collect::<std::io::Result<Vec<_>>>()?;
        let (client, peer) = (free[0], free[1]);
        let directory = tempfile::tempdir()?;
        let mut serve = Command::new(program);
        serve.env_clear().current_dir(directory.path()).args(["serve", "--name=one"]);
        serve.arg(format!("--initial-cluster=one=http://{peer}"));
        let mut listen = |flag: &str, scheme: &str, address: SocketAddr| {
            commands.facts(&format!("quorate serve --{flag}"))?;
            serve.arg(format!("--{flag}={scheme}://{address}"));
            Some(address)
        };
        listen("listen-client-urls", "http", client).ok_or("--listen-client-urls is gone")?;
        listen("listen-peer-urls", "http", peer).ok_or("--listen-peer-urls is gone")?;
        listen("advertise-client-urls", "http", client);
        listen("initial-advertise-peer-urls", "http", peer);
        let redis = listen("listen-redis-urls", "redis", free[2]);
        let consul = listen("listen-consul-urls", "http", free[3]);
        let log = File::create(directory.path().join("log"))?;
        let process = serve.stdout(log.try_clone()?).stderr(log).spawn()?;
        let program = program.to_owned();
        let mut member = Member { process, program, client, redis, consul, directory };
        let begun = Instant::now();
        loop {
            let log = std::fs::read_to_string(member.directory.path().join("log"))?;
            if log.contains(READY) {
                return Ok(member);
            }
            if member.process.try_wait()?.is_some() || begun.elapsed() > PATIENCE {
                return Err(format!("the member did not log \"{READY}\":\n{log}").into());
            }
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    /// Those of the paths that the member serves. The paths below `/v1/` are Consul's.
    pub fn routes<'a>(&self, paths: impl Iterator<Item = &'a str>) -> Result<Listing> {
        let port =
            |path: &str| if path.starts_with("/v1/") { self.consul } else { Some(self.client) };
        routes(paths.filter_map(|path| Some((port(path)?, path))))
    }

    /// The page of metrics, after a write to a keyspace of each kind that `commands` can create.
    pub fn metrics_page(&self, commands: &Listing) -> Result<String> {
        let run = |words: &[&str]| {
            let mut command = Command::new(&self.program);
            command.env_clear().arg(format!("--endpoints=http://{}", self.client));
            output(command.arg(format!("--command-timeout={}s", PATIENCE.as_secs())).args(words))
        };
        run(&["put", "key", "value"])?;
        if commands.facts("quorate keyspace create --kind").is_some() {
            for kind in ["strong", "eventual", "causal"] {
                run(&["keyspace", "create", kind, "--kind", kind])?;
                run(&["put", "key", "value", "--keyspace", kind])?;
            }
        }
        Ok(http(self.client, "GET", "/metrics")?.1)
    }

    /// The commands of the port for Redis clients.
    pub fn redis(&self) -> Result<Listing> {
        let Some(address) = self.redis else { return Ok(Listing::default()) };
        redis(&mut BufReader::new(send(address, "COMMAND\r\n")?))
    }
}

fn send(address: SocketAddr, request: &str) -> Result<TcpStream> {
    let mut stream = TcpStream::connect(address)?;
    stream.set_read_timeout(Some(PATIENCE))?;
    stream.write_all(request.as_bytes())?;
    Ok(stream)
}

/// The status and the body of an answer. Requests that can have a body get one that is no JSON, so that calls are
/// refused and not made.
fn http(address: SocketAddr, method: &str, path: &str) -> Result<(u16, String)> {
    let body = if method == "GET" { "" } else { "]" };
    let head =
        format!("{method} {path} HTTP/1.0\r\nHost: {address}\r\nContent-Length: {}", body.len());
    let mut answer = Vec::new();
    let read = send(address, &format!("{head}\r\n\r\n{body}"))?.read_to_end(&mut answer);
    read.map_err(|error| format!("{method} {path}: {error}"))?;
    let answer = String::from_utf8_lossy(&answer);
    let (head, body) =
        answer.split_once("\r\n\r\n").ok_or(format!("{method} {path}: no answer"))?;
    Ok((head.split(' ').nth(1).unwrap_or_default().parse()?, body.to_owned()))
}

/// The paths that are served, with their methods. A path that ends with `/` is followed by a name.
pub fn routes<'a>(paths: impl Iterator<Item = (SocketAddr, &'a str)>) -> Result<Listing> {
    let mut listing = Listing::default();
    for (address, path) in paths {
        let ask = |method: &str, path: &str| -> Result<(u16, String)> {
            let (status, body) = http(address, method, path)?;
            Ok((status, body.replace(path, "")))
        };
        let asked = if path.ends_with('/') { format!("{path}name") } else { path.to_owned() };
        let root = asked[1..].split_once('/').map_or(String::new(), |(root, _)| format!("/{root}"));
        for method in ["GET", "POST", "PUT", "DELETE"] {
            let answer = ask(method, &asked)?;
            // A route can answer 404 too, for a name that it does not find. It then says something else than an unknown
            // path does.
            let is_served = match answer.0 {
                404 => {
                    answer != ask(method, &format!("{root}/unknown"))?
                        && answer != ask(method, "/unknown")?
                }
                status => status != 405 && status != 501,
            };
            if is_served {
                listing.add(path, [method]);
            }
        }
    }
    Ok(listing)
}

/// The metrics of a page in the format of Prometheus, with their types and labels. A new label would split the series.
pub fn metrics(page: &str) -> Listing {
    let (mut listing, mut metric) = (Listing::default(), "");
    for line in page.lines() {
        if let Some((name, kind)) = line.strip_prefix("# TYPE ").and_then(|it| it.split_once(' ')) {
            metric = name;
            listing.add(name, [kind]);
        } else if !line.starts_with('#') && !line.is_empty() {
            let labels = line.split_once('{').map_or("", |(_, labels)| labels);
            let names = labels.split("\",").filter_map(|label| label.split_once("=\""));
            listing
                .add(metric, names.map(|(name, _)| format!(".{name}")).chain([CLOSED.to_owned()]));
        }
    }
    listing
}

/// A value of the Redis protocol: a text or a number, or a list.
#[derive(Default)]
struct Reply {
    text: String,
    items: Vec<Reply>,
}

fn reply(input: &mut impl BufRead) -> Result<Reply> {
    let mut line = String::new();
    input.read_line(&mut line)?;
    let (kind, rest) =
        line.trim_end().split_at_checked(1).ok_or("the answer to COMMAND ends early")?;
    let mut found = Reply::default();
    match kind {
        "*" => {
            found.items = (0..rest.parse::<i64>()?).map(|_| reply(input)).collect::<Result<_>>()?
        }
        "$" if rest != "-1" => {
            input.take(rest.parse::<u64>()? + 2).read_to_string(&mut found.text)?;
            found.text.truncate(found.text.trim_end().len());
        }
        "-" => return Err(format!("COMMAND: {rest}").into()),
        _ => found.text = rest.to_owned(),
    }
    Ok(found)
}

/// The commands and subcommands in an answer to `COMMAND`, with the numbers of words that they take.
pub fn redis(answer: &mut impl BufRead) -> Result<Listing> {
    let (mut listing, mut waiting) = (Listing::default(), reply(answer)?.items);
    while let Some(Reply { mut items, .. }) = waiting.pop() {
        let [name, arity, ..] = &items[..] else { return Err("COMMAND lacks a name".into()) };
        let arity: i64 = arity.text.parse()?;
        let more = (arity < 0).then(|| "more words".to_owned());
        listing.add(&name.text, more.into_iter().chain([format!("{} words", arity.abs())]));
        waiting.extend(items.pop().into_iter().flat_map(|subcommands| subcommands.items));
    }
    Ok(listing)
}
