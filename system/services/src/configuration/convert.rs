//! Converts between the messages of `quorate.v1.Config` and the types of [`quorate_config`].

use quorate_config::{Action, Audience, Change, Diff, Edit, Entry, Error, Kind, Snapshot, Summary};
use quorate_member::errors;
use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::config_release_request::Step;
use tonic::{Code, Status};

/// The error of a transaction: a refusal by the rules, or a failure of the commit.
pub struct Refusal(pub Status);

impl From<Status> for Refusal {
    fn from(status: Status) -> Refusal {
        Refusal(status)
    }
}

impl From<Error> for Refusal {
    fn from(error: Error) -> Refusal {
        Refusal(quorate_member::errors::not_applied(status(error)))
    }
}

pub fn status(error: Error) -> Status {
    let code = match error {
        Error::Invalid(_) => Code::InvalidArgument,
        Error::NotFound(_) => Code::NotFound,
        Error::Conflict { .. } => Code::Aborted,
        Error::Release(_) => Code::FailedPrecondition,
        Error::Damaged(_) => Code::DataLoss,
        Error::Store(error) => return errors::unreadable(error),
    };
    Status::new(code, format!("quorate: {error}"))
}

/// Checks the keys that a request selects.
pub fn keys(keys: &[String]) -> Result<&[String], Status> {
    errors::check_count("keys", keys.len(), quorate_config::MAX_KEYS)?;
    keys.iter().try_for_each(|key| quorate_config::check_key(key)).map_err(status)?;
    Ok(keys)
}

pub fn edit(request: &pb::ConfigSetRequest) -> Result<Action, Status> {
    let pb::ConfigSetRequest { entries, remove, replace, schema, stage, .. } = request;
    let (schema, stage) = (schema.clone(), stage.as_ref().map(audience_of));
    let mut edit = Edit { replace: *replace, schema, stage, ..Edit::default() };
    edit.secrets.extend(entries.iter().filter(|it| it.secret).map(|it| it.key.clone()));
    let set = entries.iter().map(|entry| (&entry.key, Some(entry.value.clone())));
    for (key, value) in set.chain(remove.iter().map(|key| (key, None))) {
        if edit.values.insert(key.clone(), value).is_some() {
            let key = errors::short(key.as_bytes());
            return Err(status(Error::Invalid(format!("the change names the key {key} twice"))));
        }
    }
    Ok(Action::Set(edit))
}

pub fn step(step: Option<&Step>) -> Result<Action, Status> {
    match step {
        Some(Step::Widen(wider)) => Ok(Action::Widen(audience_of(wider))),
        Some(Step::Promote(true)) => Ok(Action::Promote),
        Some(Step::Abort(true)) => Ok(Action::Abort),
        Some(Step::Promote(false) | Step::Abort(false)) | None => {
            Err(status(Error::Invalid("the request needs widen, promote or abort".to_owned())))
        }
    }
}

fn audience_of(audience: &pb::ConfigAudience) -> Audience {
    Audience { instances: audience.instances.iter().cloned().collect(), percent: audience.percent }
}

fn audience(Audience { instances, percent }: Audience) -> pb::ConfigAudience {
    pb::ConfigAudience { instances: instances.into_iter().collect(), percent }
}

fn changes(changes: Vec<Change>) -> Vec<pb::ConfigChange> {
    let change = |Change { key, before, after, secret, staged }| pb::ConfigChange {
        key,
        before,
        after,
        secret,
        staged,
    };
    changes.into_iter().map(change).collect()
}

pub fn snapshot(snapshot: Snapshot) -> pb::ConfigGetResponse {
    let entry = |Entry { key, value, secret }| pb::ConfigEntry { key, value, secret };
    pb::ConfigGetResponse {
        history: 0,
        version: snapshot.version,
        entries: snapshot.entries.into_iter().map(entry).collect(),
        schema: snapshot.schema,
        audience: snapshot.audience.map(audience),
        staged: snapshot.staged,
    }
}

pub fn diff(diff: Diff) -> pb::ConfigDiffResponse {
    let Diff { from, to, schema_changed, .. } = diff;
    pb::ConfigDiffResponse { from, to, changes: changes(diff.changes), schema_changed }
}

pub fn version(summary: Summary) -> pb::ConfigVersion {
    let action = match summary.kind {
        Kind::Set => "set",
        Kind::Rollback => "rollback",
        Kind::Stage => "stage",
        Kind::Widen => "widen",
        Kind::Promote => "promote",
        Kind::Abort => "abort",
    };
    pb::ConfigVersion {
        version: summary.version,
        action: action.to_owned(),
        author: summary.author,
        time_ms: summary.time_ms,
        comment: summary.comment,
        changes: changes(summary.changes),
        schema_changed: summary.schema_changed,
        audience: summary.audience.map(audience),
    }
}
