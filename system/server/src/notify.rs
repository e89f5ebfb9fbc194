//! Tells the service manager that the member is ready or stopping, with systemd's protocol (`sd_notify(3)`).
//!
//! systemd regards a unit of `Type=notify` as started only when its process says so. Units that depend on it therefore wait
//! until the member serves clients. Without `NOTIFY_SOCKET` in the environment nothing is sent.

#![allow(clippy::disallowed_types, reason = "simulated machines have no service manager")]

use std::ffi::OsStr;
use std::io;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};

/// The variable that names the socket.
const VARIABLE: &str = "NOTIFY_SOCKET";

/// Says that the member serves clients.
pub fn ready() {
    tell("READY=1");
}

/// Says that the member is stopping.
pub fn stopping() {
    tell("STOPPING=1");
}

fn tell(state: &str) {
    let Some(socket) = std::env::var_os(VARIABLE) else { return };
    if let Err(error) = send(&socket, state) {
        tracing::warn!("cannot tell the service manager {state}: {VARIABLE}: {error}");
    }
}

fn send(socket: &OsStr, state: &str) -> io::Result<()> {
    // An @ stands for the zero byte of an abstract name, which is not in the file system.
    let address = match socket.as_bytes().strip_prefix(b"@") {
        Some(name) => SocketAddr::from_abstract_name(name)?,
        None => SocketAddr::from_pathname(socket)?,
    };
    UnixDatagram::unbound()?.send_to_addr(state.as_bytes(), &address)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn states_arrive_at_both_kinds_of_sockets() {
        let directory = std::env::temp_dir().join(format!("quorate-notify-{}", std::process::id()));
        std::fs::create_dir_all(&directory).expect("a directory");
        let path = directory.join("socket");
        let named = UnixDatagram::bind(&path).expect("bound");
        let hidden = format!("quorate-notify-{}", std::process::id());
        let address = SocketAddr::from_abstract_name(&hidden).expect("a name");
        let unnamed = UnixDatagram::bind_addr(&address).expect("bound");
        for (socket, name) in
            [(named, path.into_os_string()), (unnamed, format!("@{hidden}").into())]
        {
            send(&name, "READY=1").expect("sent");
            let mut told = [0; 32];
            let length = socket.recv(&mut told).expect("received");
            assert_eq!(&told[..length], b"READY=1");
        }
        assert!(send(OsStr::new("/nonexistent/socket"), "READY=1").is_err());
        std::fs::remove_dir_all(&directory).expect("removed");
    }
}
