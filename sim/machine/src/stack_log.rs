//! Collects the stacks of external programs during a run.

use crate::{file_call_log::FileCallLog, process::Process};
use squall_history::stacks::{DumpReason, Stack, StackDump};
use std::{
    cell::{Cell, RefCell},
    sync::{Arc, LazyLock, Mutex, MutexGuard, OnceLock, PoisonError},
};

/// The most dumps that are stored. Beyond that, those in the middle of the run are dropped.
const DUMPS_MAX: usize = 512;

/// The most distinct stacks in one dump.
const STACKS_MAX: usize = 200;

/// A function that adds a dump for each program of the selected processes.
type Inspector = fn(&StackLog, DumpReason, &dyn Fn(&Process) -> bool);

type LazyStacks = LazyLock<Vec<Stack>, Box<dyn FnOnce() -> Vec<Stack> + Send>>;

thread_local! {
    static CURRENT: RefCell<Option<Arc<StackLog>>> = const { RefCell::new(None) };
    static INSPECTOR: Cell<Option<Inspector>> = const { Cell::new(None) };
}

/// The stacks that were captured in one run. Debug information is read only for those that are
/// requested afterwards.
#[derive(Default)]
pub struct StackLog {
    dumps: Mutex<Vec<(StackDump, LazyStacks)>>,
    file_calls: OnceLock<Arc<FileCallLog>>,
}

impl StackLog {
    /// Returns the log of the run on this thread, if it has one.
    pub fn current() -> Option<Arc<StackLog>> {
        CURRENT.with_borrow(Clone::clone)
    }

    /// Empties the log, and makes it that of the run on this thread.
    pub fn begin(self: Arc<Self>) {
        self.lock().clear();
        FileCallLog::begin(self.file_calls.get().cloned());
        CURRENT.set(Some(self));
    }

    /// Makes the run on this thread continue without a log.
    pub fn end() {
        CURRENT.set(None);
    }

    /// Replaces the contents with the dumps of a run in another process.
    pub fn restore(&self, dumps: Vec<StackDump>) {
        let split = |mut header: StackDump| {
            let stacks = std::mem::take(&mut header.stacks);
            (header, LazyStacks::new(Box::new(|| stacks)))
        };
        *self.lock() = dumps.into_iter().map(split).collect();
    }

    /// Makes the run also fill `log`. Only the first call has an effect.
    pub fn follow_files(&self, log: Arc<FileCallLog>) {
        _ = self.file_calls.set(log);
    }

    /// Sets the function behind [`StackLog::capture`] for the run on this thread.
    pub fn set_inspector(inspector: Inspector) {
        INSPECTOR.set(Some(inspector));
    }

    /// Captures all threads of the selected processes' programs, if this thread's run has a log.
    /// Call it from a task that is not a program.
    pub fn capture(reason: DumpReason, is_selected: &dyn Fn(&Process) -> bool) {
        if let Some((log, inspector)) = StackLog::current().zip(INSPECTOR.get()) {
            let earlier = log.headers();
            let is_new = |process: &Process| {
                let key = (&process.host_name(), process.machine().now(), reason);
                earlier.iter().all(|it| (&it.host, it.at, it.reason) != key)
            };
            inspector(&log, reason, &|it| is_selected(it) && is_new(it));
        }
    }

    fn lock(&self) -> MutexGuard<'_, Vec<(StackDump, LazyStacks)>> {
        self.dumps.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds a dump at the current time. `stacks` may be called after the run has ended.
    pub fn add(
        &self,
        process: &Process,
        reason: DumpReason,
        stacks: Box<dyn FnOnce() -> Vec<Stack> + Send>,
    ) {
        let mut header = StackDump::default();
        (header.host, header.reason) = (process.host_name(), reason);
        header.at = process.machine().now();
        let mut all = self.lock();
        if all.len() == DUMPS_MAX {
            drop(all.remove(DUMPS_MAX / 2));
        }
        all.push((header, LazyLock::new(stacks)));
    }

    /// Returns all dumps without their stacks, oldest first.
    pub fn headers(&self) -> Vec<StackDump> {
        self.lock().iter().map(|it| it.0.clone()).collect()
    }

    /// Returns the dumps whose headers are selected, oldest first.
    pub fn dumps(&self, is_selected: &dyn Fn(&StackDump) -> bool) -> Vec<StackDump> {
        let complete = |(header, stacks): &(StackDump, LazyStacks)| {
            let mut dump = header.clone();
            dump.stacks = stacks.iter().take(STACKS_MAX).cloned().collect();
            dump.omitted += stacks.len() - dump.stacks.len();
            dump
        };
        let all = self.lock();
        all.iter()
            .filter(|it| is_selected(&it.0))
            .map(complete)
            .collect()
    }
}
