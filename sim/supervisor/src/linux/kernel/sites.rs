//! The state of the breakpoints of one process.

use super::sampling::Rota;
use crate::linux::{
    end::End,
    tracee::{Breakpoints, Tracee},
};

pub(super) const ALIVE: &str = "the process must be alive";

/// The part of a fault's sites that a process has.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Stage {
    #[default]
    Nothing,
    /// A Go test has not yet started a goroutine of its own.
    AwaitsSpawn,
    /// The process has all sites of the fault with this number.
    Armed(u64),
}

/// The sites of one process.
#[derive(Clone, Default)]
pub(crate) struct Sites {
    pub(crate) breakpoints: Breakpoints,
    /// False if the process may have mapped code that has no breakpoints yet.
    pub(crate) is_complete: bool,
    pub(super) stage: Stage,
    pub(super) has_spawned: bool,
    /// True if an interpreter in the process reports its own places.
    pub(super) has_named_places: bool,
    /// True if the process ends its own time slices, so that its loops need no counters.
    pub(super) has_own_slices: bool,
    /// True if the process has mapped a file or a segment that other processes can change.
    pub(crate) shares_memory: bool,
    pub(super) rota: Rota,
    /// The sites to arm when another thread or goroutine runs.
    pub(super) resting: Vec<u64>,
    /// The sites to arm when a thread is held.
    pub(super) idle_rivals: Vec<u64>,
    /// The thread that ran last, unless it has switched to another goroutine.
    pub(super) last_thread: Option<u32>,
}

impl Sites {
    pub(super) fn is_armed_for(&self, fault: u64) -> bool {
        self.stage == Stage::Armed(fault)
    }

    /// Has the site at `address` armed again for the next thread or goroutine.
    pub(super) fn rest(&mut self, tracee: &Tracee, address: u64) -> Result<(), End> {
        if self.resting.is_empty() {
            self.breakpoints
                .arm(tracee, self.breakpoints.go_switch().as_slice())?;
        }
        self.resting.push(address);
        Ok(())
    }
}
