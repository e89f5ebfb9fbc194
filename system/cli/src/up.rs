//! `quorate up`: runs a cluster of real processes on this machine until Ctrl-C. The crate `quorate-local` does the
//! work.

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

use quorate_local::DATA_DIR;
use quorate_local::directory::ClusterFile;
use quorate_local::up::{self, News, Options, Stop, data_dir_flag, invocation};

/// Start a cluster of real processes on this machine, and stop it with Ctrl-C.
#[derive(clap::Args, Debug)]
#[command(after_help = "Examples:
  # Three members, clients at 127.0.0.1:2379, 2389 and 2399, data in ./quorate-data
  quorate up

  # One member with more to say, from scratch, beside another cluster
  quorate up --nodes 1 --fresh --data-dir ./other-data --base-port 3379 -- --log-level debug

While it runs, from a second shell: `quorate status`, `quorate node kill n2`.")]
pub struct UpArguments {
    /// How many members, 1 to 9 [default: what the data directory holds, else 3]
    #[arg(long, value_name = "N", value_parser = nodes)]
    nodes: Option<u16>,
    /// Delete the data directory first, if it is one of `quorate up`
    #[arg(long)]
    fresh: bool,
    /// Where the members' data and logs lie
    #[arg(long, value_name = "DIR", default_value = DATA_DIR)]
    data_dir: PathBuf,
    /// Port of the first member for clients; its peer port is one more, the next member's ports 10 more
    /// [default: what the data directory holds, else 2379]
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..))]
    base_port: Option<u16>,
    /// Let Redis clients connect, at the port after the one for peers of each member
    #[arg(long)]
    redis: bool,
    /// Serve Consul's HTTP API and DNS, 3 and 4 ports after the one for clients of each member
    #[arg(long)]
    consul: bool,
    /// Additional flags for every member; see `quorate serve --help`
    #[arg(last = true, value_name = "SERVE FLAGS")]
    flags: Vec<String>,
}

/// Parses a number of members.
pub fn nodes(text: &str) -> Result<u16, String> {
    text.parse().ok().filter(|n| (1..=9).contains(n)).ok_or_else(|| "expected 1 to 9".to_owned())
}

/// Runs a cluster until somebody stops it.
pub fn main(arguments: UpArguments) -> ExitCode {
    // One thread is enough: the relays only copy bytes, and the members need the processors. This thread also starts
    // the members, and the kernel sends the parent-death signal when the thread that started a process ends.
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let result = match runtime {
        Ok(runtime) => runtime.block_on(run(arguments)),
        Err(error) => Err(error.to_string()),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(text) => {
            eprintln!("quorate up: {text}");
            ExitCode::FAILURE
        }
    }
}

async fn run(arguments: UpArguments) -> Result<(), String> {
    let mut stop =
        Stop::on_signals().map_err(|error| format!("cannot listen for signals: {error}"))?;
    let tell = |news: News| match news {
        News::Ready { cluster, path, took, missing } => {
            say(&introduction(cluster, path, took, missing))
        }
        News::Done(text) | News::Ended(text) => say(&format!("{text}\n")),
        News::Stopping => say("Stopping.\n"),
    };
    let UpArguments { nodes, fresh, data_dir, base_port, redis, consul, flags } = arguments;
    let options = Options { data_dir, nodes, base_port, fresh, spares: 0, redis, consul, flags };
    up::run(&options, &mut stop, &tell).await
}

/// The text that `quorate up` prints when the cluster is ready.
fn introduction(cluster: &ClusterFile, path: &Path, took: Duration, missing: usize) -> String {
    let (total, count) = (cluster.members.len(), cluster.members.len() - missing);
    let endpoints =
        cluster.members.iter().map(|member| member.client_url.trim_start_matches("http://"));
    let endpoints = endpoints.collect::<Vec<_>>().join(",");
    let program = invocation();
    let data_dir = data_dir_flag(path);
    // Client commands find the cluster in the default directory without a flag.
    let own_endpoints = match data_dir.is_empty() {
        true => String::new(),
        false => format!(" --endpoints {endpoints}"),
    };
    let members = match (count, missing) {
        (1, 0) => "1 member is".to_owned(),
        (_, 0) => format!("{count} members are"),
        (_, 1..) => format!("{count} of {total} members are"),
    };
    let mut text = format!(
        "{members} ready after {:.1} s, data in {}\n\n",
        took.as_secs_f64(),
        path.display()
    );
    for member in &cluster.members {
        let redis = member.redis.as_ref().map_or_else(String::new, |url| format!("  {url}"));
        let consul = member.consul.as_ref().zip(member.dns.as_ref());
        let consul =
            consul.map_or_else(String::new, |(url, dns)| format!("  consul {url}  dns {dns}"));
        text.push_str(&format!(
            "  {}  {}{redis}{consul}  log {}\n",
            member.name,
            member.client_url,
            member.log_file.display()
        ));
    }
    let consul = cluster.members.iter().find_map(|member| member.consul.as_ref());
    let curl = consul.map_or_else(String::new, |url| format!("  curl {url}/v1/catalog/services\n"));
    if let Some(member) = cluster.members.iter().find(|member| member.pid.is_some()) {
        text.push_str(&format!("\nOpen in a browser:\n\n  {}/dashboard\n", member.client_url));
    }
    text.push_str(&format!(
        "\nTry from a second shell:\n\n  {program} status{data_dir}\n  {program} put greeting hello{own_endpoints}\n  \
         etcdctl --endpoints {endpoints} get greeting\n{curl}\nCtrl-C stops it.\n"
    ));
    text
}

/// Prints to standard output and ignores errors: the reader may have closed it.
fn say(text: &str) {
    let _ = crate::out::send(std::io::stdout().lock(), text.as_bytes());
}
