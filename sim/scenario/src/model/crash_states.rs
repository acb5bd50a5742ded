//! The ways in which `crash_points` crashes nodes, and the checks that a scenario allows them.

use super::scenario::Scenario;
use crate::{
    Decoder, faults,
    yaml::{Diagnostic, Node},
};

/// A crash that leaves one kind of disk state.
#[derive(Clone, Copy)]
pub(crate) struct CrashState {
    pub(crate) kind: &'static str,
    /// Further arguments of the fault, each followed by a comma.
    pub(crate) arguments: &'static str,
    /// Whether all nodes crash, so that no healthy replica can repair a loss.
    pub(crate) hits_all: bool,
}

const STATES: [(&str, &str, bool); 4] = [
    ("kill", "", false),
    ("disk-lose-unsynced", "", true),
    ("disk-torn-write", "", false),
    ("kill", "power_loss: true,", true),
];

/// The states of a test program. Each crash of such a program makes its own random choices.
const TEST_STATES: [(&str, &str, bool); 8] = {
    let [killed, lost, torn, random] = STATES;
    let without_data = ("disk-lose-unsynced", "keep_names: true,", true);
    [
        lost,
        without_data,
        killed,
        torn,
        random,
        random,
        random,
        random,
    ]
};

impl Scenario {
    /// Returns whether the system supports this kind of fault, and the kinds that it includes.
    pub(crate) fn can_inject(&self, kind: &str) -> bool {
        faults::find(kind).is_some_and(|kind| {
            self.why_no_effect(kind).is_none() && kind.includes.iter().all(|it| self.supports(it))
        })
    }

    /// Returns all states that the system supports. A cluster has each with one node and with all.
    pub(crate) fn crash_states(&self) -> Vec<CrashState> {
        let mirrored = STATES.map(|(kind, arguments, hits_all)| (kind, arguments, !hits_all));
        let mirrored = mirrored.into_iter().filter(|_| self.cluster.smallest() > 1);
        let own: &[_] = if self.runs_test() {
            &TEST_STATES
        } else {
            &STATES
        };
        let all = own.iter().copied().chain(mirrored);
        all.filter(|(kind, ..)| self.can_inject(kind))
            .map(|(kind, arguments, hits_all)| CrashState {
                kind,
                arguments,
                hits_all,
            })
            .collect()
    }

    /// Returns the number of states to try at each crash point.
    pub(crate) fn crash_state_count(&self) -> u64 {
        let stated = self.crash_points.as_ref().and_then(|it| it.states);
        stated.map_or(
            self.crash_states().len().clamp(1, STATES.len()) as u64,
            |it| it.0,
        )
    }
}

/// Reports a `calibration` or `crash_points` section that cannot apply.
pub(super) fn check(d: &mut Decoder, scenario: &Scenario, tree: &Node) {
    let is_plan = scenario.world_seed.is_some() && scenario.swarm.is_none();
    let in_plan = is_plan.then_some(("a plan's faults and deadlines are fixed", "remove it"));
    let unfit = if scenario.profile.binary.is_none() {
        Some((
            "only the system calls of binaries are crash points",
            "pass `--system FILE`, or use `failpoint` faults",
        ))
    } else if scenario.swarm.is_some() || scenario.cluster.nodes.0.len() > 1 {
        Some((
            "all seeds must share one run up to their crash",
            "use one cluster size and no `swarm`",
        ))
    } else if scenario.crash_state_count() > scenario.crash_states().len() as u64 {
        Some((
            "the cluster and its supported faults give too few disk states",
            "lower `states`, or shorten `unsupported_faults`",
        ))
    } else {
        None
    };
    for (key, problem) in [
        ("calibration", in_plan),
        ("crash_points", in_plan.or(unfit)),
    ] {
        let node = tree.get(key).filter(|node| !node.is_explicit_null());
        if let Some((node, (reason, help))) = node.zip(problem) {
            let message = format!("`{key}` is not supported here: {reason}");
            d.mistakes
                .push(Diagnostic::new(node.place, message).help(help));
        }
    }
}
