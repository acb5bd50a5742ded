//! Captures the stacks of all threads of a program, without changing the run.

mod waits;

use super::{
    kernel::Kernel,
    programs,
    tracee::{Sample, Unwinder, resolve},
};
use squall_history::stacks::DumpReason;
use squall_machine::{Process, StackLog};

/// Logs each program of the selected processes.
pub(super) fn log_programs(
    log: &StackLog,
    reason: DumpReason,
    is_selected: &dyn Fn(&Process) -> bool,
) {
    programs::visit(|kernel| {
        if kernel.process.is_alive() && is_selected(&kernel.process) {
            log_program(log, reason, kernel, None);
        }
    })
}

/// Logs a program whose current thread computes without end. The program cannot continue afterwards.
pub(super) fn log_endless(kernel: &mut Kernel, reason: DumpReason) {
    if let Some((log, thread)) = StackLog::current().zip(kernel.threads.get(kernel.current)) {
        thread.traced.halt();
        let endless = Some(thread.id);
        log_program(&log, reason, kernel, endless);
    }
}

fn log_program(log: &StackLog, reason: DumpReason, kernel: &mut Kernel, endless: Option<u32>) {
    let process = kernel.process.clone();
    let samples = process.unwatched(|| sample_all(kernel, endless));
    log.add(&process, reason, Box::new(|| resolve(samples)));
}

fn sample_all(k: &mut Kernel, endless: Option<u32>) -> Vec<Sample> {
    let states = Vec::from_iter((0..k.threads.len()).map(|index| {
        let text = match endless {
            Some(id) if id == k.threads[index].id => "computes without waiting".to_string(),
            _ => waits::describe(k, index),
        };
        let mut state = k.threads[index].describe(text);
        state.awaits_request = waits::awaits_request(k, index);
        state.is_dormant = waits::is_dormant(k, index);
        state
    }));
    let holders = k.threads.iter().filter_map(|it| waits::mutex_holder(k, it));
    let culprits = Vec::from_iter(holders.chain(endless));
    let mut samples = Vec::new();
    for (pid, process) in &k.processes {
        let unwinder = Unwinder::new(&process.tracee, &process.executable);
        let own = k.threads.iter().zip(&states).filter(|it| it.0.pid == *pid);
        samples.extend(own.map(|(thread, state)| Sample {
            thread: Some(state.clone()),
            trace: unwinder.thread(&thread.traced),
            is_culprit: culprits.contains(&thread.id),
        }));
        let goroutines = unwinder.goroutines().into_iter();
        samples.extend(goroutines.map(|trace| Sample {
            thread: None,
            trace,
            is_culprit: false,
        }));
    }
    samples
}
