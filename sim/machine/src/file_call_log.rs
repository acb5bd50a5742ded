//! Collects the calls on files that failed, and those whose callers a report needs.

use squall_history::{FileCallRecord, LostOperation, calls::site_pattern, stacks::Stack};
use std::{
    cell::RefCell,
    sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError},
};

/// The most failed calls that are stored of one kind at one site, and in all.
const ALIKE_MAX: usize = 2;
const CALLS_MAX: usize = 256;

type Resolve = Box<dyn FnOnce() -> Vec<Stack> + Send>;
type Entry = (FileCallRecord, LazyLock<Vec<Stack>, Resolve>);

thread_local! {
    static CURRENT: RefCell<Option<Arc<FileCallLog>>> = const { RefCell::new(None) };
}

/// The notable calls of one run. Debug information is read only for the requested callers.
pub struct FileCallLog {
    /// The operations that an earlier run of the same plan lost.
    watched: Vec<LostOperation>,
    calls: Mutex<Vec<Entry>>,
}

impl FileCallLog {
    /// Creates a log for the calls that fail, and for those that make the operations `watched`.
    pub fn new(watched: Vec<LostOperation>) -> FileCallLog {
        FileCallLog {
            watched,
            calls: Mutex::default(),
        }
    }

    /// Returns the log of the run on this thread, if it has one.
    pub fn current() -> Option<Arc<FileCallLog>> {
        CURRENT.with_borrow(Clone::clone)
    }

    /// Empties the log, and makes it that of the run on this thread.
    pub(crate) fn begin(log: Option<Arc<FileCallLog>>) {
        log.iter().for_each(|it| it.lock().clear());
        CURRENT.set(log);
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Entry>> {
        self.calls.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds `call` if it is notable. `capture` then unwinds the caller's stack, and returns a function
    /// that names its frames.
    pub fn offer(&self, call: FileCallRecord, capture: impl FnOnce() -> Resolve) {
        let mut all = self.lock();
        let is_wanted = if call.has_failed() {
            let kind =
                |it: &FileCallRecord| (it.node, it.call, it.error.clone(), site_pattern(&it.path));
            let (own, failed) = (kind(&call), all.iter().filter(|it| it.0.has_failed()));
            all.len() < CALLS_MAX && failed.filter(|it| kind(&it.0) == own).count() < ALIKE_MAX
        } else {
            self.watched
                .iter()
                .any(|lost| lost.is_made_by(&call) && !all.iter().any(|it| lost.is_made_by(&it.0)))
        };
        if is_wanted {
            all.push((call, LazyLock::new(capture())));
        }
    }

    /// Returns the calls that failed or were cut short, oldest first.
    pub fn failed(&self) -> Vec<FileCallRecord> {
        let all = self.lock();
        all.iter()
            .map(|it| it.0.clone())
            .filter(FileCallRecord::has_failed)
            .collect()
    }

    /// Returns the stack of the first call that is selected.
    pub fn caller(&self, is_selected: &dyn Fn(&FileCallRecord) -> bool) -> Option<Stack> {
        self.lock()
            .iter()
            .find(|it| is_selected(&it.0))?
            .1
            .first()
            .cloned()
    }
}
