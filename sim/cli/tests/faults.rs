//! Tests that inspect a run's history to check when each fault fires, which hosts it targets, and
//! that it ends.

use crate::support::{in_parallel, parse};
use squall_etcd_model::checks::ALL as CHECKERS;
use squall_history::{
    ClientId, Effect, EffectChange, EffectResult, Entry, EntryKind, Event, NodeId, Observation,
    Party, Role, SimTime,
};
use squall_run::run;
use squall_scenario::{Framing, Profile, Tolerance, Vocabulary, parse_with_profiles, plan};
use std::sync::Arc;

/// Runs the cluster for 6 s with `faults`, asserts that every verdict is valid, and returns the
/// history.
fn history(nodes: u32, faults: &str) -> Vec<Entry> {
    let source = format!(
        "format: 1\nname: x\ncluster: {{ nodes: {nodes}, snapshot_every: 100 }}\n\
         workloads: [ kv: {{ clients: 3, think: 10ms }} ]\n\
         duration: 6s\nliveness: {{ within: 10s }}\nfaults:\n{faults}"
    );
    let scenario = parse("x", &source).unwrap_or_else(|e| panic!("{e}"));
    let run = run(&plan(&scenario, 4), Arc::new(squall_etcd::Etcd)).unwrap();
    let verdicts = squall_judge::check_all(&squall_history::View::new(&run.history), &[], CHECKERS);
    assert!(
        verdicts.iter().all(|(_, v)| v.as_str() == "valid"),
        "{verdicts:?}"
    );
    run.history
}

/// Returns the effects of the fault `id`, with their times.
fn effects(history: &[Entry], id: &str) -> Vec<(SimTime, Effect)> {
    let select = |e: &Entry| match &e.what {
        EntryKind::Effect(effect) if effect.fault.id == id => Some((e.t, (**effect).clone())),
        _ => None,
    };
    history.iter().filter_map(select).collect()
}

fn events(history: &[Entry], event: Event) -> Vec<(SimTime, Option<NodeId>)> {
    let select = |e: &Entry| match e.what {
        EntryKind::Event {
            event: happened,
            node,
        } if happened == event => Some((e.t, node)),
        _ => None,
    };
    history.iter().filter_map(select).collect()
}

fn millis_between(from: SimTime, to: SimTime) -> u64 {
    to.since(from).as_millis() as u64
}

#[test]
fn a_trigger_counts_events_and_targets_their_subject() {
    let history = history(
        3,
        "  - { every: 1s, repeat: 4, partition: { isolate: leader, for: 950ms } }\n\
         \x20 - { id: hit, when: { event: election-started, count: 2, after: 50ms }, repeat: 2, \
         kill: { target: subject, restart_after: 300ms } }\n",
    );
    let elections = events(&history, Event::ElectionStarted);
    let kills: Vec<_> = effects(&history, "hit")
        .into_iter()
        .filter(|(_, effect)| effect.result == EffectResult::Started)
        .collect();
    assert!(!kills.is_empty() && kills.len() <= 2, "{kills:?}");
    for (nth, (at, effect)) in kills.iter().enumerate() {
        let (started, node) = elections[2 * (nth + 1) - 1];
        assert_eq!(
            millis_between(started, *at),
            50,
            "after {started}: {effect}"
        );
        assert_eq!(
            (&effect.change, &effect.on[..]),
            (&EffectChange::Kill, &[Party::Node(node.unwrap())][..])
        );
    }
}

#[test]
fn a_paused_client_invokes_nothing_until_it_resumes() {
    let history = history(
        3,
        "  - { at: 2s, pause: { target: [c1, c2], for: 1500ms } }\n",
    );
    let invoked = |client: u32, from: u64, to: u64| {
        let within = |e: &&Entry| e.t >= SimTime(from * 1_000_000) && e.t < SimTime(to * 1_000_000);
        history
            .iter()
            .filter(within)
            .filter(|e| match &e.what {
                EntryKind::Invoke { client: c, .. } => *c == ClientId(client),
                _ => false,
            })
            .count()
    };
    for client in [1, 2] {
        assert!(
            invoked(client, 1_000, 2_000) > 10 && invoked(client, 3_600, 5_000) > 10,
            "c{client} must invoke operations before and after the pause"
        );
        assert_eq!(invoked(client, 2_001, 3_500), 0, "c{client} is paused");
    }
    assert!(invoked(3, 2_001, 3_500) > 10, "c3 is not paused");
}

#[test]
#[ignore = "slow; CI runs it"]
fn sticky_clients_do_not_fail_over_before_the_heal() {
    let source = "format: 1\nname: x\ncluster: { nodes: 3 }\n\
         workloads: [ kv: { clients: 3, think: 10ms } ]\nduration: 6s\n\
         clients: { sticky: STICKY, timeout: 300ms, retries: 2 }\n\
         faults: [{ at: 2s, kill: { target: n2 } }]\n";
    let served = |sticky: &str| {
        let scenario =
            parse("x", &source.replace("STICKY", sticky)).unwrap_or_else(|e| panic!("{e}"));
        let run = run(&plan(&scenario, 4), Arc::new(squall_etcd::Etcd)).unwrap();
        let view = squall_history::View::new(&run.history);
        let verdicts = squall_judge::check_all(&view, &[], CHECKERS);
        assert!(
            verdicts.iter().all(|(_, v)| v.as_str() == "valid"),
            "{verdicts:?}"
        );
        let dead = SimTime(2_400_000_000)..SimTime(5_900_000_000);
        let select = |client: u32| {
            view.ops()
                .iter()
                .filter(|op| {
                    op.client == ClientId(client)
                        && dead.contains(&op.invoked)
                        && op.output().is_some()
                })
                .count()
        };
        [1, 2, 3].map(|client| select(client) > 0)
    };
    assert_eq!(served("n2"), [false; 3]);
    assert_eq!(served("each"), [true, false, true]);
}

#[test]
fn ending_a_fault_undoes_only_its_own_effects() {
    let history = history(
        3,
        "  - { id: kill, at: 1s, kill: { target: n1, restart_after: 2s } }\n\
         \x20 - { id: again, at: 1500ms, kill: { target: n1, restart_after: 500ms } }\n\
         \x20 - { id: pause, at: 1s, pause: { target: n2, for: 1s } }\n\
         \x20 - { id: dead, at: 1200ms, pause: { target: n1, for: 2300ms } }\n\
         \x20 - { id: late, at: 3200ms, pause: { target: n1, for: 1s } }\n",
    );
    let results = |id| {
        effects(&history, id)
            .into_iter()
            .map(|(at, effect)| (at.0 / 1_000_000, effect.result))
            .collect::<Vec<_>>()
    };
    use EffectResult::{NoTarget, Started, Stopped};
    assert_eq!(
        results("kill"),
        [(1_000, Started), (3_000, Stopped)],
        "n1 is down until the end of the fault that killed it"
    );
    assert_eq!(results("again"), [(1_500, NoTarget)]);
    assert_eq!(results("dead"), [(1_200, NoTarget)]);
    assert_eq!(results("late"), [(3_200, Started), (4_200, Stopped)]);
    let boots = |e: &Entry| {
        matches!(
            e.what,
            EntryKind::Node {
                node: NodeId(1),
                saw: Observation::Booted { .. }
            }
        )
    };
    let booted: Vec<u64> = history
        .iter()
        .filter(|e| boots(e))
        .map(|e| e.t.0 / 1_000_000)
        .collect();
    assert_eq!(booted, [0, 3_000]);
    let during_pause = |e: &&Entry| (SimTime(3_210_000_000)..SimTime(4_190_000_000)).contains(&e.t);
    let acts = history.iter().filter(during_pause).any(|e| {
        matches!(
            e.what,
            EntryKind::Node {
                node: NodeId(1),
                ..
            }
        )
    });
    assert!(
        !acts,
        "n1 must stay paused until 4.2 s, although the pause `dead` would have ended at 3.5 s"
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_stopped_leader_hands_over_and_is_killed_only_after_the_grace_period() {
    let lifecycle = |history: &[Entry], node: NodeId, from: SimTime| {
        let transition = |e: &Entry| match &e.what {
            EntryKind::Node {
                node: n,
                saw: Observation::Stopped,
            } if *n == node => Some(("stopped", millis_between(from, e.t))),
            EntryKind::Node {
                node: n,
                saw: Observation::Booted { .. },
            } if *n == node => Some(("booted", millis_between(from, e.t))),
            _ => None,
        };
        history
            .iter()
            .filter(|e| e.t >= from)
            .filter_map(transition)
            .collect::<Vec<_>>()
    };
    let entries = history(
        3,
        "  - { id: ask, at: 3s, stop: { target: leader, grace: 1500ms, restart_after: 500ms } }\n",
    );
    let stop_effects = effects(&entries, "ask");
    let [(requested_at, stop), (_, boot)] = &stop_effects[..] else {
        panic!("{stop_effects:?}")
    };
    let [Party::Node(leader)] = stop.on[..] else {
        panic!("{stop}")
    };
    assert_eq!(
        (stop.result, &boot.change),
        (EffectResult::Started, &EffectChange::Boot)
    );
    let leads = |e: &Entry| match e.what {
        EntryKind::Node {
            node,
            saw: Observation::Role {
                role: Role::Leader, ..
            },
        } if node != leader => Some(e.t),
        _ => None,
    };
    let next = entries
        .iter()
        .filter(|e| e.t > *requested_at)
        .find_map(leads)
        .expect("another node becomes leader");
    assert!(
        millis_between(*requested_at, next) < 300,
        "a handover must be faster than an election, but took {} ms",
        millis_between(*requested_at, next)
    );
    let transitions = lifecycle(&entries, leader, *requested_at);
    assert!(
        matches!(transitions[..], [("stopped", 1..1_400), ("booted", 2_000)]),
        "{transitions:?}"
    );

    // All nodes stop, so the leader cannot hand over and is killed after the grace period.
    let entries = history(
        3,
        "  - { id: ask, at: 3s, stop: { target: all, grace: 20ms, restart_after: 500ms } }\n",
    );
    let kills: Vec<_> = effects(&entries, "ask")
        .into_iter()
        .filter(|(_, effect)| effect.change == EffectChange::Kill)
        .collect();
    assert!(
        !kills.is_empty() && kills.iter().all(|(at, _)| at.0 / 1_000_000 == 3_020),
        "{kills:?}"
    );

    // The heal comes before the grace period is over.
    let entries = history(
        3,
        "  - { id: ask, at: 5990ms, stop: { target: leader, grace: 2s } }\n",
    );
    let (requested_at, stop) = effects(&entries, "ask").remove(0);
    let [Party::Node(leader)] = stop.on[..] else {
        panic!("{stop}")
    };
    assert!(
        matches!(
            lifecycle(&entries, leader, requested_at)[..],
            [("stopped", _), ("booted", 10..100)]
        ),
        "{:?}",
        lifecycle(&entries, leader, requested_at)
    );
}

#[test]
fn a_transfer_that_does_not_happen_has_timed_out() {
    for obstacle in [
        "kill: { target: { follower: 1 } }",
        "message: { drop: { request: TransferLeader, for: 3s } }",
    ] {
        let faults = format!(
            "  - {{ at: 1s, {obstacle} }}\n\
             \x20 - {{ id: hand-over, at: 2s, transfer-leader: {{ to: {{ follower: 1 }} }} }}\n"
        );
        let (_, result) = effects(&history(3, &faults), "hand-over").remove(1);
        assert!(result.had_no_effect(), "{obstacle}: {result}");
        let text = result.to_string();
        assert!(
            text.ends_with(": timed out") && !text.contains("rejected"),
            "{text}"
        );
    }
}

#[test]
fn admin_requests_are_applied() {
    let history = history(
        3,
        "  - { id: hand-over, at: 2s, transfer-leader: { to: one-follower } }\n\
         \x20 - { id: forget, at: 3s, compact: { keep: 10 } }\n\
         \x20 - { id: save, at: 4s, snapshot: { target: n2 } }\n",
    );
    for id in ["hand-over", "forget", "save"] {
        let results: Vec<EffectResult> = effects(&history, id)
            .into_iter()
            .map(|(_, effect)| effect.result)
            .collect();
        assert_eq!(
            results,
            [EffectResult::Asked, EffectResult::Applied],
            "{id}"
        );
    }
    let transfer = effects(&history, "hand-over")[0].clone();
    let leads = |e: &Entry| match e.what {
        EntryKind::Node {
            node,
            saw: Observation::Role {
                role: Role::Leader, ..
            },
        } => Some((e.t, node)),
        _ => None,
    };
    let (at, leader) = history
        .iter()
        .filter_map(leads)
        .find(|(t, _)| *t > transfer.0)
        .expect("another node becomes leader");
    let expected = EffectChange::Admin {
        ask: format!("transfer the leadership to {leader}"),
        said: None,
    };
    assert!(
        millis_between(transfer.0, at) < 1_000 && transfer.1.change == expected,
        "{} at {at}",
        transfer.1
    );
    let built = |e: &Entry| {
        matches!(
            e.what,
            EntryKind::Node {
                node: NodeId(2),
                saw: Observation::SnapshotBuilt { .. }
            }
        )
    };
    let save = effects(&history, "save")[0].0;
    assert!(
        history
            .iter()
            .any(|e| built(e) && e.t >= save && millis_between(save, e.t) < 200),
        "n2 must build a snapshot within 200 ms of the request"
    );
}

#[test]
fn a_leadership_transfer_to_a_dead_member_does_not_disrupt_service() {
    let history = history(
        3,
        "  - { id: kill, at: 1s, kill: { target: n2 } }\n\
         \x20 - { id: hand-over, at: 3s, transfer-leader: { to: n2 } }\n",
    );
    let results: Vec<EffectResult> = effects(&history, "hand-over")
        .into_iter()
        .map(|(_, effect)| effect.result)
        .collect();
    assert_eq!(results[0], EffectResult::Asked);
    let since =
        |t: u64| move |e: &&Entry| (SimTime(t * 1_000_000)..SimTime(5_900_000_000)).contains(&e.t);
    let roles = |e: &&Entry| {
        matches!(
            e.what,
            EntryKind::Node {
                saw: Observation::Role { .. },
                ..
            }
        )
    };
    assert_eq!(
        history.iter().filter(since(1_500)).filter(roles).count(),
        0,
        "no node may change its role"
    );
    let served: Vec<SimTime> = history
        .iter()
        .filter(since(2_900))
        .filter(|e| matches!(&e.what, EntryKind::Ok { .. }))
        .map(|e| e.t)
        .collect();
    let gap = served
        .windows(2)
        .map(|two| millis_between(two[0], two[1]))
        .max();
    assert!(
        gap.is_some_and(|gap| gap < 100),
        "clients waited for {gap:?} ms"
    );
}

#[test]
fn a_rolling_restart_takes_one_node_at_a_time_and_a_crash_loop_the_same_one() {
    let history = history(
        3,
        "  - { id: roll, at: 1s, rolling-restart: { order: leader-last, down: 200ms, \
         gap: 300ms } }\n\
         \x20 - { id: loop, at: 4s, crash-loop: { target: n2, up: 300ms, down: 100ms, \
         for: 1s } }\n",
    );
    let roll = effects(&history, "roll");
    let (mut down, mut order) = (0, Vec::new());
    for (_, effect) in &roll {
        down += if effect.is_start() { 1 } else { -1 };
        assert!((0..=1).contains(&down), "{roll:?}");
        if effect.is_start() {
            order.push(effect.on[0]);
        }
    }
    let leads = |e: &Entry| match e.what {
        EntryKind::Node {
            node,
            saw: Observation::Role {
                role: Role::Leader, ..
            },
        } if e.t < SimTime(1_000_000_000) => Some(node),
        _ => None,
    };
    let leader = history.iter().filter_map(leads).next_back().unwrap();
    assert_eq!(
        (order.len(), order[2]),
        (3, Party::Node(leader)),
        "the leader goes last: {order:?}"
    );
    let is_kill = |effect: &Effect| {
        effect.change == EffectChange::Kill && effect.on == [Party::Node(NodeId(2))]
    };
    let kills = effects(&history, "loop")
        .into_iter()
        .filter(|(_, effect)| effect.is_start() && is_kill(effect));
    assert_eq!(kills.count(), 3, "at 4.0, 4.4 and 4.8 s");
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_replica_that_is_still_booting_is_waited_for_and_a_dead_minority_is_not() {
    // The heal restarts n1 shortly before the run finishes.
    let history = history(
        3,
        "  - { at: 5900ms, kill: { target: n1, power_loss: true } }\n",
    );
    let probed: Vec<NodeId> = history
        .iter()
        .filter_map(|e| {
            if let EntryKind::Node {
                node,
                saw: Observation::Final { .. },
            } = e.what
            {
                Some(node)
            } else {
                None
            }
        })
        .collect();
    assert_eq!(probed, [NodeId(1), NodeId(2), NodeId(3)]);

    let source = "format: 1\nname: x\ncluster: { nodes: 5 }\n\
         workloads: [ kv: { clients: 3, think: 10ms } ]\nduration: 3s\n\
         faults: [ { at: 1s, kill: { target: [n1, n2, n3] } } ]\n\
         liveness: { heal: quorum, within: 10s }\n";
    let run = run(
        &plan(&parse("x", source).unwrap(), 1),
        Arc::new(squall_etcd::Etcd),
    )
    .unwrap();
    let healed = run.history.iter().find_map(|e| {
        if let EntryKind::Healed { nodes, .. } = &e.what {
            Some(nodes.clone())
        } else {
            None
        }
    });
    assert_eq!(
        healed.unwrap(),
        [3, 4, 5].map(NodeId),
        "only a quorum must be healed"
    );
    let verdicts = squall_judge::check_all(&squall_history::View::new(&run.history), &[], CHECKERS);
    assert!(
        verdicts.iter().all(|(_, v)| v.as_str() == "valid"),
        "{verdicts:?}"
    );
}

/// Returns the completions of operations between two times, in milliseconds.
fn completions(history: &[Entry], from: u64, to: u64) -> Vec<&EntryKind> {
    let inside = |e: &&Entry| (from * 1_000_000..to * 1_000_000).contains(&e.t.0);
    let is_completion = |what: &&EntryKind| {
        matches!(
            what,
            EntryKind::Ok { .. } | EntryKind::Fail { .. } | EntryKind::Info { .. }
        )
    };
    history
        .iter()
        .filter(inside)
        .map(|e| &e.what)
        .filter(is_completion)
        .collect()
}

#[test]
fn http2_faults_drain_cancel_stall_and_limit_streams() {
    let history = history(
        3,
        "  - { id: goes, at: 1s, drain-connections: { target: all } }\n  - { id: drops, \
         every: 50ms, within: 2s..2900ms, cancel: { target: clients } }\n\
         \x20 - { id: deaf, at: 3s, slow-reader: { target: clients, for: 900ms } }\n\
         \x20 - { id: few, at: 4500ms, limit-streams: { target: all, streams: 1, for: 1s } }\n",
    );
    let counted = |id: &str| -> u64 {
        let select = |(_, effect): &(SimTime, Effect)| {
            if let EffectChange::Http2 { count, .. } = effect.change {
                count
            } else {
                None
            }
        };
        effects(&history, id).iter().filter_map(select).sum()
    };
    // Each node has connections from peers and from clients. A client has one call in flight at
    // most.
    assert!(counted("goes") >= 6, "{}", counted("goes"));
    let drops: Vec<u64> = (1..=17)
        .map(|nth| counted(&format!("drops-{nth}")))
        .collect();
    assert!(
        drops.iter().all(|count| *count <= 3) && drops.iter().sum::<u64>() > 5,
        "{drops:?}"
    );
    let is_unknown = |what: &&&EntryKind| matches!(what, EntryKind::Info { .. });
    assert_eq!(
        completions(&history, 990, 1_900)
            .iter()
            .filter(is_unknown)
            .count(),
        0,
        "calls in flight are served"
    );
    let dropped = |what: &&EntryKind| match what {
        EntryKind::Info { why, .. } => why.starts_with("Cancelled"),
        _ => false,
    };
    assert!(
        completions(&history, 2_000, 2_900).iter().any(dropped),
        "a cancelled write must have an unknown outcome"
    );
    // Only successes count: a rejection arrives in the response headers, which are not held back.
    let is_ok = |what: &&&EntryKind| matches!(what, EntryKind::Ok { .. });
    assert_eq!(
        completions(&history, 3_001, 3_899)
            .iter()
            .filter(is_ok)
            .count(),
        0,
        "no operation may succeed while the clients do not read"
    );
    assert!(
        completions(&history, 3_900, 4_400).len() > 3
            && completions(&history, 4_600, 5_500).len() > 3,
        "operations must complete after the slow reader ends and under the stream limit"
    );
    let results = |id: &str| {
        effects(&history, id)
            .into_iter()
            .map(|(_, effect)| effect.result)
            .collect::<Vec<_>>()
    };
    assert_eq!(
        results("few"),
        [[EffectResult::Started; 3], [EffectResult::Stopped; 3]].concat()
    );
}

#[test]
fn a_fault_without_a_target_is_reported() {
    // At time 0 there is no leader yet.
    let history = history(
        3,
        "  - { id: too-early, at: 0s, kill: { target: leader, \
         restart_after: 1s } }\n  - { at: 2s, pause: { target: leader, for: 1s } }\n",
    );
    let context = squall_report::PlanInfo {
        scenario: "x",
        seed: "4",
        nodes: 3,
        sometimes: &[],
        canary: None,
    };
    let report = squall_report::RunReport::of(
        &context,
        squall_judge::check_history(&history, &[], CHECKERS),
        "",
    );
    assert_eq!(
        report
            .facts
            .missed
            .iter()
            .map(|fault| fault.id.as_str())
            .collect::<Vec<_>>(),
        ["too-early"]
    );
    let text = squall_report::Format::TEXT.run(&report, &history).unwrap();
    assert!(
        text.contains("1 fired; without effect: too-early"),
        "{text}"
    );
}

/// Returns the number of operations invoked between two times, in seconds.
fn invocations(history: &[Entry], from: u64, to: u64) -> usize {
    let inside = |e: &&Entry| (from * 1_000_000_000..to * 1_000_000_000).contains(&e.t.0);
    history
        .iter()
        .filter(inside)
        .filter(|e| matches!(e.what, EntryKind::Invoke { .. }))
        .count()
}

fn run_valid(source: &str) -> Vec<Entry> {
    let scenario = parse("x", source).unwrap_or_else(|e| panic!("{e}"));
    let run = run(&plan(&scenario, 4), Arc::new(squall_etcd::Etcd)).unwrap();
    let verdicts = squall_judge::check_all(&squall_history::View::new(&run.history), &[], CHECKERS);
    assert!(
        verdicts.iter().all(|(_, v)| v.as_str() == "valid"),
        "{verdicts:?}"
    );
    run.history
}

#[test]
fn phases_change_the_load_and_offset_their_faults() {
    let history = run_valid(
        "format: 1\nname: x\ncluster: { nodes: 3 }\n\
         workloads: [ kv: { clients: 3, think: 100ms } ]\nphases:\n\
         \x20 - { name: calm, duration: 2s }\n\
         \x20 - { name: rush, duration: 2s, load: { times: 10 }, faults: [ { id: late, at: 1s, \
         pause: { target: n1, for: 100ms } } ] }\n\
         \x20 - { name: silence, duration: 3s, load: idle }\n",
    );
    let (calm, rush, silence) = (
        invocations(&history, 0, 2),
        invocations(&history, 2, 4),
        invocations(&history, 5, 7),
    );
    assert!(rush > 3 * calm && calm > 20, "calm {calm}, rush {rush}");
    assert_eq!(silence, 0);
    assert_eq!(
        effects(&history, "late")[0].0,
        SimTime(3_000_000_000) + std::time::Duration::from_nanos(50),
        "`at` counts from the start of the phase"
    );
}

#[test]
fn only_effective_faults_are_counted_by_kind_and_by_id() {
    let history = history(
        3,
        "  - { id: down, at: 1s, kill: { target: n1, restart_after: 2s } }\n\
         \x20 - { id: again, at: 2s, kill: { target: n1 } }\n\
         \x20 - { id: asleep, at: 2s, pause: { target: n1, for: 200ms } }\n\
         \x20 - { id: away, at: 2s, snapshot: { target: n1 } }\n\
         \x20 - { id: never, at: 4s, failpoint: { point: during-snapshot-install, target: n2, \
         action: kill, for: 1s } }\n",
    );
    let context = squall_report::PlanInfo {
        scenario: "x",
        seed: "4",
        nodes: 3,
        sometimes: &[],
        canary: None,
    };
    let report = squall_report::RunReport::of(
        &context,
        squall_judge::check_history(&history, &[], CHECKERS),
        "",
    );
    assert_eq!(
        report
            .facts
            .faults
            .keys()
            .map(|fault| fault.id.as_str())
            .collect::<Vec<_>>(),
        ["down"]
    );
    assert_eq!(
        report
            .facts
            .missed
            .iter()
            .map(|fault| fault.id.as_str())
            .collect::<Vec<_>>(),
        ["again", "asleep", "away", "never"]
    );
    let record = squall_report::RunResult::of(&report, &[]);
    assert_eq!((record.faults["kill"], record.named["down"]), (1, 1));
}

#[test]
fn a_binding_resolves_to_the_target_of_the_fault_that_set_it() {
    let history = history(
        5,
        "  - { id: first, at: 2s, as: victim, pause: { target: leader, for: 1s } }\n\
         \x20 - { id: second, at: 4s, kill: { target: { as: victim }, restart_after: 300ms } }\n\
         \x20 - { id: too-early, at: 1ms, as: nobody, pause: { target: leader, for: 1s } }\n\
         \x20 - { id: unbound, at: 1s, kill: { target: { as: nobody } } }\n",
    );
    let (first, second) = (
        &effects(&history, "first")[0].1,
        &effects(&history, "second")[0].1,
    );
    assert_eq!((&first.on, first.on.len()), (&second.on, 1));
    assert_eq!(
        effects(&history, "unbound")[0].1.result,
        EffectResult::NoTarget
    );
}

#[test]
fn the_lease_holder_and_the_subject_of_a_lock_are_clients() {
    let history = run_valid(
        "format: 1\nname: x\ncluster: { nodes: 3 }\nworkloads: [ lock: { clients: 3, ttl: 2 } ]\n\
         duration: 6s\nfaults:\n\
         \x20 - { id: holder, when: { event: lock-acquired, count: 2 }, \
         pause: { target: lease-holder, for: 500ms } }\n\
         \x20 - { id: subject, when: { event: lock-acquired, count: 2 }, \
         clock: { jump: { target: subject, by: -6s } } }\n",
    );
    let (holder, subject) = (
        &effects(&history, "holder")[0].1,
        &effects(&history, "subject")[0].1,
    );
    assert!(
        matches!(holder.on[..], [Party::Client(_)]) && holder.on == subject.on,
        "{holder}; {subject}"
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn failpoints_are_reachable() {
    let all = squall_run::Pack::catalog(&squall_etcd::Etcd).failpoints;
    assert_failpoints_are_hit([false, true].map(|only_moves| {
        all.iter()
            .find(|point| point.only_moves == only_moves)
            .unwrap()
    }));
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_every_failpoint_is_reachable() {
    assert_failpoints_are_hit(squall_run::Pack::catalog(&squall_etcd::Etcd).failpoints);
}

fn assert_failpoints_are_hit<'a>(points: impl IntoIterator<Item = &'a squall_run::Failpoint>) {
    in_parallel(points, |point| {
        let (shards, moves) = if point.only_moves {
            (2, "\x20 - { every: 500ms, move-shard: {} }\n")
        } else {
            (1, "")
        };
        // The kill makes n1 lag far enough behind to need a snapshot.
        let history = run_valid(&format!(
            "format: 1\nname: x\ncluster: {{ nodes: 3, snapshot_every: 40, shards: {shards} }}\n\
             workloads: [ kv: {{ clients: 4, think: 5ms, large: 30% }}, watch: {{ clients: 1 }}, \
             lease: {{ clients: 3, ttl: 1 }} ]\nduration: 6s\nfaults:\n\
             \x20 - {{ id: hit, at: 10ms, failpoint: {{ point: {}, target: all, action: delay, \
             by: 1ms, for: 5900ms }} }}\n\
             \x20 - {{ at: 1s, kill: {{ target: n1, restart_after: 2s }} }}\n\
             \x20 - {{ at: 4s, compact: {{ keep: 10 }} }}\n{moves}",
            point.name
        ));
        assert!(
            !events(&history, Event::FailpointHit).is_empty(),
            "failpoint {} was never hit",
            point.name
        );
    });
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_failpoint_kills_at_once_and_restarts_after_the_delay() {
    for (action, loses_power) in [("kill", false), ("power-loss", true)] {
        let history = history(
            3,
            &format!(
                "  - {{ id: hit, at: 2s, failpoint: {{ point: after-log-sync, target: leader, \
                 action: {action}, skip: 3, for: 2s, restart_after: 700ms }} }}\n"
            ),
        );
        let (at, node) = events(&history, Event::FailpointHit)[0];
        let node = node.unwrap();
        let saw = |is_wanted: fn(&Observation) -> bool| {
            let select = |e: &Entry| {
                let EntryKind::Node {
                    node: observed,
                    saw,
                } = &e.what
                else {
                    return None;
                };
                (*observed == node && e.t >= at && is_wanted(saw)).then_some(e.t)
            };
            history.iter().find_map(select).unwrap()
        };
        assert_eq!(
            millis_between(at, saw(|s| matches!(s, Observation::Stopped))),
            0,
            "{loses_power}"
        );
        assert_eq!(
            millis_between(at, saw(|s| matches!(s, Observation::Booted { .. }))),
            700
        );
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_full_disk_stops_writes_and_not_reads_and_recovers() {
    let history = run_valid(
        "format: 1\nname: x\ncluster: { nodes: 3, snapshot_every: 5000 }\nworkloads:\n\
         \x20 - kv: { clients: 12, keys: 6, think: 2ms, mix: { put: 1 }, large: 80% }\n\
         \x20 - kv: { clients: 2, keys: 6, think: 10ms, mix: { get: 1 } }\n\
         duration: 8s\nfaults:\n  - { id: full, at: 1s, disk: { full: { target: all, \
         for: 4s } } }\n",
    );
    let rejections = events(&history, Event::SpaceExceeded);
    assert!(rejections.len() > 3, "{}", rejections.len());
    let mut may_write = std::collections::BTreeMap::new();
    let (mut reads_while_full, mut writes_after) = (0, 0);
    for entry in &history {
        match &entry.what {
            EntryKind::Invoke { op, ask, .. } => _ = may_write.insert(*op, ask.may_write()),
            EntryKind::Ok { op, .. } => match may_write[op] {
                false if rejections[5].0 < entry.t && entry.t.0 < 5_000_000_000 => {
                    reads_while_full += 1
                }
                true if entry.t.0 > 6_000_000_000 => writes_after += 1,
                _ => {}
            },
            _ => {}
        }
    }
    assert!(
        reads_while_full > 20 && writes_after > 20,
        "{reads_while_full} reads while full, {writes_after} writes after"
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_wiped_member_does_not_rejoin_and_can_be_replaced() {
    let history = run_valid(
        "format: 1\nname: x\ncluster: { nodes: 3 }\n\
         workloads: [ kv: { clients: 3, think: 10ms } ]\nduration: 8s\nfaults:\n\
         \x20 - { id: wiped, at: 2s, wipe: { target: n2, restart_after: 500ms } }\n\
         \x20 - { at: 4s, replace: { target: n2 } }\n",
    );
    let rejections = events(&history, Event::NodeRefused);
    assert_eq!(
        rejections.iter().map(|(_, node)| *node).collect::<Vec<_>>(),
        [Some(NodeId(2))]
    );
    assert_eq!(
        events(&history, Event::MemberRemoved)
            .last()
            .map(|(_, node)| *node),
        Some(Some(NodeId(2)))
    );
    assert!(
        events(&history, Event::MemberAdded)
            .iter()
            .any(|(_, node)| *node == Some(NodeId(4)))
    );
}

#[test]
fn no_more_than_a_minority_is_destroyed_unless_that_is_allowed() {
    let source = |extra: &str| {
        format!(
            "format: 1\nname: x\ncluster: {{ nodes: 3 }}\n\
             workloads: [ kv: {{ clients: 3, think: 10ms }} ]\nduration: 6s\n{extra}faults:\n\
             \x20 - {{ id: a, at: 2s, wipe: {{ target: n2, restart_after: 300ms }} }}\n\
             \x20 - {{ id: b, at: 3s, disk: {{ bitflip: {{ target: n3, files: wal, bits: 50, \
             restart_after: 300ms }} }} }}\n\
             \x20 - {{ id: c, at: 4s, wipe: {{ target: leader, restart_after: 300ms }} }}\n"
        )
    };
    let planned = plan(&parse("x", &source("")).unwrap(), 1);
    assert_eq!(
        planned.dropped,
        ["b: it would damage the data of too many nodes"]
    );
    assert!(planned.to_yaml_text().contains("dropped:"));
    let history = run_valid(&source(""));
    assert_eq!(
        effects(&history, "c")[0].1.result,
        EffectResult::Spared,
        "a target that is resolved at run time must be spared at run time"
    );
    let allowed = plan(&parse("x", &source("allow_data_loss: true\n")).unwrap(), 1);
    assert!(allowed.dropped.is_empty() && allowed.faults.len() == 3);
}

#[test]
fn latency_is_higher_between_zones() {
    let history = run_valid(
        "format: 1\nname: x\ncluster: { nodes: 3, network: { latency: 1ms..2ms, \
         zones: { groups: [[n1, n2, n3, c1], [c2]], between: 100ms } } }\n\
         workloads: [ kv: { clients: 2, think: 50ms, mix: { get: 1 } } ]\nduration: 4s\n",
    );
    let view = squall_history::View::new(&history);
    let fastest = |client: u32| {
        let select = |op: &&squall_history::CompletedOp| op.client == ClientId(client);
        let latency = |op: &squall_history::CompletedOp| {
            if let squall_history::OpEnd::Ok(at, _) = op.end {
                Some(millis_between(op.invoked, at))
            } else {
                None
            }
        };
        view.ops()
            .iter()
            .filter(select)
            .filter_map(latency)
            .min()
            .unwrap()
    };
    assert!(
        fastest(1) < 50 && fastest(2) >= 200,
        "{} ms, {} ms",
        fastest(1),
        fastest(2)
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn corrupted_duplicated_and_reordered_links_are_survived() {
    for fault in [
        "corrupt: { target: all, rate: 20%, links: all, for: 4s }",
        "duplicate: { target: all, rate: 100%, for: 4s }",
        "reorder: { target: all, by: 0s..300ms, links: all, for: 4s }",
    ] {
        let history = history(5, &format!("  - {{ id: bad, at: 1s, {fault} }}\n"));
        assert_eq!(effects(&history, "bad").len(), 2, "{fault}");
    }
}

/// Runs three nodes for 2 s with one fault, called `it`, and a changed profile.
fn run_with_profile(fault: &str, edit: impl FnOnce(&mut Profile)) -> Vec<Entry> {
    let source = format!(
        "format: 1\nname: x\ncluster: {{ nodes: 3 }}\nworkloads: [kv: {{ think: 50ms }}]\n\
         duration: 2s\nfaults: [{{ id: it, at: 1500ms, {fault} }}]\n"
    );
    let services = vec![Arc::new(squall_run::service(&squall_etcd::Etcd))];
    let mut profile = Profile::default();
    edit(&mut profile);
    let scenario =
        parse_with_profiles("x", &source, &Vocabulary { services }, &|_| profile.clone());
    let plan = plan(&scenario.unwrap(), 1);
    run(&plan, Arc::new(squall_etcd::Etcd)).unwrap().history
}

#[test]
fn corruption_is_loss_unless_the_framing_is_http2() {
    let times = |kind: &str, framing| -> Vec<SimTime> {
        let fault = format!("{kind}: {{ target: all, rate: 30%, links: all, for: 400ms }}");
        let history = run_with_profile(&fault, |profile| profile.framing = framing);
        history.iter().map(|entry| entry.t).collect()
    };
    let lossy = times("loss", Framing::Opaque);
    assert_eq!(times("corrupt", Framing::Opaque), lossy);
    assert_ne!(times("corrupt", Framing::Http2), lossy);
}

#[test]
fn the_tolerance_limits_damage_to_targets_resolved_at_run_time() {
    for (count, is_spared) in [(0, true), (1, false)] {
        let edit = |profile: &mut Profile| profile.tolerance = Tolerance::Count(count);
        let history = run_with_profile("wipe: { target: leader }", edit);
        let result = effects(&history, "it")[0].1.result;
        assert_eq!(result == EffectResult::Spared, is_spared, "{result:?}");
    }
}
