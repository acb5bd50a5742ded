//! The ways in which `crash_points` crashes nodes, and the checks that a scenario allows them.

use super::{
    Obstacle,
    crash_points::{PointList, States},
    scenario_file::ScenarioFile,
    spec::Spec,
};
use crate::{
    Decoder,
    faults::{
        self,
        build::CrashState::{self, *},
    },
    requests::why_unfit,
    yaml::{Diagnostic, Node},
};

/// A crash that leaves one kind of disk state.
#[derive(Clone, Copy)]
pub(crate) struct Crash {
    pub(crate) state: CrashState,
    /// Whether all nodes crash, so that no healthy replica can repair a loss.
    pub(crate) hits_all: bool,
}

/// The crashes of which a number selects the first ones.
const STATES: [Crash; 4] = [
    Crash {
        state: Killed,
        hits_all: false,
    },
    Crash {
        state: Lost,
        hits_all: true,
    },
    Crash {
        state: Torn,
        hits_all: false,
    },
    Crash {
        state: Random,
        hits_all: true,
    },
];

/// The numbered states of a test program. Each of its crashes makes its own random choices.
const TEST_STATES: [Crash; 8] = {
    let [killed, lost, torn, random] = STATES;
    let data_lost = Crash {
        state: DataLost,
        hits_all: true,
    };
    [
        lost, data_lost, killed, torn, random, random, random, random,
    ]
};

impl Spec {
    /// Returns whether the system supports this kind of fault, and the kinds that it includes.
    pub(crate) fn can_inject(&self, kind: &str) -> bool {
        faults::find(kind).is_some_and(|kind| {
            self.why_no_effect(kind).is_none()
                && kind.includes.iter().all(|included| self.supports(included))
        })
    }

    /// Returns the supported crashes with the `named` states, or else with all that have a number.
    /// A cluster has each state with one node and with all.
    pub(crate) fn crashes(&self, named: Option<&[CrashState]>) -> Vec<Crash> {
        let mut all = match named {
            Some(states) => Vec::from_iter(states.iter().map(|state| Crash {
                state: *state,
                hits_all: false,
            })),
            None if self.runs_test() => TEST_STATES.to_vec(),
            None => STATES.to_vec(),
        };
        if self.cluster.smallest() > 1 {
            all.extend(all.clone().into_iter().map(|crash| Crash {
                hits_all: !crash.hits_all,
                ..crash
            }));
        }
        all.retain(|crash| self.can_inject(crash.state.kind()));
        all
    }
}

impl ScenarioFile {
    /// Returns the states that `crash_points` lists by name, if it does.
    pub(crate) fn named_crash_states(&self) -> Option<&[CrashState]> {
        match self.crash_points.as_ref()?.states.as_ref()? {
            States::First(_) => None,
            States::Named(states) => Some(&states.0),
        }
    }

    /// Returns a list that has the states to try at each crash point, and no points yet.
    pub(crate) fn empty_point_list(&self) -> PointList {
        let named = self.named_crash_states();
        let mut list = PointList::default();
        let crashes = self.crashes(named);
        list.states = match self
            .crash_points
            .as_ref()
            .and_then(|section| section.states.as_ref())
        {
            Some(States::First(count)) => count.0,
            Some(States::Named(_)) => crashes.len() as u64,
            None => crashes.len().clamp(1, STATES.len()) as u64,
        };
        let name = |crash: &Crash| match (self.cluster.smallest(), crash.hits_all) {
            (1, _) => crash.state.name().to_string(),
            (_, false) => format!("{}-one", crash.state.name()),
            (_, true) => format!("{}-all", crash.state.name()),
        };
        list.names
            .extend(crashes.iter().filter(|_| named.is_some()).map(name));
        list
    }
}

/// Reports a `calibration`, `crash_points`, `requests` or `resend` section that cannot apply.
pub(super) fn check(d: &mut Decoder, scenario: &ScenarioFile, tree: &Node) {
    let is_plan = scenario.world_seed.is_some() && scenario.swarm.is_none();
    let in_plan = is_plan.then_some(Obstacle {
        reason: "a plan's faults and deadlines are fixed",
        help: "remove it",
    });
    let named = scenario.named_crash_states();
    let unsupported = named
        .into_iter()
        .flatten()
        .find(|state| !scenario.can_inject(state.kind()));
    let unsupported = unsupported.map(|state| {
        let name = state.name();
        let kind = state.kind();
        format!("the state `{name}` needs the fault `{kind}`, which the system does not support")
    });
    let unfit = if scenario.profile.binary.is_none() {
        Some(Obstacle {
            reason: "only the system calls of binaries are crash points",
            help: "pass `--system FILE`, or use `failpoint` faults",
        })
    } else if scenario.swarm.is_some() || scenario.cluster.nodes.0.len() > 1 {
        Some(Obstacle {
            reason: "all seeds must share one run up to their crash",
            help: "use one cluster size and no `swarm`",
        })
    } else if let Some(reason) = &unsupported {
        Some(Obstacle {
            reason,
            help: "remove it from `states`, or shorten `unsupported_faults`",
        })
    } else if scenario.empty_point_list().states > scenario.crashes(named).len() as u64 {
        Some(Obstacle {
            reason: "the cluster and its supported faults give too few disk states",
            help: "lower `states`, or shorten `unsupported_faults`",
        })
    } else {
        None
    };
    for (key, problem) in [
        ("calibration", in_plan),
        ("crash_points", in_plan.or(unfit)),
        ("requests", in_plan.or_else(|| why_unfit(scenario))),
        ("resend", why_unfit(scenario)),
    ] {
        let node = tree.get(key).filter(|node| !node.is_explicit_null());
        if let Some((node, Obstacle { reason, help })) = node.zip(problem) {
            let message = format!("`{key}` is not supported here: {reason}");
            d.mistakes
                .push(Diagnostic::new(node.place, message).help(help));
        }
    }
}
