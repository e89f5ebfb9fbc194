//! The commands, with their arguments read.

use bytes::Bytes;

use crate::table::{self, Query, Spec};
use crate::{
    Absent, CommandError, Deadline, Expiry, ExpiryCondition, Float, Protocol, ScanOptions,
    SetCondition, SetOperation,
};

/// A valid request.
///
/// Commands that differ in spelling alone share a variant: `DECRBY key 2` is `INCRBY key -2`.
#[derive(Clone, PartialEq, Debug)]
pub enum Command {
    /// `HELLO`: begins a connection, and chooses the version of the protocol.
    Hello {
        /// The version that the client asks for, or none to keep the present one.
        protocol: Option<Protocol>,
        /// A user and a password.
        auth: Option<(Bytes, Bytes)>,
        /// The name that the connection shall have.
        name: Option<Bytes>,
    },
    /// `AUTH`: authenticates a user, or the default user.
    Auth {
        /// The user, if one is named.
        user: Option<Bytes>,
        /// The password.
        password: Bytes,
    },
    /// `CLIENT`: questions and orders about connections.
    Client(ClientCommand),
    /// `PING`: answers `PONG`, or the given message.
    Ping(Option<Bytes>),
    /// `ECHO`: answers the given message.
    Echo(Bytes),
    /// `SELECT`: chooses the database of the connection by its number.
    Select(u32),
    /// `QUIT`: answers `OK` and closes the connection.
    Quit,
    /// `RESET`: brings the connection back to its first state, and answers `RESET`.
    Reset,
    /// `HELP` of a command with subcommands: see [`Spec::help`].
    Help(&'static Spec),
    /// A request that a web page has made a browser send. Close the connection without an answer.
    FromBrowser,

    /// `INFO`: describes the server, or the given sections.
    Info(Vec<Bytes>),
    /// `COMMAND`: asks about the commands; see [`Query::answer`].
    Describe(Query),
    /// `CONFIG`: reads or changes parameters.
    Config(ConfigCommand),
    /// `TIME`: answers seconds and microseconds since 1970 as two strings.
    Time,
    /// `NEXTID`, which Redis does not have: answers a unique id, or an array of so many.
    NextId(Option<u64>),
    /// `SESSION`, which Redis does not have: takes and answers a session token. These are its arguments.
    Session(Vec<Bytes>),
    /// `DBSIZE`: answers the number of keys.
    DbSize,
    /// `WAIT`: waits until replicas have the connection's writes, and answers how many have them.
    Wait {
        /// The number of replicas.
        replicas: i64,
        /// How long to wait, or 0 for ever.
        timeout_ms: u64,
    },

    /// `DEL`: removes keys, and answers how many existed.
    Del(Vec<Bytes>),
    /// `UNLINK`: like `DEL`, with the memory freed later.
    Unlink(Vec<Bytes>),
    /// `EXISTS`: answers how many of the keys exist. A repeated key counts again.
    Exists(Vec<Bytes>),
    /// `TOUCH`: answers how many of the keys exist, and marks them as used.
    Touch(Vec<Bytes>),
    /// `TYPE`: answers the type of a value as a simple string, or `none`.
    Type(Bytes),
    /// `EXPIRE`, `PEXPIRE`, `EXPIREAT` and `PEXPIREAT`: answers 1 if the expiry time was set.
    Expire {
        /// The key.
        key: Bytes,
        /// When the key expires. A key with a deadline in the past is removed.
        deadline: Deadline,
        /// Compares the present expiry time with the new one.
        condition: ExpiryCondition,
    },
    /// `TTL`, `PTTL`, `EXPIRETIME` and `PEXPIRETIME`: answers -2 without the key, -1 without an expiry.
    Ttl {
        /// The key.
        key: Bytes,
        /// Answer the time since 1970, not the time left.
        absolute: bool,
        /// Answer milliseconds, not seconds.
        milliseconds: bool,
    },
    /// `PERSIST`: removes the expiry time, and answers 1 if there was one.
    Persist(Bytes),
    /// `SCAN`: answers the next cursor and some keys.
    Scan(ScanOptions),
    /// `KEYS`: answers all keys that match a pattern.
    Keys(Bytes),
    /// `RANDOMKEY`: answers some key.
    RandomKey,
    /// `RENAME` and `RENAMENX`.
    Rename {
        /// The present name.
        from: Bytes,
        /// The new name.
        to: Bytes,
        /// `RENAMENX`: rename only if the new name is free, and answer 1 or 0 instead of `OK`.
        if_absent: bool,
    },
    /// `COPY`: answers 1 if the value was copied.
    Copy {
        /// The key to copy.
        from: Bytes,
        /// The new key.
        to: Bytes,
        /// The database of the new key, if it is not the connection's own.
        database: Option<u32>,
        /// Replace a value that is there.
        replace: bool,
    },
    /// `FLUSHDB`: removes all keys of the database.
    FlushDb,
    /// `FLUSHALL`: removes all keys of all databases.
    FlushAll,
    /// `OBJECT`: questions about how a value is kept.
    Object(ObjectCommand, Bytes),

    /// `GET`.
    Get(Bytes),
    /// `SET`, `SETEX`, `PSETEX` and `GETSET`.
    Set {
        /// The key.
        key: Bytes,
        /// The new value.
        value: Bytes,
        /// The new expiry time.
        expiry: Expiry,
        /// When to set the value.
        condition: SetCondition,
        /// Answer the old value, which has to be a string, instead of `OK`.
        get: bool,
    },
    /// `SETNX`: like `SET` with `NX`, but the answer is 1 or 0.
    SetNx(Bytes, Bytes),
    /// `GETDEL`: answers a value and removes its key.
    GetDel(Bytes),
    /// `GETEX`: answers a value and changes its expiry time.
    GetEx(Bytes, Expiry),
    /// `MGET`: answers the values of keys, and null for what is no string.
    MGet(Vec<Bytes>),
    /// `MSET`: sets keys to values.
    MSet(Vec<(Bytes, Bytes)>),
    /// `MSETNX`: sets all keys or, if one of them exists, none; answers 1 or 0.
    MSetNx(Vec<(Bytes, Bytes)>),
    /// `APPEND`: extends a string, and answers its length.
    Append(Bytes, Bytes),
    /// `STRLEN`: answers the length of a string.
    StrLen(Bytes),
    /// `GETRANGE` and `SUBSTR`: answers the bytes from `start` to `end`, both included.
    GetRange {
        /// The key.
        key: Bytes,
        /// The first byte; -1 is the last one of the string.
        start: i64,
        /// The last byte, counted in the same way.
        end: i64,
    },
    /// `SETRANGE`: overwrites a part of a string, and answers its length.
    SetRange {
        /// The key.
        key: Bytes,
        /// The first byte to overwrite. Zeros fill a gap before it.
        offset: u64,
        /// The new bytes.
        value: Bytes,
    },
    /// `INCR`, `DECR`, `INCRBY` and `DECRBY`: adds to an integer, and answers the sum.
    IncrBy(Bytes, i64),
    /// `INCRBYFLOAT`: adds to a decimal number, and answers the sum.
    IncrByFloat(Bytes, Float),

    /// `SADD`: answers how many members were new.
    SAdd(Bytes, Vec<Bytes>),
    /// `SREM`: answers how many members were removed.
    SRem(Bytes, Vec<Bytes>),
    /// `SMEMBERS`: answers all members as a set.
    SMembers(Bytes),
    /// `SISMEMBER`: answers 1 or 0.
    SIsMember(Bytes, Bytes),
    /// `SMISMEMBER`: answers 1 or 0 for each member.
    SMIsMember(Bytes, Vec<Bytes>),
    /// `SCARD`: answers the number of members.
    SCard(Bytes),
    /// `SPOP`: removes random members, and answers them as a set, or one member without a count.
    SPop(Bytes, Option<u64>),
    /// `SRANDMEMBER`: answers an array of random members, or one member without a count. A negative
    /// count allows repetitions.
    SRandMember(Bytes, Option<i64>),
    /// `SMOVE`: answers 1 if the member was moved.
    SMove {
        /// The set that has the member.
        from: Bytes,
        /// The set that gets it.
        to: Bytes,
        /// The member.
        member: Bytes,
    },
    /// `SINTER`, `SUNION` and `SDIFF`: answers the result as a set.
    SCombine(SetOperation, Vec<Bytes>),
    /// `SINTERSTORE`, `SUNIONSTORE` and `SDIFFSTORE`: answers the size of the result.
    SCombineStore {
        /// How to combine the sets.
        operation: SetOperation,
        /// The key that gets the result, whatever it held. An empty result removes it.
        to: Bytes,
        /// The keys of the sets.
        keys: Vec<Bytes>,
    },
    /// `SINTERCARD`: answers the size of an intersection.
    SInterCard {
        /// The keys of the sets.
        keys: Vec<Bytes>,
        /// Stop counting here, unless it is 0.
        limit: u64,
    },
    /// `SSCAN`: answers the next cursor and some members.
    SScan(Bytes, ScanOptions),

    /// `HSET`: answers how many fields were new.
    HSet(Bytes, Vec<(Bytes, Bytes)>),
    /// `HMSET`: like `HSET`, but the answer is `OK`.
    HMSet(Bytes, Vec<(Bytes, Bytes)>),
    /// `HSETNX`: sets a field that does not exist, and answers 1 or 0.
    HSetNx {
        /// The key.
        key: Bytes,
        /// The field.
        field: Bytes,
        /// The value.
        value: Bytes,
    },
    /// `HGET`: answers the value of a field.
    HGet(Bytes, Bytes),
    /// `HMGET`: answers the values of fields.
    HMGet(Bytes, Vec<Bytes>),
    /// `HGETALL`: answers a map of all fields.
    HGetAll(Bytes),
    /// `HDEL`: answers how many fields were removed.
    HDel(Bytes, Vec<Bytes>),
    /// `HEXISTS`: answers 1 or 0.
    HExists(Bytes, Bytes),
    /// `HKEYS`: answers all fields.
    HKeys(Bytes),
    /// `HVALS`: answers all values.
    HVals(Bytes),
    /// `HLEN`: answers the number of fields.
    HLen(Bytes),
    /// `HSTRLEN`: answers the length of a field's value.
    HStrLen(Bytes, Bytes),
    /// `HINCRBY`: adds to the integer in a field, and answers the sum.
    HIncrBy(Bytes, Bytes, i64),
    /// `HINCRBYFLOAT`: adds to the decimal number in a field, and answers the sum.
    HIncrByFloat(Bytes, Bytes, Float),
    /// `HRANDFIELD`: answers random fields, with repetitions if the count is negative.
    HRandField {
        /// The key.
        key: Bytes,
        /// How many. Without a count, the answer is one field and no array.
        count: Option<i64>,
        /// Answer the values too. RESP3 has an array of pairs, RESP2 a flat one.
        with_values: bool,
    },
    /// `HSCAN`: answers the next cursor and some fields with their values.
    HScan(Bytes, ScanOptions),

    /// `MULTI`: begins a transaction. The commands that follow are queued.
    Multi,
    /// `EXEC`: runs the queued commands.
    Exec,
    /// `DISCARD`: forgets the queued commands.
    Discard,
    /// `WATCH`: lets `EXEC` do nothing if one of the keys changes before.
    Watch(Vec<Bytes>),
    /// `UNWATCH`: forgets all watched keys.
    Unwatch,

    /// `CLUSTER`: questions about the nodes and their slots.
    Cluster(ClusterCommand),
    /// `READONLY`: the connection accepts reads from a replica.
    ReadOnly,
    /// `READWRITE`: ends `READONLY`.
    ReadWrite,

    /// A command of Redis that Quorate does not have. Answer its text as an error.
    Absent(Absent),
}

impl Command {
    /// Reads the arguments of a request, of which the first is the name of the command.
    ///
    /// # Errors
    ///
    /// The command is unknown, or its arguments are wrong.
    pub fn parse(arguments: &[Bytes]) -> Result<Command, CommandError> {
        table::parse(arguments)
    }
}

/// A subcommand of `CLIENT`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ClientCommand {
    /// Answers the number of the connection.
    Id,
    /// Answers the name of the connection, or null.
    GetName,
    /// Names the connection. An empty name removes it.
    SetName(Bytes),
    /// Records the name of the client's library.
    SetLibraryName(Bytes),
    /// Records the version of the client's library.
    SetLibraryVersion(Bytes),
    /// Describes the connection.
    Info,
    /// Describes all connections that a filter selects.
    List(ClientFilter),
    /// Closes the connections that a filter selects, and answers how many.
    Kill {
        /// Which connections.
        filter: ClientFilter,
        /// Spare the connection that asks.
        skip_me: bool,
    },
    /// Closes the connection from an address, and answers `OK` or an error.
    KillAddress(Bytes),
    /// Chooses which requests are answered.
    Reply(ReplyMode),
    /// Keeps the connection open when memory is short, or no longer.
    NoEvict(bool),
    /// Lets the connection read keys without marking them as used, or no longer.
    NoTouch(bool),
}

/// Selects connections. What is absent selects all.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ClientFilter {
    /// Connections with these numbers; all if there is none.
    pub ids: Vec<i64>,
    /// Connections of this kind.
    pub kind: Option<ClientKind>,
    /// The connection from this address.
    pub address: Option<Bytes>,
    /// Connections to this address of the server.
    pub local_address: Option<Bytes>,
    /// Connections of this user.
    pub user: Option<Bytes>,
}

/// The kind of a connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ClientKind {
    /// An ordinary client.
    Normal,
    /// A client that has subscribed to channels.
    PubSub,
    /// The connection to a master.
    Master,
    /// The connection from a replica.
    Replica,
}

/// Which requests of a connection are answered.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ReplyMode {
    /// All. This request is answered with `OK`.
    On,
    /// None, and this one neither.
    Off,
    /// All but this one and the next.
    Skip,
}

/// A subcommand of `CONFIG`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ConfigCommand {
    /// Answers a map of the parameters that match one of the patterns.
    Get(Vec<Bytes>),
    /// Sets parameters to values.
    Set(Vec<(Bytes, Bytes)>),
    /// Sets the counters of `INFO` to zero.
    ResetStat,
}

/// A subcommand of `OBJECT` about a key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ObjectCommand {
    /// Answers how the value is kept in memory, such as `embstr`.
    Encoding,
    /// Answers how often the value is referenced.
    RefCount,
    /// Answers how many seconds the value has been idle.
    IdleTime,
    /// Answers how often the value is used.
    Freq,
}

/// A subcommand of `CLUSTER`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ClusterCommand {
    /// Answers ranges of slots with their nodes.
    Slots,
    /// Answers the shards, with their slots and nodes.
    Shards,
    /// Answers a line for each node.
    Nodes,
    /// Answers the state of the cluster.
    Info,
    /// Answers the name of the node.
    MyId,
    /// Answers the slot of a key: see [`slot`](crate::slot::slot).
    KeySlot(Bytes),
    /// Answers the number of keys in a slot.
    CountKeysInSlot(u16),
    /// Answers some keys of a slot, at most as many as the second number.
    GetKeysInSlot(u16, u64),
}
