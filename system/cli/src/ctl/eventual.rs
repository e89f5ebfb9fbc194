//! What `get`, `put` and `del` do in sessions, and in eventual and causal keyspaces, which etcd's API does not reach: they use `quorate.v1.Data`.
//!
//! The commands ask etcd's API first, so strong keyspaces cost no call more. A flag with a number of replicas is for eventual keyspaces only, and saves the first
//! call.

use clap::Args;
use clap::builder::NonEmptyStringValueParser;
use quorate_client::etcd::etcdserverpb::{DeleteRangeRequest, PutRequest, RangeRequest};
use quorate_client::etcd::mvccpb::KeyValue;
use quorate_client::native::{
    DataDeleteRequest, DataGetResponse, DataPutRequest, DataPutResponse, DataScanRequest, Field,
    Item, Keys, Level, Served,
};
use quorate_client::{Client, Error, FROM_KEY, WriteError};

use super::failure::{Failure, LOST_RACE};
use super::json::{self, Object};
use super::output::{Format, Output};

/// How many replicas have a write on disk before the command ends.
#[derive(Debug, Clone, Copy, Args)]
pub struct Write {
    /// Of an eventual or a causal keyspace: how many replicas must have the write on disk [default: as many as the keyspace says]
    #[arg(long, value_name = "REPLICAS", default_value_t = 0, hide_default_value = true)]
    pub write: u32,
}

/// How many replicas are compared.
#[derive(Debug, Clone, Copy, Args)]
pub struct Compare {
    /// Of an eventual keyspace: how many replicas are compared [default: as many as the keyspace says]
    #[arg(long, value_name = "REPLICAS", default_value_t = 0, hide_default_value = true)]
    pub read: u32,
}

/// Which sort of key a command concerns.
#[derive(Debug, Clone, Copy, Args)]
pub struct Sort {
    /// Of an eventual keyspace: use a serial key, whose operations have one order for all clients
    #[arg(long)]
    pub serial: bool,
}

impl Sort {
    /// The level of the requests.
    pub fn level(self) -> i32 {
        (if self.serial { Level::Linearizable } else { Level::Unspecified }).into()
    }
}

/// The flags of `put` and `del` that only eventual keyspaces have.
#[derive(Debug, Clone, Args)]
pub struct Terms {
    #[command(flatten)]
    write: Write,
    #[command(flatten)]
    compare: Compare,
    #[command(flatten)]
    sort: Sort,
    /// Of a keyspace with a rule for conflicts: replace only the values that `get -w json` printed with this context
    #[arg(long, conflicts_with = "serial", value_parser = NonEmptyStringValueParser::new())]
    context: Option<String>,
}

impl Terms {
    /// True if the command has one of the flags, or a session.
    pub fn are_chosen(&self) -> bool {
        self.write.write > 0
            || self.compare.read > 0
            || self.sort.serial
            || self.context.is_some()
            || super::session::is_used()
    }
}

/// The answer of etcd's API; `None` if the keyspace is eventual.
///
/// # Errors
/// Any other failure of the call.
pub fn unless_eventual<T>(answer: Result<T, Error>) -> Result<Option<T>, Failure> {
    match answer {
        Ok(answer) => Ok(Some(answer)),
        Err(error) if error.is_of_eventual_keyspace() => Ok(None),
        Err(error) => Err(error.into()),
    }
}

impl From<WriteError> for Failure {
    fn from(error: WriteError) -> Self {
        if error.is_conflict() {
            return Self::call(LOST_RACE, error.reason());
        }
        error.reason().clone().into()
    }
}

/// Reads the keys of a request.
///
/// # Errors
/// A failed call, or a flag that needs revisions.
pub async fn get(
    output: &mut Output,
    client: &Client,
    request: RangeRequest,
    (read, sort): (u32, Sort),
) -> Result<(), Failure> {
    let RangeRequest { key, range_end, limit, keys_only, serializable, .. } = request.clone();
    let (start, end) = (key.clone(), range_end.clone());
    let known =
        RangeRequest { key, range_end, limit, keys_only, serializable, ..Default::default() };
    if request != known {
        return Err(Failure::arguments(
            "eventual and causal keyspaces, and reads with --session, have no revisions, orders and counts: of the flags, --prefix, --from-key, --limit, --keys-only, --consistency and --read work",
        ));
    }
    let data = super::session::data(client).quorums(0, read);
    let data = match sort.serial {
        true if read > 0 => {
            return Err(Failure::arguments("--serial asks a majority: leave --read out"));
        }
        true => data.serial(),
        false if serializable => data.local(None),
        false => data,
    };
    if end.is_empty() {
        let DataGetResponse { served, item, context } = data.get_response(start).await?;
        let bare = |item: Item| Item { key: item.key, ..Item::default() };
        let item = item.map(|item| if keys_only { bare(item) } else { item });
        let count = item.as_ref().map_or(0, |item| item.values().len());
        if count > 1 && output.format == Format::Simple {
            eprintln!(
                "The key has {count} concurrent values. Replace them with: put --context {context}"
            );
        }
        return items(output, &served.unwrap_or_default(), item.as_slice(), &context);
    }
    if read > 0 {
        return Err(Failure::arguments("--read is for single keys: several come from one replica"));
    }
    if sort.serial {
        return Err(Failure::arguments("--serial is for single keys"));
    }
    let end = if end == FROM_KEY { Default::default() } else { end };
    let keys = Some(Keys { start, end, ..Keys::default() });
    let limit = u64::try_from(limit).unwrap_or_default();
    let mut scan =
        data.scan_request(DataScanRequest { keys, limit, keys_only, ..Default::default() });
    let mut found = scan.rest().await?;
    found.sort_by(|one, other| one.key.cmp(&other.key));
    items(output, &scan.served().cloned().unwrap_or_default(), &found, "")
}

/// Writes a key.
///
/// # Errors
/// A failed call, or a flag that needs revisions.
pub async fn put(
    output: &mut Output,
    client: &Client,
    request: PutRequest,
    terms: Terms,
) -> Result<(), Failure> {
    let PutRequest { key, value, lease, prev_kv, ignore_value, ignore_lease } = request;
    if prev_kv || ignore_value || ignore_lease {
        return Err(Failure::arguments(
            "--prev-kv, --ignore-value and --ignore-lease need a strong keyspace, and no --session",
        ));
    }
    let put = DataPutRequest {
        key,
        value,
        lease,
        level: terms.sort.level(),
        write_replicas: terms.write.write,
        read_replicas: terms.compare.read,
        context: terms.context.unwrap_or_default(),
        ..Default::default()
    };
    written(output, super::session::data(client).put_response(put).await?)
}

/// Prints the answer to a write.
///
/// # Errors
/// The format is not supported.
pub fn written(output: &mut Output, answer: DataPutResponse) -> Result<(), Failure> {
    match output.format {
        Format::Simple => output.line("OK"),
        Format::Fields => fields_of(output, &answer.served.unwrap_or_default()),
        Format::Json => {
            output.line(Object::new().optional("served", answer.served.as_ref().map(served)).end());
        }
        Format::Protobuf => output.message(&answer),
        Format::Table => return Err(output.unsupported()),
    }
    Ok(())
}

/// Deletes a key. With a version, it deletes the key only if the key has that version.
///
/// # Errors
/// A failed call, or a request for several keys.
pub async fn delete(
    output: &mut Output,
    client: &Client,
    request: DeleteRangeRequest,
    terms: Terms,
    if_version: Option<String>,
) -> Result<(), Failure> {
    let DeleteRangeRequest { key, range_end, prev_kv } = request;
    if prev_kv || !range_end.is_empty() {
        return Err(Failure::arguments(
            "--prev-kv and ranges need a strong keyspace, and no --session: delete one key after the other",
        ));
    }
    let delete = DataDeleteRequest {
        key,
        if_version,
        level: terms.sort.level(),
        write_replicas: terms.write.write,
        read_replicas: terms.compare.read,
        context: terms.context.unwrap_or_default(),
        ..Default::default()
    };
    let answer = super::session::data(client).delete_response(delete).await?;
    let deleted = u8::from(answer.existed);
    number(output, "deleted", deleted, answer.served.as_ref(), &answer)
}

/// Prints the number or truth value that an answer has, and how it was served.
///
/// # Errors
/// The format is not supported.
pub fn number(
    output: &mut Output,
    name: &str,
    number: impl std::fmt::Display,
    how: Option<&Served>,
    answer: &impl prost::Message,
) -> Result<(), Failure> {
    match output.format {
        Format::Simple => output.line(number.to_string()),
        Format::Fields => {
            fields_of(output, &how.cloned().unwrap_or_default());
            let (first, rest) = name.split_at(1);
            output.field(&format!("{}{rest}", first.to_uppercase()), number);
        }
        Format::Json => {
            let object = Object::new().optional("served", how.map(served));
            output.line(object.value(name, number).end());
        }
        Format::Protobuf => output.message(answer),
        Format::Table => return Err(output.unsupported()),
    }
    Ok(())
}

/// Prints keys with their values, and the context of the read unless it is empty.
///
/// # Errors
/// The format is not supported.
pub fn items(
    output: &mut Output,
    how: &Served,
    items: &[Item],
    context: &str,
) -> Result<(), Failure> {
    match output.format {
        Format::Simple => items.iter().for_each(|item| lines(output, item)),
        Format::Fields => {
            fields_of(output, how);
            if !context.is_empty() {
                output.quoted("Context", context);
            }
            for item in items {
                output.quoted("Key", &item.key);
                let members = item.members().unwrap_or_default();
                members.iter().for_each(|member| output.quoted("Member", member));
                for Field { name, value } in item.fields().unwrap_or_default() {
                    output.quoted("FieldName", name);
                    output.quoted("FieldValue", value);
                }
                item.values().iter().for_each(|value| output.quoted("Value", value));
                item.flag().into_iter().for_each(|flag| output.field("Flag", flag));
                output.field("ExpiresAfterMs", item.expires_after_ms);
            }
        }
        Format::Json => {
            let items = items.iter().map(item_json);
            let object = Object::new().raw("served", &served(how)).some_list("items", items);
            let object =
                if context.is_empty() { object } else { object.string("context", context) };
            output.line(object.end());
        }
        Format::Protobuf | Format::Table => return Err(output.unsupported()),
    }
    Ok(())
}

/// The key, and then the values, the flag, the members, or the names and values of the fields: each in a line.
fn lines(output: &mut Output, item: &Item) {
    let pair = |key: &bytes::Bytes, value: &bytes::Bytes| KeyValue {
        key: key.clone(),
        value: value.clone(),
        ..KeyValue::default()
    };
    if item.collection.is_none() {
        return output.pair(&pair(&item.key, &item.value));
    }
    let value_only = output.value_only;
    if !value_only {
        output.text_line(&item.key);
    }
    item.members().unwrap_or_default().iter().for_each(|member| output.text_line(member));
    item.values().iter().for_each(|sibling| output.text_line(sibling));
    item.flag().into_iter().for_each(|flag| output.line(flag.to_string()));
    output.value_only = false;
    let fields = item.fields().unwrap_or_default().iter();
    fields.for_each(|field| output.pair(&pair(&field.name, &field.value)));
    output.value_only = value_only;
}

/// Prints how an answer was served, as fields. Only strong keyspaces have positions.
fn fields_of(output: &mut Output, served: &Served) {
    output.field("Level", served.level().as_str_name());
    if !served.position.is_empty() {
        served.staleness_ms.into_iter().for_each(|age| output.field("StalenessMs", age));
        return output.quoted("Position", &served.position);
    }
    output.field("Replicas", served.replicas);
    output.field("AllReplicas", served.all_replicas);
}

/// How an answer was served, as JSON.
pub fn served(served: &Served) -> String {
    let object = Object::new().string("level", served.level().as_str_name());
    if !served.position.is_empty() {
        let staleness = served.staleness_ms.map(|age| age.to_string());
        return object
            .optional("staleness_ms", staleness)
            .string("position", &served.position)
            .end();
    }
    object.value("replicas", served.replicas).value("all_replicas", served.all_replicas).end()
}

/// A key with its value, as JSON.
pub fn item_json(item: &Item) -> String {
    let field = |Field { name, value }: &Field| {
        Object::new().some_bytes("name", name).some_bytes("value", value).end()
    };
    let list = |all: &[bytes::Bytes]| json::list(all.iter().map(|one| json::base64(one)));
    Object::new()
        .some_bytes("key", &item.key)
        .some_bytes("value", &item.value)
        .some_string("version", &item.version)
        .some("lease", item.lease)
        .optional("siblings", Some(item.values()).filter(|all| all.len() > 1).map(list))
        .optional("flag", item.flag().map(|flag| flag.to_string()))
        .optional("members", item.members().map(list))
        .optional("fields", item.fields().map(|all| json::list(all.iter().map(field))))
        .some("expires_after_ms", item.expires_after_ms)
        .end()
}
