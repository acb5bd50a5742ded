//! Edits that make a plan smaller or simpler, and the check that an edited plan is still valid.

use crate::{
    Number,
    effect::Party,
    faults,
    language::{Part, is_consistent},
    model::{
        ClientOptions, Cluster, Growth, Network, Nodes, RunBounds, ScheduledFault, Sticky,
        WrittenPlan, prune_zones,
    },
    plan::Plan,
    reachability::faults_are_reachable,
    target::{PlannedTarget, Target},
    workloads::{Script, ScriptOp, Workload},
};
use squall_history::{NodeEvent, NodeId, calls::Callers};
use std::collections::BTreeMap;

/// Edits that simplify the cluster's settings. The first edit resets every setting except the
/// cluster size. Each of the other edits changes one setting.
pub(super) const CLUSTER_SIMPLIFICATIONS: [fn(&mut Cluster); 6] = [
    |cluster| {
        *cluster = Cluster {
            nodes: cluster.nodes.clone(),
            ..Cluster::default()
        }
    },
    |cluster| {
        cluster.network = Network {
            zones: cluster.network.zones.clone(),
            ..Network::default()
        }
    },
    |cluster| cluster.disk = Cluster::default().disk,
    |cluster| cluster.snapshot_every = Cluster::default().snapshot_every,
    |cluster| cluster.shards = Cluster::default().shards,
    |cluster| cluster.shards = Number(cluster.shards.0.min(2)),
];

/// Returns the plan's script (its fixed list of client operations), or `None` unless a script is
/// the plan's only workload.
pub(super) fn script_of(plan: &WrittenPlan) -> Option<Script> {
    let [workload] = &plan.workloads[..] else {
        return None;
    };
    workload.as_any().downcast_ref::<Script>().cloned()
}

/// Returns the plan with its workloads replaced by a script of `ops` for `clients` clients.
pub(super) fn with_script(plan: &WrittenPlan, clients: u32, ops: Vec<ScriptOp>) -> WrittenPlan {
    let lines = plan
        .service
        .script_syntax()
        .expect("the system under test must support `script` workloads");
    let workloads: Vec<Box<dyn Workload>> = vec![Box::new(Script::of(lines, clients, ops))];
    let mut edited = plan.clone();
    edited.workloads = workloads;
    edited
}

/// Returns whether the plan's script leaves its clients a liveness probe that they cannot perform.
/// Such a plan may still fail, but can never pass, so it could not verify a fix.
pub(super) fn lacks_probe(plan: &WrittenPlan) -> bool {
    let has_default_probe = |script: Script| {
        let probe = script.ops.lines.probe;
        probe(&Vec::from_iter(
            script.ops.all.iter().map(|scripted| &scripted.op),
        )) == probe(&[])
    };
    matches!(&plan.profile.binary, Some(binary) if binary.lacks_default_probe)
        && script_of(plan).is_some_and(has_default_probe)
}

/// Converts an edited plan to one that can be run, if it is [valid](validated) and its clients can work.
pub(super) fn to_candidate(edited: WrittenPlan) -> Option<Plan> {
    Plan::try_from(validated(edited).filter(|scenario| !lacks_probe(scenario))?).ok()
}

/// Returns whether something gives each name with `as` that the wait of a step selects.
fn binds_awaited_names(plan: &WrittenPlan) -> bool {
    let waits = plan.steps().into_iter().filter_map(|step| step.wait);
    waits
        .filter_map(|wait| NodeEvent::of(wait.event))
        .all(|selected| match selected.on {
            Callers::Named(name) => plan.binds(name),
            _ => true,
        })
}

/// Removes nodes that no longer exist from an edited plan's network zones. Returns the resulting
/// plan, or `None` if the parser would reject it, since it could then be neither saved nor sent to a worker.
pub(super) fn validated(mut candidate: WrittenPlan) -> Option<WrittenPlan> {
    prune_zones(&mut candidate);
    let last_ops = candidate.workloads.iter().filter_map(|w| w.last_at());
    let fits = last_ops.max().is_none_or(|at| at < candidate.duration)
        && (candidate.warm_up.is_none() || !candidate.workloads.is_empty())
        && valid_faults(&candidate).iter().all(|is_valid| *is_valid)
        && binds_awaited_names(&candidate)
        && faults_are_reachable(&candidate);
    let is_supported = match &candidate.profile.binary {
        Some(binary) => {
            binary.supports(&candidate.cluster) && candidate.unreachable_sticky_node().is_none()
        }
        None => {
            let mut keys = candidate
                .cluster
                .unsupported_keys(candidate.profile.capabilities);
            keys.next().is_none()
        }
    };
    (fits && is_supported && is_consistent(&candidate.cluster)).then_some(candidate)
}

/// Returns, for each of the plan's faults, whether it is consistent and everything that it refers
/// to exists.
fn valid_faults(plan: &WrittenPlan) -> Vec<bool> {
    let growth = Growth::of(plan);
    let bounds = RunBounds {
        clients: Some(plan.clients()),
        end: Some(plan.duration),
    };
    let is_bound = |target: &Target| match target {
        Target::Chosen(PlannedTarget::Bound(name)) => plan.binds(name),
        _ => true,
    };
    let is_valid = |scheduled: &ScheduledFault| {
        let fault = &*scheduled.fault;
        let is_possible =
            scheduled.bounds_error(bounds).is_none() && growth.missing(scheduled, true).is_none();
        fault.is_sound() && is_possible && faults::targets(fault).iter().all(is_bound)
    };
    plan.faults.iter().map(is_valid).collect()
}

/// Removes the faults that an edit has made invalid, such as those that target the `as` name of a
/// removed fault, or a node that no longer joins.
pub(super) fn without_orphans(mut plan: WrittenPlan) -> WrittenPlan {
    loop {
        let mut valid = valid_faults(&plan).into_iter();
        let before = plan.faults.len();
        plan.faults.retain(|_| valid.next() == Some(true));
        if plan.faults.len() == before {
            return plan;
        }
    }
}

/// Returns the plan with only the faults whose index satisfies `keep`, or `None` if a remaining
/// fault depends on a removed one.
pub fn with_faults(plan: &Plan, keep: impl Fn(usize) -> bool) -> Option<Plan> {
    let mut scenario = plan.clone().into_written();
    let mut indices = 0..;
    scenario
        .faults
        .retain(|_| indices.next().is_some_and(&keep));
    Plan::try_from(validated(scenario)?).ok()
}

/// Returns the plan with only the first `count` of its initial nodes. Nodes that join later are
/// renumbered to follow them.
///
/// A fault that targets a single removed node is redirected to the last remaining node. In other
/// faults, removed nodes are deleted from the target, and the fault is dropped if its target
/// becomes empty.
pub(super) fn with_nodes(plan: &WrittenPlan, count: u32) -> WrittenPlan {
    let initial = plan.cluster.smallest().max(count);
    let keep = |id: &mut NodeId| {
        let is_kept = id.0 <= count || id.0 > initial;
        if id.0 > initial {
            id.0 -= initial - count;
        }
        is_kept
    };
    let keep_party = |party: &mut Party| {
        if let Party::Node(id) = party {
            keep(id)
        } else {
            true
        }
    };
    let mut candidate = plan.clone();
    candidate.cluster.nodes = Nodes(vec![count]);
    if let Some(Sticky::To(node)) = &mut candidate.client_options.sticky {
        node.0 = node.0.min(count);
    }
    if let Some(zones) = &mut candidate.cluster.network.zones {
        zones
            .groups
            .iter_mut()
            .for_each(|group| group.retain_mut(keep_party));
        zones.groups.retain(|group| !group.is_empty());
    }
    candidate.faults.retain_mut(|scheduled| {
        let mut has_target = true;
        scheduled.fault.parts(&mut |_, part| match part {
            Part::Target(Target::Chosen(PlannedTarget::Named(parties))) => match &mut parties[..] {
                [Party::Node(one)] => {
                    if !keep(one) {
                        *one = NodeId(count);
                    }
                }
                _ => {
                    parties.retain_mut(keep_party);
                    has_target &= !parties.is_empty();
                }
            },
            Part::Nodes(nodes) => {
                nodes.retain_mut(keep);
                has_target &= !nodes.is_empty();
            }
            Part::Groups(groups) => {
                groups.iter_mut().for_each(|group| group.retain_mut(keep));
                groups.retain(|group| !group.is_empty());
                has_target &= !groups.is_empty();
            }
            Part::Target(_) | Part::Time(_) | Part::Span(_) | Part::Number(..) | Part::Flag(_) => {}
        });
        has_target
    });
    candidate
}

/// Returns copies of the plan, each with one argument of fault `i` reset to its default.
pub(super) fn optional_arguments(plan: &WrittenPlan, i: usize) -> Vec<WrittenPlan> {
    let with = |fault| {
        let mut candidate = plan.clone();
        candidate.faults[i].fault = fault;
        validated(candidate)
    };
    plan.faults[i]
        .fault
        .leaner()
        .into_iter()
        .filter_map(with)
        .collect()
}

/// Returns the plan with the default client options, or `None` if it already has them.
pub(super) fn with_default_client_options(plan: &WrittenPlan) -> Option<WrittenPlan> {
    let client_options = ClientOptions::default();
    (plan.client_options != client_options).then(|| {
        let mut edited = plan.clone();
        edited.client_options = client_options;
        edited
    })
}

/// Returns the plan with short values in its script, such as `v1` instead of `c3-117~0.1.2`.
pub(super) fn shorter_values(plan: &WrittenPlan) -> Option<WrittenPlan> {
    let mut script = script_of(plan)?;
    let mut names: BTreeMap<String, String> = BTreeMap::new();
    let mut rename = |value: &mut String| {
        let next = names.len() + 1;
        *value = names
            .entry(value.clone())
            .or_insert_with(|| format!("v{next}"))
            .clone();
    };
    for line in &mut script.ops.all {
        line.op = (script.ops.lines.renamed)(&line.op, &mut rename);
    }
    let clients = script.count();
    Some(with_script(plan, clients, script.ops.all))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{planning::plan, testing::parse};

    #[test]
    fn joining_nodes_are_renumbered_when_initial_nodes_are_removed() {
        let source = "format: 1\nname: x\ncluster: { nodes: 5, network: { zones: { groups: [[n4, \
             n7]], between: 9ms } } }\n\
                      workloads: [notes: {}]\nduration: 9s\nfaults:\n\
                      - { at: 1s, grow: { nodes: 2 } }\n\
                      - { at: 3s, kill: { target: n7 } }\n\
                      - { at: 4s, restart: { target: [n1, n5, n6] } }\n";
        let smaller = validated(with_nodes(&plan(&parse("x", source).unwrap(), 0), 3))
            .unwrap()
            .to_yaml_text();
        for part in [
            "groups: [[n5]]",
            "kill: { target: n5 }",
            "restart: { target: [n1, n4] }",
        ] {
            assert!(smaller.contains(part), "{part} is missing in:\n{smaller}");
        }
    }
}
