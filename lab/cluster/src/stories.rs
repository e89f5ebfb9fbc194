//! Finds the golden stories in the repository.

use std::io;
use std::path::{Path, PathBuf};

/// The stories of a folder in `protocols/` or `rules/`, sorted by name.
///
/// # Errors
/// When their directory cannot be read.
pub fn stories_of(folder: &str) -> io::Result<Vec<PathBuf>> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let read = |layer| std::fs::read_dir(root.join(layer).join(folder).join("scripts"));
    let files = read("protocols").or_else(|_| read("rules"))?;
    let mut paths = files.map(|file| Ok(file?.path())).collect::<io::Result<Vec<_>>>()?;
    paths.retain(|path| path.extension().is_some_and(|extension| extension == "story"));
    paths.sort();
    Ok(paths)
}
