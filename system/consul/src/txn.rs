//! Transactions over entries, nodes, services and checks. Either all operations take effect or none does.

use crate::error::{Error, Result, quoted};
use crate::fields::Fields;
use crate::kv::{self, Entry, Mode, has_index};
use crate::{keys, registration, render, shapes};
use base64::prelude::{BASE64_STANDARD, Engine};
use quorate_discovery::catalogue;
use quorate_store::touch::Right;
use quorate_store::{Draft, KeyRange};
use serde_json::{Value, json};

/// The most operations of a transaction, as in Consul.
const MAX_OPERATIONS: usize = 128;

/// The HTTP status of a transaction that was rolled back. The message of its [`Error`] is JSON.
pub const ROLLED_BACK: u16 = 409;

const KV_READS: &[&str] =
    &["get", "get-or-empty", "get-tree", "check-index", "check-session", "check-not-exists"];
const KV_WRITES: &[&str] = &["set", "cas", "lock", "unlock", "delete", "delete-cas", "delete-tree"];
const RECORD_WRITES: &[&str] = &["set", "cas", "delete", "delete-cas"];

/// A record of the catalogue.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Kind {
    Node,
    Service,
    Check,
}

/// One operation.
#[derive(Debug)]
pub struct Operation<'a> {
    /// The keys on which the caller needs a right.
    pub range: KeyRange,
    /// The right that the caller needs.
    pub right: Right,
    verb: String,
    /// `None` for an operation on entries.
    kind: Option<Kind>,
    /// The key of the entry, or the name of the record's node.
    name: String,
    /// The operation on an entry, or the record.
    fields: Fields<'a>,
}

/// Reads the operations in the body of a request.
pub fn parse(body: &Value) -> Result<Vec<Operation<'_>>> {
    let list =
        body.as_array().ok_or_else(|| Error::invalid("the body is not a list of operations"))?;
    if list.len() > MAX_OPERATIONS {
        return Err(Error::too_large("the number of operations", list.len(), MAX_OPERATIONS));
    }
    list.iter().map(|operation| Operation::parse(Fields::of("an operation", operation)?)).collect()
}

/// Runs the operations and returns their results. After an error the draft must not be committed.
pub fn run(
    draft: &mut Draft<'_>,
    operations: &[Operation<'_>],
    datacenter: &str,
) -> Result<Vec<Value>> {
    let (mut results, mut errors) = (Vec::new(), Vec::new());
    for (i, operation) in operations.iter().enumerate() {
        let done = match operation.kind {
            None => operation.on_entries(draft),
            Some(kind) => operation.on_record(draft, kind, datacenter).map(Vec::from_iter),
        };
        match done {
            Ok(own) => results.extend(own),
            Err(error) => errors.push(json!({"OpIndex": i, "What": error.message})),
        }
    }
    if errors.is_empty() {
        return Ok(results);
    }
    Err(Error::new(ROLLED_BACK, json!({"Results": null, "Errors": errors}).to_string()))
}

/// The response to a transaction that was committed at this revision. The records that it wrote get their indexes here.
pub fn response(mut results: Vec<Value>, revision: i64) -> Value {
    let objects = results.iter_mut().filter_map(Value::as_object_mut);
    for record in objects.flat_map(|result| result.values_mut()) {
        for name in ["CreateIndex", "ModifyIndex"] {
            if record[name] == 0 {
                record[name] = json!(revision);
            }
        }
    }
    json!({"Results": results, "Errors": null})
}

fn right_of(verb: &str, reads: &[&str], writes: &[&str]) -> Result<Right> {
    if reads.contains(&verb) || writes.contains(&verb) {
        return Ok(if reads.contains(&verb) { Right::Read } else { Right::Write });
    }
    let all = [reads, writes].concat().join(", ");
    Err(Error::invalid(format!("Verb is {}: expected one of {all}", quoted(verb))))
}

impl<'a> Operation<'a> {
    fn parse(outer: Fields<'a>) -> Result<Operation<'a>> {
        outer.check(&shapes::OPERATION)?;
        if let Some(fields) = outer.object("KV")? {
            let (verb, name) = (fields.required("Verb")?, fields.text("Key")?);
            let (right, is_tree) = (right_of(&verb, KV_READS, KV_WRITES)?, verb.ends_with("-tree"));
            kv::check_key(&name, is_tree)?;
            let range = keys::range(&kv::stored_key(&name), is_tree);
            return Ok(Operation { range, right, verb, kind: None, name, fields });
        }
        for (kind, field) in
            [(Kind::Node, "Node"), (Kind::Service, "Service"), (Kind::Check, "Check")]
        {
            let Some(operation) = outer.object(field)? else { continue };
            let missing = || Error::invalid(format!("the field {field}.{field} is missing"));
            let (verb, fields) =
                (operation.required("Verb")?, operation.object(field)?.ok_or_else(missing)?);
            let right = right_of(&verb, &["get"], RECORD_WRITES)?;
            let name = if kind == Kind::Service { operation } else { fields }.required("Node")?;
            let range = quorate_discovery::keys::of_node(&name);
            return Ok(Operation { range, right, verb, kind: Some(kind), name, fields });
        }
        Err(Error::invalid("an operation needs one of the fields KV, Node, Service and Check"))
    }

    fn on_entries(&self, draft: &mut Draft<'_>) -> Result<Vec<Value>> {
        let (key, verb) = (self.name.as_str(), self.verb.as_str());
        let (index, session) = (self.fields.read("Index")?, self.fields.text("Session")?);
        let failed =
            |why: &str| Error::conflict(format!("{verb} failed: key {} {why}", quoted(key)));
        let require = |holds: bool, why: &str| if holds { Ok(()) } else { Err(failed(why)) };
        let (stale, not_held) =
            ("has another index: the index is stale", "is not locked by the session");
        let mut put = |mode: Mode, why: &str| {
            let value = BASE64_STANDARD.decode(self.fields.text("Value")?);
            let value = value.map_err(|_| failed("gets a Value that is not in base64"))?;
            require(kv::put(draft, key, value.into(), self.fields.read("Flags")?, &mode)?, why)
        };
        match verb {
            "set" => put(Mode::Always, "")?,
            "cas" => put(Mode::IfIndex(index), stale)?,
            "lock" => {
                put(Mode::Acquire(session.clone()), "is already locked, or in its lock delay")?
            }
            "unlock" => put(Mode::Release(session.clone()), not_held)?,
            "delete" | "delete-cas" => {
                let index = (verb == "delete-cas").then_some(index);
                return require(kv::delete(draft, key, index)?, stale).map(|()| Vec::new());
            }
            "delete-tree" => return kv::delete_tree(draft, key).map(|()| Vec::new()),
            "get-tree" => {
                return Ok(kv::get_tree(draft, key)?
                    .iter()
                    .map(|it| json!({"KV": it.json()}))
                    .collect());
            }
            _ => {}
        }
        let entry = match (verb, kv::get(draft, key)?) {
            ("check-not-exists", entry) => {
                return require(entry.is_none(), "exists").map(|()| Vec::new());
            }
            ("get-or-empty", None) => return Ok(vec![json!({"KV": {"Key": key, "Value": null}})]),
            (_, entry) => entry.ok_or_else(|| failed("doesn't exist"))?,
        };
        require(verb != "check-index" || has_index(Some(entry.modify_index), index), stale)?;
        require(
            verb != "check-session" || !session.is_empty() && entry.session == session,
            not_held,
        )?;
        let value = if verb.starts_with("get") { entry.value.clone() } else { Default::default() };
        Ok(vec![json!({"KV": Entry { value, ..entry }.json()})])
    }

    fn on_record(
        &self,
        draft: &mut Draft<'_>,
        kind: Kind,
        datacenter: &str,
    ) -> Result<Option<Value>> {
        let (node, fields, verb) = (self.name.as_str(), self.fields, self.verb.as_str());
        let id = match kind {
            Kind::Node => node.to_owned(),
            Kind::Service => registration::first_of(fields, &["ID", "Service"])?,
            Kind::Check => registration::first_of(fields, &["CheckID", "Name"])?,
        };
        let failed =
            |why| Error::conflict(format!("{verb} failed: {kind:?} {} {why}", quoted(&id)));
        if verb.ends_with("cas") {
            let old = read(draft, kind, node, &id, datacenter)?;
            if !has_index(
                old.and_then(|old| old["ModifyIndex"].as_i64()),
                fields.read("ModifyIndex")?,
            ) {
                return Err(failed("has another index: the index is stale"));
            }
        }
        if verb.starts_with("delete") {
            match kind {
                Kind::Node => catalogue::delete_node(draft, node)?,
                Kind::Service => catalogue::delete_instance(draft, node, &id)?,
                Kind::Check => catalogue::delete_check(draft, node, &id)?,
            };
            return Ok(None);
        }
        match kind {
            _ if verb == "get" => {}
            Kind::Node => catalogue::put_node(draft, &registration::node(fields, "Meta")?)?,
            Kind::Service => {
                catalogue::put_instance(
                    draft,
                    &registration::instance(fields, node, "Service")?,
                    0,
                )?;
            }
            Kind::Check => catalogue::put_check(draft, &registration::stored_check(fields, node)?)?,
        }
        let record =
            read(draft, kind, node, &id, datacenter)?.ok_or_else(|| failed("doesn't exist"))?;
        Ok(Some(json!({format!("{kind:?}"): record})))
    }
}

fn read(
    draft: &mut Draft<'_>,
    kind: Kind,
    node: &str,
    id: &str,
    datacenter: &str,
) -> Result<Option<Value>> {
    Ok(match kind {
        Kind::Node => catalogue::node(draft, node)?.map(|node| render::node(&node, datacenter)),
        Kind::Service => catalogue::instance(draft, node, id)?.map(|it| render::service(&it)),
        Kind::Check => {
            let Some(check) = catalogue::check(draft, node, id)? else { return Ok(None) };
            let instance = catalogue::instance(draft, node, &check.instance)?;
            let mut check = render::check(&check, instance.as_deref());
            if instance.is_none() {
                // Consul's transactions have null here, and its other responses an empty list.
                check["ServiceTags"] = Value::Null;
            }
            Some(check)
        }
    })
}
