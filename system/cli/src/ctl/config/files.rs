//! The keys of an app as files, which are all replaced in one step.
//!
//! ```text
//! DIR/KEY -> .quorate/current/KEY      DIR/.quorate/current -> 7      DIR/.quorate/7/KEY
//! ```
//!
//! An update writes a new numbered directory and renames a new link over `current`. So a reader never sees a partial file.
//! Only the owner can read the files. Nothing in the directory that this module did not create is changed.

use std::collections::BTreeSet;
use std::fs::{self, DirBuilder, File, Permissions};
use std::io::{self, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _, PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};

use quorate_client::native::ConfigEntry;

/// The directory with the contents of the files. No key begins with a dot.
const STORE: &str = ".quorate";

/// The files of one running program. Dropping this removes them.
pub struct Files {
    directory: PathBuf,
    /// The number of updates so far.
    generation: u64,
    /// The open directory, whose lock keeps a second process out.
    _lock: File,
}

fn create_private(directory: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(directory)
}

fn link_target(name: impl AsRef<Path>) -> PathBuf {
    Path::new(STORE).join("current").join(name)
}

impl Files {
    /// Creates and locks the directory, and removes the files that a killed process has left.
    pub fn open(directory: &Path) -> io::Result<Files> {
        create_private(directory)?;
        let lock = File::open(directory)?;
        lock.try_lock().map_err(|error| match error {
            fs::TryLockError::WouldBlock => {
                io::Error::other("another `quorate config run` uses the directory")
            }
            fs::TryLockError::Error(error) => error,
        })?;
        let files = Files { directory: directory.canonicalize()?, generation: 0, _lock: lock };
        files.remove_all()?;
        let store = files.directory.join(STORE);
        fs::create_dir(&store)?;
        fs::set_permissions(store, Permissions::from_mode(0o700))?;
        Ok(files)
    }

    /// The absolute path of the directory.
    pub fn directory(&self) -> &Path {
        &self.directory
    }

    /// Replaces all files. If a file cannot be written, the old files stay.
    pub fn update(&mut self, entries: &[ConfigEntry]) -> io::Result<()> {
        let store = self.directory.join(STORE);
        let contents = store.join((self.generation + 1).to_string());
        remove_tree(&contents)?;
        create_private(&contents)?;
        let mut names = BTreeSet::new();
        for ConfigEntry { key, value, .. } in entries {
            // Members check the keys too, but a record can be written past the service.
            quorate_config::check_key(key).map_err(io::Error::other)?;
            let path = contents.join(key);
            create_private(path.parent().unwrap_or(&contents))?;
            let mut file = File::options().write(true).create_new(true).mode(0o600).open(path)?;
            file.write_all(value.as_bytes())?;
            names.extend(key.split('/').next());
        }
        for name in names.iter().filter(|name| !self.is_own_link(name)) {
            symlink(link_target(name), self.directory.join(name)).map_err(|error| {
                io::Error::new(error.kind(), format!("the file {name} cannot be created: {error}"))
            })?;
        }
        let link = contents.with_extension("link");
        remove_tree(&link)?;
        symlink((self.generation + 1).to_string(), &link)?;
        fs::rename(link, store.join("current"))?;
        self.generation += 1;
        self.remove_links(&names)?;
        // The generation before the new one stays for readers that have followed the old link.
        remove_tree(&store.join(self.generation.saturating_sub(2).to_string()))
    }

    fn is_own_link(&self, name: &str) -> bool {
        fs::read_link(self.directory.join(name)).is_ok_and(|target| target == link_target(name))
    }

    fn remove_links(&self, except: &BTreeSet<&str>) -> io::Result<()> {
        for entry in fs::read_dir(&self.directory)? {
            let name = entry?.file_name().to_string_lossy().into_owned();
            if !except.contains(name.as_str()) && self.is_own_link(&name) {
                fs::remove_file(self.directory.join(name))?;
            }
        }
        Ok(())
    }

    fn remove_all(&self) -> io::Result<()> {
        self.remove_links(&BTreeSet::new())?;
        remove_tree(&self.directory.join(STORE))
    }
}

/// Removes a directory with its contents, or a link, if it exists.
fn remove_tree(path: &Path) -> io::Result<()> {
    match fs::remove_dir_all(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        result => result,
    }
}

impl Drop for Files {
    fn drop(&mut self) {
        if let Err(error) = self.remove_all() {
            eprintln!("Warning: files remain in {}: {error}", self.directory.display());
        }
    }
}
