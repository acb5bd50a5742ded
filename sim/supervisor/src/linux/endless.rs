//! Reports a thread that computes without end, before its run is aborted.

use super::{
    inspect,
    kernel::{Kernel, Thread},
    tracee::LoopEvidence,
};
use crate::program::ProcessEvent;
use squall_history::stacks::DumpReason;
use std::time::Duration;

/// The CPU time within which the calls of a loop must return, if the loop needs no confirmation.
const RETURN_WITHIN: Duration = Duration::from_millis(200);

/// Logs the stacks of a program whose current thread is stuck, and notifies its observer if the loop
/// seems to be endless. The program cannot continue afterwards.
pub(super) fn examine(k: &mut Kernel, evidence: LoopEvidence) {
    inspect::log_endless(k, DumpReason::Aborted);
    // The loop may wait for a thread that a fault has paused, or whose disk a fault has stalled.
    let is_delayed_by_fault =
        |it: &Thread| it.is_stopped || it.call.as_ref().is_some_and(|it| it.sync.is_some());
    let is_spinning = evidence == LoopEvidence::Spinning;
    if evidence == LoopEvidence::Inconclusive
        || k.output.observer.is_none()
        || (k.commands.is_program_a_test && !is_spinning)
        || k.threads.iter().any(is_delayed_by_fault)
    {
        return;
    }
    let Some(thread) = k.threads.get_mut(k.current) else {
        return;
    };
    let (pid, process) = (thread.pid, &k.processes[&thread.pid]);
    let confirmation = k
        .process
        .watchdog_limit()
        .filter(|_| evidence == LoopEvidence::EndlessTurn);
    let time = match thread.call {
        Some(_) => Duration::ZERO,
        None => confirmation.unwrap_or(RETURN_WITHIN),
    };
    let follow = || {
        process
            .tracee
            .follow_loop(&mut thread.traced, &process.executable, time)
    };
    if let Ok(found) = k.process.unwatched(follow)
        && !(found.has_ended && confirmation.is_some())
    {
        inspect::log_endless(k, DumpReason::Crash);
        let function = found.function.as_deref();
        k.output.observe(
            pid,
            ProcessEvent::EndlessLoop {
                function,
                is_spinning,
            },
        );
    }
}
