//! `make-mirror`: copies keys to another cluster, and then every change.
//!
//! The mirror first copies the pairs of one revision in pages. Then it copies every later revision as one transaction,
//! or as several if the revision has more operations than `--max-txn-ops`. The source may be etcd or Quorate, so this
//! migrates data between the two while clients keep writing.
//!
//! # Resuming after an interruption
//!
//! `--rev N` starts with the changes of revision N. The last line on standard error names the N for resuming. With
//! `--checkpoint-key KEY` the mirror stores its position itself: the transaction of a revision also puts its number
//! into KEY of the destination, and a new mirror resumes there. Repeated writes have the same result.
//!
//! Leases and revisions are not mirrored, only values. Other keys of the destination are not changed, including keys
//! that were deleted at the source while no mirror ran.
//!
//! The mirror writes no [record of a service](quorate_store::records). The services of the destination have their own.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use clap::{ArgAction, Args};
use quorate_client::etcd::etcdserverpb::request_op::Request;
use quorate_client::etcd::etcdserverpb::{
    DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, StatusRequest, TxnRequest,
    WatchCreateRequest,
};
use quorate_client::etcd::mvccpb::Event;
use quorate_client::etcd::mvccpb::event::EventType;
use quorate_client::{Client, Credentials, FROM_KEY, Options, Tls, prefix_end};
use quorate_store::DEFAULT_KEYSPACE;
use quorate_store::records::{is_named_by, is_record};

use super::failure::{BAD_ARGUMENTS, ERROR, Failure};
use super::global::Global;
use super::lock::interrupted;
use super::password;

/// The number of pairs in one page of the source.
const PAGE: i64 = 1_000;

/// The size of one transaction during the first copy, well below the limit of a request.
const BATCH_BYTES: usize = 512 << 10;

/// The pause between two reports of the number of mirrored keys.
const TELL: Duration = Duration::from_secs(30);

/// Makes a mirror at the destination etcd cluster
#[derive(Debug, Args)]
#[command(
    after_help = "Prints every 30 s how many keys it has mirrored, and runs until it is interrupted. Event streams, configuration, services and
Consul's entries are not mirrored: `snapshot save` copies them.

Examples:
  quorate make-mirror 10.0.0.9:2379 --endpoints old-etcd:2379
  quorate make-mirror 10.0.0.9:2379 --prefix app/ --dest-prefix copy/app/
  quorate make-mirror 10.0.0.9:2379 --checkpoint-key /mirror/position    goes on where it was
  quorate make-mirror 127.0.0.1:2379 --keyspace orders --dest-keyspace copy    both in one cluster"
)]
pub struct Arguments {
    /// Where the destination listens for clients
    #[arg(value_name = "DESTINATION")]
    destination: Vec<String>,
    /// Key-value prefix to mirror
    #[arg(long, default_value = "")]
    prefix: String,
    /// Specify the kv revision to start to mirror
    #[arg(long, default_value_t = 0)]
    rev: i64,
    /// Maximum number of operations permitted in a transaction during syncing updates
    #[arg(long, default_value_t = 128)]
    max_txn_ops: usize,
    /// destination prefix to mirror a prefix to a different prefix in the destination cluster
    #[arg(long, default_value = "")]
    dest_prefix: String,
    /// The keyspace of the destination that the mirror writes; --keyspace names the one that it reads [default: default]
    #[arg(long)]
    dest_keyspace: Option<String>,
    /// mirror key-values to the root of the destination cluster
    #[arg(long)]
    no_dest_prefix: bool,
    /// Keep the position of the mirror in this key of the destination, and go on from there
    #[arg(long, default_value = "")]
    checkpoint_key: String,
    #[allow(rustdoc::broken_intra_doc_links)]
    /// Destination username[:password] for authentication (prompt if password is not supplied)
    #[arg(long, default_value = "")]
    dest_user: String,
    /// Destination password for authentication
    #[arg(long, default_value = "")]
    dest_password: String,
    /// Who may vouch for the destination: a bundle of authorities in PEM [default: the system's]
    #[arg(long, default_value = "")]
    dest_cacert: String,
    /// The client's certificate for the destination, in PEM
    #[arg(long, default_value = "")]
    dest_cert: String,
    /// The key of that certificate
    #[arg(long, default_value = "")]
    dest_key: String,
    /// Connect without TLS to a destination without a scheme, unless another flag is about TLS
    #[arg(long, action = ArgAction::Set, num_args = 0..=1, require_equals = true, default_value = "true",
          default_missing_value = "true")]
    dest_insecure_transport: bool,
}

/// A running mirror.
struct Mirror {
    source: Client,
    destination: Client,
    prefix: Bytes,
    replacement: Bytes,
    max_ops: usize,
    checkpoint: Option<Bytes>,
    /// The number of mirrored keys.
    total: Arc<AtomicI64>,
    /// The last revision of the source that the destination has.
    done: i64,
}

pub async fn run(arguments: Arguments, global: &Global) -> Result<(), Failure> {
    let mut mirror = Mirror::new(&arguments, global)?;
    let source = global.keyspace()?.unwrap_or(DEFAULT_KEYSPACE);
    if source == arguments.destination_keyspace() {
        mirror.expect_no_loop().await?;
    }
    mirror.done = mirror.position(arguments.rev).await?;
    let total = mirror.total.clone();
    let telling = tokio::spawn(async move {
        loop {
            tokio::time::sleep(TELL).await;
            println!("{}", total.load(Ordering::Relaxed));
        }
    });
    let ended = tokio::select! {
        ended = mirror.run() => ended,
        () = interrupted() => Err(Failure::new(ERROR, "interrupted")),
    };
    telling.abort();
    if mirror.done > 0 {
        eprintln!("mirrored up to revision {}: go on with --rev {}", mirror.done, mirror.done + 1);
    }
    ended
}

impl Mirror {
    fn new(arguments: &Arguments, global: &Global) -> Result<Mirror, Failure> {
        let [destination] = arguments.destination.as_slice() else {
            return Err(Failure::arguments("make-mirror takes one destination argument"));
        };
        if arguments.no_dest_prefix && !arguments.dest_prefix.is_empty() {
            return Err(Failure::arguments(
                "`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one",
            ));
        }
        let replacement = match (arguments.no_dest_prefix, arguments.dest_prefix.as_str()) {
            (true, _) => "",
            (false, "") => &arguments.prefix,
            (false, other) => other,
        };
        if let Some(key) =
            [replacement, &arguments.checkpoint_key].iter().find(|key| is_record(key.as_bytes()))
        {
            return Err(Failure::arguments(format!(
                "{key:?} belongs to a service of the destination, whose records a mirror does not write: name another key, or copy \
                 the records with `quorate snapshot save` and `restore`"
            )));
        }
        let source = global.client()?;
        let destination = Options {
            endpoints: vec![destination.clone()],
            credentials: arguments.credentials()?,
            tls: arguments.tls()?,
            fences: Vec::new(),
            ..source.options().clone()
        };
        let destination = Client::new(destination)
            .and_then(|client| client.keyspace(arguments.destination_keyspace()))
            .map_err(|error| Failure::call(BAD_ARGUMENTS, &error))?;
        let checkpoint = Some(&arguments.checkpoint_key).filter(|key| !key.is_empty());
        Ok(Mirror {
            source,
            destination,
            prefix: arguments.prefix.clone().into(),
            replacement: replacement.to_owned().into(),
            max_ops: arguments.max_txn_ops.max(2),
            checkpoint: checkpoint.map(|key| key.clone().into()),
            total: Arc::default(),
            done: 0,
        })
    }

    /// Refuses to write keys of the source that the mirror would copy again, for ever.
    async fn expect_no_loop(&self) -> Result<(), Failure> {
        let cluster = async |client: &Client| {
            let status = client.status(StatusRequest {}).await.ok()?;
            status.header.map(|header| header.cluster_id)
        };
        let written = std::iter::once(&self.replacement).chain(&self.checkpoint);
        let mut overlaps =
            written.filter(|key| key.starts_with(&self.prefix) || self.prefix.starts_with(key));
        let Some(key) = overlaps.next() else { return Ok(()) };
        let (source, destination) = tokio::join!(cluster(&self.source), cluster(&self.destination));
        if source.is_none() || source != destination {
            return Ok(());
        }
        let (key, prefix) = (String::from_utf8_lossy(key), String::from_utf8_lossy(&self.prefix));
        Err(Failure::arguments(format!(
            "the destination is the source itself, and keys under {key:?} would be mirrored again and again: give a \
             --dest-prefix and a --checkpoint-key outside of --prefix {prefix:?}"
        )))
    }

    /// The last revision that the destination already has; 0 if everything must be copied.
    async fn position(&self, asked: i64) -> Result<i64, Failure> {
        let Some(key) = self.checkpoint.clone().filter(|_| asked <= 1) else {
            return Ok((asked - 1).max(0));
        };
        let request = RangeRequest { key, ..RangeRequest::default() };
        let answer = self.destination.range(request).await?;
        let Some(pair) = answer.kvs.first() else { return Ok(0) };
        let text = String::from_utf8_lossy(&pair.value);
        text.parse().map_err(|_| {
            let key = String::from_utf8_lossy(&pair.key);
            let message = format!("{key} of the destination holds {text:?}, not a revision");
            Failure::new(ERROR, message)
        })
    }

    async fn run(&mut self) -> Result<(), Failure> {
        if self.done == 0 {
            self.copy_all().await?;
        }
        let (key, range_end) = self.range();
        let start_revision = self.done + 1;
        let request = WatchCreateRequest { key, range_end, start_revision, ..Default::default() };
        let mut watcher = self.source.watch(request).await?;
        while let Some(answer) = watcher.next().await? {
            if answer.compact_revision != 0 {
                let message = "etcdserver: mvcc: required revision has been compacted";
                return Err(Failure::new(ERROR, message));
            }
            if answer.canceled {
                return Err(Failure::new(ERROR, answer.cancel_reason));
            }
            let revision = |event: &Event| event.kv.as_ref().map_or(0, |pair| pair.mod_revision);
            for change in answer.events.chunk_by(|a, b| revision(a) == revision(b)) {
                self.follow(change, revision(&change[0])).await?;
            }
        }
        Err(Failure::new(ERROR, "the watch of the source ended"))
    }

    /// The range of keys to mirror.
    fn range(&self) -> (Bytes, Bytes) {
        if self.prefix.is_empty() {
            return (FROM_KEY, FROM_KEY);
        }
        (self.prefix.clone(), prefix_end(&self.prefix))
    }

    /// Copies all pairs of one revision.
    async fn copy_all(&mut self) -> Result<(), Failure> {
        let (mut key, range_end) = self.range();
        let mut revision = 0;
        loop {
            let (key_now, range_end) = (key.clone(), range_end.clone());
            let request = RangeRequest {
                key: key_now,
                range_end,
                revision,
                limit: PAGE,
                ..RangeRequest::default()
            };
            let answer = self.source.range(request).await?;
            if revision == 0 {
                revision = answer.header.as_ref().map_or(0, |header| header.revision);
            }
            let (mut ops, mut bytes) = (Vec::new(), 0);
            for pair in answer.kvs.iter().filter(|pair| self.copies(&pair.key)) {
                let size = pair.key.len() + pair.value.len();
                if ops.len() == self.max_ops || bytes + size > BATCH_BYTES && !ops.is_empty() {
                    self.commit(std::mem::take(&mut ops)).await?;
                    bytes = 0;
                }
                ops.push(self.put(&pair.key, &pair.value));
                bytes += size;
            }
            if !ops.is_empty() {
                self.commit(ops).await?;
            }
            match answer.kvs.last() {
                Some(last) if answer.more => key = [&last.key[..], &[0]].concat().into(),
                Some(_) | None => break,
            }
        }
        self.note(revision).await?;
        self.done = revision;
        Ok(())
    }

    /// Applies the changes of one revision of the source.
    async fn follow(&mut self, change: &[Event], revision: i64) -> Result<(), Failure> {
        let op = |event: &Event| {
            let pair = event.kv.clone().unwrap_or_default();
            match event.r#type() {
                EventType::Put => self.put(&pair.key, &pair.value),
                EventType::Delete => self.delete(&pair.key),
            }
        };
        let is_copied =
            |event: &&Event| event.kv.as_ref().is_some_and(|pair| self.copies(&pair.key));
        let mut ops: Vec<RequestOp> = change.iter().filter(is_copied).map(op).collect();
        // The last transaction stores the position, so that the position never includes missing changes.
        let room = self.max_ops - usize::from(self.checkpoint.is_some());
        while ops.len() > room {
            let rest = ops.split_off(room);
            self.commit(std::mem::replace(&mut ops, rest)).await?;
        }
        ops.extend(self.position_op(revision));
        self.commit(ops).await?;
        self.done = revision;
        Ok(())
    }

    async fn commit(&self, ops: Vec<RequestOp>) -> Result<(), Failure> {
        let keys = ops.iter().filter(|op| !self.is_position(op)).count();
        let txn = TxnRequest { success: ops, ..TxnRequest::default() };
        self.destination.txn(txn).await?;
        self.total.fetch_add(keys as i64, Ordering::Relaxed);
        Ok(())
    }

    async fn note(&self, revision: i64) -> Result<(), Failure> {
        match self.position_op(revision) {
            Some(op) => self.commit(vec![op]).await,
            None => Ok(()),
        }
    }

    fn position_op(&self, revision: i64) -> Option<RequestOp> {
        let (key, value) = (self.checkpoint.clone()?, revision.to_string().into());
        let put = PutRequest { key, value, ..PutRequest::default() };
        Some(RequestOp { request: Some(Request::RequestPut(put)) })
    }

    fn is_position(&self, op: &RequestOp) -> bool {
        matches!(&op.request, Some(Request::RequestPut(put)) if Some(&put.key) == self.checkpoint.as_ref())
    }

    fn put(&self, key: &[u8], value: &Bytes) -> RequestOp {
        let (key, value) = (self.renamed(key), value.clone());
        let put = PutRequest { key, value, ..PutRequest::default() };
        RequestOp { request: Some(Request::RequestPut(put)) }
    }

    fn delete(&self, key: &[u8]) -> RequestOp {
        let delete = DeleteRangeRequest { key: self.renamed(key), ..Default::default() };
        RequestOp { request: Some(Request::RequestDeleteRange(delete)) }
    }

    /// False for a key that would be a record at the destination, and for a record that the prefix does not name. A source of an older
    /// release lists those.
    fn copies(&self, key: &[u8]) -> bool {
        (is_named_by(&self.prefix) || !is_record(key)) && !is_record(&self.renamed(key))
    }

    /// The key at the destination.
    fn renamed(&self, key: &[u8]) -> Bytes {
        let rest = key.strip_prefix(&self.prefix[..]).unwrap_or(key);
        [&self.replacement[..], rest].concat().into()
    }
}

impl Arguments {
    fn destination_keyspace(&self) -> &str {
        self.dest_keyspace.as_deref().unwrap_or(DEFAULT_KEYSPACE)
    }

    /// The TLS settings for the destination, if any flag asks for TLS.
    fn tls(&self) -> Result<Option<Tls>, Failure> {
        let given = |value: &String| (!value.is_empty()).then(|| PathBuf::from(value));
        let identity = match (given(&self.dest_cert), given(&self.dest_key)) {
            (Some(cert), Some(key)) => Some((cert, key)),
            (None, None) => None,
            (Some(_), None) | (None, Some(_)) => {
                let why = "--dest-cert and --dest-key belong together: one of them is missing";
                return Err(Failure::arguments(why));
            }
        };
        let trusted = given(&self.dest_cacert);
        let is_asked = trusted.is_some() || identity.is_some() || !self.dest_insecure_transport;
        Ok(is_asked.then_some(Tls { trusted, identity, skip_verify: false }))
    }

    fn credentials(&self) -> Result<Option<Credentials>, Failure> {
        if self.dest_user.is_empty() {
            return Ok(None);
        }
        let (name, password) = match self.dest_user.split_once(':') {
            _ if !self.dest_password.is_empty() => {
                (self.dest_user.clone(), self.dest_password.clone())
            }
            Some((name, password)) => (name.to_owned(), password.to_owned()),
            None => {
                let password = password::ask("Destination Password: ");
                let password = password.map_err(|error| Failure::new(ERROR, error))?;
                (self.dest_user.clone(), password)
            }
        };
        Ok(Some(Credentials::Password { name, password }))
    }
}
