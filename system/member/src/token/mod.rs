//! Authentication tokens, which a caller sends instead of its password.
//!
//! - *Simple* tokens are random words in a table on every member, see [`quorate_host::Tokens`]. They expire when they
//!   are not used.
//! - *JSON Web Tokens* ([`jwt`]) are signed and contain the user, its login, the auth revision and the time at which they expire.
//!   No member stores them. Every change of users or roles makes them invalid.

mod der;
mod jwt;

pub use jwt::{JwtError, JwtKeys};

use crate::login::Login;
use bytes::Bytes;
use quorate_host::Tokens;
use quorate_store::Auth;
use std::time::Duration;
use tonic::Status;

/// The letters of a simple token's random part. 16 of 52 letters give more than 91 bits.
const LETTERS: &[u8; 52] = b"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
const PREFIX: usize = 16;

/// The kind of tokens that a member issues and accepts.
#[derive(Clone, Debug)]
pub enum TokenKind {
    /// Random words.
    Simple,
    /// Signed claims.
    Jwt(std::sync::Arc<JwtKeys>),
}

impl PartialEq for TokenKind {
    fn eq(&self, other: &TokenKind) -> bool {
        match (self, other) {
            (TokenKind::Simple, TokenKind::Simple) => true,
            (TokenKind::Jwt(mine), TokenKind::Jwt(other)) => std::sync::Arc::ptr_eq(mine, other),
            (TokenKind::Simple | TokenKind::Jwt(_), _) => false,
        }
    }
}

impl Eq for TokenKind {}

/// The settings for tokens and passwords.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TokenOptions {
    /// The kind of tokens.
    pub kind: TokenKind,
    /// A simple token expires when it was not used for this time.
    pub ttl: Duration,
    /// The cost of a password hash, 4 to 31. Each step doubles the time.
    pub bcrypt_cost: u32,
}

/// What a signed token says besides its user.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Signed {
    /// The auth revision at which it was signed.
    pub revision: u64,
    /// The digest of the user's login. Tokens that others have signed lack it.
    pub login: Option<String>,
}

impl Signed {
    /// Whether the token was signed for this login, which is the one that its user has now.
    pub fn is_of(&self, login: Option<&Login>, users: &Auth) -> bool {
        self.revision == users.revision()
            || login.is_some_and(|login| self.login == Some(login.digest()))
    }
}

impl TokenOptions {
    /// The user of a token, and what else the token says if it is signed.
    pub fn read(&self, token: &[u8], simple: &Tokens) -> Option<(Bytes, Option<Signed>)> {
        match &self.kind {
            TokenKind::Simple => Some((simple.user_of(token, self.ttl)?, None)),
            TokenKind::Jwt(keys) => {
                let (user, signed) = keys.verify(token)?;
                Some((user, Some(signed)))
            }
        }
    }

    /// The index of the log entry that issued a simple token, which the token names.
    pub fn issued_at(&self, token: &[u8]) -> Option<u64> {
        match self.kind {
            TokenKind::Jwt(_) => None,
            TokenKind::Simple => {
                let dot = token.iter().position(|byte| *byte == b'.')?;
                std::str::from_utf8(&token[dot + 1..]).ok()?.parse().ok()
            }
        }
    }

    /// The random part of a new simple token; `None` for JSON Web Tokens.
    pub fn prefix(&self) -> Result<Option<Bytes>, Status> {
        match self.kind {
            TokenKind::Jwt(_) => Ok(None),
            TokenKind::Simple => Ok(Some(random_word())),
        }
    }

    /// Signs a JSON Web Token.
    pub fn sign(&self, login: &Login, revision: u64) -> Result<String, Status> {
        let user = String::from_utf8_lossy(login.user());
        let signed = Signed { revision, login: Some(login.digest()) };
        match &self.kind {
            TokenKind::Simple => Err(Status::internal("simple tokens are not signed")),
            TokenKind::Jwt(keys) => keys.sign(&user, &signed).map_err(|error| match error {
                JwtError::VerifyOnly => {
                    Status::unknown("auth: token signing attempted with verify-only key")
                }
                other => Status::internal(other.to_string()),
            }),
        }
    }

    pub fn bcrypt_cost(&self) -> u32 {
        self.bcrypt_cost
    }
}

fn random_word() -> Bytes {
    let mut word = Vec::with_capacity(PREFIX);
    while word.len() < PREFIX {
        let mut byte = [0];
        quorate_env::fill_random(&mut byte);
        // Larger values would make the first letters of the alphabet more frequent.
        if byte[0] < 208 {
            word.push(LETTERS[usize::from(byte[0]) % LETTERS.len()]);
        }
    }
    word.into()
}
