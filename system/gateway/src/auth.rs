//! Checks the bearer token of a caller.

use crate::basics::{lock, now};
use crate::failure::Failure;
use crate::jwt::Keys;
use http::{HeaderMap, HeaderValue, header};
use quorate_client::etcd::etcdserverpb::AuthStatusRequest;
use quorate_client::{Client, Code, Credentials, Options};
use quorate_routes::{Auth, Instant, Route, headers};
use quorate_tls::{Reloading, TlsError};
use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::Mutex;
use std::time::Duration;
use tokio::sync::Semaphore;

/// How long a login token counts as valid after the cluster has said so.
const REMEMBERED: Duration = Duration::from_secs(5);
/// The most tokens that are remembered.
const MOST_TOKENS: usize = 10_000;
/// The time for the answer of the cluster, with the wait for a turn.
const PATIENCE: Duration = Duration::from_secs(3);

pub struct Callers {
    client: Client,
    keys: Option<Reloading<Keys>>,
    /// When each token was last accepted for a route.
    accepted: Mutex<HashMap<(String, String), Instant>>,
    /// Limits the questions to the cluster, which anybody can cause.
    questions: Semaphore,
}

fn refused(why: &str) -> Failure {
    Failure::new(401, "auth-refused", why)
}

fn unavailable(why: &str) -> Failure {
    Failure::new(503, "auth-unavailable", format!("the token cannot be checked: {why}"))
}

impl Callers {
    pub fn new(client: Client, jwt_keys: Option<PathBuf>) -> Result<Callers, String> {
        let keys = jwt_keys.map(|path| {
            Reloading::new(vec![path.clone()], move || {
                let file = std::fs::read(&path).map_err(|error| error.to_string());
                let keys = file.and_then(|file| Keys::parse(&file));
                keys.map_err(|why| TlsError::File { path: path.clone(), why })
            })
        });
        let keys = keys.transpose().map_err(|error| format!("--jwt-keys {error}"))?;
        Ok(Callers { client, keys, accepted: Mutex::default(), questions: Semaphore::new(16) })
    }

    /// Refuses a caller that the route does not admit. Names the subject of a JSON Web Token in a field.
    pub async fn check(&self, route: &Route, fields: &mut HeaderMap) -> Result<(), Failure> {
        let token =
            fields.get(header::AUTHORIZATION).and_then(|it| it.to_str().ok()?.split_once(' '));
        let token =
            token.filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer")).map(|it| it.1.trim());
        let token = token.filter(|token| !token.is_empty()).map(str::to_owned);
        let token = token
            .ok_or_else(|| refused("the route needs the header Authorization: Bearer TOKEN"))?;
        fields.remove(headers::USER);
        if route.auth == Some(Auth::Token) {
            let checked = tokio::time::timeout(PATIENCE, self.check_login(token, route)).await;
            return checked.map_err(|_| unavailable("the cluster does not answer"))?;
        }
        let keys =
            self.keys.as_ref().ok_or_else(|| unavailable("the gateway has no --jwt-keys"))?;
        let subject = keys.get().verify(&token, route, quorate_env::time_of_day().as_secs_f64());
        let subject = subject.map_err(|why| refused(&format!("the token {why}")))?;
        let subject = HeaderValue::from_bytes(subject.as_bytes()).ok().filter(|it| !it.is_empty());
        fields.extend(subject.map(|subject| (headers::USER, subject)));
        Ok(())
    }

    /// A login is admitted if it may read the key `routes/NAME`.
    async fn check_login(&self, token: String, route: &Route) -> Result<(), Failure> {
        let (key, asked) = ((route.name.clone(), token), now());
        let is_known =
            || lock(&self.accepted).get(&key).is_some_and(|at| now().since(*at) < REMEMBERED);
        if is_known() {
            return Ok(());
        }
        let _turn = self.questions.acquire().await;
        if is_known() {
            return Ok(());
        }
        let credentials = Some(Credentials::Token(key.1.clone()));
        let ask = async {
            let caller = Client::new(Options { credentials, ..self.client.options().clone() })?;
            caller.kv().get(format!("routes/{}", route.name)).await?;
            // Without authentication, the cluster takes any token.
            caller.auth_status(AuthStatusRequest {}).await
        };
        match ask.await.map(|status| status.enabled).map_err(|error| error.code()) {
            Ok(true) => {
                let mut accepted = lock(&self.accepted);
                if accepted.len() >= MOST_TOKENS {
                    accepted.clear();
                }
                accepted.insert(key, asked);
                Ok(())
            }
            Ok(false) => Err(unavailable("the cluster has authentication off")),
            Err(Some(Code::PermissionDenied)) => {
                let why = format!("the user may not read the key routes/{}", route.name);
                Err(Failure::new(403, "auth-refused", why))
            }
            Err(Some(Code::Unauthenticated | Code::InvalidArgument)) => {
                Err(refused("the token is not valid"))
            }
            Err(_) => Err(unavailable("the cluster does not answer")),
        }
    }
}
