//! Session tokens: what a client has seen.

use quorate_base::{NodeId, mutant};
use quorate_clock::{Dot, VectorClock};
use std::fmt;

/// The version of the encoding.
const VERSION: u8 = 1;

/// Where a token comes from. Replicas refuse tokens of any other origin.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Origin {
    /// The identity of the cluster.
    pub cluster: u64,
    /// How often the data was restored from a backup. A token from before a restore may name writes that no longer exist.
    pub epoch: u32,
}

/// The writes that a session depends on. A client sends its token with each read and write, and merges the token of each answer.
///
/// ```
/// use quorate_causal::{Origin, Token, TokenError};
/// use quorate_clock::{Dot, NodeId};
///
/// let origin = Origin { cluster: 7, epoch: 0 };
/// let mut session = Token::new(origin);
/// session.known.insert(Dot { node: NodeId(1), counter: 300 });
///
/// // Another process continues the session.
/// let bytes = session.encode();
/// assert_eq!(bytes.len(), 13);
/// assert_eq!(Token::decode(&bytes)?, session);
///
/// let foreign = Token::new(Origin { cluster: 8, epoch: 0 });
/// assert!(matches!(session.merge(&foreign), Err(TokenError::Foreign { .. })));
/// # Ok::<(), TokenError>(())
/// ```
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Token {
    /// The cluster and its epoch.
    pub origin: Origin,
    /// The newest known write of each replica.
    pub known: VectorClock,
}

/// Why a token is refused.
///
/// ```
/// use quorate_causal::{Token, TokenError};
///
/// assert_eq!(Token::decode(&[9]), Err(TokenError::Version(9)));
/// assert_eq!(Token::decode(&[1, 0]), Err(TokenError::Malformed { at: 1 }));
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TokenError {
    /// The token has an encoding of this version, which is unknown here.
    Version(u8),
    /// These bytes are no token.
    Malformed {
        /// The position of the first wrong byte.
        at: usize,
    },
    /// The token comes from another cluster, or from before a restore.
    Foreign {
        /// The origin of the token.
        token: Origin,
        /// The expected origin.
        expected: Origin,
    },
}

impl fmt::Display for TokenError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            TokenError::Version(version) => {
                write!(f, "the session token has version {version}, expected {VERSION}")
            }
            TokenError::Malformed { at } => {
                write!(f, "the session token is damaged: byte {at} is wrong or missing")
            }
            TokenError::Foreign { token, expected } => write!(
                f,
                "the session token belongs to cluster {:x}, epoch {}; this is cluster {:x}, epoch {}",
                token.cluster, token.epoch, expected.cluster, expected.epoch
            ),
        }
    }
}

impl std::error::Error for TokenError {}

impl Token {
    /// The token of a session that has seen nothing.
    pub fn new(origin: Origin) -> Token {
        Token { origin, known: VectorClock::default() }
    }

    /// Adds what another token knows, such as that of an answer or of another session.
    ///
    /// # Errors
    /// [`TokenError::Foreign`]; the token is then unchanged.
    pub fn merge(&mut self, other: &Token) -> Result<(), TokenError> {
        other.check(self.origin)?;
        if mutant!(CAUSAL_632_TOKEN_REPLACED) {
            self.known = other.known.clone();
        }
        self.known.merge(&other.known);
        Ok(())
    }

    pub(crate) fn check(&self, expected: Origin) -> Result<(), TokenError> {
        if self.origin == expected || mutant!(CAUSAL_638_FOREIGN_TOKEN) {
            return Ok(());
        }
        Err(TokenError::Foreign { token: self.origin, expected })
    }

    /// The token as bytes: at most 64 for five replicas with ids below 2²¹, 2⁴⁹ writes each and 16,383 restores. Equal tokens have equal bytes.
    ///
    /// The format is the version (a byte), the cluster (eight bytes, the highest first), the epoch, and for each replica in ascending order its
    /// id and the number of its newest write. These are variable-length integers: seven bits a byte, the lowest first, with the high bit
    /// set on all but the last byte.
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = vec![VERSION];
        bytes.extend(self.origin.cluster.to_be_bytes());
        write_integer(u64::from(self.origin.epoch), &mut bytes);
        for Dot { node, counter } in self.known.newest() {
            write_integer(node.0, &mut bytes);
            write_integer(counter, &mut bytes);
        }
        bytes
    }

    /// Reads a token.
    ///
    /// # Errors
    /// [`TokenError::Version`] and [`TokenError::Malformed`].
    pub fn decode(bytes: &[u8]) -> Result<Token, TokenError> {
        let version = *bytes.first().ok_or(TokenError::Malformed { at: 0 })?;
        if version != VERSION {
            return Err(TokenError::Version(version));
        }
        let mut at = 9;
        let cluster = bytes.get(1..at).and_then(|bytes| bytes.try_into().ok());
        let cluster = u64::from_be_bytes(cluster.ok_or(TokenError::Malformed { at: 1 })?);
        let epoch = read_integer(bytes, &mut at)?;
        let epoch = u32::try_from(epoch).map_err(|_| TokenError::Malformed { at: 9 })?;
        let mut token = Token::new(Origin { cluster, epoch });
        let mut last = None;
        while at < bytes.len() {
            let start = at;
            let node = NodeId(read_integer(bytes, &mut at)?);
            let counter = read_integer(bytes, &mut at)?;
            if counter == 0 || last >= Some(node) {
                return Err(TokenError::Malformed { at: start });
            }
            token.known.insert(Dot { node, counter });
            last = Some(node);
        }
        Ok(token)
    }
}

/// Short, because stories are full of tokens.
impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{:x}.{}", self.known, self.origin.cluster, self.origin.epoch)
    }
}

pub(crate) fn write_integer(mut rest: u64, bytes: &mut Vec<u8>) {
    while rest >= 0x80 {
        bytes.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    bytes.push(rest as u8);
}

/// Reads an integer in its shortest form, so that a token has one encoding only.
pub(crate) fn read_integer(bytes: &[u8], at: &mut usize) -> Result<u64, TokenError> {
    let start = *at;
    let mut value = 0;
    for shift in (0..64).step_by(7) {
        let byte = *bytes.get(*at).ok_or(TokenError::Malformed { at: *at })?;
        let bits = u64::from(byte & 0x7f);
        let is_too_long = byte == 0 && shift > 0 || bits << shift >> shift != bits;
        if is_too_long {
            return Err(TokenError::Malformed { at: *at });
        }
        *at += 1;
        value |= bits << shift;
        if byte < 0x80 {
            return Ok(value);
        }
    }
    Err(TokenError::Malformed { at: start })
}
