//! The connection between a clone and the process that started it.

use super::{branch::Branch, past::Past};
use crate::finished::Run;
use serde::{Deserialize, Serialize};
use squall_history::SimTime;

/// The conditions under which a clone pauses at a tick.
#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PauseAt {
    /// The tick is the last before this time.
    pub time: Option<SimTime>,
    /// The run has done this work since time 0, and is not waiting for a recovery.
    pub work: Option<u64>,
}

/// The connection of a clone to its original process. Dropping it ends the clone.
pub trait CloneLink {
    /// Returns the points at which the clone should pause.
    fn pause_at(&self) -> PauseAt;

    /// Turns the clone into a checkpoint. This returns only in a clone of that, with the branch to
    /// continue with, or with `None` if the programs cannot be frozen now.
    fn pause(&mut self, past: Past) -> Option<Branch>;

    /// Ends a clone whose branch would not have reached its checkpoint.
    fn refuse(&mut self) -> !;

    /// Ends the clone with its run, whose CPU time covers only the programs, and with their memory in
    /// bytes.
    fn end(&mut self, run: Run, past: Past, memory: u64) -> !;
}
