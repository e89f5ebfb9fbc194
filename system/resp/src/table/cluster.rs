//! Transactions, and the nodes that clients choose for their keys.

use super::{Spec, all, help, rows};
use crate::slot::SLOTS;
use crate::table::arguments::{Arguments, Parsed};
use crate::table::command::Command as C;
use crate::{ClusterCommand, CommandError};

pub(super) const TRANSACTIONS: &[Spec] = rows! { "transactions"
    "multi" 1 "noscript loading stale fast allow_busy" "fast transaction" "" [] "1.2.0"
        "Begins a transaction."
        => |_| Ok(C::Multi);
    "exec" 1 "noscript loading stale skip_slowlog" "slow transaction" "" [] "1.2.0"
        "Runs the commands of a transaction."
        => |_| Ok(C::Exec);
    "discard" 1 "noscript loading stale fast allow_busy" "fast transaction" "" [] "2.0.0"
        "Ends a transaction without running it."
        => |_| Ok(C::Discard);
    "watch" -2 "noscript loading stale fast allow_busy" "fast transaction" "" [all(1, "RO")] "2.2.0"
        "Lets the next transaction run only if keys have not changed."
        => |a| Ok(C::Watch(a.from(1)));
    "unwatch" 1 "noscript loading stale fast allow_busy" "fast transaction" "" [] "2.2.0"
        "Forgets the watched keys."
        => |_| Ok(C::Unwatch);
};

pub(super) const COMMANDS: &[Spec] = rows! { "cluster"
    "cluster" -2 "" "slow" "" [] "3.0.0"
        "Tells which node has which keys."
        => help, CLUSTER;
    "readonly" 1 "loading stale fast" "fast connection" "" [] "3.0.0"
        "Accepts reads from a replica."
        => |_| Ok(C::ReadOnly);
    "readwrite" 1 "loading stale fast" "fast connection" "" [] "3.0.0"
        "Ends READONLY."
        => |_| Ok(C::ReadWrite);
};

pub(super) const CLUSTER: &[Spec] = rows! { "cluster"
    "cluster|slots" 2 "stale" "slow" "nondeterministic_output" [] "3.0.0"
        "Returns ranges of slots with their nodes."
        => |_| Ok(C::Cluster(ClusterCommand::Slots));
    "cluster|shards" 2 "stale" "slow" "nondeterministic_output" [] "7.0.0"
        "Returns the shards with their slots and nodes."
        => |_| Ok(C::Cluster(ClusterCommand::Shards));
    "cluster|nodes" 2 "stale" "slow" "nondeterministic_output" [] "3.0.0"
        "Returns a line for each node."
        => |_| Ok(C::Cluster(ClusterCommand::Nodes));
    "cluster|info" 2 "stale" "slow" "nondeterministic_output" [] "3.0.0"
        "Returns the state of the cluster."
        => |_| Ok(C::Cluster(ClusterCommand::Info));
    "cluster|myid" 2 "stale" "slow" "" [] "3.0.0"
        "Returns the name of the node."
        => |_| Ok(C::Cluster(ClusterCommand::MyId));
    "cluster|keyslot" 3 "stale" "slow" "" [] "3.0.0"
        "Returns the slot of a key."
        => |a| Ok(C::Cluster(ClusterCommand::KeySlot(a.at(2))));
    "cluster|countkeysinslot" 3 "stale" "slow" "" [] "3.0.0"
        "Returns the number of keys in a slot."
        => count_keys;
    "cluster|getkeysinslot" 4 "stale" "slow" "nondeterministic_output" [] "3.0.0"
        "Returns some keys of a slot."
        => get_keys;
    "cluster|help" 2 "loading stale" "slow" "" [] "5.0.0"
        "Lists the subcommands."
        => help;
};

fn slot(number: i64, otherwise: &'static str) -> Result<u16, CommandError> {
    let slot = u16::try_from(number).ok().filter(|slot| *slot < SLOTS);
    slot.ok_or(CommandError::new(otherwise))
}

fn count_keys(a: Arguments) -> Parsed {
    let slot = slot(a.integer(2)?, "ERR Invalid slot")?;
    Ok(C::Cluster(ClusterCommand::CountKeysInSlot(slot)))
}

fn get_keys(a: Arguments) -> Parsed {
    const OTHERWISE: &str = "ERR Invalid slot or number of keys";
    let (number, count) = (a.integer(2)?, a.integer(3)?);
    let count = u64::try_from(count).map_err(|_| CommandError::new(OTHERWISE))?;
    Ok(C::Cluster(ClusterCommand::GetKeysInSlot(slot(number, OTHERWISE)?, count)))
}
