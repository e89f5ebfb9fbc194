//! Configuration with history, validation and staged releases, in the keys of a strong keyspace.
//!
//! # Guarantees
//!
//! An *app* is a named set of keys with text values. [`change()`] makes every change of an app atomic, and records it as a
//! [`Version`] with its author, time and comment. A change that changes nothing creates no version.
//!
//! - The newest [`MAX_VERSIONS`] versions can be read, compared and restored. Each version is a key of its own, so
//!   compaction erases none of them. A version number is never used twice, even after [`delete`].
//! - No change adds a violation of the JSON Schema to the values that any instance sees, and a new schema must fit all values.
//! - A staged [`Release`] reaches only its [`Audience`], and no instance leaves the audience before the release ends.
//! - [`App`] returns the value of a secret only to a caller that asks for it. No error contains a secret, and no mask replaces one.
//!
//! # Records
//!
//! | key | JSON value |
//! |---|---|
//! | `/quorate/config/APP/head` | the numbers of the oldest and the newest version, and the names of the secret keys |
//! | `/quorate/config/APP/versions/NUMBER` | one version with all its values |
//!
//! Every change reads and writes the head, so the [`Draft`](quorate_store::Draft) of a concurrent change fails to commit.
//!
//! # Left out
//!
//! Secrets are masked, not encrypted: a user that may read the records can read the secrets. A version stores all values
//! and not only the changed ones, so an app takes up to 101 times [`MAX_VERSION_BYTES`].
//!
//! ```
//! use quorate_config::{Action, App, Edit, Request, change};
//! use quorate_store::{Applier, Draft, MemEngine, Options};
//!
//! let view = Applier::open(MemEngine::new(), Options::default())?.publish()?.view;
//! let mut draft = Draft::new(&view);
//! let values = [("PORT".to_owned(), Some("8080".to_owned()))].into();
//! let edit = Edit { values, ..Edit::default() };
//! change(&mut draft, "web", &Request::default(), &Action::Set(edit))?;
//! let seen = App::open(&mut draft, "web")?.get(0, "web-1", false)?;
//! assert_eq!((seen.version, seen.entries[0].value.as_str()), (1, "8080"));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

#![forbid(unsafe_code)]
#![deny(missing_docs)]

mod app;
mod change;
mod error;
pub mod import;
pub mod mutants;
mod names;
mod properties;
mod record;
mod schema;

pub use app::{App, Change, Diff, Entry, Snapshot, Summary, list};
pub use change::{Action, Changed, Edit, Request, change, delete};
pub use error::Error;
pub use names::{check_key, variable_name};
pub use record::{Audience, Kind, Release, Values, Version, head_key, prefix};

/// What lists show instead of the value of a secret. A change that sets a secret to this text keeps its value.
pub const MASK: &str = "********";
/// The number of versions in the history of an app.
pub const MAX_VERSIONS: u64 = 100;
/// Most keys of an app.
pub const MAX_KEYS: usize = 1_000;
/// Most bytes of a value, and of a schema. Linux refuses environment variables above 128 KiB.
pub const MAX_VALUE_BYTES: usize = 64 << 10;
/// Most bytes of the record of a version: its keys, values, staged changes and schema as JSON.
pub const MAX_VERSION_BYTES: usize = 256 << 10;
