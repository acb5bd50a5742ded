//! A system whose runs are made up, for the tests of decisions that rest on many runs.

use crate::{Error, Systems};
use squall_history::{Codec, CommandOp, Schedule};
use squall_report::{RunFinding, RunResult, RunStatus};
use squall_run::{BoxFuture, Checker, Client, ClientContext, NodeContext, Pack};
use squall_scenario::{BinarySystem, Plan, testing::Notes, workloads::WorkloadKind};
use std::{any::Any, sync::Arc};

/// The workload of a plan.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Load {
    Clients,
    Command,
}

/// A system that only lends its vocabulary to plans.
struct NeverRun {
    /// True if it has a system file with a test command.
    has_command: bool,
}

impl Pack for NeverRun {
    fn name(&self) -> &'static str {
        "never-run"
    }

    fn about(&self) -> &'static str {
        "a system whose runs are made up"
    }

    fn profile(&self) -> squall_scenario::Profile {
        let mut system = BinarySystem::new("shop", self.name());
        system.client_commands = vec![CommandOp::new("test", Schedule::Serial)];
        squall_scenario::Profile::new(self.gives(), self.has_command.then(|| Arc::new(system)))
    }

    fn workloads(&self) -> &'static [WorkloadKind] {
        const WORKLOADS: &[WorkloadKind] = &[WorkloadKind::of::<Notes>()];
        WORKLOADS
    }

    fn checkers(&self) -> &'static [Checker] {
        &[]
    }

    fn dialect(&self) -> Codec {
        Codec::UNTYPED
    }

    fn boot(&self, _node: NodeContext) -> BoxFuture<'static, Result<(), String>> {
        unreachable!("the system never runs")
    }

    fn client(&self, _client: ClientContext) -> Box<dyn Client> {
        unreachable!("the system never runs")
    }
}

/// Returns a system for which `output` gives the output of each job.
pub(crate) fn systems(
    load: Load,
    output: impl Fn(&dyn Any, &Plan) -> Result<Box<dyn Any>, Error> + Send + Sync + 'static,
) -> Systems {
    let mut systems = Systems::new(vec![Arc::new(NeverRun {
        has_command: load == Load::Command,
    })]);
    systems.made_up = Some(Arc::new(output));
    systems
}

/// Returns the text of a plan with these further `keys`.
pub(crate) fn plan_text(load: Load, keys: &str) -> String {
    let workload = match load {
        Load::Clients => "notes",
        Load::Command => "commands",
    };
    format!(
        "format: 1\nname: bug\nworld_seed: 1\ncluster: {{ nodes: 1 }}\nduration: 2s\n\
         workloads: [{{ {workload}: {{ clients: 1, seed: 1 }} }}]\n{keys}\n"
    )
}

/// Returns a result in which all checkers have passed, and the fault `crash` took effect.
pub(crate) fn valid() -> RunResult {
    let mut result = RunResult::without_verdict("bug", "0", RunStatus::Valid, String::new());
    result.findings.clear();
    result.fingerprint = None;
    result.named.insert("crash".to_string(), 1);
    for checker in ["durable", "liveness", "no-panic"] {
        result
            .checkers
            .insert(checker.to_string(), RunStatus::Valid);
    }
    result
}

/// Returns a result with these violations, each of which is `CHECKER/KIND`.
pub(crate) fn invalid(violations: &[&str]) -> RunResult {
    let mut result = valid();
    result.verdict = RunStatus::Invalid;
    result.fingerprint = Some(violations[0].to_string());
    for violation in violations {
        let (checker, kind) = violation.split_once('/').unwrap();
        let finding = serde_json::json!({
            "class": "violation", "checker": checker, "kind": kind,
            "fingerprint": violation, "label": checker, "summary": "",
        });
        result
            .findings
            .push(serde_json::from_value::<RunFinding>(finding).unwrap());
        result
            .checkers
            .insert(checker.to_string(), RunStatus::Invalid);
    }
    result
}

/// Returns the error of a run that exceeds its time limit.
pub(crate) fn timed_out() -> Error {
    Error::Unfinished {
        status: RunStatus::TimedOut,
        reason: "it ran out of time".to_string(),
        cpu_s: 0.0,
    }
}

/// Returns the text of a list with one known failure, which has these `keys`.
pub(crate) fn known_text(keys: &str) -> String {
    format!(
        "format: 1\nknown_failures:\n  - {{ {keys}, link: 'https://example.com/1', until: 2999-01-01 }}\n"
    )
}
