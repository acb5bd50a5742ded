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
        let (process, fault) = (&self.processes[&self.pid], self.preemption.fault.as_ref());
        let is_on = fault.is_some_and(|it| it.1.kinds.contains(&StallPoint::Coverage))
            && process
                .sites
                .as_ref()
                .is_some_and(|it| it.origin.0 == number)
            && self.memory_owner() == self.pid;
        let word = process.tracee.pages.word(Word::CoverageFault);
        word.store(if is_on { number } else { 0 }, Relaxed);
    }

    /// Handles the callback of an armed edge. Like a breakpoint, it takes no virtual time.
    pub(crate) fn pass_edge(&mut self) -> Result<(), End> {
        let (_, [edge, return_address, slot, ..]) = self.thread().traced.call();
        self.thread().traced.finish_call(0)?;
        let process = &self.processes[&self.pid];
        let (Some((_, selection)), Some(sites)) = (&self.preemption.fault, &process.sites) else {
            return Ok(());
        };
        let location = match return_address.checked_sub(1) {
            Some(call) => sites.breakpoints.locate(call),
            None => process.edge_names.locate(edge, &mut self.fs.outside),
        };
        let mut location = location.unwrap_or_else(Location::unknown);
        // An edge that the sampler has not seen is never armed again.
        if selection
            .functions
            .as_ref()
            .is_none_or(|it| it.is_match(&location.function))
        {
            location.position += ", at a coverage callback";
            self.arrive(SiteId::Edge { slot }, location);
        }
        Ok(())
    }
}
