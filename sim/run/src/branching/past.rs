//! The times at which a run first depended on each part of its plan.

use serde::{Deserialize, Serialize};
use squall_history::{OpId, SimTime};
use std::collections::BTreeMap;

/// The least work between two samples of it.
const WORK_SAMPLE: u64 = 256;

/// The parts of its plan that a run has used, apart from those with a fixed time.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Past {
    /// The time that the run has reached.
    pub now: SimTime,
    /// The start of each step.
    pub(crate) steps: Vec<SimTime>,
    /// The first time that the trigger of each fault fired.
    pub(crate) triggers: BTreeMap<String, SimTime>,
    /// The first occurrence of each event, whether or not anything waited for it.
    pub(crate) events: BTreeMap<String, SimTime>,
    /// The times at which the end of the period of faults was compared with a later time than ever
    /// before, each with that time.
    pub(crate) end_comparisons: Vec<(SimTime, SimTime)>,
    /// The end of each execution of a command.
    pub(crate) executions: Vec<(OpId, SimTime)>,
    /// The time from which the run depends on its whole schedule, as when the faults end.
    pub(crate) closed: Option<SimTime>,
    /// A time at or before the first power loss.
    pub(crate) power_loss: Option<SimTime>,
    /// The time from which the run depends on its exam.
    pub(crate) exam: Option<SimTime>,
    /// The work up to some ticks, including that of the setup phase.
    work: Vec<(SimTime, u64)>,
}

impl Past {
    /// Returns the units of work from time 0 up to the last tick before `time`.
    pub fn work_before(&self, time: SimTime) -> u64 {
        let earlier = &self.work[..self.work.partition_point(|(at, _)| *at < time)];
        match earlier {
            [(_, first), .., (_, last)] => last - first,
            _ => 0,
        }
    }

    pub(crate) fn note_work(&mut self, at: SimTime, total: u64) {
        if (self.work.last()).is_none_or(|(_, earlier)| total >= earlier + WORK_SAMPLE) {
            self.work.push((at, total));
        }
    }

    pub(crate) fn note_trigger(&mut self, fault: &str, at: SimTime) {
        self.triggers.entry(fault.to_string()).or_insert(at);
    }

    pub(crate) fn note_end_compared(&mut self, at: SimTime, with: SimTime) {
        if (self.end_comparisons.last()).is_none_or(|(_, earlier)| with > *earlier) {
            self.end_comparisons.push((at, with));
        }
    }

    pub(crate) fn close(&mut self, at: SimTime) {
        self.closed.get_or_insert(at);
    }
}
