//! Connections.

use bytes::Bytes;

use super::{Spec, help, rows};
use crate::error::quoted;
use crate::table::arguments::{Arguments, Parsed, syntax};
use crate::table::command::Command as C;
use crate::{ClientCommand, ClientFilter, ClientKind, CommandError, Protocol, ReplyMode};

pub(super) const COMMANDS: &[Spec] = rows! { "connection"
    "hello" -1 "noscript loading stale fast no_auth allow_busy" "fast connection" "" [] "6.0.0"
        "Begins a connection, and chooses the version of the protocol."
        => hello;
    "auth" -2 "noscript loading stale fast no_auth allow_busy" "fast connection" "" [] "1.0.0"
        "Authenticates a user."
        => auth;
    "client" -2 "" "slow" "" [] "2.4.0"
        "Tells about connections, and changes them."
        => help, CLIENT;
    "ping" -1 "fast" "fast connection" "request_policy:all_shards response_policy:all_succeeded" [] "1.0.0"
        "Returns PONG, or the given message."
        => ping;
    "echo" 2 "loading stale fast" "fast connection" "" [] "1.0.0"
        "Returns the given message."
        => |a| Ok(C::Echo(a.at(1)));
    "select" 2 "loading stale fast" "fast connection" "" [] "1.0.0"
        "Chooses the database of the connection."
        => |a| Ok(C::Select(a.database(1)?));
    "quit" -1 "noscript loading stale fast no_auth allow_busy" "fast connection" "" [] "1.0.0"
        "Closes the connection."
        => |_| Ok(C::Quit);
    "reset" 1 "noscript loading stale fast no_auth allow_busy" "fast connection" "" [] "6.2.0"
        "Brings the connection back to its first state."
        => |_| Ok(C::Reset);
};

pub(super) const CLIENT: &[Spec] = rows! { "connection"
    "client|id" 2 "noscript loading stale" "slow connection" "" [] "5.0.0"
        "Returns the number of the connection."
        => |_| Ok(C::Client(ClientCommand::Id));
    "client|getname" 2 "noscript loading stale" "slow connection" "" [] "2.6.9"
        "Returns the name of the connection."
        => |_| Ok(C::Client(ClientCommand::GetName));
    "client|setname" 3 "noscript loading stale" "slow connection" "" [] "2.6.9"
        "Names the connection."
        => set_name;
    "client|setinfo" 4 "noscript loading stale" "slow connection" "" [] "7.2.0"
        "Records the name or the version of the client library."
        => set_info;
    "client|info" 2 "noscript loading stale" "slow connection" "nondeterministic_output" [] "6.2.0"
        "Describes the connection."
        => |_| Ok(C::Client(ClientCommand::Info));
    "client|list" -2 "admin noscript loading stale" "admin slow dangerous connection" "nondeterministic_output" [] "2.4.0"
        "Describes all connections, or some of them."
        => list;
    "client|kill" -3 "admin noscript loading stale" "admin slow dangerous connection" "" [] "2.4.0"
        "Closes connections."
        => kill;
    "client|reply" 3 "noscript loading stale" "slow connection" "" [] "3.2.0"
        "Chooses whether requests are answered."
        => reply;
    "client|no-evict" 3 "admin noscript loading stale" "admin slow dangerous connection" "" [] "7.0.0"
        "Keeps the connection open when memory is short."
        => |a| Ok(C::Client(ClientCommand::NoEvict(a.on_or_off(2)?)));
    "client|no-touch" 3 "noscript loading stale" "slow connection" "" [] "7.2.0"
        "Lets the connection read keys without marking them as used."
        => |a| Ok(C::Client(ClientCommand::NoTouch(a.on_or_off(2)?)));
    "client|help" 2 "loading stale" "slow connection" "" [] "5.0.0"
        "Lists the subcommands."
        => help;
};

pub(super) const WAIT: &[Spec] = rows! { "generic"
    "wait" 3 "noscript" "slow connection" "request_policy:all_shards response_policy:agg_min" [] "3.0.0"
        "Returns at once, because writes wait for their quorum."
        => wait;
};

fn hello(a: Arguments) -> Parsed {
    let (mut protocol, mut auth, mut name) = (None, None, None);
    if a.count() > 1 {
        let text = "ERR Protocol version is not an integer or out of range";
        protocol = match a.at_least(1, i64::MIN, text)? {
            2 => Some(Protocol::Resp2),
            3 => Some(Protocol::Resp3),
            _ => return Err(CommandError::new("NOPROTO unsupported protocol version")),
        };
    }
    let mut index = 2;
    while index < a.count() {
        if a.is(index, "auth") && index + 2 < a.count() {
            auth = Some((a.at(index + 1), a.at(index + 2)));
            index += 3;
        } else if a.is(index, "setname") && index + 1 < a.count() {
            name = Some(client_name(a.at(index + 1))?);
            index += 2;
        } else {
            let option = quoted(&a.all[index], usize::MAX);
            return Err(CommandError::joined(&[
                b"ERR Syntax error in HELLO option '",
                option,
                b"'",
            ]));
        }
    }
    Ok(C::Hello { protocol, auth, name })
}

fn auth(a: Arguments) -> Parsed {
    match a.all {
        [_, password] => Ok(C::Auth { user: None, password: password.clone() }),
        [_, user, password] => Ok(C::Auth { user: Some(user.clone()), password: password.clone() }),
        _ => Err(syntax()),
    }
}

fn ping(a: Arguments) -> Parsed {
    if a.count() > 2 { Err(a.wrong_count()) } else { Ok(C::Ping(a.get(1))) }
}

fn wait(a: Arguments) -> Parsed {
    let replicas = a.integer(1)?;
    let timeout = a.at_least(2, i64::MIN, "ERR timeout is not an integer or out of range")?;
    let timeout_ms = u64::try_from(timeout);
    let timeout_ms = timeout_ms.map_err(|_| CommandError::new("ERR timeout is negative"))?;
    Ok(C::Wait { replicas, timeout_ms })
}

/// A name without spaces and control characters, which would break the lines of `CLIENT LIST`.
fn is_plain(name: &[u8]) -> bool {
    name.iter().all(u8::is_ascii_graphic)
}

fn client_name(name: Bytes) -> Result<Bytes, CommandError> {
    if is_plain(&name) {
        return Ok(name);
    }
    let text = "ERR Client names cannot contain spaces, newlines or special characters.";
    Err(CommandError::new(text))
}

fn set_name(a: Arguments) -> Parsed {
    Ok(C::Client(ClientCommand::SetName(client_name(a.at(2))?)))
}

fn set_info(a: Arguments) -> Parsed {
    let attribute = quoted(&a.all[2], usize::MAX);
    let command = if a.is(2, "lib-name") {
        ClientCommand::SetLibraryName(a.at(3))
    } else if a.is(2, "lib-ver") {
        ClientCommand::SetLibraryVersion(a.at(3))
    } else {
        return Err(CommandError::joined(&[b"ERR Unrecognized option '", attribute, b"'"]));
    };
    if !is_plain(&a.all[3]) {
        let text = b" cannot contain spaces, newlines or special characters.";
        return Err(CommandError::joined(&[b"ERR ", attribute, text]));
    }
    Ok(C::Client(command))
}

fn list(a: Arguments) -> Parsed {
    let mut filter = ClientFilter::default();
    if a.count() == 4 && a.is(2, "type") {
        filter.kind = Some(client_kind(a, 3)?);
    } else if a.count() > 3 && a.is(2, "id") {
        let ids = (3..a.count()).map(|index| a.at_least(index, i64::MIN, "ERR Invalid client ID"));
        filter.ids = ids.collect::<Result<_, _>>()?;
    } else if a.count() != 2 {
        return Err(syntax());
    }
    Ok(C::Client(ClientCommand::List(filter)))
}

fn client_kind(a: Arguments, index: usize) -> Result<ClientKind, CommandError> {
    let kinds = [
        ("normal", ClientKind::Normal),
        ("slave", ClientKind::Replica),
        ("replica", ClientKind::Replica),
        ("pubsub", ClientKind::PubSub),
        ("master", ClientKind::Master),
    ];
    let kind = kinds.into_iter().find(|(name, _)| a.is(index, name));
    kind.map(|(_, kind)| kind).ok_or_else(|| {
        let found = quoted(&a.all[index], usize::MAX);
        CommandError::joined(&[b"ERR Unknown client type '", found, b"'"])
    })
}

fn kill(a: Arguments) -> Parsed {
    if a.count() == 3 {
        return Ok(C::Client(ClientCommand::KillAddress(a.at(2))));
    }
    let (mut filter, mut skip_me) = (ClientFilter::default(), true);
    for index in (2..a.count()).step_by(2) {
        let value = a.get(index + 1).ok_or(syntax())?;
        if a.is(index, "id") {
            let id = a.at_least(index + 1, 1, "ERR client-id should be greater than 0")?;
            filter.ids = vec![id];
        } else if a.is(index, "type") {
            filter.kind = Some(client_kind(a, index + 1)?);
        } else if a.is(index, "addr") {
            filter.address = Some(value);
        } else if a.is(index, "laddr") {
            filter.local_address = Some(value);
        } else if a.is(index, "user") {
            filter.user = Some(value);
        } else if a.is(index, "skipme") && a.is(index + 1, "yes") {
            skip_me = true;
        } else if a.is(index, "skipme") && a.is(index + 1, "no") {
            skip_me = false;
        } else {
            return Err(syntax());
        }
    }
    Ok(C::Client(ClientCommand::Kill { filter, skip_me }))
}

fn reply(a: Arguments) -> Parsed {
    let modes = [("on", ReplyMode::On), ("off", ReplyMode::Off), ("skip", ReplyMode::Skip)];
    let mode = modes.into_iter().find(|(name, _)| a.is(2, name));
    Ok(C::Client(ClientCommand::Reply(mode.ok_or(syntax())?.1)))
}
