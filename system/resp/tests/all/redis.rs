//! A redis-server of our own to compare with, and what it answers.

use std::io::{BufRead, BufReader, Write};
use std::os::unix::net::UnixStream;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use bytes::{Bytes, BytesMut};
use quorate_resp::{Protocol, Reply};
use tempfile::TempDir;

/// The version whose texts this crate has.
const VERSION: &str = "v=7.0.15";

/// A running server, which ends with this value.
pub struct Redis {
    process: Child,
    directory: TempDir,
}

impl Redis {
    /// Starts a server on a socket in a new directory.
    pub fn start(options: &[&str]) -> Redis {
        let version = Command::new("redis-server").arg("--version").output();
        let version = version.expect("redis-server is installed").stdout;
        let version = String::from_utf8_lossy(&version);
        assert!(version.contains(VERSION), "the texts are those of {VERSION}, not of {version}");
        let directory = tempfile::tempdir().expect("a directory");
        // In cluster mode, all servers without a client port would use port 10000 for their bus.
        let bus = std::net::TcpListener::bind("127.0.0.1:0").and_then(|free| free.local_addr());
        let bus = bus.expect("a free port").port().to_string();
        let process = Command::new("redis-server")
            .args(["--port", "0", "--save", "", "--enable-debug-command", "yes"])
            .args(["--bind", "127.0.0.1", "--cluster-port", &bus])
            .args(["--unixsocket", "socket", "--dir"])
            .arg(directory.path())
            .args(options)
            .current_dir(directory.path())
            .stdout(Stdio::null())
            .spawn()
            .expect("redis-server starts");
        let mut redis = Redis { process, directory };
        let deadline = Instant::now() + Duration::from_secs(30);
        while UnixStream::connect(redis.directory.path().join("socket")).is_err() {
            let ended = redis.process.try_wait().expect("a status");
            assert!(ended.is_none() && Instant::now() < deadline, "redis-server: {ended:?}");
            std::thread::sleep(Duration::from_millis(5));
        }
        redis
    }

    /// Opens a connection.
    pub fn connect(&self) -> Connection {
        let stream = UnixStream::connect(self.directory.path().join("socket")).expect("a socket");
        stream.set_read_timeout(Some(Duration::from_secs(10))).expect("a timeout");
        Connection(BufReader::new(stream))
    }
}

impl Drop for Redis {
    fn drop(&mut self) {
        self.process.kill().expect("the process is ours");
        self.process.wait().expect("a status");
    }
}

/// An answer, as a tree.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Value {
    /// A value on one line, with its mark.
    Line(String),
    /// A string after its length, with its mark.
    Text(char, String),
    /// Values after their number, with their mark. Sets are sorted.
    Many(char, Vec<Value>),
}

/// A connection to the server.
pub struct Connection(BufReader<UnixStream>);

impl Connection {
    /// Sends a request and reads the answer.
    pub fn ask(&mut self, request: &[Bytes]) -> Value {
        let mut bytes = BytesMut::new();
        let mut reply = Reply::new(&mut bytes, Protocol::Resp2);
        reply.array(request.len());
        request.iter().for_each(|argument| reply.bulk(argument));
        self.0.get_mut().write_all(&bytes).expect("the server reads");
        read_value(&mut self.0).unwrap_or_else(|| panic!("no answer to {request:?}"))
    }

    /// Sends words.
    pub fn ask_words(&mut self, request: &str) -> Value {
        let words = request.split(' ').map(|word| Bytes::copy_from_slice(word.as_bytes()));
        self.ask(&words.collect::<Vec<_>>())
    }

    /// Sends bytes and nothing more, and returns all that the server answers.
    pub fn exhaust(mut self, bytes: &[u8]) -> Vec<Value> {
        self.0.get_mut().write_all(bytes).expect("the server reads");
        self.0.get_mut().shutdown(std::net::Shutdown::Write).expect("an open socket");
        std::iter::from_fn(|| read_value(&mut self.0)).collect()
    }
}

/// Reads one value, or nothing at the end.
pub fn read_value(input: &mut impl BufRead) -> Option<Value> {
    let mut line = Vec::new();
    input.read_until(b'\n', &mut line).ok().filter(|length| *length > 0)?;
    let line = String::from_utf8_lossy(line.strip_suffix(b"\r\n")?).into_owned();
    let mark = line.chars().next()?;
    let length = line[1..].parse::<usize>();
    Some(match (mark, length) {
        ('$' | '=', Ok(length)) => {
            let mut text = vec![0; length + 2];
            input.read_exact(&mut text).ok()?;
            Value::Text(mark, String::from_utf8_lossy(&text[..length]).into_owned())
        }
        ('*' | '~' | '%' | '>', Ok(length)) => {
            let length = if mark == '%' { 2 * length } else { length };
            let values = (0..length).map(|_| read_value(input));
            let mut values = values.collect::<Option<Vec<_>>>()?;
            if mark == '~' {
                values.sort();
            }
            Value::Many(mark, values)
        }
        _ => Value::Line(line),
    })
}

/// The value that a [`Reply`] writes.
pub fn written(protocol: Protocol, write: impl Fn(&mut Reply)) -> Value {
    let mut output = BytesMut::new();
    write(&mut Reply::new(&mut output, protocol));
    let mut output = &output[..];
    let value = read_value(&mut output).expect("a value");
    assert!(output.is_empty(), "more than one value: {output:?}");
    value
}
