//! The suite of a harness that has its own operations.

use crate::{
    final_ops::FinalOps,
    operation::{OpPayload, Operation, Response, ResponsePayload},
    workload::{GenerateFn, Generator, script_workload},
};
use squall_history::{Codec, Untyped};
use squall_run::{Checker, FinalReads, Suite};
use squall_scenario::workloads::WorkloadKind;

pub(crate) struct CustomSuite<O> {
    workloads: &'static [WorkloadKind],
    /// The functions that generate each workload's operations. They also supply the write that
    /// tests, at the end of a run, whether the service still accepts writes.
    generators: Vec<GenerateFn<O>>,
    codec: Codec,
}

impl<O: Operation> CustomSuite<O> {
    pub(crate) fn new<A: Response>(loads: Vec<Generator<O>>, probe: Option<O>) -> CustomSuite<O> {
        let first = loads
            .first()
            .expect("a harness needs a workload: `.workload(\"mixed\", \"..\", |rng| ..)`");
        let probe = probe
            .or_else(|| loads.iter().find_map(Generator::find_read))
            .unwrap_or_else(|| first.first_op());
        let generators = loads.iter().map(|load| load.generate.clone()).collect();
        let script = script_workload(&probe);
        let workloads = loads.into_iter().map(|load| load.into_workload(&probe));
        CustomSuite {
            workloads: Vec::from_iter(workloads.chain([script])).leak(),
            generators,
            codec: Codec::of::<OpPayload<O>, ResponsePayload<A>, Untyped>(&[]),
        }
    }
}

impl<O: Operation> Suite for CustomSuite<O> {
    fn workloads(&self) -> &'static [WorkloadKind] {
        self.workloads
    }

    fn final_reads(&self) -> Box<dyn FinalReads> {
        Box::new(FinalOps::new(self.generators.clone()))
    }

    /// The harness adds its checkers to those of any suite.
    fn checkers(&self) -> &'static [Checker] {
        &[]
    }

    fn codec(&self) -> Codec {
        self.codec
    }
}
