//! Lets a thread pass a breakpoint that must stay in place for its next arrival, or for other threads.

use super::{
    breakpoints::Breakpoints,
    inspect::Inspector,
    process::Tracee,
    thread::{INT3, TracedThread},
};
use crate::linux::{end::End, sys::trace::Event};

impl Tracee {
    /// Removes the breakpoint that `thread` has already hit, if there is one, and returns its address.
    /// The thread must then make single steps until [`Tracee::end_step`] takes that address.
    pub(super) fn lift_breakpoint(
        &self,
        thread: &mut TracedThread,
        breakpoints: Option<&Breakpoints>,
    ) -> Result<Option<u64>, End> {
        if std::mem::take(&mut thread.has_arrived)
            && let Some(site) = breakpoints.and_then(|it| it.site_at(thread.regs.rip))
            && self.memory.peek(site.address) == Some(INT3)
        {
            return thread.disarm(&site).map(|()| Some(site.address));
        }
        Ok(None)
    }

    /// Restores the `lifted` breakpoint once the thread has left it, or receives a signal. Returns
    /// true if the step has caused `event`. `is_handled` is true if a debugger has claimed the event.
    pub(super) fn end_step(
        &self,
        thread: &mut TracedThread,
        lifted: &mut Option<u64>,
        event: Event,
        is_handled: bool,
    ) -> Result<bool, End> {
        let (Some(address), Event::Signal(signal)) = (*lifted, event) else {
            return Ok(false);
        };
        thread.load_registers()?;
        let code = Inspector::of(thread)
            .signal_code()
            .map_err(End::failed("read a signal"))?;
        let is_step =
            signal == libc::SIGTRAP && matches!(code, libc::TRAP_TRACE | libc::TRAP_BRKPT);
        // Signals from outside the simulation are dropped.
        let is_delivered = !is_step && !is_handled && (code > 0 || thread.expects_signal());
        if is_delivered || thread.regs.rip != address {
            *lifted = None;
            thread
                .write_code(address, INT3)
                .map_err(End::failed("set a breakpoint"))?;
        }
        if is_step {
            self.trap_signal().restore(thread, &self.pages)?;
        }
        Ok(is_step)
    }
}
