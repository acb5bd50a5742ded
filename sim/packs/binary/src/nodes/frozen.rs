//! A snapshot of the nodes' programs, with the clones that it has made.

use squall_run::Frozen;
use squall_supervisor::{Forked, RunningClone, Snapshot};
use std::io;

struct FrozenPrograms {
    /// These are dropped before the snapshot, whose programs may then continue.
    clones: Vec<RunningClone>,
    snapshot: Snapshot,
}

pub(super) fn of(snapshot: Snapshot) -> Box<dyn Frozen> {
    let clones = Vec::new();
    Box::new(FrozenPrograms { clones, snapshot })
}

impl Frozen for FrozenPrograms {
    fn fork(&mut self) -> io::Result<Option<u32>> {
        let Forked::Template(clone) = self.snapshot.fork()? else {
            // Only the original may kill the other clones.
            std::mem::forget(std::mem::take(&mut self.clones));
            return Ok(None);
        };
        let id = clone.id();
        self.clones.push(clone);
        Ok(Some(id))
    }

    fn end_clone(&mut self, id: u32) {
        self.clones.retain(|clone| clone.id() != id);
    }

    fn reap(&mut self) {
        self.snapshot.reap(&mut self.clones);
    }
}
