//! The built-in cluster elects leaders and completes large transfers on slow links.

use squall_etcd::Etcd;
use squall_history::{Entry, EntryKind, Event, SimTime};
use squall_judge::check_history;
use squall_run::{Pack, run};
use squall_scenario::{Vocabulary, parse_with_profiles, plan};
use std::{ops::Range, sync::Arc, time::Duration};

const ENTRIES: &str = include_str!("../../../../scenarios/canary/fixed-append-deadline.yaml");
const SNAPSHOT: &str = include_str!("../../../../scenarios/canary/fixed-snapshot-deadline.yaml");

/// Runs a scenario without its planted bugs, asserts that it is valid, and returns its history.
fn valid_history(source: &str, seed: u64) -> Vec<Entry> {
    let services = vec![Arc::new(squall_run::service(&Etcd))];
    let mut scenario = parse_with_profiles("slow", source, &Vocabulary { services }, &|_| {
        Etcd.profile()
    })
    .unwrap_or_else(|errors| panic!("{errors}"));
    scenario.bugs.clear();
    let history = run(&plan(&scenario, seed), Arc::new(Etcd)).unwrap().history;
    let violated = check_history(&history, &[], Etcd.checkers()).violated();
    assert!(violated.is_empty(), "{violated:?}, seed {seed}:\n{source}");
    history
}

/// Counts the occurrences of `wanted` in a period that is given in seconds.
fn count(history: &[Entry], wanted: Event, seconds: Range<u64>) -> usize {
    let at = |seconds| SimTime(0) + Duration::from_secs(seconds);
    let period = at(seconds.start)..at(seconds.end);
    history
        .iter()
        .filter(|entry| period.contains(&entry.t))
        .filter(|entry| matches!(entry.what, EntryKind::Event { event, .. } if event == wanted))
        .count()
}

#[test]
fn a_member_catches_up_on_large_entries() {
    let history = valid_history(ENTRIES, 0);
    assert_eq!(count(&history, Event::LeaderChanged, 2..26), 0);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_member_installs_a_large_snapshot() {
    let history = valid_history(SNAPSHOT, 0);
    assert_eq!(count(&history, Event::SnapshotInstalled, 6..15), 1);
}

#[test]
#[ignore = "slow; CI runs it"]
fn members_catch_up_at_other_rates() {
    for rate in ["1Mbit/s", "4Mbit/s", "8Mbit/s"] {
        for (source, seed) in [ENTRIES, SNAPSHOT]
            .into_iter()
            .flat_map(|it| [(it, 1), (it, 2)])
        {
            valid_history(&source.replace("2Mbit/s", rate), seed);
        }
    }
}

#[test]
fn one_snapshot_suffices_although_writes_continue() {
    let source = "
format: 1
name: busy
cluster: { nodes: 3, snapshot_every: 20 }
workloads:
  - register: { clients: 1, keys: 100, think: 60ms, value_size: 2KiB, mix: { put: 1 } }
duration: 20s
faults:
  - { at: 1500ms, as: far, kill: { target: { follower: 1 }, restart_after: 9s } }
  - { at: 10s, bandwidth: { target: { as: far }, limit: 1Mbit/s, for: 10s } }
";
    let history = valid_history(source, 1);
    assert_eq!(count(&history, Event::SnapshotInstalled, 10..20), 1);
    assert_eq!(count(&history, Event::SnapshotInstalled, 20..60), 0);
}

#[test]
fn an_entry_that_takes_seconds_to_send_causes_no_election() {
    let source = "
format: 1
name: huge
cluster: { nodes: 3 }
clients: { timeout: 5s }
workloads:
  - register: { clients: 1, keys: 1, think: 2s, value_size: 256KiB, mix: { put: 1 } }
duration: 16s
faults:
  - { at: 1s, bandwidth: { target: all, limit: 1Mbit/s, for: 15s } }
";
    let history = valid_history(source, 1);
    assert_eq!(count(&history, Event::ElectionStarted, 4..16), 0);
    let heal = SimTime(0) + Duration::from_secs(16);
    let is_ok = |entry: &&Entry| entry.t < heal && matches!(entry.what, EntryKind::Ok { .. });
    // A write that a follower forwards takes two transfers.
    assert!(history.iter().filter(is_ok).count() >= 2);
    assert_eq!(count(&history, Event::OutcomeUnknown, 0..60), 0);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_large_shard_moves() {
    let source = "
format: 1
name: move
cluster: { nodes: 3, shards: 2 }
clients: { timeout: 4s }
workloads:
  - register: { clients: 2, keys: 1, think: 100ms, value_size: 16KiB, mix: { put: 1 } }
duration: 28s
faults:
  - { at: 4s, load: { idle: { for: 24s } } }
  - { at: 4500ms, bandwidth: { target: all, limit: 1Mbit/s, for: 23s } }
  - { at: 7s, move-shard: {} }
";
    let history = valid_history(source, 1);
    assert_eq!(count(&history, Event::ShardMoved, 10..27), 1);
    assert_eq!(count(&history, Event::ElectionStarted, 7..27), 0);
}

#[test]
fn members_connect_over_a_round_trip_that_exceeds_the_election_timeout() {
    let source = "
format: 1
name: far
cluster: { nodes: 3, election_timeout: 1s..2s, eager_elections: true }
clients: { timeout: 7s }
workloads:
  - register: { clients: 1, think: 500ms, mix: { put: 1 } }
duration: 12s
faults:
  - { at: 3s, delay: { target: all, by: 600ms, for: 9s } }
  - { at: 3s, kill: { target: all, restart_after: 100ms } }
liveness: { within: 30s }
";
    let history = valid_history(source, 1);
    assert_eq!(count(&history, Event::LeaderChanged, 3..12), 1);
}

#[test]
fn the_target_of_a_transfer_has_a_whole_election_timeout() {
    let source = "
format: 1
name: transfer
cluster: { nodes: 3, election_timeout: 1s..2s, eager_elections: true }
workloads:
  - register: { clients: 1, think: 500ms }
duration: 6s
faults:
  - { at: 3s, message: { delay: { request: TransferLeader, by: 900ms, for: 1s } } }
  - { at: 3s, transfer-leader: {} }
";
    let history = valid_history(source, 1);
    let arrival = SimTime(0) + Duration::from_millis(3900);
    let (before, after) = history.split_at(history.partition_point(|it| it.t < arrival));
    assert_eq!(count(before, Event::ElectionStarted, 3..6), 0);
    assert_eq!(count(after, Event::LeaderChanged, 3..6), 1);
}
