//! Makes the coverage callbacks of an instrumented program sites of the `preempt` fault.
//!
//! An edge takes turns with all other sites. Its slot in the library replaces a breakpoint.

use super::{sampling::SiteId, state::Kernel};
use crate::linux::{end::End, sys::pages::Word, tracee::Location};
use squall_effect::StallPoint;
use std::sync::atomic::Ordering::Relaxed;

impl Kernel {
    /// Turns the callbacks on or off, before the current thread runs.
    pub(crate) fn publish_coverage(&self) {
        let number = self.preemption.number;
        if number == 0 {
            return;
        }
        let process = &self.processes[&self.pid];
        let is_on = self
            .preemption
            .kinds()
            .is_some_and(|it| it.0.contains(&StallPoint::Coverage))
            && process.sites.is_armed_for(number)
            && self.memory_owner() == self.pid;
        let word = process.tracee.pages.word(Word::CoverageFault);
        word.store(if is_on { number } else { 0 }, Relaxed);
    }

    /// Handles the callback of an armed edge. Like a breakpoint, it takes no virtual time.
    pub(crate) fn pass_edge(&mut self) -> Result<(), End> {
        let (_, [edge, return_address, slot, ..]) = self.thread().traced.call();
        self.thread().traced.finish_call(0)?;
        let process = &self.processes[&self.pid];
        let Some((_, functions)) = self.preemption.kinds() else {
            return Ok(());
        };
        let location = match return_address.checked_sub(1) {
            Some(call) => process.sites.breakpoints.locate(call),
            None => process.edge_names.locate(edge, &self.fs),
        };
        let mut location = location.unwrap_or_else(Location::unknown);
        // An edge that the sampler has not seen is never armed again.
        if functions.is_none_or(|it| it.is_match(&location.function)) {
            location.position += ", at a coverage callback";
            self.sample_arrival(SiteId::Edge { slot }, location, None, false);
        }
        Ok(())
    }
}
