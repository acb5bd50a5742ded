//! Reads a scenario: decodes the YAML tree, builds the typed [`Scenario`] and validates it.

use super::{
    binary,
    cluster_section::ClusterSection,
    document::{Document, with_standard_keys},
    entry::{self, FaultEntry},
    fault_checks::{self, RunBounds},
    growth::last_possible_node,
    limits::DURATION_MAX,
    names::Located,
    never_checks, phases,
    scenario::Scenario,
    scenario_file::ScenarioFile,
    schedule::ScheduledFault,
    setup::{self, SetupTime},
    spec::Spec,
    steps,
    stored::with_current_system,
    workload_list::Workloads,
};
use crate::{
    Decoder, Profile, Service, Vocabulary,
    effect::Party,
    language::Value,
    reachability::{check_never, check_reachability},
    values::UniqueList,
    vocabulary::Scope,
    yaml::{
        Diagnostic, Diagnostics, Kind, Node, SourceLocation, document_tree, is_same_word, merged,
        name_keys,
    },
};
use std::{sync::Arc, time::Duration};

/// A check of the `swarm` section at a location, which needs to know the strategies.
pub(crate) type SwarmCheck = fn(&mut Decoder, &Scenario, SourceLocation);

/// Reads a scenario, and calls `profile_of` for the profile of its system.
pub(crate) fn read_scenario(
    name: &str,
    source: &str,
    vocabulary: &Vocabulary,
    profile_of: &dyn Fn(&Service) -> Profile,
    check_swarm: SwarmCheck,
) -> Result<Scenario, Diagnostics> {
    let decode = |tree: &Node| {
        let service = service_of(tree, vocabulary);
        let mut decoder = Decoder {
            scope: Scope {
                vocabulary: vocabulary.clone(),
                profile: service.as_deref().map(profile_of).unwrap_or_default(),
                service,
                is_plan: tree.get("world_seed").is_some(),
            },
            ..Decoder::default()
        };
        read(&mut decoder, tree, check_swarm)
            .filter(|_| decoder.mistakes.is_empty())
            .ok_or(decoder.mistakes)
    };
    let source = &*squall_input::normalize(source);
    let tree = document_tree(name, source)?;
    // A document that is invalid for the system it names may predate that system. If it is invalid
    // either way, the errors refer to the system that has the name today.
    decode(&tree).or_else(|mut errors| {
        name_keys(&mut errors, &tree);
        with_current_system(&tree)
            .and_then(|tree| decode(&tree).ok())
            .ok_or_else(|| {
                let errors_of = |tree: &Node| decode(tree).err().unwrap_or_default();
                super::misplaced::explain(&mut errors, &tree, source.len(), &errors_of);
                Diagnostics::new(name, source, errors)
            })
    })
}

/// Returns the system named by the document's `system` key, or the default system if the key is
/// absent. Returns `None` if no system has that name.
fn service_of(tree: &Node, vocabulary: &Vocabulary) -> Option<Arc<Service>> {
    let Some(system) = tree
        .get("system")
        .filter(|system| !system.is_explicit_null())
    else {
        return vocabulary.services.first().cloned();
    };
    let name = system.as_text()?;
    let all = &vocabulary.services;
    all.iter()
        .find(|service| service.name == name)
        .or_else(|| all.iter().find(|service| is_same_word(service.name, name)))
        .cloned()
}

fn read(d: &mut Decoder, tree: &Node, check_swarm: SwarmCheck) -> Option<Scenario> {
    let binary = d.scope.profile.binary.as_ref();
    let sized = binary.and_then(|binary| super::roles::with_default_size(tree, binary));
    let tree = sized.as_ref().unwrap_or(tree);
    let completed = binary.and_then(|binary| super::no_workload::with_empty_list(tree, binary));
    let tree = completed.as_ref().unwrap_or(tree);
    let Some(document) = Document::read(d, tree) else {
        check_faults(d, tree);
        return None;
    };
    let sensitivity = document.sensitivity.clone();
    let mut scenario = assemble(d, document, tree, check_swarm);
    // The scenario must also be valid with `sensitivity.with` applied. Check that only if it is
    // valid without, so that no error is reported twice.
    if let Some(sensitivity) = sensitivity.filter(|_| d.mistakes.is_empty()) {
        let tree = merged(
            &without(
                &with_standard_keys(tree),
                &["sensitivity", "sometimes", "expect"],
            ),
            &with_standard_keys(sensitivity.with.tree()),
        );
        if let Some(changed) = Document::read(d, &tree) {
            let checkers = changed.checkers.clone().unwrap_or(UniqueList(vec![]));
            if !checkers.0.is_empty() && !checkers.0.contains(&sensitivity.violation) {
                let text = format!(
                    "the checker `{}` is expected to fail, but is not listed in `checkers`",
                    sensitivity.violation.0
                );
                d.mistakes
                    .push(Diagnostic::new(sensitivity.with.tree().place, text));
            }
            let document = Document {
                expect: sensitivity.expect(),
                ..changed
            };
            let canary = assemble(d, document, &tree, check_swarm);
            scenario.sensitivity_canary = Some(Box::new(canary.file));
        }
        name_keys(&mut d.mistakes, &tree);
        for error in &mut d.mistakes {
            error.message = format!("with `sensitivity.with` applied: {}", error.message);
        }
    }
    Some(scenario)
}

/// Validates the faults of a document that failed to decode, using the sections that did decode.
/// The user then sees all errors at once.
fn check_faults(d: &mut Decoder, tree: &Node) {
    let get = |key: &str| tree.get(key).filter(|node| !node.is_explicit_null());
    let mut scratch = Decoder {
        scope: d.scope.clone(),
        ..Decoder::default()
    };
    let cluster = get("cluster").map_or(Some(ClusterSection::default()), |node| {
        ClusterSection::read(&mut scratch, node)
    });
    let workloads = get("workloads").and_then(|node| Workloads::read(&mut scratch, node));
    let clients =
        workloads.map(|workloads| workloads.0.iter().map(|workload| workload.clients()).sum());
    let end = get("duration").and_then(|node| Duration::read(&mut scratch, node));
    let Some(Kind::List(items)) = get("faults").map(|node| &node.kind) else {
        return;
    };
    let mut read = |item: &Node| {
        Some(Located {
            place: item.place,
            value: FaultEntry::read(&mut scratch, item)?,
        })
    };
    let faults: Vec<Located<FaultEntry>> = items.iter().filter_map(&mut read).collect();
    fault_checks::check(d, &faults, RunBounds { clients, end });
    // Skip these checks if a fault failed to decode: it may be the one that binds a name or adds a
    // node.
    if faults.len() == items.len() && get("phases").or(get("steps")).is_none() {
        let faults: Vec<(SourceLocation, ScheduledFault)> = faults
            .into_iter()
            .map(|placed| (placed.place, placed.value.scheduled))
            .collect();
        fault_checks::check_names(d, &faults, &[], get("world_seed").is_some());
        if let Some(cluster) = cluster {
            fault_checks::check_nodes(
                d,
                &faults,
                cluster.smallest(),
                end.unwrap_or(DURATION_MAX),
                get("world_seed").is_some(),
            );
        }
    }
}

/// Returns a copy of a mapping without these keys.
fn without(tree: &Node, keys: &[&str]) -> Node {
    let mut tree = tree.clone();
    if let Kind::Map(entries) = &mut tree.kind {
        entries.retain(
            |(key, _)| !matches!(&key.kind, Kind::Scalar(text) if keys.contains(&text.as_str())),
        );
    }
    tree
}

/// Builds the scenario from its decoded document, and reports conflicts between its parts.
fn assemble(d: &mut Decoder, document: Document, tree: &Node, check_swarm: SwarmCheck) -> Scenario {
    let service = d
        .scope
        .service
        .clone()
        .unwrap_or_else(|| Arc::new(Service::unknown()));
    let clients = document
        .workloads
        .0
        .iter()
        .map(|workload| workload.clients())
        .sum();
    let mut profile = d.scope.profile.clone();
    profile.failover = document.failover(&profile);
    let liveness = document.liveness(&profile);
    let bounds = RunBounds {
        clients: Some(clients),
        end: None,
    };
    let flattened = match &document.phases {
        Some(phases) => phases::flatten(d, &phases.0, bounds),
        None => phases::Flattened::default(),
    };
    let of_steps = document
        .steps
        .as_ref()
        .map(|steps| steps.longest(liveness.within));
    let duration = document.duration.or(of_steps).unwrap_or(flattened.duration);
    // An invalid duration has already been reported, so do not check faults against it.
    let end = Some(duration)
        .filter(|end| (!end.is_zero() || document.duration.is_some()) && *end <= DURATION_MAX)
        .filter(|_| of_steps.is_none() || document.duration.is_some());
    fault_checks::check(d, &document.faults.0, RunBounds { end, ..bounds });
    never_checks::check(d, &document, tree, end);
    let never_places: Vec<SourceLocation> =
        document.never.0.iter().map(|never| never.place).collect();
    let mut entries = flattened.faults;
    let of_phases = entries.len();
    let placed = steps::assemble(document.steps.as_ref(), &mut entries);
    let steps = placed.steps;
    let step_places = placed.places;
    fault_checks::check(d, &entries[of_phases..], bounds);
    let (placed, endings) = entry::split(document.faults.0.into_iter().chain(entries).collect());
    let names = Vec::from_iter(
        super::step::singles(&steps)
            .into_iter()
            .flat_map(|step| step.bind.as_deref()),
    );
    fault_checks::check_names(d, &placed, &names, document.world_seed.0.is_some());
    fault_checks::check_nodes(
        d,
        &placed,
        document.cluster.smallest(),
        end.unwrap_or(DURATION_MAX),
        document.world_seed.0.is_some(),
    );
    let (fault_places, faults): (Vec<SourceLocation>, Vec<ScheduledFault>) =
        placed.into_iter().unzip();
    let sometimes_places: Vec<SourceLocation> = document
        .sometimes
        .0
        .iter()
        .map(|event| event.place)
        .collect();
    let swarm_place = document.swarm.as_ref().map(|swarm| swarm.place);
    let binary = profile.binary.as_ref();
    let recorded_file = document.system_file.0.map(|name| name.0);
    let spec = Spec {
        name: document.name.0,
        about: document.about.0,
        system: document
            .system
            .as_ref()
            .map_or(service.name, |system| &system.0)
            .to_string(),
        names_system: document.system.is_some(),
        service,
        system_file: recorded_file.or_else(|| binary.map(|binary| binary.name.clone())),
        recorded_roles: document.node_roles.0.map_or(vec![], |list| list.0),
        params: document.params.completed(&profile),
        sets_up_during_faults: document.setup == SetupTime::DuringFaults,
        profile: Arc::new(profile),
        bugs: document.bugs.0.into_iter().map(|bug| bug.0).collect(),
        cpus: document.cluster.cpus.map(|cpus| cpus.to_u32()),
        bandwidth: document.cluster.settings.bandwidth.map(|rate| rate.0),
        cluster: document.cluster.settings.cluster,
        workloads: document.workloads.0,
        client_options: document.clients,
        duration,
        faults,
        endings,
        origins: Default::default(),
        steps,
        ends_with_steps: document.duration.is_none() || document.ends_with_steps.0 == Some(true),
        resend: document.resend.0.map(Arc::new),
        allow_data_loss: document.allow_data_loss,
        allow_early_faults: document.allow_early_faults
            || document.setup == SetupTime::DuringFaults,
        allow_untested: document
            .allow_untested
            .0
            .into_iter()
            .map(|name| name.0)
            .collect(),
        repeats_early_faults: document.repeat_early_faults.0 == Some(true),
        dropped: document.dropped.0.map_or(vec![], |lines| lines.0),
        liveness,
        overtime: document.liveness.overtime.unwrap_or_else(|| {
            let is_plan = document.world_seed.0.is_some();
            document.liveness.default_overtime(is_plan)
        }),
        stable_leader: document.liveness.stable_leader,
        error_level: document.liveness.error_level,
        exam: document.exam.map(|parts| parts.0),
        available: document.available,
        quorum_writes: document.quorum_writes,
        latency_bound: document.latency_bound,
        checkers: document.checkers.map_or(vec![], |names| {
            names.0.into_iter().map(|name| name.0).collect()
        }),
        sometimes: document
            .sometimes
            .0
            .iter()
            .map(|selected| selected.value.0)
            .collect(),
        never: document.never.into_values(),
        expect: document.expect,
        regression: document.regression.map(Into::into),
        seed: document.seed.0.map(|seed| seed.0),
        setup_seed: document.setup_seed.0.map(|seed| seed.0),
        leader_line: document.leader_line.0.map(|line| line.0),
        ticks: document.ticks.0 == Some(true),
        warm_up: document.warm_up.0,
        test: document.test.0,
    };
    let mut scenario = Scenario::from(ScenarioFile {
        spec,
        world_seed: document.world_seed.0.map(|seed| seed.0),
        what_if: super::WhatIf::read(document.what_if.0),
        swarm_shape: document
            .swarm
            .as_ref()
            .map(|placed| placed.value.shape.clone())
            .unwrap_or_default(),
        swarm: document.swarm.map(|placed| placed.value.faults),
        stated: super::chains::Stated::of(tree, &d.scope.profile),
        derives_deadline: document.liveness.within.is_none() && document.world_seed.0.is_none(),
        calibration: document.calibration,
        crash_points: document.crash_points,
        requests: document.requests,
        sensitivity: document.sensitivity,
        sensitivity_canary: None,
    });
    scenario.snapshot_often_for_chains();
    binary::fit(d, &mut scenario, tree);
    setup::check(d, &scenario, tree);
    super::warm_up::check(d, &scenario, tree);
    super::no_workload::check(d, &scenario, tree);
    super::selected_test::check(d, &scenario, tree);
    super::crash_states::check(d, &scenario, tree);
    check_zones(d, &scenario, tree);
    super::short_runs::check(d, &scenario, swarm_place, &fault_places);
    // Reachability depends on the system, so it cannot be checked if the system is unknown.
    if d.scope.service.is_some() {
        check_reachability(d, &scenario, swarm_place, &sometimes_places, &fault_places);
        check_never(d, &scenario, &never_places, &step_places);
        steps::check(d, &scenario, &step_places, &fault_places);
        super::requirements::check(d, &scenario, tree);
        if let Some(place) = swarm_place {
            check_swarm(d, &scenario, place);
        }
    }
    scenario
}

/// Reports each node that a network zone lists but that no run of the scenario can have.
fn check_zones(d: &mut Decoder, scenario: &ScenarioFile, tree: &Node) {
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
