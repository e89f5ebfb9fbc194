//! Replaces a whole state atomically: several generations in one directory, and a pointer to the current one.
//!
//! A leader's snapshot is written to a new generation while the old one still serves reads. When the new generation
//! is complete and synced, an atomic rename of the pointer makes it the current one. After a crash the old or the new
//! generation is opened, depending on the rename. Opening the directory removes all other generations.
//!
//! ```text
//! D/LOCK          held while a process uses the directory, unless it has locked one around it
//! D/CURRENT       "quorate-state 1 gen 7\n"
//! D/gen-7/        the tables of an engine
//! ```

use super::lsm::sync_dir;
use super::{LsmEngine, Options, Resources, StateError};
use crate::files;
use quorate_env::fs::{self, Lock};
use std::path::{Path, PathBuf};
use std::sync::Weak;

const POINTER: &str = "CURRENT";
const LOCK: &str = "LOCK";
const FORMAT: &str = "quorate-state 1 gen ";

/// The generations of a state directory, which this type locks.
pub struct Generations {
    dir: PathBuf,
    options: Options,
    resources: Resources,
    current: u64,
    /// The greatest number that was used. A process never reuses the number of an abandoned
    /// generation, because threads of its engine may still be stopping.
    greatest: u64,
    /// Replaced generations that views may still read.
    replaced: Vec<(u64, Weak<Path>)>,
    _lock: Option<Lock>,
}

/// The fields release what they hold. The implementation is a part of the released interface.
impl Drop for Generations {
    fn drop(&mut self) {}
}

/// A generation with its engine.
pub struct OpenGeneration {
    /// The number of the generation.
    pub number: u64,
    /// Its engine.
    pub engine: LsmEngine,
}

impl Generations {
    /// Opens a state directory, and creates it if there is none. Removes unfinished and replaced generations.
    ///
    /// # Errors
    /// When the directory is in use, unreadable, or of another format.
    pub fn open(dir: &Path, options: Options) -> Result<Generations, StateError> {
        Generations::open_with(dir, options, &Resources::of_one(&options))
    }

    /// Opens the state directory of one of many engines that share a cache, threads and memory.
    ///
    /// # Errors
    /// Those of [`Generations::open`].
    pub fn open_with(
        dir: &Path,
        options: Options,
        resources: &Resources,
    ) -> Result<Generations, StateError> {
        fs::create_directories(dir, fs::SHARED).map_err(StateError::io("create", dir))?;
        let lock = resources.locks().then(|| take_lock(&dir.join(LOCK))).transpose()?;
        let current = match read_pointer(&dir.join(POINTER))? {
            Some(current) => current,
            None => {
                write_pointer(dir, 1)?;
                1
            }
        };
        let mut generations = Generations {
            dir: dir.to_path_buf(),
            options,
            resources: resources.clone(),
            current,
            greatest: current,
            replaced: Vec::new(),
            _lock: lock,
        };
        generations.remove_unnamed()?;
        Ok(generations)
    }

    /// The number of the current generation.
    pub fn current(&self) -> u64 {
        self.current
    }

    /// Opens the engine of the current generation. Only one engine may be open per generation.
    ///
    /// # Errors
    /// Those of [`LsmEngine::open`].
    pub fn open_current(&self) -> Result<LsmEngine, StateError> {
        LsmEngine::open_with(&self.path(self.current), self.options, &self.resources)
    }

    /// Creates an empty generation besides the current one. The caller fills it, syncs it and switches to it. If the
    /// caller drops it instead, the next open or [`Generations::remove_unnamed`] removes it.
    ///
    /// # Errors
    /// Those of [`LsmEngine::open`].
    pub fn create_next(&mut self) -> Result<OpenGeneration, StateError> {
        self.greatest += 1;
        let number = self.greatest;
        let path = self.path(number);
        remove_dir(&path)?;
        let engine = LsmEngine::open_with(&path, self.options, &self.resources)?;
        Ok(OpenGeneration { number, engine })
    }

    /// Makes a filled generation the current one, durably and atomically. Its engine must be
    /// synced. `replaced` is the engine of the old generation.
    ///
    /// # Errors
    /// When the pointer cannot be written. It is then unknown which generation is current, and the process must stop.
    pub fn switch(
        &mut self,
        filled: &OpenGeneration,
        replaced: &LsmEngine,
    ) -> Result<(), StateError> {
        assert!(filled.number > self.current, "a switch goes forward");
        assert!(filled.engine.is_settled(), "a generation is synced before it is switched to");
        write_pointer(&self.dir, filled.number)?;
        self.replaced.push((self.current, replaced.users()));
        self.current = filled.number;
        Ok(())
    }

    /// Removes the replaced generations that no engine or view reads any more. Returns true if some are left.
    ///
    /// # Errors
    /// When the operating system refuses.
    pub fn remove_replaced(&mut self) -> Result<bool, StateError> {
        let unused = |(_, users): &mut (u64, Weak<Path>)| users.strong_count() == 0;
        for (number, _) in self.replaced.extract_if(.., unused).collect::<Vec<_>>() {
            remove_dir(&self.path(number))?;
        }
        Ok(!self.replaced.is_empty())
    }

    /// Removes all generations except the current one. No engine or view may use them.
    ///
    /// # Errors
    /// When the operating system refuses; calling again is safe.
    pub fn remove_unnamed(&mut self) -> Result<(), StateError> {
        for name in fs::list(&self.dir).map_err(StateError::io("list", &self.dir))? {
            let number = name.to_str().and_then(|name| name.strip_prefix("gen-")?.parse().ok());
            if let Some(number) = number
                && number != self.current
            {
                self.greatest = self.greatest.max(number);
                remove_dir(&self.dir.join(name))?;
            }
        }
        sync_dir(&self.dir)
    }

    fn path(&self, number: u64) -> PathBuf {
        self.dir.join(format!("gen-{number}"))
    }
}

fn remove_dir(path: &Path) -> Result<(), StateError> {
    fs::remove_directory(path).map_err(StateError::io("remove", path))
}

fn take_lock(path: &Path) -> Result<Lock, StateError> {
    let locked = fs::lock(path).map_err(StateError::io("lock", path))?;
    locked.map_err(|_| StateError::Locked { path: path.into() })
}

fn read_pointer(path: &Path) -> Result<Option<u64>, StateError> {
    let text = match fs::read_to_string(path) {
        Ok(text) => text,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(StateError::io("read", path)(error)),
    };
    let number = text.strip_prefix(FORMAT).and_then(|rest| rest.strip_suffix('\n'));
    match number.and_then(|number| number.parse().ok()) {
        Some(number) => Ok(Some(number)),
        None => Err(StateError::Format {
            path: path.into(),
            found: text.trim().into(),
            expected: FORMAT,
        }),
    }
}

fn write_pointer(dir: &Path, number: u64) -> Result<(), StateError> {
    let pointer = dir.join(POINTER);
    let text = format!("{FORMAT}{number}\n");
    files::replace(&pointer, text.as_bytes()).map_err(StateError::io("replace", &pointer))
}
