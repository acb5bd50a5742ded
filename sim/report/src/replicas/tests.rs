//! Tests of the replicas' states, of the choice of steps, and of their figures.

use super::{
    figure::{COLUMNS_MAX, Figure, Scene},
    log::{Label, Log},
    *,
};
use crate::{
    names::NodeNames,
    testing::{entry, leads, observed},
};
use squall_history::{
    BootData, Entry, LogEntryMeta, LogReading, LogSummary, NodeId, Notice, Observation, OpId, Role,
    SimTime,
};
use squall_judge::{Blame, Witness};
use std::ops::RangeInclusive;

fn time(ms: u64) -> SimTime {
    SimTime(ms * 1_000_000)
}

fn append(indexes: RangeInclusive<u64>, term: u64) -> Observation {
    let entries = indexes.map(|index| LogEntryMeta(index, term, 0)).collect();
    Observation::Append { entries }
}

fn stores(ms: u64, node: u32, indexes: RangeInclusive<u64>, term: u64) -> Vec<Entry> {
    let index = *indexes.end();
    let both = [append(indexes, term), Observation::Synced { index }];
    both.map(|saw| observed(ms, node, saw)).into()
}

fn commits(ms: u64, node: u32, index: u64, term: u64) -> Entry {
    observed(ms, node, Observation::Commit { index, term })
}

fn follows(ms: u64, node: u32, term: u64) -> Entry {
    let (role, leader) = (Role::Follower, None);
    observed(ms, node, Observation::Role { term, role, leader })
}

fn restarts(ms: u64, node: u32, data: BootData) -> Entry {
    let incarnation = 2;
    observed(ms, node, Observation::Booted { incarnation, data })
}

fn witness(ms: u64, node: u32) -> Witness {
    Witness::new("kind", time(ms), vec![], "wrong".into()).with_nodes([NodeId(node)])
}

fn drawn(history: &[Entry], witness: &Witness) -> String {
    let board = Storyboard::of(&replay(history), &[witness]).unwrap();
    storyboard_text(&board, None, &NodeNames::default())
}

/// A re-elected leader commits an old entry at 500 ms, and its rival later overwrites it.
fn old_entry_is_overwritten() -> Vec<Entry> {
    let start = |node| [stores(10, node, 1..=1, 1), vec![commits(10, node, 1, 1)]].concat();
    [
        (1..=3).flat_map(start).collect(),
        vec![leads(100, 1, 2), follows(100, 2, 2)],
        stores(110, 1, 2..=2, 2),
        stores(120, 1, 3..=4, 2),
        vec![leads(200, 3, 3)],
        stores(210, 3, 2..=2, 3),
        vec![leads(400, 1, 4), follows(400, 2, 4)],
        stores(450, 2, 2..=3, 2),
        vec![commits(500, 1, 3, 2), leads(600, 3, 5), follows(600, 2, 5)],
        vec![observed(610, 2, Observation::Truncate { after: Some(1) })],
        stores(620, 2, 2..=2, 3),
    ]
    .concat()
}

#[test]
fn a_log_agrees_with_a_list_of_its_entries() {
    // Each of four operations puts one of two terms at one of four indexes, truncates or compacts.
    for code in 0..16u64.pow(4) {
        let (mut log, mut list, mut compacted) = (Log::default(), Vec::new(), 0);
        for digit in [code % 16, code / 16 % 16, code / 256 % 16, code / 4096] {
            let (index, before) = (digit % 4, (log.clone(), list.clone()));
            let position = index as usize;
            match digit / 4 {
                term @ (0 | 1) => {
                    let label = Label { term, variant: 0 };
                    log.put(index, label);
                    if position >= compacted {
                        list.resize(list.len().max(position + 1), None);
                        list[position] = Some(label);
                    }
                }
                2 => {
                    log.truncate(index);
                    list.truncate(position.max(compacted));
                }
                _ => {
                    log.compact(index);
                    compacted = compacted.max(position + 1);
                    list.resize(list.len().max(compacted), None);
                    list[..compacted].fill(None);
                }
            }
            assert!(
                (0..log.end)
                    .map(|it| log.label(it))
                    .eq(list.iter().copied()),
                "{code}"
            );
            let mut pairs = before.1.iter().zip(&list);
            let fork = pairs.position(|(old, new)| old.is_some() && new.is_some() && old != new);
            assert_eq!(before.0.fork(&log), fork.map(|it| it as u64), "{code}");
        }
    }
}

#[test]
fn the_steps_show_both_rival_appends_the_commit_and_the_overwrite() {
    let mut blaming = witness(500, 1);
    blaming.blame = Some(Box::new(Blame {
        node: NodeId(1),
        step: commits(500, 1, 3, 2),
        damage: Some(witness(600, 3)),
    }));
    insta::assert_snapshot!(drawn(&old_entry_is_overwritten(), &blaming));
}

#[test]
fn a_witness_of_the_later_damage_also_shows_who_committed() {
    let text = drawn(&old_entry_is_overwritten(), &witness(600, 3));
    let commit = "commits up to index 3, an entry of term 2, as leader of term 4";
    assert!(text.contains(commit), "{text}");
    assert!(
        text.contains("VIOLATION: is elected leader of term 5"),
        "{text}"
    );
}

#[test]
fn logs_are_evidence_only_if_a_witness_cites_them_or_commits_conflict() {
    let mut history = old_entry_is_overwritten();
    let mut stale_read = witness(500, 1);
    stale_read.ops.push(OpId(1));
    let is_evidence = |history: &[Entry], witness| {
        let board = Storyboard::of(&replay(history), &[witness]);
        board.unwrap().is_evidence
    };
    let bystander = witness(500, 2);
    assert!(!is_evidence(&history, &stale_read) && !is_evidence(&history, &bystander));
    history.push(commits(700, 3, 2, 3));
    assert!(is_evidence(&history, &stale_read));
}

#[test]
fn a_restart_shows_the_old_log_until_the_node_reports_what_survived() {
    let history = [
        stores(10, 1, 1..=5, 1),
        vec![observed(20, 1, append(6..=7, 1))],
        vec![observed(30, 1, Observation::Stopped)],
        vec![restarts(40, 1, BootData::Kept)],
        vec![observed(50, 1, Observation::Purge { upto: 2, term: 1 })],
        stores(50, 1, 3..=5, 1),
        vec![restarts(60, 1, BootData::Empty)],
    ]
    .concat();
    let logs = replay(&history);
    let row = |ms| {
        let text = logs_at(&logs, time(ms));
        Vec::from_iter(text.lines().nth(2).unwrap_or("").split_whitespace()).join(" ")
    };
    assert_eq!(row(30), "n1 1 1 1 1 1 1* 1* down");
    assert_eq!(row(40), "n1 1 1 1 1 1 1* 1* restarting");
    assert_eq!(row(50), "n1 S S| 1 1 1 running");
    assert_eq!(row(60), "");
    let mut blaming = witness(50, 1);
    blaming.blame = Some(Box::new(Blame {
        node: NodeId(1),
        step: restarts(40, 1, BootData::Kept),
        damage: None,
    }));
    let text = drawn(&history, &blaming);
    assert!(
        text.contains("GUILTY STEP: restarts without index 6 to 7 (term 1)"),
        "{text}"
    );
}

#[test]
fn entries_with_one_index_and_term_but_different_payloads_look_different() {
    let entries = vec![LogEntryMeta(1, 2, 99)];
    let mut history = stores(10, 1, 1..=1, 2);
    history.push(observed(20, 2, Observation::Append { entries }));
    let text = drawn(&history, &witness(20, 2));
    assert!(text.contains("appends index 1 (term 2)\n"), "{text}");
    assert!(
        text.contains("VIOLATION: appends index 1 (term 2')"),
        "{text}"
    );
}

#[test]
fn a_second_vote_is_shown_with_the_first_and_the_restart() {
    let votes = |ms, candidate| {
        let (term, voted_for, granted) = (2, Some(NodeId(candidate)), false);
        observed(
            ms,
            2,
            Observation::Vote {
                term,
                voted_for,
                granted,
            },
        )
    };
    let history = [votes(10, 1), restarts(20, 2, BootData::Kept), votes(30, 3)];
    let board = witness(30, 2);
    let board = Storyboard::of(&replay(&history), &[&board]).unwrap();
    assert_eq!(
        Vec::from_iter(board.frames.iter().map(|frame| frame.text.as_str())),
        [
            "votes for n1 in term 2",
            "restarts (boot 2)",
            "votes for n3 in term 2"
        ]
    );
}

#[test]
fn the_group_that_a_witness_cites_is_drawn() {
    let grouped = |ms, group, saw| {
        let saw = Box::new(saw);
        observed(ms, 1, Observation::Group { group, saw })
    };
    let mut history = stores(10, 1, 1..=9, 1);
    history.extend([10, 2, 1].map(|group| grouped(20 - group, group, append(1..=group, 7))));
    history.push(observed(30, 1, Observation::Stopped));
    let logs = replay(&history);
    let names = Vec::from_iter(logs.iter().map(|log| log.name.as_str()));
    assert_eq!(names, ["group 0", "group 1", "group 2", "group 10"]);
    assert_eq!(logs_at(&logs, time(30)).matches("down").count(), 4);
    let text = drawn(&history, &witness(18, 1));
    assert!(
        text.contains("of group 2 ") && text.contains("index 1 to 2 (term 7)"),
        "{text}"
    );
}

/// Three nodes append and commit 6,000 entries in 60 terms.
fn long_run() -> Vec<Entry> {
    let mut history = Vec::new();
    for index in 1..=6_000 {
        let term = index / 100 + 1;
        history.extend((index % 100 == 0).then(|| leads(10 * index, 1, term)));
        for node in 1..=3 {
            let ms = 10 * index + u64::from(node);
            history.extend(stores(ms, node, index..=index, term));
            history.push(commits(ms, node, index, term));
        }
    }
    history
}

#[test]
fn a_long_log_takes_few_columns_and_keeps_the_detail_at_the_step() {
    let history = long_run();
    let logs = replay(&history);
    for index in [1, 4_050, 6_000] {
        let (states, focus) = (logs[0].states_at(time(60_001)), Some(index..index + 1));
        let Figure { columns, rows } = Figure::of(&Scene { states, focus });
        assert!(columns.len() <= COLUMNS_MAX);
        assert!(
            columns.contains(&Column {
                first: index,
                last: index
            }),
            "{columns:?}"
        );
        assert!(
            columns
                .windows(2)
                .all(|pair| pair[0].last + 1 == pair[1].first)
        );
        assert_eq!(
            (columns[0].first, columns[columns.len() - 1].last),
            (1, 6_000)
        );
        assert!(rows[0].cells.contains(&Cell::Mixed));
    }
}

#[test]
fn the_samples_of_a_long_run_are_few_but_exact_at_elections_and_before_a_violation() {
    let history = long_run();
    let logs = replay(&history);
    let samples = Samples::of(&logs, &[], &[time(33_335)], &NodeNames::default());
    let samples = serde_json::to_value(samples).unwrap();
    assert!(samples.to_string().len() < 250_000 && samples["interval"] != 0);
    for ms in (1..=60).map(|term| term * 1_000).chain(33_200..=33_335) {
        for (node, state) in logs[0].states_at(time(ms)) {
            let own = samples["logs"][0]["nodes"][node.0.to_string()]
                .as_array()
                .unwrap();
            let sample = own
                .iter()
                .rfind(|it| it[0].as_u64() <= Some(ms * 1_000))
                .unwrap();
            let indexes = (sample[2].as_u64(), sample[4].as_u64());
            assert_eq!(indexes, (Some(state.log.end), state.committed), "{ms} ms");
        }
    }
}

#[test]
fn a_binary_has_only_the_entries_that_it_has_reported() {
    let reading = |ms, node, index, entry_term, commit| LogReading {
        at: time(ms),
        node: NodeId(node),
        log: String::new(),
        term: Some(3),
        index: Some(index),
        is_last: true,
        entry_term,
        commit,
        applied: None,
    };
    let summary = LogSummary {
        readings: vec![
            reading(10, 1, 4, Some(2), Some(2)),
            reading(20, 2, 3, None, None),
            reading(40, 2, 4, Some(3), None),
        ],
        ..LogSummary::default()
    };
    let history = [
        restarts(30, 2, BootData::Kept),
        entry(50, Notice::Logs(Box::new(summary)).into()),
    ];
    insta::assert_snapshot!(drawn(&history, &witness(40, 2)));
    let after_restart = logs_at(&replay(&history), time(30));
    assert_eq!(after_restart.matches('?').count(), 3 + 1, "{after_restart}");
}
