//! A plan always gives the same history: when it is run again, parsed from its YAML, run
//! concurrently with other runs, or run in another process.

use crate::support::{in_parallel, parse};
use squall_history::{Entry, EntryKind, SimTime, digest_of};
use squall_run::{Destination, Overrides, RunOptions, run, run_to, run_with};
use squall_scenario::{Plan, Scenario, plan};
use std::sync::Arc;

/// A swarm of faults under a steady load.
fn scenario() -> Scenario {
    let source = "format: 1\nname: swarm-kv\nduration: 6s\n\
        cluster: { nodes: [3, 5, 7], snapshot_every: 200, disk: { sync: 1ms..25ms } }\n\
        workloads: [kv: { clients: 5, keys: 6, think: 5ms..40ms }]\n\
        swarm: { pick: 2..6, extra_families: [http2], conditions: [wan, idle, long-fault] }\n\
        quorum_writes: { within: 8s }\nliveness: { within: 20s }\n";
    parse("swarm-kv.yaml", source).unwrap()
}

fn digest(plan: &Plan) -> String {
    let run = run(plan, Arc::new(squall_etcd::Etcd)).unwrap();
    assert_eq!(run.digest, digest_of(&run.history));
    assert!(
        run.history.len() > 500,
        "the history has only {} entries",
        run.history.len()
    );
    run.digest
}

fn history_with(plan: &squall_scenario::Plan, overrides: Overrides) -> squall_history::History {
    let mut options = RunOptions::default();
    options.overrides = overrides;
    let (run, _) = run_with(plan, Arc::new(squall_etcd::Etcd), options).unwrap();
    run.history
}

#[test]
fn a_short_plan_gives_the_same_digest_everywhere() {
    let source = "format: 1\nname: short\nduration: 1s\ncluster: { nodes: 3 }\n\
        workloads: [kv: { clients: 5, keys: 6, think: 1ms }]\n\
        faults: [{ at: 800ms, restart: { target: leader } }]\n";
    same_digest_everywhere(&parse("short.yaml", source).unwrap(), 1);
}

#[test]
#[ignore = "slow; CI runs it"]
fn the_same_plan_gives_the_same_digest_everywhere() {
    let digests: std::collections::BTreeSet<String> =
        in_parallel(0..3, |seed| same_digest_everywhere(&scenario(), seed))
            .into_iter()
            .collect();
    assert_eq!(
        digests.len(),
        3,
        "different seeds must give different digests"
    );
}

/// Runs the plan for `seed` repeatedly, from its YAML, concurrently and in another process. Asserts
/// that all runs have the same digest, and returns that digest.
fn same_digest_everywhere(scenario: &Scenario, seed: u64) -> String {
    let dir = tempfile::tempdir().unwrap();
    let plan = plan(scenario, seed);
    let first = digest(&plan);
    assert_eq!(digest(&plan), first, "seed {seed}: second run");
    let printed = plan.to_yaml_text();
    assert_eq!(
        digest(&Plan::try_from(parse("plan", &printed).unwrap()).unwrap()),
        first,
        "seed {seed}: parsed from YAML"
    );
    let concurrent: Vec<String> = std::thread::scope(|scope| {
        let running: Vec<_> = (0..2).map(|_| scope.spawn(|| digest(&plan))).collect();
        running.into_iter().map(|r| r.join().unwrap()).collect()
    });
    assert_eq!(
        concurrent,
        [first.clone(), first.clone()],
        "seed {seed}: concurrently with another run"
    );

    let file = dir.path().join(format!("plan-{seed}.yaml"));
    std::fs::write(&file, printed).unwrap();
    let out = crate::support::command(crate::support::binary())
        .args(["replay", "--json"])
        .arg(&file)
        .current_dir(dir.path())
        .output()
        .unwrap();
    let json: serde_json::Value =
        serde_json::from_slice(&out.stdout).unwrap_or_else(|e| panic!("{e}: {out:?}"));
    assert_eq!(
        json["digest"],
        first.as_str(),
        "seed {seed}: in another process and directory"
    );
    first
}

#[test]
#[ignore = "slow; CI runs it"]
fn tracing_keeps_the_digest_and_records_every_write() {
    let plan = plan(&scenario(), 1);
    let mut options = RunOptions::default();
    options.trace = Some((SimTime(0), SimTime::MAX));
    let (run, trace) = run_with(&plan, Arc::new(squall_etcd::Etcd), options).unwrap();
    assert_eq!(run.digest, digest(&plan));
    let mut writes = 0;
    for entry in &run.history {
        let EntryKind::Invoke { client, ask, .. } = &entry.what else {
            continue;
        };
        // A put is displayed as `put k1 = c1-7`, and its value is unique. A large value is `c1-7~`
        // followed by padding.
        let request = ask.to_string();
        let Some(value) = request
            .strip_prefix("put ")
            .and_then(|put| put.split(" = ").nth(1))
        else {
            continue;
        };
        let value = value.split([' ', '~']).next().unwrap();
        let has_value = |text: &str| {
            text.starts_with("key ")
                && ['"', '~']
                    .iter()
                    .any(|end| text.contains(&format!("\"{value}{end}")))
        };
        assert!(
            trace.iter()
                .any(|event| event.from.to_string() == client.to_string()
                    && has_value(&event.text)),
            "`{request}` is not in the trace"
        );
        writes += 1;
    }
    assert!(writes > 50, "the run has only {writes} writes");
    let replicated = |event: &&squall_run::TraceEvent| {
        event.about == "Raft/Append" && event.text.contains("entries [{term")
    };
    assert!(
        trace.iter().filter(replicated).count() > writes,
        "the trace must include replicated entries"
    );
    assert!(
        trace
            .iter()
            .any(|event| event.to == Destination::Log && event.about == "INFO"),
        "the trace must include log lines"
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_stopped_run_is_a_prefix_and_reports_node_state() {
    let plan = plan(&scenario(), 1);
    let whole = run(&plan, Arc::new(squall_etcd::Etcd)).unwrap().history;
    let at = SimTime(3_000_000_000);
    let (part, moment) = run_to(&plan, Arc::new(squall_etcd::Etcd), at).unwrap();
    let before = whole.iter().take_while(|entry| entry.t < at).count();
    assert!(
        before > 100 && part.history.len() >= before && whole.starts_with(&part.history),
        "{before} of {}",
        part.history.len()
    );
    let (state, in_flight) = moment.expect("the run lasts longer than 3 s");
    assert!(
        !in_flight.is_empty()
            && in_flight
                .iter()
                .all(|event| event.at <= at && event.arrived.is_none())
    );
    let nodes_with_keys = state.services.values().filter(|service| {
        service["keys"]
            .as_object()
            .is_some_and(|keys| !keys.is_empty())
    });
    assert!(nodes_with_keys.count() >= 2, "{state:?}");
    assert!(
        run_to(&plan, Arc::new(squall_etcd::Etcd), SimTime(600_000_000_000))
            .unwrap()
            .1
            .is_none(),
        "there is no state to report after the run has finished"
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn reseeding_changes_only_later_entries() {
    let plan = plan(&scenario(), 2);
    let whole = run(&plan, Arc::new(squall_etcd::Etcd)).unwrap().history;
    let from = SimTime(3_000_000_000);
    let reseeded = |seed| {
        let overrides = Overrides {
            reseed: Some((from, seed)),
            ..Default::default()
        };
        history_with(&plan, overrides)
    };
    let before = whole.iter().take_while(|entry| entry.t < from).count();
    assert!(before > 100, "only {before} entries precede the reseeding");
    let (one, other) = (reseeded(1), reseeded(2));
    assert!(
        one[..before] == whole[..before] && other[..before] == whole[..before],
        "entries before the reseeding must not change"
    );
    assert!(
        one != whole && one != other,
        "each seed must give a different continuation"
    );
    assert!(
        reseeded(1) == one,
        "the same seed must give the same continuation"
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn only_final_reads_are_invoked_after_the_clients_leave() {
    let plan = plan(&scenario(), 2);
    let whole = run(&plan, Arc::new(squall_etcd::Etcd)).unwrap().history;
    let at = SimTime(3_000_000_000);
    let overrides = Overrides {
        clients_leave: Some(at),
        ..Default::default()
    };
    let history = history_with(&plan, overrides);
    let before = whole.iter().take_while(|entry| entry.t < at).count();
    assert!(
        before > 100 && history[..before] == whole[..before],
        "the {before} entries before the clients leave must not change"
    );
    let final_reads = history
        .iter()
        .position(|entry| matches!(entry.what, EntryKind::FinalReads))
        .expect("the run reaches its final reads");
    let invocations = |entries: &[Entry]| {
        entries
            .iter()
            .filter(|entry| matches!(entry.what, EntryKind::Invoke { .. }))
            .count()
    };
    assert_eq!(
        invocations(&history[before..final_reads]),
        0,
        "an operation was invoked after the clients left"
    );
    assert!(
        invocations(&history[final_reads..]) > 0
            && invocations(&whole[before..]) > invocations(&history[final_reads..])
    );
    let was_in_flight = |entry: &Entry| match &entry.what {
        EntryKind::Info { why, .. } => why == "its client was killed",
        _ => false,
    };
    assert!(
        history[before..final_reads].iter().any(was_in_flight),
        "no operation was in flight when the clients left"
    );
}
