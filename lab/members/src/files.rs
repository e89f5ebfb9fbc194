//! The file system of a computer: a [`SimDisk`] for each directory. Directories themselves are created, renamed and
//! removed durably.

use crate::recorder::lock;
use quorate_base::Dice;
use quorate_env::fs::{Entry, Files, Lock, Open, OpenFile, PRIVATE};
use quorate_sim::disk::{SimDisk, SimFile};
use quorate_storage::{Disk, DiskError};
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex};

/// The size of a disk without a fault.
const CAPACITY: u64 = 1 << 40;

/// The directories of a computer. Clones are handles on the same ones.
#[derive(Clone, Debug)]
pub struct Disks(Arc<Mutex<Directories>>);

/// The state of [`Disks`].
#[derive(Debug)]
pub struct Directories {
    all: BTreeMap<PathBuf, SimDisk>,
    dice: Dice,
    /// The size of the disk while it is full.
    capacity: Option<u64>,
    /// The directory in which the power will fail.
    doomed: Option<SimDisk>,
    syncs: u64,
}

impl Directories {
    fn used(&self) -> u64 {
        self.all.values().map(SimDisk::used_bytes).sum()
    }

    fn directory(&self, path: &Path) -> io::Result<&SimDisk> {
        self.all.get(path).ok_or_else(|| ErrorKind::NotFound.into())
    }

    /// The directory and the name of a file.
    fn locate<'a>(&self, path: &'a Path) -> io::Result<(&SimDisk, &'a str)> {
        let name =
            path.file_name().and_then(|name| name.to_str()).ok_or(ErrorKind::InvalidInput)?;
        Ok((self.directory(path.parent().ok_or(ErrorKind::InvalidInput)?)?, name))
    }
}

impl Disks {
    pub fn new(seed: u64) -> Disks {
        let all = BTreeMap::from([("/".into(), SimDisk::new(seed))]);
        Disks(Arc::new(Mutex::new(Directories {
            all,
            dice: Dice::new(seed),
            capacity: None,
            doomed: None,
            syncs: 0,
        })))
    }

    /// The number of syncs so far.
    pub fn syncs(&self) -> u64 {
        lock(&self.0).syncs
    }

    /// Ends all open files. With `power`, what was not synced may be lost.
    pub fn restart(&self, power: bool) {
        let mut state = lock(&self.0);
        state.all.values().for_each(if power { SimDisk::crash } else { SimDisk::restart });
        state.doomed = None;
    }

    /// Some directory, mostly that of the log.
    pub fn pick(&self, dice: &mut Dice) -> SimDisk {
        let all = &lock(&self.0).all;
        let log = all.iter().find(|(path, _)| path.ends_with("log")).filter(|_| dice.below(3) > 0);
        log.or(all.iter().nth(dice.below(all.len() as u64) as usize))
            .expect("there is a root")
            .1
            .clone()
    }

    /// Lets the power fail during one of the next operations in some directory.
    pub fn doom(&self, dice: &mut Dice, effects: u64) {
        if lock(&self.0).doomed.is_none() {
            let disk = self.pick(dice);
            disk.crash_after(effects);
            lock(&self.0).doomed = Some(disk);
        }
    }

    pub fn has_lost_power(&self) -> bool {
        lock(&self.0).doomed.as_ref().is_some_and(|disk| !disk.has_power())
    }

    /// Leaves only so many free bytes.
    pub fn fill(&self, free: u64) {
        let mut state = lock(&self.0);
        state.capacity = Some(state.used() + free);
    }

    /// Ends all faults that have not happened yet.
    pub fn heal(&self) {
        let mut state = lock(&self.0);
        state.all.values().for_each(SimDisk::heal);
        (state.capacity, state.doomed) = (None, None);
    }

    /// A copy of all files, as a snapshot of the volume would have them.
    pub fn copy(&self) -> BTreeMap<PathBuf, SimDisk> {
        lock(&self.0).all.iter().map(|(path, disk)| (path.clone(), disk.platter())).collect()
    }

    /// Puts a copy in place of all files. No process may run.
    pub fn put_back(&self, copy: BTreeMap<PathBuf, SimDisk>) {
        lock(&self.0).all = copy;
    }
}

fn plain(error: DiskError) -> io::Error {
    error.source
}

/// The files of a computer, as a process sees them. A process that has ended can change nothing.
pub struct ProcessFiles {
    pub disks: Disks,
    pub is_alive: Arc<AtomicBool>,
}

impl ProcessFiles {
    fn with<T>(&self, work: impl FnOnce(&mut Directories) -> io::Result<T>) -> io::Result<T> {
        match self.is_alive.load(Relaxed) {
            true => work(&mut lock(&self.disks.0)),
            false => Err(io::Error::other("the process has ended")),
        }
    }
}

impl Files for ProcessFiles {
    fn open(&self, path: &Path, how: Open) -> io::Result<Box<dyn OpenFile>> {
        let (disk, file) = self.with(|state| {
            if let Ok(directory) = state.directory(path) {
                return Ok((directory.clone(), None));
            }
            let (disk, name) = state.locate(path)?;
            let file = match how {
                Open::Read | Open::Update => disk.open(name),
                Open::Replace if disk.open(name).is_ok() => {
                    disk.remove(name).and_then(|()| disk.create(name))
                }
                Open::New | Open::Replace => disk.create(name),
            };
            Ok((disk.clone(), Some(file.map_err(plain)?)))
        })?;
        Ok(Box::new(File { disks: self.disks.clone(), disk, file }))
    }

    fn entry(&self, path: &Path) -> io::Result<Entry> {
        self.with(|state| match state.directory(path) {
            Ok(_) => Ok(Entry::Directory(PRIVATE)),
            Err(_) => {
                let (disk, name) = state.locate(path)?;
                disk.open(name).and_then(|file| disk.len(&file)).map(Entry::File).map_err(plain)
            }
        })
    }

    fn list(&self, directory: &Path) -> io::Result<Vec<OsString>> {
        self.with(|state| {
            let files =
                state.directory(directory)?.list().map_err(plain)?.into_iter().map(OsString::from);
            let below = state.all.keys().filter(|path| path.parent() == Some(directory));
            Ok(files.chain(below.filter_map(|path| path.file_name()).map(OsString::from)).collect())
        })
    }

    fn create_directory(&self, path: &Path, _: u32) -> io::Result<()> {
        self.with(|state| {
            state.locate(path)?;
            if state.all.contains_key(path) {
                return Err(ErrorKind::AlreadyExists.into());
            }
            state.all.insert(path.to_owned(), SimDisk::new(state.dice.next_u64()));
            Ok(())
        })
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.with(|state| {
            if state.directory(from).is_err() {
                assert_eq!(from.parent(), to.parent(), "a file stays in its directory");
                let (disk, name) = state.locate(from)?;
                return disk.rename(name, state.locate(to)?.1).map_err(plain);
            }
            let moved = |(path, disk): (PathBuf, _)| {
                (path.strip_prefix(from).map_or(path.clone(), |rest| to.join(rest)), disk)
            };
            state.all = std::mem::take(&mut state.all).into_iter().map(moved).collect();
            Ok(())
        })
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.with(|state| {
            state.locate(path).and_then(|(disk, name)| disk.remove(name).map_err(plain))
        })
    }

    fn remove_directory(&self, path: &Path) -> io::Result<()> {
        self.with(|state| {
            state.all.retain(|other, _| !other.starts_with(path));
            Ok(())
        })
    }

    fn free_bytes(&self, _: &Path) -> io::Result<u64> {
        self.with(|state| {
            Ok(state.capacity.map_or(CAPACITY, |bytes| bytes.saturating_sub(state.used())))
        })
    }

    /// A computer runs one process at a time.
    fn lock(&self, _: &Path) -> io::Result<Result<Lock, String>> {
        Ok(Ok(Box::new(())))
    }
}

/// An open file, or without `file` an open directory.
#[derive(Debug)]
struct File {
    disks: Disks,
    disk: SimDisk,
    file: Option<SimFile>,
}

impl File {
    fn file(&self) -> io::Result<&SimFile> {
        self.file.as_ref().ok_or_else(|| ErrorKind::IsADirectory.into())
    }

    /// The directory, which may use the space that the others leave.
    fn limited(&self) -> &SimDisk {
        let state = lock(&self.disks.0);
        self.disk.set_space(
            state
                .capacity
                .map(|bytes| (bytes + self.disk.used_bytes()).saturating_sub(state.used())),
        );
        &self.disk
    }
}

impl OpenFile for File {
    fn length(&self) -> io::Result<u64> {
        self.disk.len(self.file()?).map_err(plain)
    }

    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        let count = buffer.len().min(self.length()?.saturating_sub(offset) as usize);
        if count > 0 {
            self.disk.read_at(self.file()?, offset, &mut buffer[..count]).map_err(plain)?;
        }
        Ok(count)
    }

    fn write_all_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.limited().write_at(self.file()?, offset, bytes).map_err(plain)
    }

    fn sync_all(&self) -> io::Result<()> {
        lock(&self.disks.0).syncs += 1;
        self.file
            .as_ref()
            .map_or_else(|| self.disk.sync_dir(), |file| self.disk.sync(file))
            .map_err(plain)
    }

    fn allocate(&self, length: u64) -> io::Result<()> {
        self.limited().allocate(self.file()?, length).map_err(plain)
    }
}
