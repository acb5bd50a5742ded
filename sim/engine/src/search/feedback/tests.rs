//! Tests of the choice of seeds, with made-up results.

use super::*;
use squall_report::RunStatus;
use squall_scenario::{
    BinarySystem, NodeRole, Vocabulary,
    faults::need::POWER_LOSS,
    testing::parse_for_binaries,
    testing::{parse, service},
};
use std::collections::BTreeSet;
use std::sync::Arc;

const SITES: usize = 20;

fn outliner(chains: &str) -> Outliner {
    let site = |i| format!("{{ call: sync, path: file-{i}, writes: 150 }}");
    let sites = Vec::from_iter((0..SITES).map(site)).join(", ");
    let text = format!(
        "format: 1\nname: x\nduration: 30m\ncluster: {{ nodes: 2 }}\nworkloads: [notes: {{}}]\n\
         swarm: {{ chains: {chains}, feedback: true }}\n\
         calibration: {{ startup: 1s, latency: 20ms, restart: 1s, calls_per_operation: 30, sites: [{sites}] }}"
    );
    Outliner::new(parse("x", &text).unwrap_or_else(|error| panic!("{error}")))
}

/// Returns the result of a run in which every trigger fired.
fn result(seed: u64, outline: &Outline, fails: bool) -> RunResult {
    let mut result =
        RunResult::without_verdict("x", &seed.to_string(), RunStatus::Crashed, String::new());
    if !fails {
        result.verdict = RunStatus::Valid;
        result.findings = vec![];
    }
    for trigger in outline.aims.iter().filter_map(|aim| aim.trigger) {
        result.note_goal(GoalKind::Trigger, &trigger_name(trigger), 1);
    }
    result
}

/// Returns the outlines of the runs that feedback chooses, if those that `fails` selects fail.
fn search(chains: &str, runs: u64, fails: fn(&Outline) -> bool) -> Vec<Outline> {
    let mut feedback = Feedback::new(outliner(chains));
    let run = |number| {
        let seed = feedback.choose(number);
        assert_eq!(seed / CANDIDATES_PER_RUN, number);
        let outline = feedback.outliner.outline(seed);
        feedback.learn(&result(seed, &outline, fails(&outline)));
        outline
    };
    (0..runs).map(run).collect()
}

fn consecutive(chains: &str, runs: u64) -> Vec<Outline> {
    let outliner = outliner(chains);
    (0..runs).map(|seed| outliner.outline(seed)).collect()
}

fn loses_power(outline: &Outline) -> bool {
    outline
        .features
        .iter()
        .any(|feature| feature.contains(POWER_LOSS))
}

/// Returns the search of a stack in which the role `web` calls these others.
fn search_of_stack(callees: &[&str]) -> Feedback {
    let mut service = service();
    service.gives.leaders = false;
    let mut binary = BinarySystem::new("shop", service.name);
    let names = ["web"].iter().chain(callees);
    (binary.roles).extend(names.map(|name| NodeRole::new(*name, Some(1), *name == "web")));
    let calls = callees
        .iter()
        .map(|name| format!("{{ caller: web, callee: {name} }}"));
    let text = format!(
        "format: 1\nname: x\nduration: 10m\nworkloads: [notes: {{}}]\n\
         swarm: {{ chains: all, feedback: true }}\n\
         calibration: {{ startup: 1s, latency: 20ms, restart: 1s, dependencies: [{}] }}",
        Vec::from_iter(calls).join(", ")
    );
    let services = vec![Arc::new(service)];
    let scenario = parse_for_binaries("x", &text, &Vocabulary { services }, &Arc::new(binary));
    Feedback::new(Outliner::new(
        scenario.unwrap_or_else(|error| panic!("{error}")),
    ))
}

#[test]
fn every_case_of_a_stack_is_tried_even_if_their_number_divides_the_candidates() {
    let mut feedback = search_of_stack(&["db", "cache", "queue", "mail"]);
    let mut cases = BTreeSet::new();
    for number in 0..100 {
        let seed = feedback.choose(number);
        let outline = feedback.outliner.outline(seed);
        feedback.learn(&result(seed, &outline, false));
        cases.extend((outline.chain == "dependency").then(|| outline.aims[0].parts[0].clone()));
    }
    cases.retain(|case| {
        ["db ", "cache ", "queue ", "mail "]
            .iter()
            .any(|role| case.starts_with(role))
    });
    assert_eq!(cases.len(), 20, "{cases:?}");
}

#[test]
fn the_cases_of_a_stack_keep_their_share_from_the_start() {
    let mut feedback = search_of_stack(&["db"]);
    let seeds = Vec::from_iter((0..12).map(|number| feedback.choose(number)));
    let chains = Vec::from_iter(
        seeds
            .iter()
            .map(|seed| feedback.outliner.outline(*seed).chain),
    );
    let cases = chains
        .iter()
        .filter(|chain| ["dependency", "between-calls"].contains(chain));
    assert!(cases.count() >= 7, "{chains:?}");
}

#[test]
fn every_backbone_and_every_site_has_an_early_turn() {
    let sites = |runs: &[Outline]| {
        let places = runs
            .iter()
            .flat_map(|run| &run.aims)
            .map(|aim| &aim.parts[0]);
        BTreeSet::from_iter(places.filter(|place| place.contains("file-"))).len()
    };
    let guided = search("all", 80, |_| false);
    // Rounds and steady load keep their shares from the start, which are two thirds.
    let chains = outliner("all").chains().len();
    assert_eq!(
        BTreeSet::from_iter(guided[..chains * 3].iter().map(|run| run.chain)).len(),
        chains
    );
    let guided_sites = sites(&guided[..40]);
    let plain_sites = sites(&consecutive("all", 40));
    assert!(guided_sites > plain_sites, "{guided_sites}, {plain_sites}");
    assert_eq!(sites(&guided), SITES);
}

#[test]
fn a_failure_that_needs_a_power_loss_is_repeated_less_but_not_never() {
    let chains = "[crash-at-call, disk-error]";
    let count = |runs: Vec<Outline>| runs[10..].iter().filter(|run| loses_power(run)).count();
    let guided = count(search(chains, 50, loses_power));
    let plain = count(consecutive(chains, 50));
    assert!(guided > 0 && guided * 2 < plain, "{guided} and {plain}");
}

#[test]
fn a_chain_of_long_runs_gets_fewer_of_them() {
    let chains = "[soak, crash-after-reply]";
    let soaks = |runs: Vec<Outline>| runs.iter().filter(|run| run.chain == "soak").count();
    let guided = soaks(search(chains, 60, |_| false));
    let plain = soaks(consecutive(chains, 60));
    assert!(guided > 2 && guided * 4 < plain * 3, "{guided} and {plain}");
}

#[test]
fn a_missed_aim_is_preferred_until_it_seems_unreachable() {
    let is_open = |made, missed| Attempts { made, missed }.is_open();
    assert!(is_open(0, 0) && is_open(2, 2));
    assert!(!is_open(2, 1) && !is_open(ATTEMPTS_MAX, ATTEMPTS_MAX));
}

#[test]
fn a_parked_run_does_not_hold_up_the_search() {
    let mut feedback = Feedback::new(outliner("all"));
    let parked = feedback.choose(0);
    for number in 1..LAG as u64 + 1 {
        let seed = feedback.choose(number);
        feedback.learn(&result(seed, &feedback.outliner.outline(seed), false));
    }
    assert!(!feedback.can_choose());
    feedback.do_without(parked);
    assert!(feedback.can_choose());
}

#[test]
fn a_resumed_search_continues_as_the_original_would() {
    let start = || Feedback::new(outliner("all"));
    let mut original = start();
    let mut resumed = start();
    for number in 0..12 {
        let seed = original.choose(number);
        let outline = original.outliner.outline(seed);
        for search in [&mut original, &mut resumed] {
            search.learn(&result(seed, &outline, loses_power(&outline)));
        }
    }
    for number in 12..16 {
        assert_eq!(original.choose(number), resumed.choose(number));
    }
}

#[test]
fn the_seeds_do_not_depend_on_how_many_runs_are_in_progress() {
    let seeds = |jobs: usize| {
        let mut feedback = Feedback::new(outliner("[crash-at-call, disk-error]"));
        let mut running = vec![];
        let choose = |number| {
            // The latest runs end first.
            while running.len() >= jobs || !feedback.can_choose() {
                let seed = running.pop().unwrap();
                let outline = feedback.outliner.outline(seed);
                feedback.learn(&result(seed, &outline, loses_power(&outline)));
            }
            running.push(feedback.choose(number));
            running[running.len() - 1]
        };
        Vec::from_iter((0..24).map(choose))
    };
    let alone = seeds(1);
    assert_eq!((seeds(2), seeds(64)), (alone.clone(), alone));
}
