//! Compares every model and isolation level with brute-force oracles, on histories with corrupted
//! reads.
//!
//! `SQUALL_DIFFERENTIAL=200000` sets the number of corrupted histories of the full test.

pub mod database;
mod isolation;
mod objects;
pub mod random;

use database::{Config, Engine, History, Outcome, Step, Txn};
use random::Rng;
use squall_linear::{
    HistoryVerdict, MODELS, NamedModel, Options, formats,
    txn::{self, Level, Workload},
};

#[test]
fn corrupted_histories_agree_with_brute_force() {
    compare(1_000);
}

#[test]
#[ignore = "tries many cases; the slow stage `exhaustive` runs it"]
fn full_corrupted_histories_agree_with_brute_force() {
    compare(
        std::env::var("SQUALL_DIFFERENTIAL").map_or(16_000, |count| {
            count.parse().expect("SQUALL_DIFFERENTIAL must be a number")
        }),
    );
}

pub fn compare(count: usize) {
    let mut subjects: Vec<(&NamedModel, Option<(Workload, Level)>)> = vec![];
    for model in MODELS {
        match Workload::from_name(model.name) {
            Some(workload) => subjects.extend(
                Level::ALL
                    .iter()
                    .map(|(level, _)| (model, Some((workload, *level)))),
            ),
            None => subjects.push((model, None)),
        }
    }
    let rounds = count.div_ceil(subjects.len());
    for (index, (model, level)) in subjects.into_iter().enumerate() {
        let mut rng = Rng(index as u64);
        let verdicts: Vec<_> = (0..rounds)
            .flat_map(|_| match level {
                Some((workload, level)) => compare_transactions(workload, level, &mut rng),
                None => vec![compare_object(model, &mut rng)],
            })
            .collect();
        let [valid, invalid] = [true, false].map(|verdict| {
            verdicts
                .iter()
                .filter(|other| **other == Some(verdict))
                .count()
        });
        println!(
            "{} {level:?}: {valid} valid and {invalid} invalid in {rounds} rounds",
            model.name
        );
        assert!(
            valid > rounds / 50 && invalid > rounds / 50,
            "{} {level:?}: {valid} valid, {invalid} invalid: too one-sided",
            model.name
        );
    }
}

fn verdict(found: &HistoryVerdict) -> Option<bool> {
    match found {
        HistoryVerdict::Linearizable(_) => Some(true),
        HistoryVerdict::Not(_) | HistoryVerdict::Anomalies(_) => Some(false),
        HistoryVerdict::Unknown(_) => None,
    }
}

fn compare_object(model: &NamedModel, rng: &mut Rng) -> Option<bool> {
    let history = loop {
        let (mut history, corruption) = (
            objects::History::generate(model.name, rng),
            rng.corruption(),
        );
        if (0..8).any(|_| history.corrupt(corruption, rng)) {
            break history;
        }
    };
    let (edn, expected) = (history.to_edn(), history.verdict());
    let initial = objects::initial_argument(model.name)
        .map(|text| formats::initial(text).unwrap())
        .unwrap_or_default();
    let (_, parsed) =
        formats::read(&edn, Default::default()).unwrap_or_else(|error| panic!("{error}\n{edn}"));
    let found = (model.judge)(
        &parsed,
        &mut Options {
            initial,
            needs_observation: false,
            ..Options::default()
        },
    )
    .unwrap_or_else(|error| panic!("{error}\n{edn}"))
    .verdict;
    assert_eq!(
        verdict(&found),
        expected,
        "{}: {found:?}\n{edn}",
        model.name
    );
    expected
}

fn check(history: &History, level: Level) -> HistoryVerdict {
    let workload = if history.lists {
        Workload::ListAppend
    } else {
        Workload::RwRegister
    };
    let (_, parsed) = formats::read(&history.to_edn(), Default::default()).unwrap();
    txn::check(
        &parsed,
        workload,
        level,
        &mut Options {
            order: true,
            needs_observation: false,
            ..Options::default()
        },
    )
    .unwrap()
    .verdict
}

/// Generates a history and a corrupted copy, compares the checker with brute force on both, and
/// returns the two verdicts. The original is included because few corrupted list histories are
/// valid.
fn compare_transactions(workload: Workload, level: Level, rng: &mut Rng) -> Vec<Option<bool>> {
    let name = level.to_string();
    let (history, original) = loop {
        let config = Config {
            lists: workload == Workload::ListAppend,
            engine: [Engine::Strict, Engine::Serializable, Engine::Snapshot][rng.below(3)],
            // The oracles of the two weakest levels cannot prune.
            txns: 2 + rng.below(if name.starts_with("read-") { 4 } else { 7 }),
            clients: 1 + rng.below(4),
            keys: 1 + rng.below(3),
            writes_per_key: usize::MAX,
            unknown_one_in: 8,
        };
        let mut history = History::generate(config, rng);
        let original = history.clone();
        for _ in 0..=rng.below(3) {
            history.corrupt(rng.corruption(), rng);
        }
        if history.txns != original.txns {
            break (history, original);
        }
    };
    vec![compare_at(&original, level), compare_at(&history, level)]
}

fn compare_at(history: &History, level: Level) -> Option<bool> {
    let name = level.to_string();
    let (found, expected) = (check(history, level), isolation::is_valid(history, &name));
    assert_eq!(
        verdict(&found),
        Some(expected),
        "{level}: {found:?}\n{}",
        history.to_edn()
    );
    match &found {
        HistoryVerdict::Linearizable(orders) => {
            let order: Vec<_> = orders[0]
                .1
                .iter()
                .map(|id| &history.txns[id.0 as usize - 1])
                .collect();
            assert!(
                isolation::allows(history, &name, &order),
                "{level}: {found:?}\n{}",
                history.to_edn()
            );
        }
        HistoryVerdict::Anomalies(all) => assert!(
            all.iter().all(|anomaly| anomaly.kind != "cycle"),
            "{level}: {all:?}\n{}",
            history.to_edn()
        ),
        HistoryVerdict::Not(_) | HistoryVerdict::Unknown(_) => panic!("{found:?}"),
    }
    Some(expected)
}

#[test]
fn histories_of_a_correct_database_are_valid() {
    check_correct_databases(400);
}

#[test]
#[ignore = "tries many cases; the slow stage `exhaustive` runs it"]
fn full_histories_of_a_correct_database_are_valid() {
    check_correct_databases(8_000);
}

#[test]
fn a_stale_read_in_a_long_history_is_explained_by_a_few_calls() {
    let config = Config {
        lists: false,
        engine: Engine::Strict,
        txns: 400,
        clients: 10,
        keys: 4,
        writes_per_key: usize::MAX,
        unknown_one_in: 30,
    };
    let mut history = History::generate(config, &mut Rng(2));
    let acknowledged = history.txns[100..]
        .iter()
        .filter(|txn| txn.outcome == Outcome::Ok);
    let old = acknowledged
        .filter_map(|txn| txn.writes(0).last())
        .next()
        .unwrap();
    let now = history.txns.iter().map(|txn| txn.completed).max().unwrap() + 1;
    let steps = vec![Step::Read(0, vec![old])];
    history.txns.push(Txn {
        process: 0,
        steps,
        outcome: Outcome::Ok,
        invoked: now,
        completed: now + 1,
    });
    let HistoryVerdict::Anomalies(all) = check(&history, Level::StrictSerializable) else {
        panic!("the read is stale")
    };
    assert!(
        all[0].kind == "G-single-realtime" && all[0].calls.len() <= 4,
        "{all:?}"
    );
    assert_eq!(verdict(&check(&history, Level::Serializable)), Some(true));
}

fn check_correct_databases(txns: usize) {
    let guarantees = [
        (
            Engine::Strict,
            [Level::StrictSerializable, Level::Serializable],
        ),
        (
            Engine::Serializable,
            [Level::StrongSessionSerializable, Level::Serializable],
        ),
        (
            Engine::Snapshot,
            [
                Level::StrongSessionSnapshotIsolation,
                Level::SnapshotIsolation,
            ],
        ),
    ];
    for (engine, levels) in guarantees {
        for lists in [false, true] {
            let config = Config {
                lists,
                engine,
                txns,
                clients: 10,
                keys: 10,
                writes_per_key: 32,
                unknown_one_in: 30,
            };
            let history = History::generate(config, &mut Rng(1));
            for level in levels {
                let found = check(&history, level);
                assert_eq!(
                    verdict(&found),
                    Some(true),
                    "{config:?} at {level}: {found:?}"
                );
            }
        }
    }
}
