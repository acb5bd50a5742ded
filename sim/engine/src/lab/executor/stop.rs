//! Stops a run at its limit on time or memory, so that its history so far can be checked and saved.
//!
//! A [`Meter`](super::limits::Meter) outside the run requests the stop. In a worker, the request is a
//! line on standard input, which the worker's clones see too.

use crate::Error;
use serde::{Deserialize, Serialize};
use squall_report::RunStatus;
use std::sync::{
    Mutex, MutexGuard, PoisonError,
    atomic::{AtomicBool, Ordering::Relaxed},
};

/// The start of a request's line. The JSON of an [`Exceeded`] follows.
pub(super) const PREFIX: &str = "stop ";

/// A limit that a run has exceeded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Exceeded {
    pub(crate) status: RunStatus,
    pub(crate) reason: String,
}

impl Exceeded {
    pub(crate) fn into_error(self, cpu_s: f64) -> Error {
        let Exceeded { status, reason } = self;
        Error::Unfinished {
            status,
            reason,
            cpu_s,
        }
    }
}

/// True while a request stops the runs of this process.
static IS_ACCEPTING: AtomicBool = AtomicBool::new(false);

/// True while the result of a run that has exceeded a limit is still of use.
static IS_AWAITED: AtomicBool = AtomicBool::new(false);

/// True if requests arrive on standard input.
static IS_WORKER: AtomicBool = AtomicBool::new(false);

static IS_REQUESTED: AtomicBool = AtomicBool::new(false);
static REQUEST: Mutex<Option<Exceeded>> = Mutex::new(None);

fn slot() -> MutexGuard<'static, Option<Exceeded>> {
    REQUEST.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Makes this process a worker that starts a new task.
pub(super) fn begin_task() {
    IS_WORKER.store(true, Relaxed);
    IS_REQUESTED.store(false, Relaxed);
}

/// Stops the current run of this process. Returns false outside [`accepting`].
pub(super) fn request(limit: &Exceeded) -> bool {
    *slot() = Some(limit.clone());
    IS_REQUESTED.store(true, Relaxed);
    IS_AWAITED.load(Relaxed)
}

/// Calls `run`, whose simulation stops on request. Also returns the limit that was exceeded meanwhile.
pub(crate) fn accepting<T>(run: impl FnOnce() -> T) -> (T, Option<Exceeded>) {
    inherit(true);
    IS_AWAITED.store(true, Relaxed);
    let result = run();
    ignore_requests();
    IS_AWAITED.store(false, Relaxed);
    if let Some(limit) = has_input().then(read_request).flatten() {
        request(&limit);
    }
    (result, slot().take())
}

pub(super) fn is_accepting() -> bool {
    IS_ACCEPTING.load(Relaxed)
}

/// Sets whether a request stops the next run, as a clone of an earlier run's checkpoint must.
pub(super) fn inherit(is_accepting: bool) {
    squall_run::stop_runs_when(|| {
        IS_ACCEPTING.load(Relaxed) && (IS_REQUESTED.load(Relaxed) || has_input())
    });
    IS_REQUESTED.store(false, Relaxed);
    IS_ACCEPTING.store(is_accepting, Relaxed);
}

/// Lets the further runs of [`accepting`] continue to their end, or until they are killed.
pub(crate) fn ignore_requests() {
    IS_ACCEPTING.store(false, Relaxed);
}

/// Returns whether the latest run has exceeded a limit.
pub(crate) fn was_requested() -> bool {
    IS_REQUESTED.load(Relaxed)
}

/// This runs inside the simulation, so it makes a plain system call and takes no lock.
fn has_input() -> bool {
    IS_WORKER.load(Relaxed) && rustix::io::ioctl_fionread(std::io::stdin()).unwrap_or(0) > 0
}

/// The command writes a request at once, and nothing else before the task's reply.
fn read_request() -> Option<Exceeded> {
    let mut line = [0; 512];
    let length = rustix::io::read(std::io::stdin(), &mut line).ok()?;
    serde_json::from_slice(line[..length].strip_prefix(PREFIX.as_bytes())?).ok()
}
