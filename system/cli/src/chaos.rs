//! `quorate chaos`: the command line of the crate `quorate-chaos`, which injects faults into a cluster under load and
//! checks what its clients observed.

use std::cell::RefCell;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use clap::{Args, ValueEnum};
use quorate_chaos::cap::{Call, MINORITY_LIMIT, Row, Side};
use quorate_chaos::{Cluster, Extensions, Fault, HarshFault, News, Options};
use quorate_local::DATA_DIR;
use serde_json::json;

use crate::check::duration;
use crate::sim::progress::Line;

/// Break a cluster on purpose while it is used, and check what its clients saw
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  # Ten minutes of everything against three members of its own
  quorate chaos --for 10m

  # Only cut links and slow disks, five members, more load, reproducible order of faults
  quorate chaos --for 2m --nodes 5 --faults cut,slow-disk --clients 16 --rate 2000 --seed 7

  # Counters, sets and strings in eventual keyspaces, through the members' Redis ports
  quorate chaos --kind eventual --for 5m

  # Sessions that hop between members, over two causal keyspaces and a strong one
  quorate chaos --kind causal --for 5m

  # A ledger of four replicas, one of which lies; with --nodes 7, two do
  quorate chaos --kind ledger --for 5m

  # Transactions over a keyspace that begins with 8 shards, while that number changes
  quorate chaos --shards 8 --for 5m

  # What does each kind of keyspace answer while the cluster is cut in two?
  quorate chaos --explain-cap

  # Against the cluster that `quorate up` runs in this directory, which nobody else uses meanwhile
  quorate chaos --running ./quorate-data --for 1m

Faults: kill, stop, pause, isolate, mute, deafen, unlink (together: cut), slow-disk, hung-disk
(together: disk), blackout (everybody is killed), add, remove, replace (together: members). First each strikes
the leader once. Members come and go while the others go on: the cluster grows to five, shrinks to three, and a
dead member is replaced by two commands, again and again; with --keep-members it stays as it is, as does a
cluster that runs already, or one of a single member.

These strike only if --faults names them: freeze (a pause of two minutes), clock-step, full-disk, bad-clients (they
stop reading or give up), and with --kind eventual or causal older-copy (of the data directory).

--kind eventual, --kind causal and --shards change the weights of members instead, so that keys move in a cluster of five.

It writes chaos.html (a picture), history.jsonl (quorate check --model etcd) and watches.jsonl
(quorate check --model watch). The history of --kind causal is for quorate check --model claimed.
--shards writes bank.jsonl, list-append.jsonl and rw-register.jsonl, for the models of those names.
Ctrl-C ends the faults and checks what there was so far.

Exit codes: 0 every promise was kept, 1 one was broken, 2 that could not be decided.")]
pub struct ChaosArguments {
    /// The kind of keyspaces that the clients use
    #[arg(long, value_enum, default_value_t = Kind::Strong, conflicts_with = "running")]
    kind: Kind,
    /// Run transactions over a strong keyspace that begins with this number of shards
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=i64::from(quorate_store::shard::MAX_SHARDS)), conflicts_with_all = ["kind", "running", "explain_cap"])]
    shards: Option<u32>,
    /// Cut a cluster of three in two, and print what each kind of keyspace answers on each side
    #[arg(long, conflicts_with_all = ["kind", "lasting", "seed", "faults", "keep_members", "nodes", "clients", "rate", "running"])]
    explain_cap: bool,
    /// How long faults go on (30s, 10m, 1h)
    #[arg(long = "for", value_name = "TIME", value_parser = duration, default_value = "1m")]
    lasting: Duration,
    /// Chooses the order of faults and of operations; real processes still differ [default: the clock]
    #[arg(long)]
    seed: Option<u64>,
    /// What may happen, separated by commas
    #[arg(long, value_name = "LIST", value_parser = faults, value_delimiter = ',', default_value = "all")]
    faults: Vec<(Vec<Fault>, Option<HarshFault>)>,
    /// Leave the members as they are: nobody is added, removed or replaced
    #[arg(long)]
    keep_members: bool,
    /// How many members, 1 to 9; 4 for a ledger
    #[arg(long, value_name = "N", value_parser = crate::up::nodes, default_value = "3", default_value_if("kind", "ledger", "4"), conflicts_with = "running")]
    nodes: u16,
    /// How many clients; for eventual keyspaces at least one for each replica
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=256), default_value = "8")]
    clients: u16,
    /// Operations a second that all clients together try to make
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=100_000), default_value = "500")]
    rate: u32,
    /// Where the cluster's data goes, and stays [default: in the directory of --out, until all is well]
    #[arg(long, value_name = "DIR", conflicts_with = "running")]
    data_dir: Option<PathBuf>,
    /// Port of the first member for clients, as for `quorate up` [default: free ports]
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..=65_480), conflicts_with = "running")]
    base_port: Option<u16>,
    /// Use the cluster of `quorate up` in this directory instead of one of its own
    #[arg(long, value_name = "DIR", num_args = 0..=1, default_missing_value = DATA_DIR)]
    running: Option<PathBuf>,
    /// Where the page and the histories go
    #[arg(long, value_name = "DIR", default_value = "./quorate-chaos")]
    out: PathBuf,
    /// How to print the verdict
    #[arg(short = 'w', long, value_name = "FORMAT", value_enum, default_value_t = Output::Simple)]
    write_out: Output,
    /// Additional flags for every member of its own cluster; see `quorate serve --help`
    #[arg(last = true, value_name = "SERVE FLAGS", conflicts_with = "running")]
    flags: Vec<String>,
}

#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
enum Kind {
    Strong,
    Eventual,
    Causal,
    Ledger,
}

#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
enum Output {
    Simple,
    Json,
}

/// The faults that one word of `--faults` selects.
fn faults(word: &str) -> Result<(Vec<Fault>, Option<HarshFault>), String> {
    let names: Vec<_> = HarshFault::ALL.iter().map(|fault| fault.name()).collect();
    match names.iter().position(|name| *name == word) {
        Some(at) => Ok((Vec::new(), Some(HarshFault::ALL[at]))),
        None => match Fault::parse(word) {
            Ok(faults) => Ok((faults, None)),
            Err(why) => Err(format!("{why} but {}", names.join(", "))),
        },
    }
}

impl ChaosArguments {
    fn options(self) -> Options {
        let ChaosArguments { nodes, data_dir, flags, .. } = self;
        Options {
            cluster: match self.running {
                Some(directory) => Cluster::Running(directory),
                None => Cluster::New { nodes, data_dir, flags },
            },
            kind: match self.kind {
                Kind::Strong | Kind::Ledger => {
                    self.shards.map_or(quorate_chaos::Kind::Strong, quorate_chaos::Kind::Sharded)
                }
                Kind::Eventual => quorate_chaos::Kind::Eventual,
                Kind::Causal => quorate_chaos::Kind::Causal,
            },
            lasting: self.lasting,
            seed: self.seed,
            faults: self.faults.into_iter().flat_map(|(faults, _)| faults).collect(),
            keep_members: self.keep_members,
            clients: self.clients,
            rate: self.rate,
            out: self.out,
        }
    }
}

/// Runs the test and prints its events, its progress and its verdict.
pub fn main(arguments: ChaosArguments) -> ExitCode {
    let is_json = arguments.write_out == Output::Json;
    // The line of progress appears with the first event, when the cluster has started.
    let line = RefCell::new(None::<Line>);
    let tell = |news: News| match news {
        News::Event(words) => {
            let mut line = line.borrow_mut();
            let line = line.get_or_insert_with(Line::new);
            if is_json { line.above_err(words) } else { line.above(words) }
        }
        News::Progress(words) => line.borrow_mut().get_or_insert_with(Line::new).say(words),
        News::Judged(report) => {
            drop(line.take());
            if is_json { println!("{}", report.json()) } else { print!("{}", report.text()) }
        }
    };
    let mut more = Extensions::default();
    (more.base_port, more.ledger) = (arguments.base_port, arguments.kind == Kind::Ledger);
    more.faults = arguments.faults.iter().filter_map(|(_, harsh)| *harsh).collect();
    let result = match arguments.explain_cap {
        false => quorate_chaos::run_with(&arguments.options(), &more, &tell),
        true => quorate_chaos::explain_cap_with(&arguments.options(), &more, &tell).map(|rows| {
            drop(line.take());
            if is_json {
                println!("{}", cap_json(&rows))
            } else {
                print!("{}", cap_text(&rows))
            }
            u8::from(!rows.iter().all(Row::agrees))
        }),
    };
    drop(line.take());
    match result {
        Ok(code) => ExitCode::from(code),
        Err(why) => {
            eprintln!("quorate chaos: {why}");
            ExitCode::from(2)
        }
    }
}

/// The results of `--explain-cap` for people.
fn cap_text(rows: &[Row]) -> String {
    let cell = |call: &Call| match call.took.as_secs_f64() {
        seconds if seconds < 1.0 => format!("{} {:.0} ms", call.ending.name(), seconds * 1e3),
        seconds => format!("{} {seconds:.1} s", call.ending.name()),
    };
    let cells = |row: &Row| {
        let Row { majority, minority, .. } = row;
        let [left, right] = [majority, minority].map(|side| side.healed.as_deref().unwrap_or("?"));
        let healed =
            if row.agrees() { format!("both {left:?}") } else { format!("{left:?} AND {right:?}") };
        let calls = [&majority.write, &majority.read, &minority.read, &minority.write].map(cell);
        [row.kind, row.level].map(str::to_owned).into_iter().chain(calls).chain([healed]).collect()
    };
    let heading = [
        "KIND",
        "LEVEL",
        "MAJORITY WRITES",
        "MAJORITY READS",
        "MINORITY READS",
        "MINORITY WRITES",
        "HEALED",
    ];
    format!(
        "
{}
The minority cannot learn what the majority has written. So it either refuses a read and stays consistent, or returns
an old value and stays available. No system can do both during a partition: that is the CAP theorem.
Where both sides took a write, the later write replaces the earlier one after healing.

stays, crosses  The session on the minority side is a new one, or the one that has written on the majority side.
not applied     The write was refused and has no effect.
unknown         The write got no answer, and may still take effect. Clients of the minority wait {MINORITY_LIMIT:?}.
",
        crate::columns::table(&heading, rows.iter().map(cells))
    )
}

/// The results of `--explain-cap` for programs.
fn cap_json(rows: &[Row]) -> serde_json::Value {
    let call = |call: &Call| {
        let (value, level) = call.read.clone().unzip();
        let (result, milliseconds) = (call.ending.name(), call.took.as_secs_f64() * 1e3);
        json!({"result": result, "milliseconds": milliseconds, "value": value, "level": level, "error": call.error})
    };
    let side = |side: &Side| json!({"write": call(&side.write), "read": call(&side.read), "healed": side.healed});
    let row = |row: &Row| json!({"kind": row.kind, "level": row.level, "majority": side(&row.majority), "minority": side(&row.minority)});
    json!({"rows": rows.iter().map(row).collect::<Vec<_>>()})
}
