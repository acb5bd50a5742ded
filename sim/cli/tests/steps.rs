//! Whole runs with steps, with `until` and `send`, and with selected events.

use crate::{
    empty_runs::Project,
    support::{parse, scenario},
};
use squall_history::{
    EffectResult, Entry, EntryKind, Event, History, NodeId, Observation, Role, RunStats, SimTime,
    calls::parse_trigger, target_nodes,
};
use squall_judge::{VerdictKind, check_history};
use squall_run::{Pack, run};
use squall_scenario::plan;
use std::{collections::BTreeSet, sync::Arc, time::Duration};

const START: &str = "format: 1\nname: x\ncluster: { nodes: 3 }\nworkloads: [register: { clients: 3, think: 300ms }]\n";

fn checked(keys: &str) -> (VerdictKind, History) {
    let scenario = parse("x", &format!("{START}{keys}\n")).unwrap_or_else(|e| panic!("{e}"));
    let history = run(&plan(&scenario, 1), Arc::new(squall_etcd::Etcd))
        .unwrap()
        .history;
    (
        check_history(&history, &[], squall_etcd::Etcd.checkers()).verdict(),
        history,
    )
}

fn valid(keys: &str) -> History {
    let (verdict, history) = checked(keys);
    assert_eq!(verdict, VerdictKind::Valid, "{keys}");
    history
}

/// Returns the times of the effects of the fault `id` that have this result.
fn times(history: &History, id: &str, result: EffectResult) -> Vec<SimTime> {
    let is_wanted = |it: &&Entry| matches!(&it.what, EntryKind::Effect(it) if it.fault.id == id && it.result == result);
    history.iter().filter(is_wanted).map(|it| it.t).collect()
}

fn wins(history: &History) -> Vec<(SimTime, NodeId)> {
    let win = |it: &Entry| match it.what {
        EntryKind::Node {
            node,
            saw: Observation::Role {
                role: Role::Leader, ..
            },
        } => Some((it.t, node)),
        _ => None,
    };
    history.iter().filter_map(win).collect()
}

fn is_just_after(time: SimTime, earlier: SimTime) -> bool {
    earlier <= time && time.since(earlier) < Duration::from_micros(50)
}

fn heal(history: &History) -> SimTime {
    let mut all = history.iter();
    all.find(|it| matches!(it.what, EntryKind::Healed { .. }))
        .unwrap()
        .t
}

#[test]
fn each_winner_is_cut_off_before_its_first_entry_spreads_and_the_run_then_ends() {
    let history = valid(
        "allow_early_faults: true\nsteps: [{ repeat: 5, steps: [{ when: leader-elected, id: cut, end: cut, partition: { isolate: subject } }] }]",
    );
    let wins = wins(&history);
    for (round, (won, _)) in (1..=5).zip(&wins) {
        let started = times(&history, &format!("cut-{round}"), EffectResult::Started);
        let ended = times(
            &history,
            &format!("cut-{}", round - 1),
            EffectResult::Stopped,
        );
        assert!(is_just_after(started[0], *won), "round {round}");
        assert!(round == 1 || is_just_after(ended[0], *won), "round {round}");
    }
    let healed = heal(&history);
    assert!(healed.since(wins[4].0) < Duration::from_millis(5));
    let is_commit = |it: &Entry| {
        matches!(
            it.what,
            EntryKind::Node {
                saw: Observation::Commit { index: 1.., .. },
                ..
            }
        )
    };
    assert!(!history.iter().any(|it| it.t < healed && is_commit(it)));
}

#[test]
fn every_lasting_fault_ends_at_its_event_and_leaves_nothing_behind() {
    for fault in [
        "partition: { isolate: one-follower }",
        "pause: { target: one-follower }",
        "kill: { target: one-follower }",
        "kill: { target: one-follower, restart_after: 20s }",
        "delay: { target: one-follower, by: 50ms }",
        "disk: { slow: { target: one-follower, latency: 50ms } }",
        "message: { drop: { request: Append, to: one-follower } }",
        "flap: { target: one-follower, down: 90ms, up: 40ms, for: 20s }",
        "crash-loop: { target: one-follower, for: 20s }",
    ] {
        let history = valid(&format!(
            "duration: 4s
faults:
  - {{ id: it, at: 1500ms, {fault}, until: snapshot-built }}
  - {{ at: 2500ms, snapshot: {{ target: leader }} }}"
        ));
        let is_event = |it: &&Entry| {
            matches!(
                it.what,
                EntryKind::Event {
                    event: Event::SnapshotBuilt,
                    ..
                }
            )
        };
        let event = history.iter().find(is_event).expect(fault).t;
        let [started, stopped] =
            [EffectResult::Started, EffectResult::Stopped].map(|it| times(&history, "it", it));
        assert!(started.last().is_some_and(|it| *it < event), "{fault}");
        let last = *stopped.last().expect(fault);
        assert!(
            last < event + Duration::from_millis(1) && stopped.len() == started.len(),
            "{fault}"
        );
        assert!(fault.contains("for:") || last >= event, "{fault}");
    }
}

#[test]
fn a_step_fires_exactly_at_its_message_and_a_message_can_end_a_hold() {
    let history = valid("steps:
  - { when: leader-elected, after: 1s }
  - { id: held, message: { hold: { response: Append, to: leader } }, until: { event: sent, request: Vote } }
  - { id: crash, when: { event: sent, request: Append, on: leader, count: 3 }, kill: { target: subject } }
  - { when: leader-elected, end: crash }");
    let is_trigger = |it: &&Entry| matches!(&it.what, EntryKind::Node { saw, .. } if parse_trigger(saw).is_some_and(|it| it.0 == "crash-1"));
    let sent = history.iter().find(is_trigger).unwrap().t;
    assert!(is_just_after(
        times(&history, "crash-1", EffectResult::Started)[0],
        sent
    ));
    let (released, won) = (
        times(&history, "held-1", EffectResult::Stopped)[0],
        wins(&history)[1].0,
    );
    assert!(sent < released && released < won);
    assert!(is_just_after(
        times(&history, "crash-1", EffectResult::Stopped)[0],
        won
    ));
}

#[test]
fn a_write_goes_through_each_node_although_all_clients_are_stuck() {
    let history = valid(
        "clients: { timeout: 5s }
steps:
  - { when: leader-elected, after: 1s, id: frozen, pause: { target: all } }
  - { after: 1s, end: frozen, id: writes, send: { op: write } }
  - { after: 2s, id: reads, send: { op: read, through: n2, count: 3 } }",
    );
    let targets = target_nodes(&history);
    let sent = |id: &str| {
        let at = times(&history, id, EffectResult::Applied)[0];
        let invoked = history.iter().filter_map(|it| match &it.what {
            EntryKind::Invoke { op, ask, .. } if is_just_after(it.t, at) => {
                Some((ask.may_write(), targets[op].0))
            }
            _ => None,
        });
        Vec::from_iter(invoked)
    };
    assert_eq!(
        BTreeSet::from_iter(sent("writes-1")),
        [(true, 1), (true, 2), (true, 3)].into()
    );
    assert_eq!(sent("reads-1"), [(false, 2); 3]);
}

#[test]
fn never_and_sometimes_select_roles_and_messages() {
    let faults = "duration: 5s\nfaults: [{ at: 1500ms, grow: { learner: true } }, { at: 2500ms, kill: { target: leader } }]";
    for (event, verdict) in [
        ("{ event: vote-granted, on: learners }", VerdictKind::Valid),
        (
            "{ event: vote-granted, on: followers }",
            VerdictKind::Invalid,
        ),
        (
            "{ event: entry-committed, on: learners }",
            VerdictKind::Invalid,
        ),
        (
            "{ event: sent, request: Vote, on: learners }",
            VerdictKind::Valid,
        ),
        (
            "{ event: sent, request: Vote, on: followers }",
            VerdictKind::Invalid,
        ),
        ("leader-deposed", VerdictKind::Valid),
    ] {
        assert_eq!(
            checked(&format!("{faults}\nnever: [{event}]")).0,
            verdict,
            "{event}"
        );
    }
    let history = valid(&format!(
        "{faults}\nsometimes: [{{ event: sent, response: Vote }}, leader-elected]"
    ));
    let events = RunStats::of(&history).events;
    let count = |start| {
        events
            .iter()
            .find(|it| it.0.name().starts_with(start))
            .map(|it| *it.1)
    };
    assert_eq!([count("sent"), count("leader-elected")], [Some(1); 2]);
}

#[test]
fn an_ended_fault_keeps_no_timeout_no_jump_and_no_node() {
    let history = valid(
        "steps:
  - when: write-acknowledged
  - { id: spike, load: { spike: { times: 2, timeout: 10us } } }
  - { id: strobe, clock: { strobe: { target: n1, by: 1s, period: 200ms, for: 20s } } }
  - { id: first, kill: { target: n2 } }
  - { id: second, kill: { target: n2 } }
  - { after: 300ms, end: [spike, strobe, first] }
  - { after: 1s, end: second }
  - { after: 2s, id: last, partition: { isolate: leader }, until: leader-elected }",
    );
    assert_eq!(times(&history, "strobe-1", EffectResult::Applied).len(), 2);
    assert!(times(&history, "first-1", EffectResult::Stopped).is_empty());
    let (booted, cut) = (
        times(&history, "second-1", EffectResult::Stopped),
        times(&history, "last-1", EffectResult::Started),
    );
    let is_success = |it: &&Entry| {
        matches!(it.what, EntryKind::Ok { .. }) && (booted[0]..cut[0]).contains(&it.t)
    };
    assert!(history.iter().filter(is_success).count() > 2);
    let won = wins(&history)
        .into_iter()
        .find(|it| it.0 > cut[0])
        .unwrap()
        .0;
    assert!(won < heal(&history) && heal(&history).since(won) < Duration::from_millis(5));
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_bug_that_only_needs_more_work_before_a_step_is_not_fixed() {
    let project = Project::new();
    for wait in [
        "write-acknowledged, after: 1s",
        "snapshot-built, timeout: 2s, after: 100ms",
    ] {
        let text = format!(
            "format: 1\nname: s\nbugs: [applied-ahead-of-data]
cluster: {{ nodes: 3, snapshot_every: 50, disk: {{ sync: 5ms..20ms }} }}
workloads: [kv: {{ clients: 6, keys: 4, think: 5ms, mix: {{ put: 5, range: 1 }} }}]
steps: [{{ when: {wait} }}, {{ kill: {{ target: n2, restart_after: 100ms }} }}]"
        );
        project.write("s.yaml", &text);
        project.expect(
            "sweep s.yaml --max-fail 1 --cause-share 0% --no-regressions",
            1,
            &[],
        );
        let name = &wait[..5];
        project.expect(&format!("keep --exact --name {name}"), 0, &[]);
        let file = format!("scenarios/regressions/{name}.yaml");
        let kept = std::fs::read_to_string(project.path().join(&file)).unwrap();
        assert!(kept.contains("faults: [step2-1, step1-1]"), "{kept}");
        project.write(
            &file,
            &kept.replace("snapshot_every: 50", "snapshot_every: 400"),
        );
        project.expect(&format!("verify {file}"), 1, &["NOT FIXED"]);
    }
}

#[test]
fn a_step_names_the_subject_of_its_event_for_faults_and_for_later_events() {
    let steps = "steps:
  - when: write-acknowledged
  - { when: leader-elected, as: old }
  - { partition: { isolate: { as: old } }, until: leader-elected }
  - { when: { event: leader-deposed, on: { as: old } } }";
    for (event, verdict) in [
        ("leader-changed, on: { as: old }", VerdictKind::Valid),
        ("leader-deposed, on: { as: old }", VerdictKind::Invalid),
        ("leader-changed, on: [n1, n2, n3]", VerdictKind::Invalid),
    ] {
        let (found, history) = checked(&format!("{steps}\nnever: [{{ event: {event} }}]"));
        assert_eq!(found, verdict, "{event}");
        assert!(RunStats::of(&history).missed.is_empty());
    }
}

#[test]
fn a_restart_that_only_starts_a_node_has_had_an_effect() {
    let history = valid(
        "duration: 2s\nfaults: [{ at: 500ms, kill: { target: n2 } }, { at: 1s, restart: { target: n2 } }]",
    );
    let stats = RunStats::of(&history);
    assert!(stats.faults.keys().any(|it| it.kind == "restart"));
    assert!(stats.missed.is_empty(), "{:?}", stats.missed);
}

#[test]
fn the_report_names_the_step_that_waited_and_what_happened_instead() {
    let project = Project::new();
    let steps = "steps:
  - { id: first, when: leader-elected, after: 300ms, pause: { target: one-follower, for: 100ms } }
  - { id: conflict, when: log-truncated, timeout: 500ms }
  - { id: crash, kill: { target: leader } }
sometimes: [log-truncated]";
    project.write("s.yaml", &format!("{START}{steps}"));
    let reason = "its step waited 500ms for `log-truncated`. Meanwhile, ";
    project.expect(
        "run s.yaml",
        4,
        &["conflict", reason, "of the operations succeeded"],
    );
    let parts = ["`conflict` was not tested in 3 runs", reason];
    project.expect("sweep s.yaml --seeds 0..3 --recheck 0%", 4, &parts);
}

#[test]
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
fn a_step_stops_a_program_at_its_call() {
    let project = Project::new();
    project.system("");
    let text = "format: 1\nname: s\ncluster: { nodes: 1 }\nworkloads: [register: { clients: 1, keys: 1, think: 1s, mix: { read: 1, write: 1 } }]
steps:
  - { when: write-acknowledged, send: { op: read } }
  - { id: frozen, when: before-reply, pause: { target: subject } }
  - { after: 300ms, end: frozen }
  - { after: 300ms }";
    project.write("s.yaml", text);
    let parts = ["frozen-1", "at `before-reply`", "send a read through n1"];
    project.expect(
        "run s.yaml --system system.yaml --format timeline",
        0,
        &parts,
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_churn_of_leaders_finds_figure_8_and_its_plan_is_kept_and_verified() {
    let project = Project::new();
    let text = std::fs::read_to_string(scenario("classics/a-churn-of-leaders.yaml")).unwrap();
    assert!(text.lines().filter(|it| !it.starts_with('#')).count() <= 14);
    project.write("s.yaml", &text);
    let sweep = "sweep s.yaml --bug commit-old-term --count 10 --cause-share 0% --recheck 0%";
    project.expect(sweep, 1, &["raft/commit-of-another-term"]);
    project.expect("replay", 1, &["announces, as leader of term"]);
    project.expect("keep --name figure-8 --exact", 0, &["other timings"]);
    project.expect(
        "verify scenarios/regressions/figure-8.yaml",
        1,
        &["NOT FIXED"],
    );
}

#[test]
fn steps_are_completed_only_if_every_wait_succeeded() {
    for (target, expected) in [("leader", 1), ("one-follower", 0)] {
        let history = valid(&format!(
            "steps:
  - {{ when: write-acknowledged, pause: {{ target: {target}, for: 3s }} }}
  - {{ when: leader-changed, timeout: 3s }}
  - after: 100ms
sometimes: [steps-completed]"
        ));
        assert_eq!(completions(&history), expected, "{target}");
    }
}

#[test]
fn an_election_before_the_previous_fault_does_not_end_a_wait() {
    let history = valid(
        "steps:
  - { when: write-acknowledged, partition: { isolate: leader } }
  - { id: next, when: leader-elected, pause: { target: subject, for: 10ms } }",
    );
    let paused = times(&history, "next-1", EffectResult::Started);
    assert!(is_just_after(paused[0], wins(&history)[1].0));
}

#[test]
fn a_role_or_a_name_selects_the_receiver_of_a_message() {
    for (receiver, expected) in [("leader", 0), ("followers", 1), ("{ as: one }", 1)] {
        let history = valid(&format!(
            "steps:
  - {{ when: write-acknowledged, as: one, pause: {{ target: one-follower, for: 10ms }} }}
  - {{ when: {{ event: sent, request: Append, to: {receiver} }}, timeout: 2s }}
sometimes: [steps-completed]"
        ));
        assert_eq!(completions(&history), expected, "{receiver}");
    }
}

fn completions(history: &History) -> u64 {
    let events = RunStats::of(history).events;
    let completed = events.iter().filter(|it| it.0.name() == "steps-completed");
    completed.map(|it| it.1).sum()
}

#[test]
fn a_removal_counts_although_its_node_restarts_before_the_response() {
    let text = "format: 1\nname: x\ncluster: { nodes: 2 }\nworkloads: [register: { clients: 2, think: 200ms }]
steps:
  - when: write-acknowledged
  - { id: leave, shrink: { target: leader } }
  - when: { event: membership-proposed, count: 2 }
  - { when: { event: entry-appended, on: followers }, after: 3ms..10ms, restart: { target: subject, power_loss: true } }
  - when: leader-elected
  - when: write-acknowledged";
    let planned = plan(&parse("x", text).unwrap_or_else(|e| panic!("{e}")), 1);
    let history = run(&planned, Arc::new(squall_etcd::Etcd)).unwrap().history;
    assert_eq!(times(&history, "leave-1", EffectResult::Applied).len(), 1);
    assert_eq!(RunStats::of(&history).missed, BTreeSet::new());
}

#[test]
fn a_node_that_the_cluster_rejects_is_no_effect_of_grow() {
    let history = valid(
        "steps:
  - when: write-acknowledged
  - { id: first, grow: { learner: true } }
  - { id: second, when: member-added, grow: { learner: true } }
  - after: 1s",
    );
    let missed = RunStats::of(&history).missed;
    assert_eq!(
        Vec::from_iter(missed.iter().map(|fault| fault.name())),
        ["second"]
    );
}

#[test]
fn the_report_has_the_error_of_a_node_that_does_not_start() {
    let project = Project::new();
    let steps = "steps:
  - when: write-acknowledged
  - wipe: { target: one-follower, restart_after: 100ms }
  - { when: leader-changed, timeout: 500ms, kill: { target: n1 } }";
    project.write("s.yaml", &format!("{START}{steps}"));
    let parts = ["exited with the error \"", "exited with an error: "];
    project.expect("run s.yaml --seed 1", 4, &parts);
}

#[test]
fn send_uses_the_clients_of_shard_that_do_not_watch() {
    let text =
        "format: 1\nname: x\ncluster: { nodes: 3, shards: 2 }\nworkloads: [shard: { clients: 10 }]
steps: [when: write-acknowledged, { id: read, send: { op: read, through: all } }]";
    let planned = plan(&parse("x", text).unwrap_or_else(|e| panic!("{e}")), 1);
    assert_eq!(planned.senders(true), [1, 2, 3, 4, 6, 7, 8, 9]);
    let history = run(&planned, Arc::new(squall_etcd::Etcd)).unwrap().history;
    assert_eq!(times(&history, "read-1", EffectResult::Applied).len(), 1);
}

#[test]
fn the_holder_of_another_system_gets_a_hint() {
    let steps = "steps: [pause: { target: lock-holder, for: 1s }]";
    let error = parse("x", &format!("{START}{steps}"))
        .unwrap_err()
        .to_string();
    assert!(error.contains("did you mean `lease-holder`?"), "{error}");
}

#[test]
fn a_sweep_whose_watches_deliver_nothing_is_unknown() {
    let project = Project::new();
    for (prefix, code) in [("kv/", 0), ("vk/", 4)] {
        project.write(
            "s.yaml",
            &format!(
                "format: 1\nname: x\ncluster: {{ nodes: 1 }}\nduration: 2s\n\
                 workloads: [kv: {{ clients: 1, think: 100ms }}, watch: {{ prefix: {prefix} }}]"
            ),
        );
        project.expect("sweep s.yaml --count 1 --jobs 1", code, &[]);
    }
}

#[test]
fn rounds_draw_only_the_latency_and_the_parameters_that_are_not_stated() {
    // The number of different latencies, and of different batch sizes, in the plans of some seeds.
    let variety = |keys: &str| {
        let text = format!("format: 1\nname: x\nworkloads: [register: {{}}]\n{keys}\n");
        let scenario = parse("x", &text).unwrap_or_else(|e| panic!("{e}"));
        let plans = Vec::from_iter((0..32).map(|seed| plan(&scenario, seed).to_yaml_text()));
        ["latency:", "append_entries:"].map(|key| {
            let value = |text: &String| {
                let (_, rest) = text.split_once(key)?;
                Some(rest.split([',', '}', '\n']).next()?.trim().to_string())
            };
            BTreeSet::from_iter(plans.iter().map(value)).len()
        })
    };
    let rounds = "steps: [{ repeat: 2, steps: [after: 1s] }]";
    for (keys, expected) in [
        ("", [2, 3]),
        ("cluster: { network: { latency: 2ms } }", [1, 3]),
        ("params: { append_entries: 300 }", [2, 1]),
        ("world_seed: 7", [1, 1]),
    ] {
        assert_eq!(variety(&format!("{rounds}\n{keys}")), expected, "{keys}");
    }
    assert_eq!(variety("steps: [after: 1s]"), [1, 1]);
}
