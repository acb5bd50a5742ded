//! Reading a scenario: from the tree to what is written, and from that to the typed scenario, held against what is possible.

use super::{
    cluster::Cluster,
    document::{Written, with_standard_keys},
    growth::last_possible_node,
    limits::DURATION_MAX,
    loads::Workloads,
    misfit::{self, Bounds},
    names::{Names, Placed},
    phases,
    renamed::with_current_system,
    scenario::Scenario,
    schedule::ScheduledFault,
};
use crate::{
    Decoder, Service, Vocabulary,
    effect::Party,
    language::Value,
    possible::in_vain,
    vocabulary::Scope,
    yaml::{
        Diagnostic, Diagnostics, Kind, Node, Place, is_same_word, merged, name_keys, parse_tree,
    },
};
use std::{sync::Arc, time::Duration};

/// Reads a scenario, or a plan.
pub(crate) fn parse(
    name: &str,
    source: &str,
    vocabulary: &Vocabulary,
) -> Result<Scenario, Diagnostics> {
    let decode = |tree: &Node| {
        let mut decoder = Decoder {
            scope: Scope {
                vocabulary: vocabulary.clone(),
                service: None,
            },
            ..Decoder::default()
        };
        read(&mut decoder, tree)
            .filter(|_| decoder.mistakes.is_empty())
            .ok_or(decoder.mistakes)
    };
    let source = &*squall_input::normalize(source);
    let mut tree =
        parse_tree(source).map_err(|error| Diagnostics::new(name, source, vec![error]))?;
    // These keys exist to hold anchors, which are expanded by now.
    if let Kind::Map(entries) = &mut tree.kind {
        entries.retain(|(key, _)| !key.as_text().is_some_and(|key| key.starts_with("x-")));
    }
    // A document that is invalid for the system it names may predate that system. If it is invalid either way, the errors refer to the
    // system that has the name today.
    decode(&tree).or_else(|mut errors| {
        name_keys(&mut errors, &tree);
        with_current_system(&tree)
            .and_then(|tree| decode(&tree).ok())
            .ok_or_else(|| Diagnostics::new(name, source, errors))
    })
}

/// The system that the document names, or else the first one. `None` if the name is unknown.
fn service_of(tree: &Node, vocabulary: &Vocabulary) -> Option<Arc<Service>> {
    let Some(name) = tree.get("system").filter(|name| !name.is_explicit_null()) else {
        return vocabulary.services.first().cloned();
    };
    let (name, all) = (name.as_text()?, &vocabulary.services);
    all.iter()
        .find(|service| service.name == name)
        .or_else(|| all.iter().find(|service| is_same_word(service.name, name)))
        .cloned()
}

fn read(d: &mut Decoder, tree: &Node) -> Option<Scenario> {
    d.scope.service = service_of(tree, &d.scope.vocabulary);
    let Some(written) = Written::read(d, tree) else {
        check_faults(d, tree);
        return None;
    };
    let bites = written.bites.clone();
    let mut scenario = assembled(d, written, tree);
    // With its change it is a scenario, too. What is wrong with that is told once the scenario itself is right.
    if let Some(bites) = bites.filter(|_| d.mistakes.is_empty()) {
        let tree = merged(
            &without(
                &with_standard_keys(tree),
                &["sensitivity", "sometimes", "expect"],
            ),
            &with_standard_keys(bites.with.tree()),
        );
        if let Some(changed) = Written::read(d, &tree) {
            let checkers = changed.checkers.clone().unwrap_or(Names(vec![]));
            if !checkers.0.is_empty() && !checkers.0.contains(&bites.violation) {
                let text = format!(
                    "`{}` is expected to fail, but `checkers` leaves it out",
                    bites.violation.0
                );
                d.mistakes
                    .push(Diagnostic::new(bites.with.tree().place, text));
            }
            scenario.bitten = Some(Box::new(assembled(
                d,
                Written {
                    expect: bites.expect(),
                    ..changed
                },
                &tree,
            )));
        }
        name_keys(&mut d.mistakes, &tree);
        for mistake in &mut d.mistakes {
            mistake.message = format!("with `sensitivity.with` applied: {}", mistake.message);
        }
    }
    Some(scenario)
}

/// Where something else is wrong, faults are held against what can be read of the rest: mistakes are told at once.
fn check_faults(d: &mut Decoder, tree: &Node) {
    let get = |key: &str| tree.get(key).filter(|node| !node.is_explicit_null());
    let mut aside = Decoder {
        scope: d.scope.clone(),
        ..Decoder::default()
    };
    let cluster = get("cluster").map_or(Some(Cluster::default()), |node| {
        Cluster::read(&mut aside, node)
    });
    let workloads = get("workloads").and_then(|node| Workloads::read(&mut aside, node));
    let clients =
        workloads.map(|workloads| workloads.0.iter().map(|workload| workload.clients()).sum());
    let end = get("duration").and_then(|node| Duration::read(&mut aside, node));
    let Some(Kind::List(items)) = get("faults").map(|node| &node.kind) else {
        return;
    };
    let mut read = |item: &Node| {
        Some(Placed {
            place: item.place,
            it: ScheduledFault::read(&mut aside, item)?,
        })
    };
    let faults: Vec<Placed<ScheduledFault>> = items.iter().filter_map(&mut read).collect();
    misfit::check(d, &faults, Bounds { clients, end });
    // One that cannot be read may be the one that has the name, or that adds the node.
    if faults.len() == items.len() && get("phases").is_none() {
        let faults: Vec<(Place, ScheduledFault)> = faults
            .into_iter()
            .map(|placed| (placed.place, placed.it))
            .collect();
        misfit::check_names(d, &faults, get("world_seed").is_some());
        if let Some(cluster) = cluster {
            misfit::check_nodes(
                d,
                &faults,
                cluster.smallest(),
                end.unwrap_or(DURATION_MAX),
                get("world_seed").is_some(),
            );
        }
    }
}

/// A mapping without these keys.
fn without(tree: &Node, keys: &[&str]) -> Node {
    let mut tree = tree.clone();
    if let Kind::Map(entries) = &mut tree.kind {
        entries.retain(
            |(key, _)| !matches!(&key.kind, Kind::Scalar(text) if keys.contains(&text.as_str())),
        );
    }
    tree
}

/// The scenario that is written so; what does not go together is noted.
fn assembled(d: &mut Decoder, written: Written, tree: &Node) -> Scenario {
    let service = d
        .scope
        .service
        .clone()
        .unwrap_or_else(|| Arc::new(Service::unknown()));
    let workloads = written.workloads.0;
    let clients = workloads.iter().map(|workload| workload.clients()).sum();
    let bounds = Bounds {
        clients: Some(clients),
        end: None,
    };
    let (of_phases, mut placed) = match &written.phases {
        Some(phases) => phases::laid_out(d, &phases.0, bounds),
        None => (Duration::ZERO, vec![]),
    };
    let duration = written.duration.unwrap_or(of_phases);
    // How long it takes may be what is wrong.
    let end = Some(duration)
        .filter(|end| (!end.is_zero() || written.duration.is_some()) && *end <= DURATION_MAX);
    misfit::check(d, &written.faults.0, Bounds { end, ..bounds });
    let own = written
        .faults
        .0
        .into_iter()
        .map(|Placed { place, it }| (place, it));
    placed = own.chain(placed).collect();
    misfit::check_names(d, &placed, written.world_seed.0.is_some());
    misfit::check_nodes(
        d,
        &placed,
        written.cluster.smallest(),
        end.unwrap_or(DURATION_MAX),
        written.world_seed.0.is_some(),
    );
    let (fault_places, faults): (Vec<Place>, Vec<ScheduledFault>) = placed.into_iter().unzip();
    let sometimes_places: Vec<Place> = written
        .sometimes
        .0
        .iter()
        .map(|event| event.place)
        .collect();
    let swarm_place = written.swarm.as_ref().map(|swarm| swarm.place);
    let scenario = Scenario {
        name: written.name.0,
        about: written.about.0,
        system: written
            .system
            .as_ref()
            .map_or(service.name, |system| &system.0)
            .to_string(),
        names_system: written.system.is_some(),
        service,
        bugs: written.bugs.0.into_iter().map(|bug| bug.0).collect(),
        cluster: written.cluster,
        workloads,
        client_options: written.clients,
        duration,
        faults,
        conditions: written
            .swarm
            .as_ref()
            .map_or(vec![], |placed| placed.it.conditions.0.clone()),
        swarm: written.swarm.map(|placed| placed.it.faults),
        allow_data_loss: written.allow_data_loss,
        dropped: written.dropped.0.map_or(vec![], |lines| lines.0),
        liveness: written.liveness,
        available: written.available,
        quorum_writes: written.quorum_writes,
        prompt: written.prompt,
        checkers: written.checkers.map_or(vec![], |names| {
            names.0.into_iter().map(|name| name.0).collect()
        }),
        sometimes: written.sometimes.into_values(),
        expect: written.expect,
        bites: written.bites,
        bitten: None,
        seed: written.seed.0.map(|seed| seed.0),
        world_seed: written.world_seed.0.map(|seed| seed.0),
    };
    check_zones(d, &scenario, tree);
    // Of a system that nobody knows it is not known what can happen.
    if d.scope.service.is_some() {
        in_vain(d, &scenario, swarm_place, &sometimes_places, &fault_places);
    }
    scenario
}

/// Reports each node in a zone that no run of the scenario has.
fn check_zones(d: &mut Decoder, scenario: &Scenario, tree: &Node) {
    fn item(list: &Node, index: usize) -> Option<&Node> {
        if let Kind::List(items) = &list.kind {
            items.get(index)
        } else {
            None
        }
    }
    let Some(zones) = &scenario.cluster.network.zones else {
        return;
    };
    let last = last_possible_node(scenario);
    let groups = ["cluster", "network", "zones", "groups"]
        .into_iter()
        .try_fold(tree, |node, key| node.get(key));
    for (i, group) in zones.groups.iter().enumerate() {
        for (j, party) in group
            .iter()
            .enumerate()
            .filter(|(_, party)| matches!(party, Party::Node(id) if id.0 > last))
        {
            let place = groups
                .and_then(|groups| item(item(groups, i)?, j))
                .unwrap_or(tree)
                .place;
            let error = Diagnostic::new(
                place,
                format!("{party} is in a zone, but the last node is n{last}"),
            );
            d.mistakes
                .push(error.help("raise `cluster.nodes`, or add the node with a `grow` fault"));
        }
    }
}
