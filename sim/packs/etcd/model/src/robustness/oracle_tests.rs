//! Compares the check with brute force on short generated reports, and bounds its work on long ones.

use super::{
    ReportSpec, check, generate, parse, reopen_if_unknown,
    revisions::linearize,
    store::{Record, Store},
};
use serde_json::{Value as Json, json};
use squall_history::{SeededStream, stream};
use squall_linear::{
    Effort, HistoryVerdict, NEVER, Options, RawHistory, formats, replay, some_order_exists,
    unlimited,
};

fn history(report: &[Json]) -> RawHistory {
    let text: String = report.iter().map(|record| format!("{record}\n")).collect();
    let (_, mut history) = formats::read(&text, Default::default()).unwrap();
    history.calls = history.calls.iter().map(reopen_if_unknown).collect();
    history
}

/// Checks a history with a watchdog that allows this many polls.
fn verdict(history: &RawHistory, polls: usize) -> HistoryVerdict {
    let mut polls = 0..polls;
    let mut options = Options::with_callbacks(|_| polls.next().is_some(), |_| false, |_| {});
    (options.order, options.explain) = (true, Effort::Nothing);
    check(history, &mut options).unwrap().verdict
}

fn leaves(value: &mut Json) -> Vec<&mut Json> {
    match value {
        Json::Array(items) => items.iter_mut().flat_map(leaves).collect(),
        Json::Object(fields) => fields.values_mut().flat_map(leaves).collect(),
        leaf => vec![leaf],
    }
}

/// Changes one field of a record, moves or repeats it, or makes its outcome unknown.
fn mutate(report: &mut [Json], rng: &mut SeededStream) {
    let other = rng.pick(report).clone();
    let record = &mut report[rng.below(report.len() as u64) as usize];
    match rng.below(8) {
        0 => *record = other,
        1 => (record["Call"], record["Return"]) = (other["Call"].clone(), other["Return"].clone()),
        2 => record["Output"] = json!({"Error": "unavailable"}),
        part => {
            let mut leaves = leaves(&mut record[if part < 5 { "Input" } else { "Output" }]);
            let leaf = leaves.swap_remove(rng.below(leaves.len() as u64) as usize);
            *leaf = match &*leaf {
                Json::Number(number) => json!(number.as_i64().unwrap() + rng.pick(&[-1, 1])),
                Json::Bool(flag) => json!(!flag),
                Json::String(text) if text.starts_with("key") => json!("key0"),
                Json::String(text) if text.parse::<u64>().is_ok() => json!("1"),
                _ => return,
            };
        }
    }
}

/// Asserts that the verdict and its evidence are right, and returns whether the report is valid.
fn compare(report: &[Json], seed: u64) -> Option<bool> {
    let history = history(report);
    let records = parse(&history).ok()?;
    let model = Store::new(&records);
    match verdict(&history, usize::MAX) {
        HistoryVerdict::Linearizable(orders) => {
            assert_eq!(
                replay(&model, &records, &orders[0].1),
                Ok(()),
                "seed {seed}"
            );
            Some(true)
        }
        HistoryVerdict::Not(found) => {
            let mut relaxed: Vec<Record> = records.clone();
            if !found.minimal.is_empty() && records.len() <= 6 {
                for record in relaxed
                    .iter_mut()
                    .filter(|it| !found.minimal.contains(&it.id))
                {
                    record.returned = NEVER;
                }
            }
            assert!(
                !some_order_exists(&model, &relaxed),
                "seed {seed}: {found:?}"
            );
            Some(false)
        }
        other => {
            assert_eq!(other, HistoryVerdict::nothing_succeeded(), "seed {seed}");
            None
        }
    }
}

fn compare_seeds(seeds: std::ops::Range<u64>) {
    let mut counts = [0, 0];
    for seed in seeds.clone() {
        let mut rng = stream(seed, "generate");
        let mut report = generate(ReportSpec {
            records: rng.in_range(5..=14) as usize,
            timeouts: rng.below(5) as usize,
            clients: rng.in_range(1..=3) as usize,
            keys: rng.in_range(1..=3),
            stale_read: false,
            seed,
        });
        assert_eq!(compare(&report, seed), Some(true), "seed {seed}");
        let records = parse(&history(&report)).unwrap();
        let order = linearize(&records, &mut unlimited);
        assert!(
            matches!(order, Ok(Some(_))),
            "seed {seed} needs the general search"
        );
        for _ in 0..4 {
            let mut mutated = report.clone();
            mutate(&mut mutated, &mut rng);
            let Some(is_valid) = compare(&mutated, seed) else {
                continue;
            };
            counts[usize::from(is_valid)] += 1;
            if is_valid {
                report = mutated;
            }
        }
    }
    assert!(counts[0].min(counts[1]) > seeds.count() / 2, "{counts:?}");
}

#[test]
fn verdicts_agree_with_brute_force() {
    compare_seeds(0..150);
}

#[test]
#[ignore = "tries many cases; the slow stage `exhaustive` runs it"]
fn full_verdicts_agree_with_brute_force() {
    compare_seeds(150..2_000);
}

#[test]
fn long_reports_with_many_timeouts_take_little_work() {
    for (seed, stale_read) in [(0, false), (1, false), (0, true)] {
        let report = generate(ReportSpec {
            records: 1_000,
            timeouts: 160,
            stale_read,
            seed,
            ..ReportSpec::default()
        });
        let history = history(&report);
        match verdict(&history, 100) {
            HistoryVerdict::Linearizable(_) if !stale_read => {
                assert!(matches!(verdict(&history, 0), HistoryVerdict::Unknown(_)));
            }
            HistoryVerdict::Not(found) if stale_read => assert_eq!(found.minimal.len(), 2),
            other => panic!("seed {seed}: {other:?}"),
        }
    }
}

/// Without reads, few writes are identified, so the search has to backtrack.
#[test]
fn reports_without_reads_stay_valid() {
    for seed in 0..10 {
        let mut report = generate(ReportSpec {
            records: 300,
            timeouts: 80,
            seed,
            ..ReportSpec::default()
        });
        report.retain(|record| record["Input"]["Type"] != "range");
        let found = verdict(&history(&report), 1_000);
        assert!(
            matches!(found, HistoryVerdict::Linearizable(_)),
            "seed {seed}: {found:?}"
        );
    }
}
