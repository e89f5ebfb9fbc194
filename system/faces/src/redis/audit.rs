//! What the audit log records of a Redis command: its name, its keys and its result, but no value and no password.

use super::plan::Plan;
use super::rights::{ALL, DEFAULT_USER};
use super::session::Session;
use super::steps::Steps;
use super::transaction::Transaction;
use super::walk::Walk;
use bytes::Bytes;
use quorate_member::audit::{note_keyspace, note_keyspaces, note_span, note_user};
use quorate_resp::{ClientCommand, Command, table};
use quorate_store::touch::{Right, Span};
use std::ops::ControlFlow::{Break, Continue};
use tonic::Code;

/// The name of a command in its record. An unknown name is left out, because it may be a mistyped secret.
pub fn name(arguments: &[Bytes]) -> String {
    format!("redis/{}", table::find(arguments).map_or("unknown", |spec| spec.name()))
}

/// True for the commands that need the role root.
pub fn is_administrative(arguments: &[Bytes]) -> bool {
    use ClientCommand::{Kill, KillAddress, List};
    matches!(Command::parse(arguments), Ok(Command::Client(List(_) | Kill { .. } | KillAddress(_))))
}

/// Notes the keyspaces and the keys of a command, or the user that logs in. `EXEC` has the keys of all queued commands.
pub fn note(arguments: &[Bytes], session: &Session, transaction: &Transaction) {
    let (own, databases) = (session.keyspace_name(), session.databases());
    own.into_iter().for_each(note_keyspace);
    let Ok(command) = Command::parse(arguments) else { return };
    match Plan::of(command) {
        Break(Plan::Walk(Walk::Flush { all })) => {
            if all {
                note_keyspaces(databases.numbers().filter_map(|number| databases.name(number)));
            }
            note_span(ALL, Right::Write);
        }
        Break(Plan::Walk(_)) => note_span(ALL, Right::Read),
        Break(plan) => {
            if let Plan::Steps(Steps::Copy { database: Some(target), .. }) = &plan {
                note_keyspaces(own.into_iter().chain(databases.name(*target)));
            }
            plan.all_touches().iter().for_each(|(key, right)| note_span(Span::key(key), *right));
        }
        Continue(Command::Exec) => {
            transaction.commands().for_each(|arguments| note(arguments, session, transaction));
        }
        Continue(Command::Auth { user, .. }) => note_user(user.as_deref().unwrap_or(DEFAULT_USER)),
        Continue(Command::Hello { auth: Some((user, _)), .. }) => note_user(&user),
        Continue(_) => {}
    }
}

/// The gRPC code that matches a reply, and whether the client had the right to send the command.
pub fn outcome(reply: &[u8]) -> (i32, bool) {
    let first_word = reply.iter().take(16).position(|byte| *byte == b' ').unwrap_or(reply.len());
    let code = match &reply[..first_word] {
        b"-NOPERM" => Code::PermissionDenied,
        b"-NOAUTH" | b"-WRONGPASS" => Code::Unauthenticated,
        b"-TIMEOUT" | b"-TRYAGAIN" | b"-LOADING" => Code::Unavailable,
        b"-EXECABORT" => Code::Aborted,
        [b'-', ..] => Code::FailedPrecondition,
        _ => Code::Ok,
    };
    (code.into(), !matches!(code, Code::PermissionDenied | Code::Unauthenticated))
}
