//! The server and its databases.

use super::{Query, Spec, help, query::ListFilter, rows};
use crate::ConfigCommand;
use crate::table::arguments::{Arguments, Parsed, syntax};
use crate::table::command::Command as C;

pub(super) const COMMANDS: &[Spec] = rows! { "server"
    "info" -1 "loading stale" "slow dangerous" "nondeterministic_output request_policy:all_shards response_policy:special" [] "1.0.0"
        "Describes the server."
        => |a| Ok(C::Info(a.from(1)));
    "command" -1 "loading stale" "slow connection" "nondeterministic_output_order" [] "2.8.13"
        "Describes the commands."
        => |_| Ok(C::Describe(Query::All)), COMMAND;
    "config" -2 "" "slow" "" [] "2.0.0"
        "Reads and changes parameters."
        => help, CONFIG;
    "time" 1 "loading stale fast" "fast" "nondeterministic_output" [] "2.6.0"
        "Returns the time of the server."
        => |_| Ok(C::Time);
    "nextid" -1 "fast" "fast" "nondeterministic_output" [] "7.0.0"
        "Returns a unique id, or so many of them. Only Quorate has this command."
        => next_id;
    "session" -1 "fast" "fast connection" "nondeterministic_output" [] "7.0.0"
        "Continues the session of a token, and returns the token of the connection. Only Quorate has this command."
        => |a| Ok(C::Session(a.from(1)));
    "dbsize" 1 "readonly fast" "keyspace read fast" "request_policy:all_shards response_policy:agg_sum" [] "1.0.0"
        "Returns the number of keys."
        => |_| Ok(C::DbSize);
    "flushdb" -1 "write" "keyspace write slow dangerous" "request_policy:all_shards response_policy:all_succeeded" [] "1.0.0"
        "Removes all keys of the database."
        => |a| flush(a, C::FlushDb);
    "flushall" -1 "write" "keyspace write slow dangerous" "request_policy:all_shards response_policy:all_succeeded" [] "1.0.0"
        "Removes all keys of all databases."
        => |a| flush(a, C::FlushAll);
};

pub(super) const COMMAND: &[Spec] = rows! { "server"
    "command|count" 2 "loading stale" "slow connection" "" [] "2.8.13"
        "Returns the number of commands."
        => |_| Ok(C::Describe(Query::Count));
    "command|docs" -2 "loading stale" "slow connection" "nondeterministic_output_order" [] "7.0.0"
        "Returns summaries of commands."
        => |a| Ok(C::Describe(Query::Docs(a.from(2))));
    "command|info" -2 "loading stale" "slow connection" "nondeterministic_output_order" [] "2.8.13"
        "Returns the arguments, keys and rights of commands."
        => |a| Ok(C::Describe(Query::Info(a.from(2))));
    "command|list" -2 "loading stale" "slow connection" "nondeterministic_output_order" [] "7.0.0"
        "Returns the names of commands."
        => command_list;
    "command|getkeys" -4 "loading stale" "slow connection" "" [] "2.8.13"
        "Returns the keys in a request."
        => |a| Ok(C::Describe(Query::GetKeys(a.from(2))));
    "command|getkeysandflags" -4 "loading stale" "slow connection" "" [] "7.0.0"
        "Returns the keys in a request, and how it uses them."
        => |a| Ok(C::Describe(Query::GetKeysAndFlags(a.from(2))));
    "command|help" 2 "loading stale" "slow connection" "" [] "5.0.0"
        "Lists the subcommands."
        => help;
};

pub(super) const CONFIG: &[Spec] = rows! { "server"
    "config|get" -3 "admin noscript loading stale" "admin slow dangerous" "" [] "2.0.0"
        "Returns the parameters that match patterns."
        => |a| Ok(C::Config(ConfigCommand::Get(a.from(2))));
    "config|set" -4 "admin noscript loading stale" "admin slow dangerous" "request_policy:all_nodes response_policy:all_succeeded" [] "2.0.0"
        "Is refused, because flags set the parameters."
        => |a| Ok(C::Config(ConfigCommand::Set(a.pairs(2).map_err(|_| syntax())?)));
    "config|resetstat" 2 "admin noscript loading stale" "admin slow dangerous" "" [] "2.0.0"
        "Sets the counters of INFO to zero."
        => |_| Ok(C::Config(ConfigCommand::ResetStat));
    "config|help" 2 "loading stale" "slow" "" [] "5.0.0"
        "Lists the subcommands."
        => help;
};

/// Reads `[SYNC | ASYNC]`, which changes nothing that a client can see.
fn flush(a: Arguments, command: C) -> Parsed {
    let is_known = a.count() == 1 || a.count() == 2 && (a.is(1, "sync") || a.is(1, "async"));
    if is_known { Ok(command) } else { Err(syntax()) }
}

fn command_list(a: Arguments) -> Parsed {
    if a.count() == 2 {
        return Ok(C::Describe(Query::List(None)));
    }
    if a.count() != 5 || !a.is(2, "filterby") {
        return Err(syntax());
    }
    let filter = if a.is(3, "module") {
        ListFilter::Module(a.at(4))
    } else if a.is(3, "aclcat") {
        ListFilter::Category(a.at(4))
    } else if a.is(3, "pattern") {
        ListFilter::Pattern(a.at(4))
    } else {
        return Err(syntax());
    };
    Ok(C::Describe(Query::List(Some(filter))))
}

fn next_id(arguments: Arguments) -> Parsed {
    match arguments.count() {
        1 => Ok(C::NextId(None)),
        2 => Ok(C::NextId(Some(arguments.within(1, 0, i64::MAX)?.unsigned_abs()))),
        _ => Err(arguments.wrong_count()),
    }
}
