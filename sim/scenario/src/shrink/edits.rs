//! Changes of a plan that make it say less. What does not go together afterwards is no candidate.

use crate::{
    Number,
    effect::Party,
    faults,
    language::{Part, is_sound},
    model::{
        Bounds, ClientOptions, Cluster, Growth, Network, Nodes, Scenario, Sticky, prune_zones,
    },
    plan::Plan,
    target::{Chosen, Target},
    workloads::{Line, Script, Workload, with_number},
};
use squall_history::NodeId;
use std::collections::BTreeMap;

/// What can be at its default in a cluster: all but the nodes, then each by itself.
pub(super) const PLAINER: [fn(&mut Cluster); 6] = [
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

/// The operations of a plan, if they are written down.
pub(super) fn script_of(plan: &Scenario) -> Option<Script> {
    let [workload] = &plan.workloads[..] else {
        return None;
    };
    workload.as_any().downcast_ref::<Script>().cloned()
}

/// The plan with these operations, by this many clients.
pub(super) fn with_script(plan: &Scenario, clients: u32, ops: Vec<Line>) -> Scenario {
    let lines = plan
        .service
        .lines()
        .expect("only what can be written down is");
    let workloads: Vec<Box<dyn Workload>> = vec![Box::new(Script::of(lines, clients, ops))];
    Scenario {
        workloads,
        ..plan.clone()
    }
}

/// The scenario, if everything in it goes together.
pub(super) fn sound(mut candidate: Scenario) -> Option<Scenario> {
    prune_zones(&mut candidate);
    let growth = Growth::of(&candidate);
    let bounds = Bounds {
        clients: Some(candidate.clients()),
        end: Some(candidate.duration),
    };
    let bound: Vec<&str> = candidate
        .faults
        .iter()
        .filter_map(|fault| fault.bind.as_deref())
        .collect();
    let is_bound = |target: &Target| {
        if let Target::Chosen(Chosen::Bound(name)) = target {
            bound.contains(&name.as_str())
        } else {
            true
        }
    };
    let fits = candidate.faults.iter().all(|scheduled| {
        let fault = &*scheduled.fault;
        let is_possible =
            scheduled.misfit(bounds).is_none() && growth.missing(scheduled, true).is_none();
        fault.is_sound() && is_possible && faults::targets(fault).iter().all(is_bound)
    });
    let heeded = candidate
        .cluster
        .unheeded(candidate.service.gives)
        .next()
        .is_none();
    (fits && heeded && is_sound(&candidate.cluster)).then_some(candidate)
}

/// The same plan with some of its faults, by their places. `None`: one of them needs another.
pub fn with_faults(plan: &Plan, keep: impl Fn(usize) -> bool) -> Option<Plan> {
    let mut scenario = plan.clone().into_scenario();
    let mut places = 0..;
    scenario.faults.retain(|_| places.next().is_some_and(&keep));
    Plan::try_from(sound(scenario)?).ok()
}

/// The plan with only the first `few` of its initial nodes. Nodes that join later are renumbered to follow them.
///
/// A fault on a single removed node moves to the last remaining one. Other faults lose the removed nodes, and are dropped if none is left.
pub(super) fn with_nodes(plan: &Scenario, few: u32) -> Scenario {
    let initial = plan.cluster.smallest().max(few);
    let keep = |id: &mut NodeId| {
        let is_kept = id.0 <= few || id.0 > initial;
        if id.0 > initial {
            id.0 -= initial - few;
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
    candidate.cluster.nodes = Nodes(vec![few]);
    if let Some(Sticky::To(node)) = &mut candidate.client_options.sticky {
        node.0 = node.0.min(few);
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
            Part::Target(Target::Chosen(Chosen::Named(parties))) => match &mut parties[..] {
                [Party::Node(one)] => {
                    if !keep(one) {
                        *one = NodeId(few);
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

/// The plan with no more than this many clients for each workload that is generated.
pub(super) fn with_clients(plan: &Scenario, few: u32) -> Scenario {
    let workloads = plan
        .workloads
        .iter()
        .map(|workload| with_number(&**workload, "clients", |many| many.min(few.into())));
    Scenario {
        workloads: workloads.collect(),
        ..plan.clone()
    }
}

/// Every argument of a fault that it can do without, one by one.
pub(super) fn optional_arguments(plan: &Scenario, i: usize) -> Vec<Scenario> {
    let with = |fault| {
        let mut candidate = plan.clone();
        candidate.faults[i].fault = fault;
        sound(candidate)
    };
    plan.faults[i]
        .fault
        .leaner()
        .into_iter()
        .filter_map(with)
        .collect()
}

/// The plan with clients that ask as they do where nothing is said.
pub(super) fn usual_clients(plan: &Scenario) -> Option<Scenario> {
    let client_options = ClientOptions::default();
    (plan.client_options != client_options).then(|| Scenario {
        client_options,
        ..plan.clone()
    })
}

/// `v1`, `v2` instead of `c3-117~0.1.2`.
pub(super) fn shorter_values(plan: &Scenario) -> Option<Scenario> {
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
    use crate::{plan::plan, testing::parse};

    #[test]
    fn joining_nodes_are_renumbered_when_initial_nodes_are_removed() {
        let source = "format: 1\nname: x\ncluster: { nodes: 5, network: { zones: { groups: [[n4, n7]], between: 9ms } } }\n\
                      workloads: [notes: {}]\nduration: 9s\nfaults:\n- { at: 1s, grow: { nodes: 2 } }\n\
                      - { at: 3s, kill: { target: n7 } }\n- { at: 4s, restart: { target: [n1, n5, n6] } }\n";
        let smaller = sound(with_nodes(&plan(&parse("x", source).unwrap(), 0), 3))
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
