//! A live process of the program.

use super::{actions::Signals, timers::Timer};
use crate::linux::{
    objects::{Descriptors, Directory},
    tracee::Tracee,
};
use std::{collections::BTreeMap, sync::Arc};

/// The state of a process that is kept in the `Kernel` while the process is the current one.
pub(super) struct Context {
    pub(super) descriptors: Descriptors,
    pub(super) working_dir: Directory,
    pub(super) umask: u32,
    pub(super) executable: String,
    pub(super) busy: u64,
}

pub(crate) struct UserProcess {
    pub(crate) tracee: Arc<Tracee>,
    /// `None` for the current process.
    pub(super) context: Option<Context>,
    pub(crate) signals: Signals,
    pub(crate) timers: Vec<Timer>,
    /// The soft and hard resource limits that have been set.
    pub(crate) limits: BTreeMap<u32, [u64; 2]>,
    /// True if a failure of this process ends the whole program.
    pub(crate) is_main: bool,
    /// True if the process has executed a program since it was forked.
    pub(crate) has_executed: bool,
    /// True if the process adopts its orphaned descendants.
    pub(crate) is_subreaper: bool,
    /// The signal that the process receives when its parent exits, or 0.
    pub(crate) parent_death_signal: i32,
}

impl UserProcess {
    pub(super) fn first(tracee: Arc<Tracee>) -> UserProcess {
        UserProcess {
            tracee,
            context: None,
            signals: Signals::new(),
            timers: Vec::new(),
            limits: BTreeMap::new(),
            is_main: true,
            has_executed: false,
            is_subreaper: false,
            parent_death_signal: 0,
        }
    }
}
