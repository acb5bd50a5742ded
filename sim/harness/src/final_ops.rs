//! The operations that end a run of a custom service: write probes and final reads.

use crate::{
    canonical::to_json,
    loads::Draw,
    operation::{Asked, Operation},
};
use squall_history::{Ask, Op, stream};
use squall_run::Leftovers;
use std::collections::BTreeMap;

/// How many operations are drawn from each workload in search of a write probe.
const CANDIDATES: usize = 500;

pub(crate) struct FinalOps<O> {
    generators: Vec<Draw<O>>,
    /// Every distinct final read, by its JSON text.
    reads: BTreeMap<String, O>,
    last_write: Option<Op>,
}

impl<O> FinalOps<O> {
    pub(crate) fn new(generators: Vec<Draw<O>>) -> FinalOps<O> {
        FinalOps {
            generators,
            reads: BTreeMap::new(),
            last_write: None,
        }
    }
}

impl<O: Operation> Leftovers for FinalOps<O> {
    fn asked(&mut self, op: &Op) {
        if op.may_write() {
            self.last_write = Some(op.clone());
        }
        if let Some(read) = op.get::<Asked<O>>().and_then(|ask| ask.0.looked_at_by()) {
            let key = to_json(&read).map_or_else(|_| format!("{read:?}"), |json| json.to_string());
            self.reads.entry(key).or_insert(read);
        }
    }

    fn reads(&self) -> Vec<Op> {
        self.reads
            .values()
            .cloned()
            .map(Asked)
            .map(Op::new)
            .collect()
    }

    /// A newly drawn write of the same kind as the run's last one, and if possible on the same object. If no workload generates that
    /// kind, it is the last write again.
    fn write_probe(&self, attempt: u64) -> Option<Op> {
        let last: &Asked<O> = self.last_write.as_ref()?.get()?;
        let (verb, object, mut draws) =
            (last.verb(), last.0.object(), stream(attempt, "write probe"));
        let drawn = self
            .generators
            .iter()
            .cycle()
            .take(CANDIDATES * self.generators.len())
            .map(|draw| Asked(draw(&mut draws)));
        let mut on_other_object = None;
        for write in drawn.filter(|op| op.may_write() && op.verb() == verb) {
            if write.0.object() == object {
                return Some(Op::new(write));
            }
            on_other_object.get_or_insert(write);
        }
        Some(Op::new(on_other_object.unwrap_or_else(|| last.clone())))
    }
}
