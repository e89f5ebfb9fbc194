//! The Redis ports of `quorate up`.

use std::io::{Read, Write};
use std::net::TcpStream;

use crate::commands::up::Up;

#[test]
fn redis_clients_find_their_addresses() {
    let temporary = tempfile::tempdir().unwrap();
    let up = Up::start(temporary.path(), "--nodes 1 --redis");
    let address = up.file()["members"][0]["redis"].as_str().expect("an address").to_owned();
    assert!(up.printed().contains(&format!("  {address}  log ")), "{}", up.printed());
    let port: u16 = address.rsplit(':').next().unwrap().parse().unwrap();
    let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
    stream.write_all(b"PING\r\n").unwrap();
    let mut reply = [0; 7];
    stream.read_exact(&mut reply).unwrap();
    assert_eq!(&reply, b"+PONG\r\n");
}
