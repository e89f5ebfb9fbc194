//! A local cluster on a thread of its own, for a program that does other work meanwhile.
//!
//! The thread has two reasons: the kernel kills the members when the thread that started them ends, and the relays must
//! not wait for the other work of the program. The members end with the program, however it ends.

use std::path::Path;
use std::sync::{Arc, Mutex, mpsc};
use std::thread::JoinHandle;

use tokio::sync::watch;

use crate::directory::ClusterFile;
use crate::up::{self, News, Options, Stop};

/// How many sets of ports to try: another process may take a port between its choice and its use.
const PORT_TRIES: usize = 5;
/// The range of first ports: below the ephemeral ports of common kernels, above the usual ports of services.
const PORTS: std::ops::Range<u16> = 14_000..30_000;
/// The distance between two candidates for the first port; the ports of five members fit.
const PORT_STEP: u16 = 60;

/// A cluster that runs within this process.
pub struct Within {
    /// The members and their addresses at the time when the cluster became ready.
    pub cluster: ClusterFile,
    /// One sentence for each member that ended unexpectedly.
    ended: Arc<Mutex<Vec<String>>>,
    stop: watch::Sender<()>,
    thread: JoinHandle<Result<(), String>>,
}

impl Within {
    /// Starts `nodes` members on free ports, with their data in `data_dir`, and waits until they are ready. Blocks.
    /// Another `spares` members can join later, see [`crate::control::Action::Join`]. With `redis`, the members serve Redis
    /// clients.
    ///
    /// # Errors
    /// One line: the cluster cannot be started.
    pub fn start(
        data_dir: &Path,
        nodes: u16,
        spares: u16,
        redis: bool,
        flags: &[String],
    ) -> Result<Within, String> {
        Within::start_on(None, data_dir, (nodes, spares), redis, flags)
    }

    /// Like [`Within::start`], with the first port if one is given.
    ///
    /// # Errors
    /// One line: the cluster cannot be started.
    pub fn start_on(
        base_port: Option<u16>,
        data_dir: &Path,
        (nodes, spares): (u16, u16),
        redis: bool,
        flags: &[String],
    ) -> Result<Within, String> {
        let mut error = String::new();
        for _ in 0..base_port.map_or(PORT_TRIES, |_| 1) {
            let options = Options {
                nodes: Some(nodes),
                fresh: true,
                data_dir: data_dir.to_owned(),
                base_port: Some(base_port.unwrap_or_else(free_base_port)),
                redis,
                consul: false,
                spares,
                flags: flags.to_vec(),
            };
            match Within::start_at(options) {
                Ok(within) => return Ok(within),
                Err(why) if why.contains("is taken by another process") => error = why,
                Err(why) => return Err(why),
            }
        }
        Err(error)
    }

    fn start_at(options: Options) -> Result<Within, String> {
        let ended = Arc::new(Mutex::new(Vec::new()));
        let (stop, asked) = watch::channel(());
        let (ready, started) = mpsc::channel();
        let heard = ended.clone();
        let run = move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            let runtime = runtime.map_err(|error| error.to_string())?;
            let tell = |news: News| match news {
                News::Ready { cluster, .. } => drop(ready.send(cluster.clone())),
                News::Ended(text) => heard.lock().expect("nobody panics with it").push(text),
                News::Done(_) | News::Stopping => {}
            };
            runtime.block_on(up::run(&options, &mut Stop::Asked(asked), &tell))
        };
        let thread = std::thread::Builder::new().name("supervisor".to_owned()).spawn(run);
        let thread = thread.map_err(|error| error.to_string())?;
        match started.recv() {
            Ok(cluster) => Ok(Within { cluster, ended, stop, thread }),
            // The thread has ended without starting a cluster.
            Err(_) => match thread.join() {
                Ok(Err(why)) => Err(why),
                Ok(Ok(())) | Err(_) => Err("the supervisor ended at its start".to_owned()),
            },
        }
    }

    /// One sentence for each member that ended unexpectedly so far.
    pub fn ended(&self) -> Vec<String> {
        self.ended.lock().expect("nobody panics with it").clone()
    }

    /// Stops the members and waits until they have ended. Blocks.
    ///
    /// # Errors
    /// One line: a member had to be killed, or the supervisor failed.
    pub fn stop(self) -> Result<(), String> {
        self.stop.send_replace(());
        self.thread.join().unwrap_or_else(|_| Err("the supervisor panicked".to_owned()))
    }
}

/// A first port for which the ports of five members are free now.
fn free_base_port() -> u16 {
    let is_free = |port| std::net::TcpListener::bind((std::net::Ipv4Addr::LOCALHOST, port)).is_ok();
    let candidates = (PORTS.end - PORTS.start) / PORT_STEP;
    // Two commands that start at the same time should try the candidates in different orders.
    let first = (std::process::id() % u32::from(candidates)) as u16;
    (0..candidates)
        .map(|i| PORTS.start + (first + i) % candidates * PORT_STEP)
        .find(|base| (0..5).all(|i| (0..3).all(|purpose| is_free(base + 10 * i + purpose))))
        .unwrap_or(PORTS.start)
}
