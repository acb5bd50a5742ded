//! The list of the programs that run in this thread's simulation.

use super::{end::End, kernel::Kernel, scheduler::Scheduler};
use squall_machine::{ProcessEntry, ProcessTable};
use std::{
    cell::RefCell,
    sync::{Arc, Mutex, MutexGuard, PoisonError, Weak},
};

thread_local! {
    static PROGRAMS: RefCell<Vec<Weak<Mutex<Scheduler>>>> = const { RefCell::new(Vec::new()) };
}

/// A program that is in the list until it is dropped.
pub(super) struct Listed(Arc<Mutex<Scheduler>>);

impl Listed {
    pub(super) fn new(scheduler: Scheduler) -> Listed {
        let scheduler = Arc::new(Mutex::new(scheduler));
        PROGRAMS.with_borrow_mut(|programs| {
            programs.retain(|program| program.strong_count() > 0);
            programs.push(Arc::downgrade(&scheduler));
        });
        Listed(scheduler)
    }

    pub(super) fn expose_to_faults(&self) {
        let table = Table(Arc::downgrade(&self.0));
        self.lock().kernel.process.set_process_table(table);
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, Scheduler> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The processes of a program, for as long as it runs.
struct Table(Weak<Mutex<Scheduler>>);

impl Table {
    /// Applies `action` to the program, unless it has ended. An error aborts the run.
    fn with<T: Default>(&self, action: impl FnOnce(&mut Kernel) -> Result<T, End>) -> T {
        let Some(program) = self.0.upgrade().map(Listed) else {
            return T::default();
        };
        let kernel = &mut program.lock().kernel;
        action(kernel).unwrap_or_else(|end| {
            end.exit_or_abort(&kernel.process);
            T::default()
        })
    }
}

impl ProcessTable for Table {
    fn list(&self) -> Vec<ProcessEntry> {
        self.with(|kernel| kernel.fault_targets())
    }

    fn signal(&self, pid: u32, signal: i32) -> bool {
        self.with(|kernel| kernel.inject_signal(pid, signal))
    }
}

/// Calls `visit` for each program, oldest first, and collects the results. No program's task may be
/// running.
pub(super) fn visit<T, C: FromIterator<T>>(mut visit: impl FnMut(&mut Kernel) -> T) -> C {
    let programs = PROGRAMS.with_borrow(Vec::clone);
    let live = programs.iter().filter_map(Weak::upgrade).map(Listed);
    live.map(|program| visit(&mut program.lock().kernel))
        .collect()
}

/// Passes what this simulation's programs have stored in shared mappings of files to their disks,
/// as unsynced writes. Call it from a task that is not a program.
pub fn flush_mappings() {
    visit(|kernel| {
        if kernel.process.is_alive()
            && let Err(error) = kernel.mappings().write_back_all()
        {
            End::of_mapping(error).exit_or_abort(&kernel.process);
        }
    })
}

/// Does the costly preparation for a `preempt` fault, so that the clones of this simulation share it.
/// No program's task may be running.
pub fn prepare_stalls() {
    visit(|kernel| kernel.prepare_stalls())
}
