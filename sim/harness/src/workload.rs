//! Custom workloads, and the syntax of custom operations in a script.

use crate::{
    leak::leak,
    operation::{OpPayload, Operation},
};
use squall_history::{Op, OpRequest, SeededStream as Rng, stream};
use squall_scenario::{
    as_written,
    workloads::{CustomWorkload, ScriptSyntax, WorkloadKind, random_source},
};
use std::{collections::BTreeSet, sync::Arc};

/// The number of sample operations to generate in order to find out which kinds of operation a
/// workload produces.
const SAMPLES: u64 = 500;

/// A function that generates one random operation.
pub(crate) type GenerateFn<O> = Arc<dyn Fn(&mut Rng) -> O + Send + Sync>;

/// A workload added by [`Harness::workload`](crate::Harness::workload).
pub(crate) struct Generator<O> {
    name: String,
    about: String,
    pub(crate) generate: GenerateFn<O>,
}

impl<O: Operation> Generator<O> {
    pub(crate) fn new(
        name: &str,
        about: &str,
        generate: impl Fn(&mut Rng) -> O + Send + Sync + 'static,
    ) -> Generator<O> {
        Generator {
            name: name.to_string(),
            about: about.to_string(),
            generate: Arc::new(generate),
        }
    }

    /// Returns sample operations, from a random stream that no run uses.
    fn samples(&self) -> impl Iterator<Item = O> + '_ {
        (0..SAMPLES).map(|i| (self.generate)(&mut stream(i, "what a workload may ask")))
    }

    /// Returns a read from the workload's sample operations. If there is none, returns the read
    /// that would check a sampled write at the end of a run (its `final_read`), if any.
    pub(crate) fn find_read(&self) -> Option<O> {
        self.samples()
            .find(Operation::is_read)
            .or_else(|| self.samples().find_map(|op| op.final_read()))
    }

    pub(crate) fn first_op(&self) -> O {
        (self.generate)(&mut stream(0, "what a workload may ask"))
    }

    pub(crate) fn into_workload(self, probe: &O) -> WorkloadKind {
        let mut verbs = BTreeSet::new();
        let asks = self
            .samples()
            .map(OpPayload)
            .filter(|ask| verbs.insert((ask.verb(), ask.may_write())))
            .map(Op::new)
            .collect();
        let (name, probe, generate) = (leak(&self.name), OpPayload(probe.clone()), self.generate);
        let source = move |plan: &squall_scenario::workloads::PlannedCustomArguments,
                           client: u32| {
            let (generate, pace, clients) = (generate.clone(), plan.pace(), plan.clients());
            random_source(plan.seed(), client, probe.clone(), move |rng| {
                (pace.pace(rng, clients), OpPayload(generate(rng)))
            })
        };
        WorkloadKind::custom(Box::leak(Box::new(CustomWorkload {
            name,
            about: Box::leak(Box::new([leak(&self.about)])),
            example: leak(&format!("{name}: {{ clients: 4, think: 20ms }}")),
            asks,
            source: Box::new(source),
        })))
    }
}

/// Returns the `script` workload, which runs a fixed list of operations. The `op` key of each list
/// entry holds one operation, written as serde serializes it.
pub(crate) fn script_workload<O: Operation>(probe: &O) -> WorkloadKind {
    let example = serde_json::to_string(probe).unwrap_or_default();
    let probe = OpPayload(probe.clone());
    WorkloadKind::script(Box::leak(Box::new(ScriptSyntax {
        example: leak(&format!(
            "script: {{ ops: [ {{ at: 1s, op: {example} }} ] }}"
        )),
        about: "op: an operation, as serde serializes it",
        keys: &["op"],
        read: |decoder, _, node| decoder.typed::<OpPayload<O>>(node).map(Op::new),
        write: |op| as_written(op.get::<OpPayload<O>>()?).map(|yaml| ("op", yaml)),
        schemas: |_| {
            [(
                "op".to_string(),
                serde_json::json!({ "description": "an operation, as serde serializes it" }),
            )]
            .into_iter()
            .collect()
        },
        probe: Box::leak(Box::new(move |_: &[&Op]| Op::new(probe.clone()))),
        renamed: |op, _| op.clone(),
    })))
}
