//! The state of a program's `preempt` fault.

use super::sampling::Sampler;
use crate::linux::{end::End, tracee::Selection};
use regex_lite::Regex;
use squall_history::SeededStream;
use squall_machine::{ActivePreemption, Process};
use std::sync::Arc;

pub(crate) struct Preemption {
    pub(super) fault: Option<(Arc<ActivePreemption>, Selection)>,
    /// A number that changes whenever `fault` does.
    pub(super) number: u64,
    /// The program's monotonic time at which the fault ends.
    pub(super) end: u64,
    pub(super) sampler: Sampler,
}

impl Preemption {
    pub(super) fn new(rng: SeededStream) -> Preemption {
        Preemption {
            fault: None,
            number: 0,
            end: 0,
            sampler: Sampler {
                rng,
                repaid_at: 0,
                short_run: None,
            },
        }
    }

    /// Catches up with the faults on the host of `process`.
    pub(crate) fn follow(&mut self, process: &Process, now: u64, is_test: bool) -> Result<(), End> {
        let (active, left) = process.preemption().unzip();
        self.end = now.saturating_add(left.unwrap_or_default().as_nanos() as u64);
        if active.as_ref().map(Arc::as_ptr) == self.fault.as_ref().map(|it| Arc::as_ptr(&it.0)) {
            return Ok(());
        }
        (self.fault, self.number, self.sampler.repaid_at) = (None, self.number + 1, now);
        if let Some(active) = active {
            let functions = active
                .policy
                .functions
                .as_deref()
                .map(Regex::new)
                .transpose();
            let selection = Selection {
                kinds: active.policy.at.clone(),
                after_atomics: is_test,
                functions: functions.map_err(|error| {
                    End::Unsupported(format!("`functions` is invalid: {error}"))
                })?,
            };
            self.fault = Some((active, selection));
        }
        Ok(())
    }
}
