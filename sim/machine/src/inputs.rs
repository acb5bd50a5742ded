//! The log of what supervised programs observe of the host.
//!
//! An input is identified by a key: an [`Aspect`] and a path as programs see it. The log has only
//! keys. A [`HostView`] gives their states, both when a result is stored and when it is used again.

use crate::Process;
use std::{
    collections::BTreeSet,
    path::PathBuf,
    sync::{
        Mutex, MutexGuard, PoisonError,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    time::SystemTime,
};

/// The state of an input that does not exist.
pub const ABSENT: &str = "absent";

/// The property of a path that was observed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Aspect {
    /// The bytes of a file.
    Contents,
    /// The names in a directory.
    Names,
    /// The result of a lookup: nothing, a directory, a link's target, or a file's size and mode.
    Entry,
    /// The modification time of a project's file, which differs between checkouts.
    Time,
    /// Any property of a cache that a runtime derives from other inputs.
    Cache,
    /// The bytes of a file from which the system's definition was read.
    Definition,
}

impl Aspect {
    const PREFIXES: [(Aspect, &str); 4] = [
        (Aspect::Entry, "entry:"),
        (Aspect::Time, "time:"),
        (Aspect::Cache, "cache:"),
        (Aspect::Definition, "definition:"),
    ];

    /// Returns the key of this aspect of `path`.
    pub fn key(self, path: &str) -> String {
        match Aspect::PREFIXES.iter().find(|it| it.0 == self) {
            Some((_, prefix)) => format!("{prefix}{path}"),
            None if self == Aspect::Names => format!("{path}/"),
            None => path.to_string(),
        }
    }

    /// Splits a key into its aspect and its path.
    pub fn of(key: &str) -> (Aspect, &str) {
        let mut prefixes = Aspect::PREFIXES.iter();
        prefixes
            .find_map(|(aspect, prefix)| Some((*aspect, key.strip_prefix(prefix)?)))
            .or_else(|| Some((Aspect::Names, key.strip_suffix('/')?)))
            .unwrap_or((Aspect::Contents, key))
    }
}

/// The present state of an input.
pub struct Observation {
    /// A text that changes with the input, and has none of a file's bytes.
    pub state: String,
    /// The host's path, if it is known.
    pub file: Option<PathBuf>,
    /// A time since which the state has not changed, if one is known.
    pub stable_since: Option<SystemTime>,
    /// The hash of a secret, whose `state` is only a checksum. It could confirm a guess, so it must
    /// not be stored.
    pub secret_hash: Option<[u8; 32]>,
}

/// The host's files, as one program sees them.
pub trait HostView {
    /// Returns the state of the input `key`, or `None` if the program has no such input.
    fn observe(&self, key: &str) -> Option<Observation>;

    /// Returns the keys of inputs that every run has, although no program observes them.
    fn implied(&self) -> Vec<String> {
        Vec::new()
    }
}

struct Log {
    all: BTreeSet<String>,
    /// The keys that [`take_new`] has not returned.
    new: Vec<String>,
}

/// The log of an original process, and that of a clone.
static LOGS: [Mutex<Log>; 2] = [const {
    Mutex::new(Log {
        all: BTreeSet::new(),
        new: Vec::new(),
    })
}; 2];
static ACTIVE: AtomicUsize = AtomicUsize::new(0);

fn log() -> MutexGuard<'static, Log> {
    let log = &LOGS[ACTIVE.load(Relaxed)];
    log.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Gives a forked process an empty log. Another thread may have held the lock of the inherited one.
pub fn enter_clone() {
    ACTIVE.store(1, Relaxed);
}

/// Adds a key to the log of this OS process, and passes it to the tap of the current run.
pub fn note(key: String) {
    let tap = Process::running().and_then(|it| it.machine().lock().1.tap.clone());
    tap.inspect(|it| it.input(&key));
    extend([key]);
}

/// Adds the keys that another process has logged.
pub fn extend(keys: impl IntoIterator<Item = String>) {
    let mut log = log();
    for key in keys {
        if !log.all.contains(&key) {
            log.new.push(key.clone());
            log.all.insert(key);
        }
    }
}

/// Returns the keys that have been logged since the last call.
pub fn take_new() -> Vec<String> {
    std::mem::take(&mut log().new)
}

/// Returns all keys in the log.
pub fn all() -> BTreeSet<String> {
    log().all.clone()
}
