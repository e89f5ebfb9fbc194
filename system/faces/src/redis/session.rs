//! What belongs to one connection, and the commands about it.

use super::Redis;
use super::clients::Client;
use super::databases::{Database, Databases, Open};
use super::plan::Plan;
use super::rights::{self, Rights};
use super::strong::Strong;
use super::{server, token, walk};
use bytes::{Bytes, BytesMut};
use quorate_causal::Access;
use quorate_host::SharedSession;
use quorate_member::keyspace::Keyspaces as Handles;
use quorate_member::load::measure;
use quorate_member::login::Login;
use quorate_member::service::Service;
use quorate_resp::errors::{
    DISCARD_WITHOUT_MULTI, EXEC_WITHOUT_MULTI, HELLO_WITHOUT_AUTH, NOT_AUTHENTICATED,
};
use quorate_resp::{Command, Protocol, Reply};
use quorate_store::touch::Right;
use quorate_store::{Auth, DEFAULT_KEYSPACE, Keyspaces, MAX_KEY_BYTES};
use quorate_wire::native::v1::{
    RedisCommand, RedisExecuteRequest, RedisExecuteResponse, RedisWatch,
};
use std::sync::Arc;
use tokio::task::JoinSet;

/// The error for a key on which the user has no right.
pub const NO_RIGHT: &str =
    "NOPERM this user has no permissions to access one of the keys used as arguments";

/// The state of a connection.
pub struct Session {
    redis: Arc<Redis>,
    handles: Arc<Handles>,
    client: Arc<Client>,
    protocol: Protocol,
    database: u32,
    /// The keyspace of the database, once it was used.
    open: Option<Database>,
    /// Requests to that keyspace that its counter lacks. All threads share the counter, so a pipeline adds to it once.
    uncounted: u64,
    /// The catalogue in which it was found.
    keyspaces: Arc<Keyspaces>,
    users: Arc<Auth>,
    login: Option<Login>,
    /// The task that closes the connection when the login ends.
    closer: JoinSet<()>,
    /// The rights of the user. `None` while access control is off.
    rights: Option<Rights>,
    /// Why this member cannot judge the rights.
    unsure: Option<String>,
    is_closing: bool,
    /// What the connection has read and written, in all databases.
    seen: SharedSession,
}

impl Session {
    /// A new connection.
    pub fn new(redis: Arc<Redis>, handles: Arc<Handles>, client: Arc<Client>) -> Session {
        let catalogue = redis.service.host.catalogue();
        Session {
            seen: token::new_session(&redis.service),
            redis,
            handles,
            client,
            protocol: Protocol::Resp2,
            database: 0,
            open: None,
            uncounted: 0,
            keyspaces: catalogue.keyspaces().clone(),
            users: catalogue.auth().clone(),
            login: None,
            closer: JoinSet::new(),
            rights: None,
            unsure: None,
            is_closing: false,
        }
    }

    /// The state that the services of the member share.
    pub fn service(&self) -> &Service {
        &self.redis.service
    }

    /// The user, while access control is on.
    pub fn user(&self) -> Option<&Bytes> {
        self.login.as_ref().filter(|_| self.rights.is_some()).map(Login::user)
    }

    /// Whether the client may manage the member.
    pub fn is_root(&self) -> bool {
        self.is_authenticated() && self.rights.as_ref().is_none_or(Rights::is_root)
    }

    /// The name of the keyspace of the database.
    pub fn keyspace_name(&self) -> Option<&str> {
        self.redis.databases.name(self.database)
    }

    /// The keyspaces by database number.
    pub fn databases(&self) -> &Databases {
        &self.redis.databases
    }

    /// The version of the protocol.
    pub fn protocol(&self) -> Protocol {
        self.protocol
    }

    /// True when the connection ends after its replies.
    pub fn is_closing(&self) -> bool {
        self.is_closing
    }

    /// Ends the connection after its replies.
    pub fn close(&mut self) {
        self.is_closing = true;
    }

    /// Takes over the newest keyspaces, users and roles. Call it before the commands that have arrived together.
    pub async fn refresh(&mut self) {
        let service = &self.redis.service;
        self.unsure =
            service.confirm_users().await.err().map(|why| format!("TRYAGAIN {}", why.message()));
        let catalogue = service.host.catalogue();
        if !Arc::ptr_eq(&self.keyspaces, catalogue.keyspaces())
            || !Arc::ptr_eq(&self.users, catalogue.auth())
        {
            self.judge();
        }
    }

    /// Finds the rights of the login by the newest keyspaces, users and roles.
    fn judge(&mut self) {
        let catalogue = self.redis.service.host.catalogue();
        if !Arc::ptr_eq(&self.keyspaces, catalogue.keyspaces()) {
            (self.open, self.keyspaces) = (None, catalogue.keyspaces().clone());
        }
        self.users = catalogue.auth().clone();
        if self.login.take_if(|login| login.check(&self.users).is_err()).is_some() {
            self.close();
        }
        let login = self.login.as_ref().filter(|_| self.users.enabled());
        self.rights = login.map(|login| Rights::new(self.users.clone(), login.user().clone()));
        if self.is_hidden(self.database) {
            self.open = None;
        }
    }

    /// Replaces the login. The connection ends with the new one, also while it is idle or waits.
    fn set_login(&mut self, login: Option<Login>) {
        self.closer = JoinSet::new();
        if let Some(login) = login.clone() {
            let (host, client) = (self.redis.service.host.clone(), self.client.clone());
            quorate_env::spawn_in(&mut self.closer, async move {
                login.ended(&host).await;
                client.killed.notify_one();
            });
        }
        self.client.about().user = login.as_ref().map(|login| login.user().clone());
        self.login = login;
        self.judge();
    }

    /// True if the user has no permission in the keyspace of a database. Such a user learns nothing of it, and uses up none of its limits.
    fn is_hidden(&self, number: u32) -> bool {
        let name = self.redis.databases.name(number).filter(|name| *name != DEFAULT_KEYSPACE);
        let id = |name| self.keyspaces.find(name).map(|keyspace| keyspace.id);
        self.rights.as_ref().zip(name).is_some_and(|(rights, name)| !rights.may_enter(id(name)))
    }

    /// True if the client may send commands.
    pub fn is_authenticated(&self) -> bool {
        self.unsure.is_none() && (!self.users.enabled() || self.rights.is_some())
    }

    /// Refuses commands of clients that must authenticate first.
    ///
    /// # Errors
    /// The reply.
    pub fn check_authentication(&self, command: &Command) -> Result<(), &str> {
        let needs_none = match command {
            Command::Hello { auth, .. } => auth.is_some(),
            Command::Auth { .. } | Command::Quit | Command::Reset | Command::FromBrowser => true,
            _other => false,
        };
        match &self.unsure {
            _ if needs_none || self.is_authenticated() => Ok(()),
            Some(why) => Err(why.as_str()),
            None if matches!(command, Command::Hello { .. }) => Err(HELLO_WITHOUT_AUTH),
            None => Err(NOT_AUTHENTICATED),
        }
    }

    /// The keyspace of the database.
    ///
    /// # Errors
    /// A reply that says why there is none here.
    pub fn open(&mut self) -> Result<Database, String> {
        if let Some(open) = &self.open {
            return Ok(open.clone());
        }
        let open = self.open_database(self.database)?;
        self.service().host.enter(&self.seen, open.id()).map_err(|why| format!("ERR {why}"))?;
        Ok(self.open.insert(open).clone())
    }

    /// The keyspace of any database.
    ///
    /// # Errors
    /// A reply that says why there is none here.
    pub fn open_database(&self, number: u32) -> Result<Database, String> {
        if self.is_hidden(number) {
            return Err(NO_RIGHT.to_owned());
        }
        self.redis.databases.open(&self.handles, &self.keyspaces, number, &self.seen)
    }

    /// Counts a request to the eventual keyspace of the database.
    ///
    /// # Errors
    /// A reply: the keyspace takes no more requests at the moment.
    pub fn admit(&mut self, open: &Open) -> Result<(), String> {
        if open.keyspace.settings.max_requests == 0 {
            self.uncounted += 1;
            return Ok(());
        }
        let admitted = open.usage.admit(&open.keyspace);
        admitted.map_err(|why| format!("ERR {}", why.message().trim_start_matches("quorate: ")))
    }

    /// Adds the admitted requests to the counter of the keyspace.
    pub fn publish_count(&mut self) {
        if let Some(Database::Eventual(open)) = &self.open {
            open.usage.requests.add(std::mem::take(&mut self.uncounted));
        }
    }

    /// Runs commands as one transaction of a strong keyspace.
    ///
    /// # Errors
    /// The reply.
    pub async fn execute(
        &self,
        strong: &Strong,
        commands: Vec<RedisCommand>,
        watches: Vec<RedisWatch>,
    ) -> Result<RedisExecuteResponse, String> {
        let (resp3, database) = (self.protocol == Protocol::Resp3, self.database);
        let request =
            RedisExecuteRequest { commands, watches, resp3, database, ..Default::default() };
        let login = self.login.as_ref().filter(|_| self.rights.is_some());
        // The future is large, and would slow down the commands of eventual keyspaces.
        let response = Box::pin(strong.execute(login, request)).await?;
        for access in [Access::Read, Access::Write] {
            self.seen.observe_revision(access, strong.id(), response.revision);
        }
        Ok(response)
    }

    /// Runs one command in a strong keyspace.
    ///
    /// # Errors
    /// The reply.
    pub async fn execute_one(
        &self,
        strong: &Strong,
        arguments: Vec<Bytes>,
    ) -> Result<RedisExecuteResponse, String> {
        self.execute(strong, vec![RedisCommand { arguments }], Vec::new()).await
    }

    /// Deletes the keys of all databases, one database after the other.
    ///
    /// # Errors
    /// The reply.
    pub async fn flush_all(&self) -> Result<(), String> {
        let all = self.all_databases().collect::<Result<Vec<_>, _>>()?;
        all.iter().try_for_each(|(_, database)| self.check_flush(database.id()))?;
        for (_, database) in all {
            match database {
                Database::Eventual(open) => {
                    open.replica.clear().await.map_err(|failure| super::told(&failure))?;
                }
                Database::Strong(strong) => {
                    self.execute_one(&strong, vec!["FLUSHDB".into()]).await?;
                }
            }
        }
        Ok(())
    }

    /// Checks the keys of a command.
    ///
    /// # Errors
    /// A reply: a key is too long, or the user has no right on it.
    pub fn check_keys(&self, keyspace: u64, plan: &Plan) -> Result<(), String> {
        if let Plan::Walk(walk::Walk::Flush { .. }) = plan {
            return self.check_flush(keyspace);
        }
        plan.touches(&mut |key, right| self.check_key(keyspace, key, right))
    }

    /// Checks that the client may delete all keys of a keyspace.
    ///
    /// # Errors
    /// A reply: the user has no right on some of them.
    pub fn check_flush(&self, keyspace: u64) -> Result<(), String> {
        let is_allowed = self.rights.as_ref().is_none_or(|rights| rights.may_write_all(keyspace));
        if is_allowed { Ok(()) } else { Err(NO_RIGHT.to_owned()) }
    }

    /// Checks one key.
    ///
    /// # Errors
    /// A reply: the key is too long, or the user has no right on it.
    pub fn check_key(&self, keyspace: u64, key: &Bytes, right: Right) -> Result<(), String> {
        if key.len() > MAX_KEY_BYTES {
            let length = key.len();
            return Err(format!(
                "ERR the key has {length} bytes: at most {MAX_KEY_BYTES} are possible"
            ));
        }
        let is_allowed = self.rights.as_ref().is_none_or(|rights| rights.has(keyspace, key, right));
        is_allowed.then(|| measure::note(keyspace, key, right)).ok_or_else(|| NO_RIGHT.to_owned())
    }

    /// Whether the client may know that a key exists.
    pub fn sees(&self, keyspace: u64, key: &Bytes) -> bool {
        self.rights.as_ref().is_none_or(|rights| rights.has(keyspace, key, Right::Read))
    }

    /// The keyspaces of all databases, or why this member cannot serve them.
    pub fn all_databases(&self) -> impl Iterator<Item = Result<(u32, Database), String>> {
        let numbers = self.redis.databases.numbers();
        numbers.map(move |number| Ok((number, self.open_database(number)?)))
    }

    /// Answers a command about the connection or the server.
    pub async fn answer(&mut self, command: Command, output: &mut BytesMut) {
        // The command may choose another database.
        self.publish_count();
        let mut reply = Reply::new(output, self.protocol);
        match command {
            Command::Hello { protocol, auth, name } => {
                return self.hello(protocol, auth, name, output).await;
            }
            Command::Auth { user, password } => {
                let user = user.unwrap_or(Bytes::from_static(rights::DEFAULT_USER));
                match self.log_in(user, &password).await {
                    Ok(()) => reply.ok(),
                    Err(why) => reply.error(why),
                }
            }
            Command::Ping(None) => reply.simple("PONG"),
            Command::Ping(Some(text)) | Command::Echo(text) => reply.bulk(text),
            Command::Select(number) => match self.open_database(number) {
                Err(why) if !self.is_hidden(number) => reply.error(why),
                // Clients choose their database when they connect, also those that need no key.
                _ => {
                    self.publish_count();
                    // The first command about keys opens the database, and checks the session there.
                    (self.database, self.open) = (number, None);
                    self.client.about().database = number;
                    reply.ok();
                }
            },
            Command::Quit => {
                self.is_closing = true;
                reply.ok();
            }
            Command::FromBrowser => self.is_closing = true,
            Command::Reset => {
                (self.protocol, self.database, self.open) = (Protocol::Resp2, 0, None);
                self.seen = token::new_session(self.service());
                self.set_login(None);
                *self.client.about() = super::clients::About::default();
                Reply::new(output, self.protocol).simple("RESET");
            }
            Command::Client(command) => {
                let (clients, is_root) = (&self.redis.clients, self.is_root());
                self.is_closing |= clients.answer(&self.client, is_root, command, &mut reply);
            }
            Command::Info(sections) => {
                let keys = self.count_keys(&sections).await;
                reply.verbatim(&server::info(&self.redis, &sections, &keys));
            }
            Command::Describe(query) => query.answer(&mut reply),
            Command::Help(spec) => spec.help(&mut reply),
            Command::Config(command) => server::config(&self.redis, command, &mut reply),
            Command::Cluster(command) => {
                server::cluster(&self.redis, &self.client, &command, &mut reply);
            }
            Command::ReadOnly | Command::ReadWrite | Command::Unwatch => reply.ok(),
            Command::Time => server::time(&mut reply),
            Command::NextId(count) => server::next_ids(self.service(), count, &mut reply).await,
            Command::Session(arguments) => self.continue_session(&arguments, &mut reply).await,
            Command::Wait { .. } => match self.open() {
                // Replicas beyond the write quorum may have the writes, too. Nobody asks them.
                Ok(database) => reply.integer(database.write_quorum() as i64 - 1),
                Err(why) => reply.error(why),
            },
            Command::Exec => reply.error(EXEC_WITHOUT_MULTI),
            Command::Discard => reply.error(DISCARD_WITHOUT_MULTI),
            Command::Absent(absent) => reply.error(absent.to_string()),
            other => reply.error(format!("ERR Quorate cannot carry out {other:?}")),
        }
    }

    async fn continue_session(&mut self, arguments: &[Bytes], reply: &mut Reply<'_>) {
        match token::continued(self.service(), &self.seen, arguments).await {
            Ok(seen) => {
                reply.bulk(quorate_member::session::token(self.service(), &seen));
                (self.seen, self.open) = (seen, None);
            }
            Err(why) => reply.error(why),
        }
    }

    async fn hello(
        &mut self,
        protocol: Option<Protocol>,
        auth: Option<(Bytes, Bytes)>,
        name: Option<Bytes>,
        output: &mut BytesMut,
    ) {
        if let Some((user, password)) = auth
            && let Err(why) = self.log_in(user, &password).await
        {
            return Reply::new(output, self.protocol).error(why);
        }
        self.protocol = protocol.unwrap_or(self.protocol);
        {
            let mut about = self.client.about();
            about.protocol = self.protocol;
            if let Some(name) = name {
                about.name = Bytes::copy_from_slice(&name);
            }
        }
        server::hello(&self.client, self.protocol, &mut Reply::new(output, self.protocol));
    }

    async fn log_in(&mut self, user: Bytes, password: &Bytes) -> Result<(), String> {
        let login = rights::log_in(&self.redis.service, &user, password).await?;
        self.set_login(Some(login));
        Ok(())
    }

    async fn count_keys(&self, sections: &[Bytes]) -> Vec<(u32, i64)> {
        let mut counts = Vec::new();
        if server::asks_for_keys(sections) {
            for (number, database) in self.all_databases().flatten() {
                let count = match &database {
                    Database::Eventual(open) => {
                        // Monitors ask often, so one replica is enough.
                        let replica =
                            self.service().host.eventual(quorate_host::GroupId(database.id()));
                        let replica =
                            replica.map(|it| if open.is_serial { it.serial() } else { it });
                        let Some(replica) = replica else { continue };
                        walk::count(&replica, &|key| self.sees(database.id(), key)).await.ok()
                    }
                    Database::Strong(strong) => self.count_strong_keys(strong).await,
                };
                counts.extend(count.map(|count| (number, count)));
            }
        }
        counts
    }

    async fn count_strong_keys(&self, strong: &Strong) -> Option<i64> {
        let reply = self.execute_one(strong, vec!["DBSIZE".into()]).await.ok()?.replies.pop()?;
        str::from_utf8(&reply).ok()?.strip_prefix(':')?.trim_end().parse().ok()
    }
}
