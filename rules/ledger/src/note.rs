//! Signed notes, and the keys of Ed25519 that sign them (`c2sp.org/signed-note`).

use crate::error::{Error, Result, invalid, shortened};
use crate::tree::Hash;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use ring::signature::{ED25519, Ed25519KeyPair, KeyPair as _, UnparsedPublicKey};
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

/// The byte that stands for Ed25519.
const ED25519_NOTE: u8 = 1;
/// The byte that stands for the keys of witnesses, which sign a time too (`c2sp.org/tlog-cosignature`).
const COSIGNATURE: u8 = 4;
const PRIVATE: &str = "PRIVATE+KEY+";
const MAX_NAME_BYTES: usize = 128;
const MAX_NOTE_BYTES: usize = 256 << 10;
const MAX_SIGNATURES: usize = 64;

/// Checks the name of a key or of a ledger.
pub(crate) fn check_name(name: &str) -> Result<()> {
    let is_forbidden = |it: char| it.is_whitespace() || it.is_control() || it == '+';
    if name.is_empty() || name.len() > MAX_NAME_BYTES || name.contains(is_forbidden) {
        return Err(invalid!(
            "the name {:?} must have 1 to {MAX_NAME_BYTES} bytes, no space and no +",
            shortened(name)
        ));
    }
    Ok(())
}

/// A named key that checks signatures. Its text is `NAME+ID+KEY`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PublicKey {
    name: String,
    id: [u8; 4],
    algorithm: u8,
    pub(crate) bytes: [u8; 32],
}

impl PublicKey {
    fn new(name: &str, algorithm: u8, bytes: [u8; 32]) -> Result<PublicKey> {
        check_name(name)?;
        let Hash([a, b, c, d, ..]) = Hash::of(&[name.as_bytes(), &[b'\n', algorithm], &bytes]);
        Ok(PublicKey { name: name.to_owned(), id: [a, b, c, d], algorithm, bytes })
    }

    /// The name of its owner.
    pub fn name(&self) -> &str {
        &self.name
    }

    pub(crate) fn verifies(&self, bytes: &[u8], signature: &[u8]) -> bool {
        let key = UnparsedPublicKey::new(&ED25519, self.bytes);
        match signature.split_first_chunk().filter(|_| self.algorithm == COSIGNATURE) {
            None => key.verify(bytes, signature).is_ok(),
            Some((time, signature)) => {
                let head = format!("cosignature/v1\ntime {}\n", u64::from_be_bytes(*time));
                key.verify(&[head.as_bytes(), bytes].concat(), signature).is_ok()
            }
        }
    }

    /// `NAME+ID+KEY` with these bytes of a key.
    fn text_with(&self, bytes: &[u8; 32]) -> String {
        let key = BASE64_STANDARD.encode([&[self.algorithm][..], bytes].concat());
        format!("{}+{:08x}+{key}", self.name, u32::from_be_bytes(self.id))
    }
}

/// The name, the algorithm and the bytes in `NAME+ID+KEY`.
fn parts_of(text: &str) -> Option<(&str, u8, [u8; 32])> {
    let (name, rest) = text.split_once('+')?;
    let bytes = BASE64_STANDARD.decode(rest.split_once('+')?.1).ok()?;
    let algorithm = bytes.first().filter(|it| [ED25519_NOTE, COSIGNATURE].contains(it))?;
    Some((name, *algorithm, bytes[1..].try_into().ok()?))
}

impl fmt::Display for PublicKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text_with(&self.bytes))
    }
}

impl FromStr for PublicKey {
    type Err = Error;

    fn from_str(text: &str) -> Result<PublicKey> {
        if text.starts_with(PRIVATE) {
            return Err(invalid!("a private key stands where a public key is expected"));
        }
        let key = parts_of(text).and_then(|(name, kind, it)| PublicKey::new(name, kind, it).ok());
        key.filter(|key| key.to_string() == text).ok_or_else(|| {
            invalid!("{:?} is no public key of Ed25519 as NAME+ID+KEY", shortened(text))
        })
    }
}

/// A key that signs.
#[derive(Clone)]
pub struct PrivateKey(Arc<(PublicKey, Ed25519KeyPair, [u8; 32])>);

impl PrivateKey {
    /// The key that follows from 32 secret, random bytes.
    ///
    /// # Errors
    /// The name is not valid.
    pub fn new(name: &str, seed: &[u8; 32]) -> Result<PrivateKey> {
        let pair = Ed25519KeyPair::from_seed_unchecked(seed).expect("any 32 bytes are a seed");
        let bytes = pair.public_key().as_ref().try_into().expect("a public key has 32 bytes");
        Ok(PrivateKey(Arc::new((PublicKey::new(name, ED25519_NOTE, bytes)?, pair, *seed))))
    }

    /// The text from which the key can be parsed: `PRIVATE+KEY+NAME+ID+SEED`, as in Go's package `note`.
    pub fn secret(&self) -> String {
        format!("{PRIVATE}{}", self.public().text_with(&self.0.2))
    }

    /// The key that checks its signatures.
    pub fn public(&self) -> &PublicKey {
        &self.0.0
    }

    pub(crate) fn sign(&self, bytes: &[u8]) -> [u8; 64] {
        self.0.1.sign(bytes).as_ref().try_into().expect("a signature has 64 bytes")
    }
}

impl FromStr for PrivateKey {
    type Err = Error;

    fn from_str(text: &str) -> Result<PrivateKey> {
        let parts = text.strip_prefix(PRIVATE).and_then(parts_of);
        let key = parts.and_then(|(name, _, seed)| PrivateKey::new(name, &seed).ok());
        key.filter(|key| key.secret() == text)
            .ok_or_else(|| invalid!("this is no private key of Ed25519 as {PRIVATE}NAME+ID+SEED"))
    }
}

impl PartialEq for PrivateKey {
    fn eq(&self, other: &PrivateKey) -> bool {
        self.public() == other.public()
    }
}

impl Eq for PrivateKey {}

impl fmt::Debug for PrivateKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the private key of {}", self.public())
    }
}

/// A text with signatures, which nobody has checked yet.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Note {
    /// It ends with a newline.
    pub(crate) text: String,
    /// The name of each key, and its id followed by the signature.
    signatures: Vec<(String, Vec<u8>)>,
}

impl Note {
    pub(crate) fn new(text: String) -> Note {
        Note { text, signatures: Vec::new() }
    }

    /// A text, which must end with a newline, with the signatures of some keys.
    pub fn signed<'a>(text: String, keys: impl IntoIterator<Item = &'a PrivateKey>) -> Note {
        let mut note = Note::new(text);
        for key in keys {
            note.add(key.public(), &key.sign(note.text.as_bytes()));
        }
        note
    }

    /// What is signed.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Whether the note claims to have a signature of this key.
    pub fn names(&self, key: &PublicKey) -> bool {
        self.signatures_of(key).next().is_some()
    }

    /// Whether the note has a valid signature of this key.
    pub fn is_signed_by(&self, key: &PublicKey) -> bool {
        self.signatures_of(key).any(|it| key.verifies(self.text.as_bytes(), it))
    }

    pub(crate) fn add(&mut self, key: &PublicKey, signature: &[u8]) {
        self.signatures.push((key.name.clone(), [&key.id, signature].concat()));
    }

    /// What claims to be the signatures of a key.
    pub(crate) fn signatures_of(&self, key: &PublicKey) -> impl Iterator<Item = &[u8]> {
        let named = self.signatures.iter().filter(|(name, _)| *name == key.name);
        named.filter_map(|(_, bytes)| bytes.strip_prefix(&key.id))
    }
}

impl fmt::Display for Note {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.text)?;
        let line =
            |(name, bytes): &(_, _)| writeln!(f, "— {name} {}", BASE64_STANDARD.encode(bytes));
        self.signatures.iter().try_for_each(line)
    }
}

impl FromStr for Note {
    type Err = Error;

    fn from_str(note: &str) -> Result<Note> {
        if note.len() > MAX_NOTE_BYTES {
            return Err(invalid!("a note has {} bytes; the limit is {MAX_NOTE_BYTES}", note.len()));
        } else if let Some(control) = note.chars().find(|it| *it < ' ' && *it != '\n') {
            return Err(invalid!(
                "a note must not have the character {control:?}: was its file converted?"
            ));
        }
        let parts = note.strip_suffix('\n').and_then(|it| it.rsplit_once("\n\n"));
        let (text, lines) = parts.ok_or_else(|| {
            invalid!(
                "a note must have a text, an empty line, and signatures that end with a newline"
            )
        })?;
        let signature = |line: &str| {
            let (name, bytes) = line.strip_prefix("— ")?.split_once(' ')?;
            check_name(name).ok()?;
            Some((name.to_owned(), BASE64_STANDARD.decode(bytes).ok().filter(|it| it.len() > 4)?))
        };
        let signature =
            |line| signature(line).ok_or_else(|| invalid!("{:?} is no signature", shortened(line)));
        let signatures = lines.split('\n').map(signature).collect::<Result<Vec<_>>>()?;
        if signatures.len() > MAX_SIGNATURES {
            let count = signatures.len();
            return Err(invalid!("a note has {count} signatures; the limit is {MAX_SIGNATURES}"));
        }
        Ok(Note { text: format!("{text}\n"), signatures })
    }
}
