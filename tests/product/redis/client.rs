//! A Redis client of a few lines, which shows replies as texts.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use crate::support::cluster::Cluster;

/// The longest wait for a reply.
const LIMIT: Duration = Duration::from_secs(30);

/// The flag with which the system chooses a port.
pub const LISTEN: &str = "--listen-redis-urls=redis://127.0.0.1:0";

/// A connection.
pub struct Redis(BufReader<TcpStream>);

/// The address that a member told in its log.
pub fn address(cluster: &Cluster, member: usize) -> String {
    let log = cluster.log(member);
    let (_, after) =
        log.rsplit_once("(--listen-redis-urls): the system chose ").expect("an address");
    let is_part = |c: char| c.is_ascii_digit() || ".:".contains(c);
    after.chars().take_while(|c| is_part(*c)).collect()
}

impl Redis {
    /// Connects to a member.
    pub fn connect(cluster: &Cluster, member: usize) -> Redis {
        Redis::at(&address(cluster, member))
    }

    /// Connects to an address.
    pub fn at(address: &str) -> Redis {
        let stream = TcpStream::connect(address).expect("connect");
        stream.set_read_timeout(Some(LIMIT)).expect("a time limit");
        stream.set_nodelay(true).expect("no delay");
        Redis(BufReader::new(stream))
    }

    /// Connects to a member, and waits until it serves database 0.
    pub fn ready(cluster: &Cluster, member: usize) -> Redis {
        let (mut redis, begun) = (Redis::connect(cluster, member), Instant::now());
        let is_early = |reply: String| {
            ["-LOADING", "-TRYAGAIN", "which does not exist"]
                .iter()
                .any(|word| reply.contains(word))
        };
        while is_early(redis.ask("GET a")) {
            assert!(begun.elapsed() < LIMIT, "{}", redis.ask("GET a"));
            std::thread::sleep(Duration::from_millis(20));
        }
        redis
    }

    /// Sends bytes.
    pub fn send(&mut self, bytes: &[u8]) {
        self.0.get_mut().write_all(bytes).expect("the member reads");
    }

    /// Sends the words of a line as a request, and returns the reply.
    pub fn ask(&mut self, line: &str) -> String {
        self.send(&request(&line.split(' ').collect::<Vec<_>>()));
        self.reply()
    }

    /// The next reply: an error with a minus before it, an array in brackets, and everything else as it is.
    pub fn reply(&mut self) -> String {
        let mut line = String::new();
        self.0.read_line(&mut line).expect("a reply in time");
        let line = line.trim_end();
        let (mark, rest) = line.split_at_checked(1).expect("the connection is open");
        let length = || rest.parse::<i64>().expect("a length");
        match mark {
            "+" | ":" => rest.to_owned(),
            "-" => line.to_owned(),
            "$" | "*" if length() < 0 => "null".to_owned(),
            "$" => {
                let mut text = vec![0; length() as usize + 2];
                self.0.read_exact(&mut text).expect("a text in time");
                String::from_utf8_lossy(&text[..text.len() - 2]).into_owned()
            }
            "*" => {
                let parts = (0..length()).map(|_| self.reply()).collect::<Vec<_>>();
                format!("[{}]", parts.join(" "))
            }
            _ => panic!("{line:?} is no reply"),
        }
    }

    /// True if the member has closed the connection.
    pub fn is_closed(&mut self) -> bool {
        matches!(self.0.read(&mut [0]), Ok(0))
    }
}

/// The bytes of a request.
pub fn request(words: &[&str]) -> Vec<u8> {
    let head = format!("*{}\r\n", words.len());
    let words = words.iter().map(|word| format!("${}\r\n{word}\r\n", word.len()));
    (head + &words.collect::<String>()).into_bytes()
}
