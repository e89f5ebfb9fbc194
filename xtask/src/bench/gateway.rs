//! `xtask bench gateway`: compares the gateway with other proxies, which must be on the `PATH`, as must `wrk`.
//!
//! Each proxy has one thread, keeps its connections, writes no log, and stands before the same nginx. They are measured
//! alternately.

use super::cluster::free_ports;
use super::cpu;
use super::failure::{Failure, Result, file_failure, io_failure};
use super::gateway_faults;
use super::members::median;
use super::redis::lone_member;
use super::server::Server;
use clap::Args;
use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

/// Options of `xtask bench gateway`.
#[derive(Args)]
pub struct GatewayArguments {
    /// The quorate to measure.
    #[arg(long, env = "QUORATE_BIN", default_value = "target/release/quorate")]
    quorate_bin: PathBuf,
    /// Rounds of three seconds for each proxy; the report shows the medians.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..=99))]
    rounds: u32,
    /// The requests that are sent while instances are killed.
    #[arg(long, default_value_t = 1_000_000)]
    requests: u64,
}

const NGINX: &str = "nginx -e stderr -p . -c";
const NGINX_HEAD: &str = "daemon off; master_process off; pid nginx.pid; events { worker_connections 12000; }
    http { access_log off; keepalive_requests 100000000; client_body_temp_path tmp; proxy_temp_path tmp;
    fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;";

/// The name, the command and the configuration of each peer, with the words PORT and BACKEND for its ports.
const PEERS: [(&str, &str, &str); 4] = [
    (
        "haproxy",
        "haproxy -f",
        "global\n nbthread 1\n maxconn 1000\ndefaults\n mode http\n timeout connect 2s\n timeout client 60s\n \
         timeout server 60s\nlisten shop\n bind 127.0.0.1:PORT\n option forwardfor\n http-reuse always\n \
         server one 127.0.0.1:BACKEND\n",
    ),
    (
        "traefik",
        "traefik --global.checkNewVersion=false --global.sendAnonymousUsage=false \
         --entryPoints.web.address=127.0.0.1:PORT --providers.file.filename",
        "http:\n routers: {shop: {rule: 'PathPrefix(`/`)', service: shop}}\n \
         services: {shop: {loadBalancer: {servers: [{url: 'http://127.0.0.1:BACKEND'}]}}}\n",
    ),
    (
        "caddy",
        "caddy run --adapter caddyfile --config",
        "{\nadmin off\nauto_https off\n}\n:PORT {\nbind 127.0.0.1\nreverse_proxy 127.0.0.1:BACKEND {\n\
         transport http {\nkeepalive_idle_conns_per_host 256\n}\n}\n}\n",
    ),
    (
        "nginx, cached",
        NGINX,
        "proxy_cache_path cache keys_zone=all:1m; server { listen 127.0.0.1:PORT;
         location / { proxy_cache all; proxy_pass http://127.0.0.1:BACKEND; } } }",
    ),
];

/// Sends a GET on a connection that stays open. True if the answer is a 200.
fn get(stream: &mut TcpStream, path: &str) -> std::io::Result<bool> {
    stream.write_all(format!("GET {path} HTTP/1.1\r\nHost: shop\r\n\r\n").as_bytes())?;
    let mut answer = [0; 4096];
    stream.read(&mut answer).map(|length| answer[..length].starts_with(b"HTTP/1.1 200"))
}

impl Server {
    fn peer(
        (name, line, text): (&'static str, &str, &str),
        [port, backend]: [u16; 2],
        directory: &Path,
    ) -> Result<Server> {
        let fill = |it: &str| {
            it.replace("PORT", &port.to_string()).replace("BACKEND", &backend.to_string())
        };
        let (file, head) =
            (directory.join(format!("{port}.yml")), if line == NGINX { NGINX_HEAD } else { "" });
        std::fs::write(&file, head.to_owned() + &fill(text))
            .map_err(file_failure("write", &file))?;
        let line = fill(line);
        let mut words = line.split_whitespace();
        let mut command = Command::new(words.next().unwrap_or_default());
        command.args(words).arg(file).current_dir(directory);
        Server::start(name, port, command.env("HOME", directory).env("GOMAXPROCS", "1"), directory)
    }

    fn until_serves(&self, path: &str) -> Result<()> {
        self.until(path, |mut stream| get(&mut stream, path))
    }

    /// The requests in a second, and the microseconds of processor time for each.
    fn measure_path(&self, path: &str) -> Result<[f64; 2]> {
        self.until_serves(path)?;
        let (before, url) =
            (cpu::time_of(self.child.id())?, format!("http://127.0.0.1:{}{path}", self.port));
        let output = Command::new("wrk").args(["-t1", "-c64", "-d3s", &url]).output();
        let text =
            String::from_utf8_lossy(&output.map_err(io_failure("run wrk"))?.stdout).into_owned();
        let time = cpu::time_of(self.child.id())? - before;
        let count = text
            .lines()
            .find_map(|line| line.split_once(" requests in")?.0.trim().parse::<f64>().ok());
        let count = count.filter(|_| !text.contains("Non-2xx") && !text.contains("errors"));
        let count = count.ok_or_else(|| Failure::Wrong(format!("{}: {text}", self.name)))?;
        Ok([count / 3.0, time.as_secs_f64() * 1e6 / count])
    }

    fn mebibytes(&self) -> Result<u64> {
        Ok(cpu::memory_of(self.child.id())?.rss >> 20)
    }
}

/// Measures the proxies.
pub fn run(arguments: &GatewayArguments) -> Result<()> {
    let directory = tempfile::tempdir().map_err(io_failure("create a directory"))?;
    let (directory, ports) = (directory.path(), free_ports(8)?);
    let binary = arguments
        .quorate_bin
        .canonicalize()
        .map_err(file_failure("find", &arguments.quorate_bin))?;
    let quorate = |line: String| {
        let mut command = Command::new(&binary);
        command.args(line.split(' ')).arg(format!("--endpoints=127.0.0.1:{}", ports[0]));
        command.current_dir(directory);
        command
    };
    let run = |line: String| match quorate(line.clone()).output() {
        Ok(output) if output.status.success() => Ok(()),
        other => Err(Failure::Wrong(format!("`{line}` has failed: {other:?}"))),
    };
    let route = |name: &str, rest: String| run(format!("route add {name} --path /{name} {rest}"));
    let member = Server::start(
        "the member",
        ports[0],
        &mut lone_member(&binary, directory, [ports[0], ports[1]]),
        directory,
    )?;
    member.until_serves("/health")?;
    let backend = "server { listen 127.0.0.1:PORT; location / { expires 1h; return 200 'a small answer'; } } }";
    let _backend = Server::peer(("the backend", NGINX, backend), [ports[2], 0], directory)?;
    let to = format!("--to 127.0.0.1:{}", ports[2]);
    route("plain", to.clone())?;
    route("cached", format!("{to} --cache 16MiB"))?;
    let line = format!("gateway --threads 1 --listen 127.0.0.1:{} --state-file state", ports[3]);
    let ours = Server::start("quorate", ports[3], &mut quorate(line), directory)?;
    let peers = PEERS
        .into_iter()
        .zip(&ports[4..])
        .map(|(peer, port)| Server::peer(peer, [*port, ports[2]], directory));
    let peers = peers.collect::<Result<Vec<_>>>()?;
    let lines = [("quorate", &ours, "/plain"), ("quorate, cached", &ours, "/cached")];
    let lines: Vec<_> =
        lines.into_iter().chain(peers.iter().map(|it| (it.name, it, "/plain"))).collect();
    compare(&lines, arguments.rounds)?;
    let time_until_used = |line: String, name: &str| {
        let begun = Instant::now();
        run(line)?;
        ours.until_serves(&format!("/{name}")).map(|()| begun.elapsed())
    };
    let change =
        |name: &str| time_until_used(format!("route add {name} --path /{name} {to}"), name);
    let mut longest = [Duration::ZERO; 2];
    for (service, name) in (0..20).map(|it| (format!("service{it}"), format!("new{it}"))) {
        route(&service, format!("--to {service}"))?;
        longest[0] = longest[0].max(change(&name)?);
        let line = format!("service register {service} --address 127.0.0.1 --port {}", ports[2]);
        longest[1] = longest[1].max(time_until_used(line, &service)?);
    }
    println!("from `route add` and `service register` to the use, longest of 20: {longest:.0?}");
    let add = |name: &str, rest: String| {
        route(name, rest).and_then(|()| change(&format!("after-{name}")).map(drop))
    };
    gateway_faults::run(ours.port, arguments.requests, directory, &add)?;
    let sink = TcpListener::bind("127.0.0.1:0").map_err(io_failure("listen"))?;
    add("upload", format!("--to {}", sink.local_addr().map_err(io_failure("listen"))?))?;
    measure_memory(&ours, sink)
}

/// Prints the medians of each line: its name, its server and its path.
fn compare(lines: &[(&str, &Server, &str)], count: u32) -> Result<()> {
    let mut rounds = vec![Vec::new(); lines.len()];
    for index in (0..count).flat_map(|_| 0..lines.len()) {
        rounds[index].push(lines[index].1.measure_path(lines[index].2)?);
    }
    println!("{:<16} {:>10} {:>14}", "", "requests/s", "µs per request");
    for ((name, ..), rounds) in lines.iter().zip(rounds) {
        let [rate, time] =
            [0, 1].map(|at| median(&mut Vec::from_iter(rounds.iter().map(|it| it[at]))));
        println!("{name:<16} {rate:>10.0} {time:>14.1}");
    }
    Ok(())
}

fn measure_memory(ours: &Server, sink: TcpListener) -> Result<()> {
    const PIECES: usize = 2_048;
    std::thread::spawn(move || std::io::copy(&mut sink.accept()?.0, &mut std::io::sink()));
    let (before, piece, mut most) = (ours.mebibytes()?, vec![0; 1 << 20], 0);
    let mut stream = ours.connect().map_err(io_failure("connect"))?;
    let head =
        format!("PUT /upload HTTP/1.1\r\nHost: shop\r\nContent-Length: {}\r\n\r\n", PIECES << 20);
    for bytes in [head.as_bytes()].into_iter().chain([&piece[..]; PIECES]) {
        stream.write_all(bytes).map_err(io_failure("upload"))?;
        most = most.max(ours.mebibytes()?);
    }
    println!("memory before an upload of 2 GiB: {before} MiB; the most during it: {most} MiB");
    let used = |_| ours.connect().and_then(|mut stream| get(&mut stream, "/plain").map(|_| stream));
    let idle = (0..10_000).map(used).collect::<std::io::Result<Vec<_>>>();
    let idle = idle.map_err(io_failure("open connections, which needs `ulimit -n 20000`"))?;
    println!("memory with {} idle connections: {} MiB", idle.len(), ours.mebibytes()?);
    Ok(())
}
