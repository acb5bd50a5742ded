//! The reasons why the check ends without a linearization.

use crate::robustness::store::Record;
use squall_linear::{Counterexample, Progress, frontier::Watchdog};

pub(in crate::robustness) enum Stop {
    Violation(Violation),
    Watchdog,
}

/// An impossible response. Calls are identified by their index among the records.
pub(in crate::robustness) struct Violation {
    call: usize,
    /// Calls that contradict each other whatever the others did. Empty if none are known.
    witness: Vec<usize>,
    why: String,
}

impl Stop {
    /// Reports that the response of `call` contradicts the rest of the history.
    pub(super) fn impossible(call: usize, why: String) -> Stop {
        Stop::Violation(Violation {
            call,
            witness: vec![],
            why,
        })
    }

    /// Reports that the responses of `call` and `other`, which may be the same, cannot both be right.
    pub(super) fn contradiction(call: usize, other: usize, why: String) -> Stop {
        let mut witness = vec![call.min(other), call.max(other)];
        witness.dedup();
        Stop::Violation(Violation { call, witness, why })
    }
}

impl Violation {
    pub(in crate::robustness) fn has_witness(&self) -> bool {
        !self.witness.is_empty()
    }

    pub(in crate::robustness) fn counterexample(&self, records: &[Record]) -> Counterexample {
        let Record { id, returned, .. } = records[self.call];
        let earlier = &records[..records.partition_point(|it| it.invoked < returned)];
        let open = earlier.iter().filter(|it| it.returned > returned);
        Counterexample {
            key: None,
            call: id,
            states: vec![],
            states_in_all: 0,
            open: open.map(|it| it.id).collect(),
            why: vec![self.why.clone()],
            minimal: self.witness.iter().map(|call| records[*call].id).collect(),
            one_minimal: self.has_witness(),
            relaxed: records.len() - self.witness.len(),
            about: vec![],
            looked_at: vec![],
            from: vec![],
            surviving: vec![],
        }
    }
}

/// Counts steps of work, and polls the watchdog.
pub(super) struct Meter<'w> {
    watchdog: Watchdog<'w>,
    progress: Progress,
}

impl<'w> Meter<'w> {
    pub(super) fn new(watchdog: Watchdog<'w>) -> Self {
        Meter {
            watchdog,
            progress: Progress::default(),
        }
    }

    pub(super) fn tick(&mut self) -> Result<(), Stop> {
        self.progress.visits += 1;
        if self.progress.visits.is_multiple_of(256) && !(self.watchdog)(self.progress) {
            return Err(Stop::Watchdog);
        }
        Ok(())
    }
}
