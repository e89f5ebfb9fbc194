//! The rules for names and values. They make every key usable as an environment variable and as a relative file path.

use crate::error::{Error, check_limit, shortened};
use crate::{MAX_KEYS, MAX_VALUE_BYTES, Values};
use quorate_base::mutant;
use std::collections::BTreeMap;

/// Most bytes of the name of an app, a key, an instance or an author.
pub(crate) const MAX_NAME_BYTES: usize = 128;

fn is_plain(name: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"_-.".contains(&byte);
    !name.is_empty() && name.bytes().all(is_allowed)
}

pub(crate) fn check_app(app: &str) -> Result<(), Error> {
    if is_plain(app) && app.len() <= MAX_NAME_BYTES {
        return Ok(());
    }
    Err(Error::Invalid(format!(
        "{:?} is not a valid name of an app: use 1 to {MAX_NAME_BYTES} letters, digits and characters of \"_-.\"",
        shortened(app, 40)
    )))
}

/// Checks the name of a key.
///
/// # Errors
/// The name is too long, has other characters than letters, digits and `_-./`, or could leave a directory as a path.
pub fn check_key(key: &str) -> Result<(), Error> {
    let begins_well = key.starts_with(|first: char| first.is_ascii_alphabetic() || first == '_');
    let is_visible = |part: &str| !part.starts_with('.') || mutant!(CONFIG_861_DOTS_IN_PATHS);
    let has_plain_parts = key.split('/').all(|part| is_plain(part) && is_visible(part));
    if begins_well && has_plain_parts && key.len() <= MAX_NAME_BYTES {
        return Ok(());
    }
    Err(invalid_key(&format!("{:?}", shortened(key, 40))))
}

/// The error for a key that breaks the rules. `key` is the subject of the sentence.
pub(crate) fn invalid_key(key: &str) -> Error {
    Error::Invalid(format!(
        "{key} is not a valid key: use 1 to {MAX_NAME_BYTES} letters, digits and characters of \"_-./\", \
         begin with a letter or \"_\", and continue after \"/\" with a name that does not begin with \".\""
    ))
}

/// The environment variable of a key: the key itself if it has only letters, digits and `_`. Any other key is written in
/// capitals with `_` for its punctuation.
///
/// ```
/// assert_eq!(quorate_config::variable_name("http_proxy"), "http_proxy");
/// assert_eq!(quorate_config::variable_name("db.pool-size"), "DB_POOL_SIZE");
/// ```
pub fn variable_name(key: &str) -> String {
    let name = key.replace(['-', '.', '/'], "_");
    if name == key { name } else { name.to_ascii_uppercase() }
}

/// Checks all values that one instance would see.
pub(crate) fn check_values(values: &Values) -> Result<(), Error> {
    check_limit("the number of keys", values.len(), MAX_KEYS)?;
    let mut variables = BTreeMap::new();
    for (key, value) in values {
        check_key(key)?;
        check_limit(&format!("the size of {key} in bytes"), value.len(), MAX_VALUE_BYTES)?;
        let refuse = |why: String| Err(Error::Invalid(why));
        if value.contains('\0') {
            return refuse(format!("the value of {key} has a NUL character: encode binary data"));
        }
        if let Some(other) = variables.insert(variable_name(key), key) {
            let name = variable_name(key);
            return refuse(format!("{other} and {key} would both be the variable {name}"));
        }
        let mut directories = key.match_indices('/').map(|(end, _)| &key[..end]);
        if let Some(other) = directories.find(|directory| values.contains_key(*directory)) {
            return refuse(format!("{other} would be both a file and the directory of {key}"));
        }
    }
    Ok(())
}
