//! A live process of the program.

use super::{
    actions::Signals, delayed_exit::DelayedExit, edge_names::EdgeNames, sites::Sites, timers::Timer,
};
use crate::{
    linux::{
        objects::{Descriptors, Directory},
        sys::spawn::STACK_LIMIT,
        tracee::{Sample, Tracee},
    },
    traffic::Traffic,
};
use std::{collections::BTreeMap, sync::Arc, time::Duration};

pub(crate) struct UserProcess {
    pub(crate) tracee: Arc<Tracee>,
    pub(crate) descriptors: Descriptors,
    pub(crate) working_dir: Directory,
    pub(crate) umask: u32,
    /// The path that `/proc/PID/exe` names.
    pub(crate) executable: String,
    /// The virtual time that the process has spent computing, in nanoseconds.
    pub(crate) busy: u64,
    pub(crate) signals: Signals,
    pub(crate) timers: Vec<Timer>,
    /// The soft and hard resource limits that have been set.
    pub(crate) limits: BTreeMap<u32, [u64; 2]>,
    /// True if a failure of this process ends the whole program.
    pub(crate) is_main: bool,
    /// The command that the process is part of, or `None` for the program itself.
    pub(crate) command: Option<u32>,
    /// True if the process has executed a program since it was forked.
    pub(crate) has_executed: bool,
    /// True once its program has tested whether its standard error is a terminal.
    pub(crate) has_tested_streams: bool,
    /// True if the process adopts its orphaned descendants.
    pub(crate) is_subreaper: bool,
    /// The signal that the process receives when its parent exits, or 0.
    pub(crate) parent_death_signal: i32,
    /// The sites at which a `preempt` fault may stall the process's threads.
    pub(crate) sites: Sites,
    pub(crate) edge_names: EdgeNames,
    /// The last crash signal that the process has sent to itself, and the stack of the sender.
    pub(super) raised: Option<(i32, Sample)>,
    /// The record of the sockets that the process has created as a child of the program.
    pub(super) traffic: Option<Traffic>,
    /// The time in the run of its last transfer on a socket, if that found the socket broken.
    pub(super) broken_at: Option<Duration>,
    pub(super) delayed_exit: Option<Box<DelayedExit>>,
}

impl UserProcess {
    /// Returns the soft and the hard limit on a resource.
    pub(crate) fn limit(&self, resource: u32) -> [u64; 2] {
        let initial = match resource as _ {
            libc::RLIMIT_NOFILE => [Descriptors::LIMIT_MAX; 2],
            libc::RLIMIT_CORE => [0, libc::RLIM_INFINITY],
            libc::RLIMIT_STACK => [STACK_LIMIT, libc::RLIM_INFINITY],
            libc::RLIMIT_RTPRIO => [0; 2],
            _ => [libc::RLIM_INFINITY; 2],
        };
        self.limits.get(&resource).copied().unwrap_or(initial)
    }

    pub(super) fn first(tracee: Tracee, executable: String, working_dir: Directory) -> UserProcess {
        UserProcess {
            tracee: Arc::new(tracee),
            descriptors: Descriptors::EMPTY,
            working_dir,
            umask: 0o022,
            executable,
            busy: 0,
            signals: Signals::new(),
            timers: Vec::new(),
            limits: BTreeMap::new(),
            is_main: true,
            command: None,
            has_executed: false,
            has_tested_streams: false,
            is_subreaper: false,
            parent_death_signal: 0,
            sites: Sites::default(),
            edge_names: EdgeNames::default(),
            raised: None,
            traffic: None,
            broken_at: None,
            delayed_exit: None,
        }
    }
}
