//! Who calls, and which rights the caller has.
//!
//! A write checks the caller's right on the keys that the request names. The member then commits under its own name,
//! because the commit also has keys that clients need no right on, such as tombstones.

use super::Call;
use super::reply::{Failed, Replied};
use crate::consul::ConsulState;
use crate::etcd::auth::AuthService;
use base64::prelude::{BASE64_STANDARD, Engine};
use http::{HeaderMap, Method};
use quorate_consul::{Error, Query, quoted};
use quorate_host::View;
use quorate_member::audit;
use quorate_member::errors::not_applied;
use quorate_member::identity::PeerIdentity;
use quorate_member::known::Known;
use quorate_member::login::Login;
use quorate_member::service::Service;
use quorate_store::touch::Right;
use quorate_store::{Caller, Draft, KeyRange, User};
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tonic::{Code, Status};

/// What a request shows to prove who calls.
pub enum Credentials {
    /// A token of Quorate.
    Token(String),
    /// A user's name and password.
    Password(String, String),
    /// The user that the client's certificate names, if there is one.
    Certificate(Option<PeerIdentity>),
}

/// For each user, a digest of the last right password together with its stored hash. Clients send the password with
/// every request, and bcrypt is too slow for that.
#[derive(Default)]
pub struct Passwords(Mutex<BTreeMap<String, [u8; 32]>>);

impl Passwords {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, [u8; 32]>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Credentials {
    /// Finds the credentials. A token with a colon is a name and a password, because Consul's clients cannot renew a
    /// token.
    pub fn of(headers: &HeaderMap, query: &Query, certified: Option<PeerIdentity>) -> Credentials {
        let header = |name| str::from_utf8(headers.get(name)?.as_bytes()).ok();
        let scheme = |name: &str| {
            let (own, rest) = header("authorization")?.split_once(' ')?;
            own.eq_ignore_ascii_case(name).then_some(rest.trim())
        };
        let basic = || String::from_utf8(BASE64_STANDARD.decode(scheme("basic")?).ok()?).ok();
        let tokens = [header("x-consul-token"), scheme("bearer"), query.get("token")];
        let token = tokens.into_iter().flatten().find(|token| !token.is_empty());
        let Some(token) = token.map(str::to_owned).or_else(basic) else {
            return Credentials::Certificate(certified);
        };
        match token.split_once(':') {
            Some((name, password)) => Credentials::Password(name.into(), password.into()),
            None => Credentials::Token(token),
        }
    }

    /// Notes for the audit log which user tries a password.
    pub fn note(&self) {
        if let Credentials::Password(name, _) = self {
            audit::note_user(name.as_bytes());
        }
    }

    /// The caller; no user while authentication is off.
    pub async fn identify(&self, service: &Arc<Service>) -> Result<Known, Failed> {
        if !service.view().auth().enabled() {
            return Ok(Known::default());
        }
        let (token, name) = match self {
            Credentials::Token(token) => (Some(token.clone()), None),
            Credentials::Password(name, password) => {
                let login = check_password(service, name, password).await?;
                return Ok(Known::by_password(login, service.view().auth()));
            }
            Credentials::Certificate(user) => (None, user.clone().map(|user| user.common_name)),
        };
        Ok(service.identify_by(token.map(Into::into), name.map(Into::into)).await)
    }
}

async fn check_password(
    service: &Arc<Service>,
    name: &str,
    password: &str,
) -> Result<Login, Failed> {
    let digest = |login: &Login| -> Option<[u8; 32]> {
        Some(Sha256::new_with_prefix(login.password()?).chain_update(password).finalize().into())
    };
    let passwords = &ConsulState::of(service).passwords;
    if let Some(login) = Login::of(service.view().auth(), &name.to_owned().into())
        && digest(&login).is_some_and(|digest| passwords.lock().get(name) == Some(&digest))
    {
        return Ok(login);
    }
    let checked = AuthService(service.clone()).check_password(name, password.to_owned()).await;
    let (login, _) = checked.map_err(|status| match status.code() {
        Code::Unavailable | Code::DeadlineExceeded => not_applied(status).into(),
        _ => denied("the user name or the password is wrong"),
    })?;
    let (view, mut passwords) = (service.view(), passwords.lock());
    passwords.retain(|name, _| view.auth().user(name.as_bytes()).is_some());
    passwords.extend(digest(&login).map(|digest| (name.to_owned(), digest)));
    Ok(login)
}

fn denied(why: &str) -> Failed {
    Error::new(403, format!("Permission denied: {why}")).into()
}

fn refusal(known: &Known, status: &Status, range: &KeyRange, right: Right) -> Failed {
    let Some(user) = known.user().filter(|_| status.code() == Code::PermissionDenied) else {
        return unidentified();
    };
    let (user, key) = (String::from_utf8_lossy(user), String::from_utf8_lossy(&range.key));
    let verb = if right == Right::Read { "read" } else { "write" };
    let what = if range.is_single() { "key" } else { "prefix" };
    denied(&format!("the user {} may not {verb} the {what} {}", quoted(&user), quoted(&key)))
}

fn unidentified() -> Failed {
    denied("send USER:PASSWORD or a valid login token of Quorate as Consul's token")
}

/// Checks a right by the users of a view.
pub fn check(
    service: &Service,
    known: &Known,
    view: &View,
    range: &KeyRange,
    right: Right,
) -> Result<(), Failed> {
    let checked = match right {
        Right::Read if service.sees(known, view, range.into()) => Ok(()),
        Right::Read => service.may_read(known, view, range.into()),
        Right::Write => service.may_write(known, view, range.into()),
    };
    checked.map_err(|status| refusal(known, &status, range, right))
}

impl Call<'_> {
    /// Carries the request out. A blocking query ends with its caller's login. A write runs to its end, so that its
    /// outcome is known.
    pub(super) async fn while_logged_in(&self, method: &Method) -> Replied {
        let answer = std::pin::pin!(self.carry_out());
        let may_wait = method == Method::GET && self.query.has("index");
        let Some(login) = self.known.login().filter(|_| may_wait) else { return answer.await };
        tokio::select! {
            biased;
            _ = login.ended(&self.service.host) => Err(unidentified()),
            answer = answer => answer,
        }
    }

    /// Refuses a caller who is no user while authentication is on.
    pub(super) fn require_user(&self) -> Result<(), Failed> {
        self.service
            .may_enter(&self.known, &self.service.view(), 0)
            .map(drop)
            .map_err(|_| unidentified())
    }

    /// Checks the caller's rights by the newest users. Returns the name under which the member commits for the caller.
    pub(super) async fn authorize(&self, needs: &[(KeyRange, Right)]) -> Result<Caller, Failed> {
        for (range, right) in needs {
            audit::note_span(range.into(), *right);
            quorate_member::load::measure::note(0, &range.key, *right);
        }
        if !self.service.view().auth().enabled() {
            // The log refuses this caller if authentication was turned on meanwhile.
            return Ok(Caller::default());
        }
        let view = self.service.linearizable().await.map_err(not_applied)?;
        let allows =
            |(range, right): &(_, _)| check(self.service, &self.known, &view, range, *right);
        needs.iter().try_for_each(allows)?;
        Ok(self.service.host.myself())
    }

    /// Checks the right to write a range, and then runs and commits a change.
    pub(super) async fn write<T>(
        &self,
        range: KeyRange,
        change: impl FnMut(&mut Draft<'_>) -> Result<T, Error>,
    ) -> Result<T, Failed> {
        let caller = self.authorize(&[(range, Right::Write)]).await?;
        Ok(commit(self.service, &caller, change).await?.0)
    }
}

/// Runs and commits a change. Returns its result and its revision.
pub async fn commit<T>(
    service: &Service,
    caller: &Caller,
    mut change: impl FnMut(&mut Draft<'_>) -> Result<T, Error>,
) -> Result<(T, i64), Failed> {
    let checked = |draft: &mut Draft<'_>| {
        // The member may have learned only now that authentication is on, and a change without writes never reaches the
        // log.
        let is_unchecked = caller.user == User::Nobody && service.view().auth().enabled();
        if is_unchecked { Err(unidentified()) } else { Ok(change(draft)?) }
    };
    audit::without_notes(service.transact(caller, checked)).await
}
