//! Routes, gateways and sidecars with a cluster. system/gateway/tests has the protocols.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::time::Duration;

use rustix::process::Signal;

use super::shell::{Background, Shell};
use crate::commands::common::{base_port, command, quorate, until};
use crate::commands::up::Up;
use crate::support::Cluster;
use crate::support::authority::{Authority, Says, server};

/// Reads a head.
fn head(stream: &TcpStream) -> String {
    stream.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
    let lines = BufReader::with_capacity(1, stream).lines().map_while(Result::ok);
    lines.take_while(|line| !line.is_empty()).collect::<Vec<_>>().join("\n")
}

/// The port of a server that answers with its name and the number of the connection, and echoes a WebSocket.
fn instance(name: &'static str) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let serve = move |number: usize, mut stream: TcpStream| {
        if head(&stream).contains("websocket") {
            stream.write_all(
                b"HTTP/1.1 101 Yes\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n",
            )?;
            return std::io::copy(&mut &stream, &mut &stream).map(drop);
        }
        write!(stream, "HTTP/1.0 200 OK\r\nCache-Control: max-age=600\r\n\r\n{name} {number}")
    };
    std::thread::spawn(move || {
        for (number, stream) in listener.incoming().map_while(Result::ok).enumerate() {
            std::thread::spawn(move || serve(number, stream));
        }
    });
    port
}

/// The status and the body of an answer.
fn get(address: &str, path: &str, header: &str) -> String {
    let mut stream = TcpStream::connect(address).unwrap();
    let request = format!("GET {path} HTTP/1.0\r\nHost: shop.test\r\n{header}\r\n\r\n");
    stream.write_all(request.as_bytes()).unwrap();
    let (head, mut body) = (head(&stream), String::new());
    stream.read_to_string(&mut body).unwrap();
    format!("{} {body}", head.split(' ').nth(1).unwrap())
}

#[track_caller]
fn until_answers(address: &str, path: &str, begin: &str) -> String {
    until(begin, || Some(get(address, path, "")).filter(|it| it.starts_with(begin)))
}

/// The address that a log names after these words.
fn address_in(shell: &Shell, log: &str, words: &str) -> String {
    let line = |text: String| Some(text.split_once(words)?.1.split_once('\n')?.0.to_owned());
    until(words, || line(shell.read(log)))
}

pub fn gateway(shell: &Shell, log: &str, flags: &str) -> (Background, String) {
    let gateway =
        shell.start(log, &format!("gateway --listen 127.0.0.1:0 --state-file state {flags}"));
    (gateway, address_in(shell, log, "listens at http://"))
}

/// A sidecar whose program writes its variables to a file, and waits. The test serves its port.
fn sidecar(shell: &Shell, name: &str, flags: &str) -> Background {
    shell.write("program.sh", "env > $1.part; mv $1.part $1.env; exec sleep 600");
    shell.start(name, &format!("sidecar --state-file {name}.state {flags} -- sh program.sh {name}"))
}

#[tokio::test]
async fn routes_change_under_open_connections_and_outlive_the_cluster() {
    let mut cluster = Cluster::three(&[]).await;
    let shell = Shell::of(&cluster);
    let (mut running, address) = gateway(&shell, "log", "");
    until_answers(&address, "/api", "404 quorate gateway: no route for shop.test/api");
    let added = shell.run("route add shop --host shop.test --path /api --to web");
    assert!(added.err.contains("No service web is registered"), "{added:?}");
    until_answers(&address, "/api", "503 quorate gateway: the service of the route has no healthy");
    for (service, port) in [("web", instance("old")), ("next", instance("new"))] {
        shell.run(&format!("service register {service} --address 127.0.0.1 --port {port}")).ok();
    }
    until_answers(&address, "/api", "200 old");
    assert!(
        shell.run("route explain shop.test/api/cart").ok().contains("why       the only candidate")
    );
    let mut socket = TcpStream::connect(&address).unwrap();
    write!(socket, "GET /api HTTP/1.1\r\nHost: shop.test\r\nUpgrade: websocket\r\n\r\n").unwrap();
    assert!(head(&socket).contains("101"));

    shell.write("routes.yaml", "shop:\r\n  path: /api\r\n  to: [next]\r\n  cache: 1MiB\r\n");
    let mut change = shell.start("apply", "route apply routes.yaml");
    let cached = until("the new route is in use", || {
        let answer = get(&address, "/api", "");
        assert!(answer.starts_with("200 "), "no request fails during a change: {answer}");
        answer.starts_with("200 new").then_some(answer)
    });
    assert_eq!((change.code(), get(&address, "/api", "")), (Some(0), cached.clone()));
    shell.run("route purge shop").ok();
    until("the cache is empty", || (get(&address, "/api", "") != cached).then_some(()));
    shell.run("config set shop={} --app gateway").ok();
    shell.until_has("log", "the old one stays");
    assert!(get(&address, "/api", "").starts_with("200 new"));
    shell.run("config rollback 1 --app gateway").ok();
    until_answers(&address, "/api", "200 old");
    let mut echo = [0];
    socket.write_all(b"x").and_then(|()| socket.read_exact(&mut echo)).unwrap();
    assert_eq!(&echo, b"x");
    drop(socket);

    until("the state is saved", || {
        Some(shell.read("state")).filter(|it| it.contains("shop.test") && it.contains("\"web\":[["))
    });
    (0..3).for_each(|member| cluster.kill(member));
    assert!(get(&address, "/api", "").starts_with("200 old"));
    running.signal(Signal::TERM);
    assert_eq!(running.code(), Some(0));
    let (_running, address) = gateway(&shell, "again", "");
    assert!(get(&address, "/api", "").starts_with("200 old"));
}

#[tokio::test]
async fn wrong_input_is_refused_with_its_cause() {
    let cluster = Cluster::single(&[]).await;
    let (shell, taken) = (Shell::of(&cluster), instance("taken"));
    shell.write("routes.yaml", "a:\n  to: web\nb:\n  to: web\n  timeout: soon\n");
    shell.write("json.yaml", "a:\n  to: web\n  set-header: {A: 1, B: 2}\n  fallback: {a: 1}\n");
    for (line, code, said) in [
        ("route apply json.yaml", 3, "line 4: \"fallback\""),
        ("gateway --listen 127.0.0.1:0 --state-file json.yaml", 1, "json.yaml is no state file"),
        ("route add shop --to web --path api", 128, "path \"api\": write whole segments"),
        ("route add shop", 128, "needs a target"),
        ("route apply routes.yaml", 3, "routes.yaml: route b: timeout \"soon\""),
        ("route remove a", 1, "there is no route \"a\""),
        (
            &format!("gateway --listen 127.0.0.1:{taken} --state-file s"),
            1,
            "another program listens at",
        ),
        ("sidecar --service a --port 1 --set to=b -- true", 128, "no setting to"),
        ("sidecar --service a --state-file s -- missing-program", 1, "missing-program"),
    ] {
        let error = shell.run(line).failed(code);
        assert!(error.contains(said), "{line}: {error}");
    }
    let refused = shell.run("gateway --listen 127.0.0.1:0 --trace-to 127.0.0.1:99999");
    assert!(refused.code == Some(1) && refused.err.contains("a port up to 65535"), "{refused:?}");
    assert_eq!(shell.run("g key").ok(), "", "released abbreviations stay");
}

#[tokio::test]
async fn a_sidecar_leaves_without_a_failed_request_and_ends_with_its_program() {
    let cluster = Cluster::single(&[]).await;
    let shell = Shell::of(&cluster);
    shell.run("route add shop --to web --balance round-robin --attempts 1").ok();
    let (_gateway, address) = gateway(&shell, "log", "");
    let mut sidecars = ["one", "two"]
        .map(|it| sidecar(&shell, it, &format!("--service web --port {}", instance(it))));
    until_answers(&address, "/", "200 one");
    until_answers(&address, "/", "200 two");
    let is_over = Arc::new(AtomicBool::new(false));
    let (stops, target) = (is_over.clone(), address.clone());
    let load = std::thread::spawn(move || {
        let answers =
            std::iter::repeat_with(|| get(&target, "/", "")).take_while(|_| !stops.load(SeqCst));
        answers.filter(|answer| !answer.starts_with("200 ")).collect::<Vec<_>>()
    });
    sidecars[0].signal(Signal::TERM);
    assert_eq!(sidecars[0].code(), Some(143));
    is_over.store(true, SeqCst);
    assert_eq!(load.join().unwrap(), [""; 0]);
    assert_eq!(
        shell.run("service resolve web --all").ok().lines().count(),
        2,
        "a heading, and one instance"
    );
    shell.write("job.sh", "echo $WEB_URL; exit 3");
    let job = shell.run("sidecar --service job --call web --state-file job -- sh job.sh");
    assert!(job.code == Some(3) && job.out.starts_with("http://127.0.0.1:"), "{job:?}");
}

#[tokio::test]
#[ignore = "needs curl"]
async fn sidecars_admit_their_callers_and_a_gateway_chooses_its_certificate() {
    let cluster = Cluster::single(&[]).await;
    let shell = Shell::of(&cluster);
    let authority = Authority::new(&shell.path(""), "ca");
    let files = |name: &str, flag: &str| {
        let identity = authority.issue(name, &Says { hosts: &[name], ..server() });
        format!(
            "--{flag}-cert {} --{flag}-key {}",
            identity.certificate.display(),
            identity.key.display()
        )
    };
    let tls = |name| format!("--service {name} --tls-ca ca.pem {}", files(name, "tls"));
    let _stock = sidecar(
        &shell,
        "stock",
        &format!("{} --port {} --allow cart,edge", tls("stock"), instance("stock")),
    );
    for (caller, answer) in [("cart", "200 stock"), ("stranger", "502 ")] {
        let _caller = sidecar(&shell, caller, &format!("{} --call stock", tls(caller)));
        until_answers(
            &address_in(&shell, &format!("{caller}.env"), "STOCK_URL=http://"),
            "/",
            answer,
        );
    }
    shell.until_has("stock", "names none of the hosts allowed");
    shell.run("route add stock --to stock").ok();
    let flags =
        [files("a.test", "tls"), files("b.test", "tls"), files("edge", "instance")].join(" ");
    let _gateway =
        gateway(&shell, "log", &format!("--listen-tls 127.0.0.1:0 --instance-ca ca.pem {flags}"));
    let address = address_in(&shell, "log", "listens at https://");
    for (host, version) in [("a.test", "--http1.1"), ("b.test", "--http2")] {
        let mut curl = Command::new("curl");
        curl.args([
            "-sS",
            "--noproxy",
            "*",
            version,
            "--connect-to",
            &format!("::{address}"),
            "--cacert",
        ]);
        let output =
            curl.arg(&authority.certificate).arg(format!("https://{host}/")).output().unwrap();
        assert!(output.stdout.starts_with(b"stock"), "{output:?}");
    }
}

#[tokio::test]
async fn a_login_token_opens_the_routes_that_its_user_may_read() {
    let cluster = Cluster::single(&[]).await;
    let shell = Shell::of(&cluster);
    for name in ["shop", "admin"] {
        shell
            .run(&format!(
                "route add {name} --path /{name} --to 127.0.0.1:{} --auth token",
                instance(name)
            ))
            .ok();
    }
    let (open, address) = gateway(&shell, "open", "");
    let mut service = sidecar(&shell, "web", &format!("--service web --port {}", instance("web")));
    until("the routes are known", || get(&address, "/admin", "").starts_with("401").then_some(()));
    assert!(get(&address, "/shop", "Authorization: Bearer any").contains("authentication off"));
    drop(open);
    for line in [
        "user add root:secret",
        "user grant-role root root",
        "user add ada:secret",
        "role add buyer",
        "role grant-permission buyer read routes/shop",
        "user grant-role ada buyer",
        "auth enable",
    ] {
        shell.run(line).ok();
    }
    shell.until_has("web", "user name is empty");
    assert!(service.is_running(), "a refused login ends no program");
    let login = r#"{"name": "ada", "password": "secret"}"#;
    let login = crate::support::http::post(cluster.endpoint(0), "/v3/auth/authenticate", login)
        .await
        .json();
    let (_gateway, address) = gateway(&shell, "log", "--user root:secret");
    let token = login["token"].as_str().unwrap();
    for (path, token, begin) in
        [("/shop", token, "200 shop"), ("/admin", token, "403"), ("/shop", "a.1", "401")]
    {
        let answer = get(&address, path, &format!("Authorization: Bearer {token}"));
        assert!(answer.starts_with(begin), "{path} {token}: {answer}");
    }
}

#[test]
fn a_sidecar_leaves_a_member_that_is_cut_off() {
    let (directory, base) = (tempfile::tempdir().unwrap(), base_port());
    let _up = Up::again(directory.path(), &format!("--base-port {base}"));
    let line =
        format!("sidecar --service web --port {} --state-file state -- sleep 600", instance("web"));
    let _sidecar = Background(command(directory.path(), &line).spawn().unwrap());
    let node = || {
        let found = quorate(directory.path(), "service resolve web -w json")
            .out
            .parse::<serde_json::Value>()
            .ok()?;
        Some(found["instances"][0]["node"].as_str()?.to_owned())
    };
    let first = until("the instance is healthy", node);
    quorate(directory.path(), &format!("node cut {first}")).ok();
    until("another member has it", || node().filter(|node| *node != first));
}
