//! Tests of unseen restarts, and of the freezes and cuts of trials. They read the exit codes of
//! `counter.c`, and not a verdict.

use super::{MINIMAL, pack, parse, scenario};
use squall_history::{Entry, EntryKind, SimTime};
use squall_run::{Cut, CutKind, Freeze, RunOptions, Trial, frozen_periods, run_with};
use squall_scenario::plan;
use std::{fs, process::Command, sync::Arc, time::Duration};
use tempfile::TempDir;

const LOST_WRITE: u32 = 1;
const OUTAGE: u32 = 2;
const ONE_CLIENT: &str = "workloads: [commands: { clients: 1, think: 2s }]";
const UNSEEN: &str =
    "faults: [{ at: 1s, restart: { target: all, power_loss: true, unseen: true } }]";

struct Counter(TempDir);

impl Counter {
    fn new() -> Counter {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("counter.c"), include_str!("counter.c")).unwrap();
        let mut cc = Command::new("cc");
        cc.args(["-o", "counter", "counter.c"]).current_dir(&dir);
        assert!(cc.status().unwrap().success());
        Counter(dir)
    }

    fn run(&self, mode: &str, keys: &str, trial: Trial) -> Vec<Entry> {
        let system = system(&self.0.path().join("counter").to_string_lossy(), mode);
        let text = scenario(&format!("cluster: {{ nodes: 1 }}\n{keys}"));
        let scenario = parse(&system, &text).unwrap_or_else(|e| panic!("{e}"));
        let mut options = RunOptions::default();
        options.set_trial(trial);
        let result = run_with(&plan(&scenario, 1), Arc::new(pack(&system)), options);
        result.unwrap().0.history
    }
}

fn system(program: &str, mode: &str) -> String {
    format!(
        "format: 1\nname: counter\nbinary: {program}\nargs: [serve, {mode}]\nports: {{ client: 80 }}\n\
         setup: []\ncommands:\n  test: {{ run: [{program}, test, '{{first.ip}}'], timeout: 3s }}\n  \
         read: {{ run: [{program}, read, '{{first.ip}}'], phase: after, strict: true }}\n"
    )
}

/// Returns the exit codes of the failed tests, and the final value minus the number of passed tests.
fn outcome(history: &[Entry]) -> (Vec<u32>, i64) {
    let (mut codes, mut passed) = (Vec::new(), 0);
    for entry in history {
        match &entry.what {
            EntryKind::Ok { .. } => passed += 1,
            EntryKind::Fail { why, .. } | EntryKind::Info { why, .. } => {
                let rest = why
                    .split_once("with code ")
                    .unwrap_or_else(|| panic!("{why}"))
                    .1;
                let mut digits = rest.split(|c: char| !c.is_ascii_digit());
                codes.push(digits.next().unwrap().parse().unwrap());
            }
            _ => {}
        }
    }
    let value = i64::from(codes.pop().unwrap()) - 100;
    (codes, value - passed)
}

/// Returns the start of the first execution after 1 s.
fn next_start(history: &[Entry]) -> SimTime {
    let mut later = history.iter().filter(|it| it.t > SimTime(1_000_000_000));
    let start = later.find(|it| matches!(it.what, EntryKind::Invoke { .. }));
    start.unwrap().t
}

fn before(history: &[Entry], time: SimTime) -> Vec<&Entry> {
    history.iter().take_while(|it| it.t < time).collect()
}

#[test]
fn a_test_without_retries_notices_only_the_data_that_an_unseen_restart_loses() {
    let (counter, keys) = (Counter::new(), format!("{ONE_CLIENT}\n{UNSEEN}"));
    let durable = counter.run("durable", &keys, Trial::default());
    assert_eq!(outcome(&durable), (vec![], 0));
    let lossy = counter.run("unsynced", &keys, Trial::default());
    assert_eq!(outcome(&lossy).0, [LOST_WRITE]);

    let [frozen] = &frozen_periods(&lossy)[..] else {
        panic!("expected one freeze");
    };
    assert!(frozen.end.since(frozen.start) > Duration::from_secs(10));
    let faults_end = SimTime(frozen.start.0 - 1);
    let twin = Trial {
        faults_end: Some(faults_end),
        freeze: Some(Freeze {
            at: frozen.start,
            until: Some(frozen.end),
            resets: true,
        }),
        ..Trial::default()
    };
    let twin = counter.run("unsynced", &keys, twin);
    assert_eq!(before(&twin, faults_end), before(&lossy, faults_end));
    assert_eq!(outcome(&twin), (vec![], 0));
}

#[test]
fn an_unseen_restart_waits_for_a_service_that_is_still_starting() {
    let kill = "[{ at: 500ms, kill: { target: n1, restart_after: 10ms } }, ";
    let keys = format!("{ONE_CLIENT}\n{}", UNSEEN.replace('[', kill));
    let history = Counter::new().run("unsynced", &keys, Trial::default());
    assert!(frozen_periods(&history)[0].start > SimTime(10_000_000_000));
    assert!(outcome(&history).0.contains(&LOST_WRITE));
}

#[test]
fn concurrent_tests_do_not_see_repeated_restarts() {
    let keys = "workloads: [commands: { clients: 4, think: 300ms..900ms }]\nfaults: [{ every: 1s, \
                repeat: 3, restart: { target: all, unseen: true, after_responses: 1..5 } }]";
    let history = Counter::new().run("durable", keys, Trial::default());
    assert_eq!(frozen_periods(&history).len(), 3);
    assert_eq!(outcome(&history).0, [0u32; 0]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_trial_hides_a_fault_or_loses_a_request_or_only_its_reply() {
    let counter = Counter::new();
    let keys = format!("{ONE_CLIENT}\nfaults: [{{ at: 1s, kill: {{ target: n1 }} }}]");
    let seen = counter.run("durable", &keys, Trial::default());
    assert!(outcome(&seen).0.contains(&OUTAGE));
    let from = next_start(&seen);
    let hidden = Trial {
        freeze: Some(Freeze {
            at: from,
            until: None,
            resets: true,
        }),
        ..Trial::default()
    };
    let hidden = counter.run("durable", &keys, hidden);
    assert_eq!(before(&hidden, from), before(&seen, from));
    assert_eq!(outcome(&hidden), (vec![], 0));

    let [short, long] = [100, 1_500].map(Duration::from_millis);
    for (kind, loses_reply, expected) in [
        (CutKind::Refuse, false, (vec![OUTAGE], 0)),
        (CutKind::Refuse, true, (vec![OUTAGE], 1)),
        (CutKind::Silence, true, (vec![OUTAGE], 1)),
        (CutKind::Delay(long), false, (vec![OUTAGE], 1)),
        (CutKind::Delay(short), false, (vec![], 0)),
    ] {
        let cut = Cut {
            node: None,
            from,
            until: from + long,
            kind,
            loses_reply,
            port: None,
        };
        let trial = Trial {
            faults_end: Some(SimTime(0)),
            cuts: vec![cut],
            ..Trial::default()
        };
        let history = counter.run("durable", &keys, trial);
        assert_eq!(outcome(&history), expected, "{cut:?}");
    }
}

#[test]
fn a_search_draws_unseen_restarts_only_for_a_durable_service() {
    let seeds = |keys: &str, swarm: &str| {
        let text = scenario(&format!("workloads: all\nswarm: {{ {swarm} }}"));
        let scenario = parse(&(system("counter", "memory") + keys), &text).unwrap();
        let is_unseen = |seed: &u64| {
            let plan = plan(&scenario, *seed);
            (plan.planned_faults().iter()).any(|it| it.fault.facts().unseen.is_some())
        };
        Vec::from_iter((0..9).filter(is_unseen))
    };
    assert_eq!(seeds("", "chains: all"), [2, 5, 8]);
    assert!(seeds("guarantees: { durable: false }", "chains: all").is_empty());
    assert!(seeds("", "chains: all, kinds: [pause]").is_empty());
}

#[test]
fn the_keys_of_an_unseen_restart_are_checked() {
    let with_commands = system("counter", "memory");
    for (system, load, keys, expected) in [
        (
            MINIMAL,
            "",
            "unseen: true",
            "needs a system file with `commands`",
        ),
        (
            &with_commands,
            ONE_CLIENT,
            "warm_up: 1s",
            "`warm_up` needs `unseen`",
        ),
        (
            &with_commands,
            ONE_CLIENT,
            "unseen: true, after_responses: 0",
            "a number from 1",
        ),
    ] {
        let faults = format!("{load}\nfaults: [{{ at: 1s, restart: {{ target: all, {keys} }} }}]");
        let error = parse(system, &scenario(&faults)).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_a_suite_runs_a_few_times_for_each_fault() {
    let counter = Counter::new();
    let system = system(
        &counter.0.path().join("counter").to_string_lossy(),
        "memory",
    );
    let executions_per_fault = |calls: u32| {
        let text = format!(
            "format: 1\nname: x\nduration: 1m\ncluster: {{ nodes: 1 }}\nworkloads: all\n\
             swarm: {{ chains: [crash-after-reply] }}\n\
             calibration: {{ startup: 10ms, latency: 10ms, restart: 100ms, calls_per_operation: {calls} }}"
        );
        let scenario = parse(&system, &text).unwrap_or_else(|e| panic!("{e}"));
        let (mut executions, mut faults) = (0, 0);
        for plan in (0..4).map(|seed| plan(&scenario, seed)) {
            faults += plan
                .faults
                .iter()
                .filter(|it| !it.fault.kind().starts_with("load"))
                .count();
            let history = squall_run::run(&plan, Arc::new(pack(&system)))
                .unwrap()
                .history;
            let load = history
                .iter()
                .take_while(|it| !matches!(it.what, EntryKind::Healed { .. }));
            executions += load
                .filter(|it| matches!(it.what, EntryKind::Invoke { .. }))
                .count();
        }
        executions / faults
    };
    let [request, suite] = [500, 5_000].map(executions_per_fault);
    assert!(
        (1..=6).contains(&suite) && suite < request,
        "{suite}, and {request} single requests"
    );
}
