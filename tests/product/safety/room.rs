//! Members that run out of descriptors or find damage, and clients with unusual targets. `faults/space.rs` has full disks.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::unix::fs::FileExt;
use std::time::Duration;

use crate::faults::story::{newest_segment, written_bytes};
use crate::services::shell::Shell;
use crate::support::http::{post, send};
use crate::support::*;

const LIMIT: Duration = Duration::from_secs(60);

#[tokio::test]
async fn keyspaces_and_clients_together_stay_within_the_limit_of_open_files() {
    const KEYSPACES: usize = 100;
    let mut cluster = Cluster::single(&[]).await;
    cluster.kill(0);
    cluster.run_inside(0, &["sh", "-c", "ulimit -n 256 && exec \"$@\"", "sh"].map(str::to_owned));
    cluster.restart(0).await;
    let url = cluster.endpoint(0).to_owned();
    let watch = |_| {
        let mut stream = TcpStream::connect(url.strip_prefix("http://").unwrap()).unwrap();
        let body = r#"{"create_request": {"key": "Yg=="}}"#;
        let length = body.len();
        // The member may have closed the connection already.
        let _ = write!(stream, "POST /v3/watch HTTP/1.1\r\nContent-Length: {length}\r\n\r\n{body}");
        stream.read(&mut [0]).is_ok_and(|read| read == 1).then_some(stream)
    };
    let mut watchers: Vec<_> = (0..150).filter_map(watch).collect();
    assert!((120..=128).contains(&watchers.len()), "{} clients were served", watchers.len());
    watchers.truncate(115);
    eventually("a client fits again", LIMIT, async || watch(0).is_some()).await;

    let call = async |path: &str, number: usize| {
        let (name, body) = (format!("k{number}"), r#"{"key": "YQ==", "value": "Yg=="}"#);
        send(&url, "POST", path, &[("quorate-keyspace", &name)], body).await
    };
    for number in 0..KEYSPACES {
        let request = format!(r#"{{"name": "k{number}"}}"#);
        assert_eq!(post(&url, "/quorate.v1.Keyspace/Create", &request).await.status, 200);
        assert_eq!(call("/v3/kv/put", number).await.status, 200, "{}", cluster.log(0));
    }
    // A stop writes a table for each keyspace, and the start opens all of them.
    crate::faults::rolling::stop_gently(&mut cluster, 0).await;
    cluster.restart(0).await;
    for number in 0..KEYSPACES {
        assert_eq!(call("/v3/kv/range", number).await.json()["kvs"][0]["value"], "Yg==");
    }
    let open = std::fs::read_dir(format!("/proc/{}/fd", cluster.process_id(0))).unwrap().count();
    assert!(open < KEYSPACES, "{open} descriptors without any client");
}

#[tokio::test]
async fn a_log_that_lost_its_end_is_refused_until_the_operator_accepts_the_loss() {
    let mut cluster = Cluster::single(&[]).await;
    let shell = Shell::of(&cluster);
    let kinds = ["strong", "eventual", "causal"];
    for kind in kinds {
        shell.run(&format!("keyspace create {kind} --kind {kind}")).ok();
        shell.run(&format!("put early 1 --keyspace {kind}")).ok();
    }
    for number in 0..4 {
        for kind in kinds {
            shell.run(&format!("put late{number} {} --keyspace {kind}", "x".repeat(3_000))).ok();
        }
    }
    crate::faults::rolling::stop_gently(&mut cluster, 0).await;
    let segment = newest_segment(&cluster.data_dir(0));
    let file = std::fs::File::options().write(true).open(&segment).unwrap();
    file.write_all_at(&[0; 20_000], written_bytes(&segment) - 20_000).unwrap();

    cluster.start_again(0);
    let log = cluster.until_ready().await.expect_err("it must not serve");
    let last = log.lines().last().unwrap();
    assert!(last.contains("the log has lost its end") && last.contains("member replace"), "{last}");
    let (_, witness) = last.split_once("if you remove ").expect(last);
    cluster.kill(0);
    std::fs::remove_file(witness).unwrap();

    // The states are ahead of the log. Writes go on after them, also through a crash.
    for round in 0..2 {
        cluster.restart(0).await;
        for kind in kinds {
            shell.run(&format!("put next{round} 1 --keyspace {kind}")).ok();
            for key in ["early", "next0"] {
                let found = shell.run(&format!("get {key} --keyspace {kind}")).ok();
                assert_eq!(found, format!("{key}\n1\n"), "{kind}");
            }
        }
        cluster.kill(0);
    }
}

/// The `h2` client cannot send these authorities, so the frames are written by hand.
#[tokio::test]
async fn grpc_clients_may_name_a_list_of_addresses_or_a_socket() {
    let address = shared_endpoint().await.strip_prefix("http://").unwrap();
    let frame = |kind: u8, flags: u8, stream: u8, payload: &[u8]| {
        [&[0, 0, payload.len() as u8, kind, flags, 0, 0, 0, stream], payload].concat()
    };
    let indexed = |name: &str, value: &str| {
        [&[0x40, name.len() as u8], name.as_bytes(), &[value.len() as u8], value.as_bytes()]
            .concat()
    };
    for authority in ["127.0.0.1:1,127.0.0.1:2", "%5B::1%5D:1,%5B::1%5D:2", "run%2Fquorate.sock"] {
        let first = [
            // POST and http, from the static table.
            vec![0x83, 0x86],
            indexed(":authority", authority),
            indexed(":path", "/etcdserverpb.Maintenance/Status"),
            indexed("content-type", "application/grpc"),
        ];
        // The second call refers to the headers of the first.
        let blocks = [(1, first.concat()), (3, vec![0x83, 0x86, 0xc0, 0xbf, 0xbe])];
        let mut stream = TcpStream::connect(address).unwrap();
        stream.set_read_timeout(Some(LIMIT)).unwrap();
        stream.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").unwrap();
        stream.write_all(&frame(4, 0, 0, &[])).unwrap();
        for (id, block) in blocks {
            stream
                .write_all(&[frame(1, 4, id, &block), frame(0, 1, id, &[0; 5])].concat())
                .unwrap();
            loop {
                let mut head = [0; 9];
                stream.read_exact(&mut head).unwrap();
                let mut payload = vec![0; usize::from(head[1]) << 8 | usize::from(head[2])];
                stream.read_exact(&mut payload).unwrap();
                assert!(![3, 7].contains(&head[3]), "{authority}: a reset, {payload:?}");
                if (head[3], head[8]) == (0, id) {
                    assert!(text(&payload).contains("3.7"), "no status: {payload:?}");
                    break;
                }
            }
        }
    }
}
