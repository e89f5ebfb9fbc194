//! Entries that their writer has signed. No replica can invent one.
//!
//! ```text
//! quorate-ledger v1 entry        a signed note
//! origin audit/HEX
//! id TEXT
//! content HASH                   SHA-256
//!
//! — NAME SIGNATURE
//!
//! CONTENT                        any bytes
//! ```
//!
//! Replicas treat these as any other entry, and readers check them. A replica that lies can append a signed entry
//! again, which a reader sees from the id.

use crate::error::{Result, invalid};
use crate::note::{Note, PrivateKey, PublicKey, check_name};
use crate::policy::{Policy, field};
use crate::tree::Hash;
use bytes::Bytes;

const ENTRY: &str = "quorate-ledger v1 entry\n";

/// The entry with this content for the ledger with this origin.
///
/// # Errors
/// The id is not one word.
pub fn sign(key: &PrivateKey, origin: &str, id: &str, content: &[u8]) -> Result<Bytes> {
    check_name(id)?;
    let text = format!("{ENTRY}origin {origin}\nid {id}\ncontent {}\n", Hash::of(&[content]));
    Ok([Note::signed(text, [key]).to_string().as_bytes(), b"\n", content].concat().into())
}

/// The id and the content of an entry, if this writer has signed it for this ledger.
///
/// # Errors
/// It has not.
pub fn check(key: &PublicKey, policy: &Policy, entry: &Bytes) -> Result<(String, Bytes)> {
    let read = || {
        let mut empty_lines = entry.windows(2).enumerate().filter(|it| it.1 == b"\n\n");
        let end = empty_lines.nth(1)?.0;
        let note: Note = str::from_utf8(&entry[..=end]).ok()?.parse().ok()?;
        let (content, mut rest) = (entry.slice(end + 2..), note.text.strip_prefix(ENTRY)?);
        let (origin, id) = (field(&mut rest, "origin ")?, field(&mut rest, "id ")?);
        let is_whole = rest == format!("content {}\n", Hash::of(&[&content]));
        (is_whole && policy.had_origin(origin) && note.is_signed_by(key))
            .then(|| (id.to_owned(), content))
    };
    read().ok_or_else(|| invalid!("{} has not signed the entry for this ledger", key.name()))
}
