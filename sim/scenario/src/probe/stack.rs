//! Derives the dependencies of a stack from the traffic of a probe run.

use crate::{
    Calibration,
    model::{Dependency, REQUESTS_MAX, RoleName},
    topology::Topology,
    values::Number,
};
use serde::{Deserialize, Serialize};
use squall_collections::DynSort;
use squall_history::NodeId;
use std::collections::BTreeMap;

/// The calls between the services of a stack. It is empty for any other system.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Stack {
    /// Each caller and callee, with the usual number of requests in a row.
    dependencies: Vec<([String; 2], u64)>,
    replicas: Vec<String>,
}

impl Stack {
    /// `series` has, for each caller and callee, the length of each series of requests.
    pub(super) fn of(topology: &Topology, series: &BTreeMap<[NodeId; 2], Vec<u64>>) -> Stack {
        if !topology.is_stack() {
            return Stack::default();
        }
        let mut all: Vec<([&str; 2], Vec<u64>)> = Vec::new();
        for ([caller, callee], lengths) in series {
            let Some(roles) = topology.dependency(*caller, *callee) else {
                continue;
            };
            match all.iter_mut().find(|(known, _)| *known == roles) {
                Some((_, earlier)) => earlier.extend(lengths),
                None => all.push((roles, lengths.clone())),
            }
        }
        let summarize = |(roles, mut lengths): ([&str; 2], Vec<u64>)| {
            // The longest ones include a handshake.
            lengths.dyn_sort();
            let usual = lengths.get(lengths.len() * 3 / 4).copied().unwrap_or(1);
            (roles.map(str::to_string), usual.clamp(1, REQUESTS_MAX))
        };
        Stack {
            dependencies: all.into_iter().map(summarize).collect(),
            replicas: topology.replicas().map(str::to_string).collect(),
        }
    }

    pub(super) fn store(&self, values: &mut Calibration) {
        let dependency = |([caller, callee], requests): ([String; 2], u64)| Dependency {
            caller: RoleName(caller),
            callee: RoleName(callee),
            requests: Number(requests),
        };
        values.dependencies = self.dependencies.iter().cloned().map(dependency).collect();
        values.replicas = self.replicas.iter().cloned().map(RoleName).collect();
    }
}
