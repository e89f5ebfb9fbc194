//! The commands of Redis that Quorate does not have.

use std::fmt;

/// A command of Redis that Quorate does not have. Its text says what is missing.
///
/// ```
/// # use quorate_resp::{Absent, Command};
/// let Ok(Command::Absent(absent)) = Command::parse(&["lpush".into()]) else { panic!() };
/// let text = "ERR LPUSH: Quorate has no lists; it has strings, sets and hashes";
/// assert_eq!(absent.to_string(), text);
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Absent {
    name: &'static str,
    reason: &'static str,
}

impl Absent {
    /// All of them.
    pub fn all() -> impl Iterator<Item = Absent> {
        ABSENT.iter().flat_map(|(reason, names)| {
            names.split_whitespace().map(move |name| Absent { name, reason })
        })
    }

    /// The name in lower case. A subcommand has its command before it, as in `client|tracking`.
    pub fn name(&self) -> &'static str {
        self.name
    }

    /// What Quorate does or lacks, as the end of a sentence that begins with its name.
    pub fn reason(&self) -> &'static str {
        self.reason
    }

    /// Looks for a command, or for a subcommand such as `client` and `tracking`.
    pub(crate) fn find(command: &[u8], subcommand: Option<&[u8]>) -> Option<Absent> {
        let is_asked = |name: &str| match (name.split_once('|'), subcommand) {
            (None, None) => name.as_bytes().eq_ignore_ascii_case(command),
            (Some((container, name)), Some(subcommand)) => {
                container.as_bytes().eq_ignore_ascii_case(command)
                    && name.as_bytes().eq_ignore_ascii_case(subcommand)
            }
            _ => false,
        };
        Absent::all().find(|absent| is_asked(absent.name))
    }
}

impl fmt::Display for Absent {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = self.name.to_ascii_uppercase().replace('|', " ");
        write!(formatter, "ERR {name}: Quorate {}", self.reason)
    }
}

/// What Quorate lacks, and the commands that would need it.
const ABSENT: &[(&str, &str)] = &[
    (
        "has no lists; it has strings, sets and hashes",
        "blmove blmpop blpop brpop brpoplpush lindex linsert llen lmove lmpop lpop lpos lpush \
         lpushx lrange lrem lset ltrim rpop rpoplpush rpush rpushx",
    ),
    (
        "has no sorted sets; it has strings, sets and hashes",
        "bzmpop bzpopmax bzpopmin zadd zcard zcount zdiff zdiffstore zincrby zinter zintercard \
         zinterstore zlexcount zmpop zmscore zpopmax zpopmin zrandmember zrange zrangebylex \
         zrangebyscore zrangestore zrank zrem zremrangebylex zremrangebyrank zremrangebyscore \
         zrevrange zrevrangebylex zrevrangebyscore zrevrank zscan zscore zunion zunionstore",
    ),
    (
        "has event streams (`quorate stream`), but not the stream commands of Redis",
        "xack xadd xautoclaim xclaim xdel xgroup xinfo xlen xpending xrange xread xreadgroup \
         xrevrange xsetid xtrim",
    ),
    (
        "has no geographic indexes; it has strings, sets and hashes",
        "geoadd geodist geohash geopos georadius georadius_ro georadiusbymember \
         georadiusbymember_ro geosearch geosearchstore",
    ),
    (
        "has no bitmaps; it has strings, sets and hashes",
        "bitcount bitfield bitfield_ro bitop bitpos getbit setbit",
    ),
    (
        "has no HyperLogLogs; it has strings, sets and hashes",
        "pfadd pfcount pfdebug pfmerge pfselftest",
    ),
    (
        "has no scripts and functions; use a transaction in a strong keyspace",
        "eval eval_ro evalsha evalsha_ro fcall fcall_ro function script",
    ),
    (
        "has no channels to subscribe to",
        "psubscribe publish pubsub punsubscribe spublish ssubscribe subscribe sunsubscribe \
         unsubscribe",
    ),
    (
        "replicates its data itself",
        "client|unblock failover psync replconf replicaof role slaveof sync",
    ),
    ("writes its data to disk itself", "bgrewriteaof bgsave config|rewrite lastsave save"),
    (
        "moves data and slots itself",
        "asking cluster|addslots cluster|addslotsrange cluster|bumpepoch \
         cluster|count-failure-reports cluster|delslots cluster|delslotsrange cluster|failover \
         cluster|flushslots cluster|forget cluster|links cluster|meet cluster|replicas \
         cluster|replicate cluster|reset cluster|saveconfig cluster|set-config-epoch \
         cluster|setslot cluster|slaves migrate restore-asking",
    ),
    (
        "has no caches in clients to keep current",
        "client|caching client|getredir client|tracking client|trackinginfo",
    ),
    ("cannot pause its clients", "client|pause client|unpause"),
    ("has no format for single values", "dump restore"),
    ("does not sort or compare values; do it in the client", "lcs sort sort_ro"),
    ("cannot move keys between databases", "move swapdb"),
    (
        "manages users, processes and diagnostics outside this protocol",
        "acl debug latency lolwut memory module monitor shutdown slowlog",
    ),
];
