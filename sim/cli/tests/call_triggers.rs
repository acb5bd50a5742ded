//! Tests faults that fire at a node's calls.

use crate::{
    empty_runs::Project,
    support::{expect_exit, parse, squall},
};
use squall_history::{
    Codec, Entry, EntryKind, History, Observation,
    calls::{escape_pattern, is_valid_pattern, matches_pattern, parse_trigger, site_pattern},
    read_jsonl,
};
use squall_run::{CallSurvey, RunOptions, run, run_with};
use squall_scenario::{Plan, plan};
use std::{fs, sync::Arc};

const SAVED: &str = "reports/latest/s/0";
const KILL: &str = "kill: { target: subject, restart_after: 10ms }";
const POWER_LOSS: &str = "kill: { target: subject, power_loss: true, restart_after: 10ms }";
const HARMLESS: &str = "reset-connections: { target: subject }, repeat: 1000";

struct Store(Project);

impl Store {
    fn new() -> Store {
        Store(Project::with_program(include_str!("call_triggers/store.c")))
    }

    #[track_caller]
    fn command(&self, line: &str, code: i32) -> String {
        let args = line.split(' ').chain(["--system", "system.yaml"]);
        expect_exit(&squall(self.0.path(), &Vec::from_iter(args)), code)
    }

    /// Runs a client of n1. Each fault is given as the keys of `when`, and its other keys.
    #[track_caller]
    fn run(&self, system: &str, faults: &[(&str, &str)], code: i32) -> String {
        let head = "cluster: { nodes: 2 }\nclients: { sticky: n1 }\nallow_early_faults: true\n\
            allow_untested: [faults]\n\
            workloads: [register: { clients: 1, keys: 1, think: 20ms }]\nfaults:\n";
        let line = |(when, rest): &(&str, &str)| {
            format!("- {{ when: {{ event: {when}, on: n1 }}, {rest} }}\n")
        };
        self.0.system(&format!("ready: listening\nnodes: {{ a: {{ count: 1 }}, b: {{ count: 1, clients: false }} }}\n{system}"));
        self.0
            .scenario(1, &[head, &String::from_iter(faults.iter().map(line))]);
        self.command("run s.yaml --save", code)
    }

    fn saved(&self, file: &str) -> String {
        fs::read_to_string(self.0.path().join(SAVED).join(file)).unwrap()
    }

    fn history(&self) -> History {
        read_jsonl(self.saved("history.jsonl").as_bytes(), Codec::UNTYPED).unwrap()
    }
}

fn trigger(entry: &Entry) -> Option<&str> {
    let EntryKind::Node { saw, .. } = &entry.what else {
        return None;
    };
    parse_trigger(saw).map(|(_, call)| call)
}

fn triggers(history: &[Entry]) -> Vec<&str> {
    history.iter().filter_map(trigger).collect()
}

fn after_first_trigger(history: &[Entry]) -> impl Iterator<Item = &EntryKind> {
    history
        .iter()
        .skip_while(|it| trigger(it).is_none())
        .skip(1)
        .map(|it| &it.what)
}

#[test]
fn every_route_to_a_call_counts_once_on_each_side() {
    let store = Store::new();
    let events = ["before-change", "after-change", "before-send", "after-send"];
    let system = "args: [tour]\nprepare: { run: [touch, prepared] }";
    store.run(system, &events.map(|event| (event, HARMLESS)), 0);
    let calls = "creating t, creating t/a, writing t/a, renaming t/a to t/b, writing t/b, \
        syncing t/b, truncating t/b, truncating t/b, syncing t/b, sending to n2, sending to n2, \
        creating t/c, removing t/b, removing t/c, removing t, syncing the data directory, \
        creating value, syncing the data directory, writing value, syncing value";
    let sides = |call| [format!("before {call}"), format!("after {call}")];
    let expected = Vec::from_iter(calls.split(", ").flat_map(sides));
    assert_eq!(triggers(&store.history())[..expected.len()], expected);
    assert!(store.saved("nodes/n1.log").contains("length 3"));

    let events = [
        "before-sync, follows: 'truncate t/*'",
        "after-remove, follows: 'remove **', count: 2",
        "before-sync, follows: 'create nothing'",
    ];
    store.run(system, &events.map(|event| (event, HARMLESS)), 0);
    let expected = ["before syncing t/b", "after removing t"];
    assert_eq!(triggers(&store.history()), expected);

    let events = [
        "after-rename, path: '**/b'",
        "after-send, path: t/a",
        "after-unsynced-send",
        "after-remove, path: '*'",
    ];
    store.run(system, &events.map(|event| (event, HARMLESS)), 0);
    let expected = [
        "after renaming t/a to t/b",
        "after sending to n2",
        "after removing t",
    ];
    assert_eq!(triggers(&store.history()), expected);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_crash_between_two_calls_is_found_reported_and_shrunk() {
    let store = Store::new();
    let repeated = &format!("{KILL}, repeat: 9")[..];
    let faults = [(
        "before-write, path: 'v*', during: service, count: 4",
        repeated,
    )];
    store.run("args: [correct]", &faults, 0);
    let report = store.run(
        "args: [crash-window]\nsetup: [{ run: [touch, v] }]",
        &faults,
        1,
    );
    assert!(report.contains("kill a before writing value"), "{report}");
    store.command(&format!("shrink {SAVED} --jobs 1 --budget 20k-units"), 0);
    let shrunk = store.saved("plan.min.yaml");
    assert!(shrunk.contains("before-write"), "{shrunk}");

    let faults = [
        ("after-reply, count: 3", repeated),
        ("before-write, during: recovery, count: 2", repeated),
    ];
    store.run("args: [correct]", &faults, 0);
    store.run("args: [recovery-window]", &faults[..1], 0);
    store.run("args: [recovery-window]", &faults, 1);
}

#[test]
fn a_reply_is_lost_before_its_call_and_arrives_after_it() {
    let store = Store::new();
    let reset = "reset-connections: { target: subject, links: clients }";
    for (event, fault, arrives) in [
        ("after-reply", KILL, true),
        ("after-reply", POWER_LOSS, true),
        ("before-reply", reset, false),
    ] {
        store.run(
            "args: [correct]",
            &[(&format!("{event}, path: value, count: 3"), fault)],
            0,
        );
        let is_ok = after_first_trigger(&store.history()).find_map(|what| match what {
            EntryKind::Ok { .. } => Some(true),
            EntryKind::Info { .. } => Some(false),
            _ => None,
        });
        assert_eq!(is_ok, Some(arrives), "{event} with {fault}");
    }
    store.run(
        "args: [no-sync]",
        &[(
            "after-unsynced-send, count: 2",
            &format!("{POWER_LOSS}, repeat: 20"),
        )],
        1,
    );
}

#[test]
fn a_disk_error_fails_the_call_that_triggers_it() {
    let store = Store::new();
    let error =
        "disk: { io-error: { target: subject, once: true, for: 15ms, restart_after: 5ms } }";
    store.run(
        "args: [correct]",
        &[("before-sync, path: value, count: 3", error)],
        0,
    );
    assert!(
        store
            .saved("nodes/n1.log")
            .contains("fsync: Input/output error")
    );
}

fn built_in(faults: &str) -> Plan {
    let head = "format: 1\nname: x\ncluster: { nodes: 3 }\nduration: 2s\nworkloads: [register: { clients: 1 }]";
    let scenario = parse("x", &format!("{head}\nfaults: [{faults}]"));
    plan(&scenario.unwrap_or_else(|error| panic!("{error}")), 1)
}

fn run_built_in(faults: &str) -> History {
    run(&built_in(faults), Arc::new(squall_etcd::Etcd))
        .unwrap()
        .history
}

#[test]
fn a_survey_predicts_the_call_at_which_a_trigger_fires() {
    let (survey, mut options) = (Arc::new(CallSurvey::default()), RunOptions::default());
    options.calls = Some(survey.clone());
    let (surveyed, _) = run_with(&built_in(""), Arc::new(squall_etcd::Etcd), options).unwrap();
    let history = run_built_in(&format!(
        "{{ when: {{ event: before-sync, count: 40 }}, {KILL} }}"
    ));
    let fired = history.iter().position(|it| trigger(it).is_some()).unwrap();
    assert_eq!(history[fired].t, survey.records()[39].at);
    assert_eq!(history[..fired], surveyed.history[..fired]);
    assert_eq!(run_built_in(""), surveyed.history);
}

#[test]
fn faults_of_one_trigger_share_calls_and_skip_those_while_they_are_active() {
    for event in ["after-sync", "before-send", "after-reply"] {
        let fault = |after: &str, fault: &str| {
            format!(
                "{{ when: {{ event: {event}, after: {after} }}, within: 1s..2s, repeat: 2, {fault} }},"
            )
        };
        let history = run_built_in(
            &(fault("0s", "pause: { target: subject, for: 1ms }")
                + &fault("50ms", "pause: { target: subject, for: 50ms }")),
        );
        let times = Vec::from_iter(
            history
                .iter()
                .filter(|it| trigger(it).is_some())
                .map(|it| it.t),
        );
        assert_eq!(times, [times[0], times[0], times[2], times[2]], "{event}");
        assert!(times[2].since(times[0]).as_millis() >= 100, "{event}");
    }
    let history = run_built_in(&format!(
        "{{ when: {{ event: after-sync, on: leader, count: 5 }}, {KILL} }}"
    ));
    let next = after_first_trigger(&history).next();
    assert!(
        matches!(
            next,
            Some(EntryKind::Node {
                saw: Observation::Stopped,
                ..
            })
        ),
        "{next:?}"
    );
}

#[test]
fn patterns_match_whole_paths() {
    for (pattern, path, other) in [
        ("*.log", "é.log", "a/b.log"),
        ("**/b", "b", "ab"),
        ("a/**", "a/b/c", "a"),
        ("a?b", "aéb", "a/b"),
        (r"\*", "*", "a"),
    ] {
        assert!(
            matches_pattern(pattern, path) && !matches_pattern(pattern, other),
            "{pattern}"
        );
    }
    for (path, site) in [
        (".", "."),
        ("wal/000000000000000a-00ff.wal", "wal/*-*.wal"),
        ("db/seg_12.log3", "db/seg_*.log*"),
        ("state.aXk3Qz", "state.*"),
        ("currentEpoch.tmp", "currentEpoch.tmp"),
        ("state.aXkqQzRt", "state.*"),
        ("tmpab_cdxyz", "tmp*"),
        ("123e4567-ebbe-12d3-a456-426614174000", "*-*-*-*-*"),
        ("[a]*1", r"\[a]\**"),
    ] {
        assert_eq!(site_pattern(path), site);
        for pattern in [site, &escape_pattern(path)] {
            assert!(
                is_valid_pattern(pattern) && matches_pattern(pattern, path),
                "{pattern}"
            );
        }
    }
}
