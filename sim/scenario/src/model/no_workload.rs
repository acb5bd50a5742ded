//! Scenarios without workloads, whose programs generate their own load.

use super::scenario_file::ScenarioFile;
use crate::{
    BinarySystem, Decoder, Profile,
    yaml::{Diagnostic, Kind, Node},
};

pub(super) const NOT_ALLOWED: &str = "`workloads` must have at least one workload";

pub(super) fn is_allowed(profile: &Profile) -> bool {
    profile
        .binary
        .as_ref()
        .is_some_and(|binary| binary.allows_no_workload)
}

/// Returns the scenario's tree with an empty `workloads`, if it lacks that key and the system file
/// offers no workload.
pub(super) fn with_empty_list(tree: &Node, binary: &BinarySystem) -> Option<Node> {
    let may_omit = binary.allows_no_workload
        && !binary
            .client_commands
            .iter()
            .any(|command| command.phase.is_load());
    let Kind::Map(entries) = &tree.kind else {
        return None;
    };
    (may_omit && tree.get("workloads").is_none()).then(|| {
        let node = |kind| Node {
            place: tree.place,
            kind,
        };
        let mut entries = entries.clone();
        entries.push((
            node(Kind::Scalar("workloads".to_string())),
            node(Kind::List(vec![])),
        ));
        node(Kind::Map(entries))
    })
}

/// Reports the keys that need clients, if the scenario has none, and the workloads of a test.
pub(super) fn check(d: &mut Decoder, scenario: &ScenarioFile, tree: &Node) {
    let place = |key| tree.get(key).unwrap_or(tree).place;
    if !scenario.workloads.is_empty() {
        let error = || {
            Diagnostic::new(place("workloads"), "a test program has no clients")
                .help("remove `workloads`")
        };
        return d.mistakes.extend(scenario.runs_test().then(error));
    }
    // A plan can be read without its system file, but not run.
    let lacks_file = scenario.profile.binary.is_none() && scenario.system_file.is_some();
    if !lacks_file && !is_allowed(&scenario.profile) {
        d.mistakes
            .push(Diagnostic::new(place("workloads"), NOT_ALLOWED));
    }
    let shape = &scenario.swarm_shape;
    // Chains can still aim at the assertions of a service.
    let is_search =
        shape.chains.is_some() && scenario.calibration.is_some() && !scenario.runs_test();
    for (path, is_used) in [
        ("available", scenario.available.is_some()),
        ("quorum_writes", scenario.quorum_writes.is_some()),
        ("latency_bound", scenario.latency_bound.is_some()),
        ("calibration", scenario.calibration.is_some() && !is_search),
        ("swarm.chains", shape.chains.is_some() && !is_search),
        ("swarm.aimed", shape.aimed.is_some()),
        ("swarm.conditions", !shape.conditions.0.is_empty()),
    ] {
        if is_used {
            let key = path.split('.').next().unwrap_or(path);
            let error = Diagnostic::new(place(key), format!("`{path}` needs a workload"));
            d.mistakes.push(error.help("remove it, or add `workloads`"));
        }
    }
}
