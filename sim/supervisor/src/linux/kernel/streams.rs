//! The source of a program's random streams.

use squall_history::SeededStream;
use squall_machine::Process;

pub(super) struct Streams {
    /// The number of programs that the machine's process started before this one.
    pub(super) earlier_programs: u32,
    /// The machine's seed at the last check.
    seed: u64,
}

impl Streams {
    pub(super) fn new(process: &Process) -> Streams {
        Streams {
            earlier_programs: process.count_program(),
            seed: process.seed(),
        }
    }

    /// Returns whether the machine has been reseeded since the last call.
    pub(super) fn take_reseed(&mut self, process: &Process) -> bool {
        std::mem::replace(&mut self.seed, process.seed()) != self.seed
    }

    pub(super) fn entropy(&self, process: &Process) -> SeededStream {
        self.labelled(process, "entropy")
    }

    pub(super) fn threads(&self, process: &Process) -> SeededStream {
        self.labelled(process, "threads")
    }

    pub(super) fn preemption(&self, process: &Process) -> SeededStream {
        self.labelled(process, "preemption")
    }

    fn labelled(&self, process: &Process, label: &str) -> SeededStream {
        match self.earlier_programs {
            0 => process.stream(label),
            count => process.stream(&format!("{label} {count}")),
        }
    }
}
