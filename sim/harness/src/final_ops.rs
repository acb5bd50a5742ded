//! The operations that clients send to a custom service at the end of a run: a write that tests
//! whether the service still accepts writes, and reads that verify the final state.

use crate::{
    canonical::to_json,
    operation::{OpPayload, Operation},
    workload::GenerateFn,
};
use squall_history::{Op, OpRequest, stream};
use squall_run::FinalReads;
use std::collections::BTreeMap;

/// The maximum number of operations to generate from each workload when looking for a write with
/// which to test, at the end of a run, that the service still accepts writes.
const CANDIDATES: usize = 500;

pub(crate) struct FinalOps<O> {
    generators: Vec<GenerateFn<O>>,
    /// The reads to send at the end of the run, keyed by their JSON text to remove duplicates.
    reads: BTreeMap<String, O>,
    last_write: Option<Op>,
}

impl<O> FinalOps<O> {
    pub(crate) fn new(generators: Vec<GenerateFn<O>>) -> FinalOps<O> {
        FinalOps {
            generators,
            reads: BTreeMap::new(),
            last_write: None,
        }
    }
}

impl<O: Operation> FinalReads for FinalOps<O> {
    fn asked(&mut self, op: &Op) {
        if op.may_write() {
            self.last_write = Some(op.clone());
        }
        if let Some(read) = op
            .get::<OpPayload<O>>()
            .and_then(|request| request.0.final_read())
        {
            let key = to_json(&read).map_or_else(|_| format!("{read:?}"), |json| json.to_string());
            self.reads.entry(key).or_insert(read);
        }
    }

    fn reads(&self) -> Vec<Op> {
        self.reads
            .values()
            .cloned()
            .map(OpPayload)
            .map(Op::new)
            .collect()
    }

    /// Generates a write of the same kind as the run's last write, on the same object if possible.
    /// If no workload generates that kind, returns a copy of the last write.
    fn write_probe(&self, attempt: u64) -> Option<Op> {
        let last: &OpPayload<O> = self.last_write.as_ref()?.get()?;
        let (verb, object, mut rng) =
            (last.verb(), last.0.object(), stream(attempt, "write probe"));
        let drawn = self
            .generators
            .iter()
            .cycle()
            .take(CANDIDATES * self.generators.len())
            .map(|generate| OpPayload(generate(&mut rng)));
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
