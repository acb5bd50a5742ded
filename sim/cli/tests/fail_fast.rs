//! Tests of `--fail-fast`: a stopped run is a prefix of the whole run, and a violation in a prefix
//! is also a violation in the whole history.

use crate::support::parse;
use crate::support::{expect_exit, in_parallel, scenario, scenarios, squall};
use squall_etcd_model::checks::ALL as CHECKERS;
use squall_history::{Entry, EntryKind, View, read_jsonl};
use squall_judge::{Verdict, check_all, violations_so_far};
use squall_scenario::plan;
use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    sync::Arc,
};

/// Returns the names of the checkers that find a violation in `history`, which is a prefix of a
/// run's history. The prefix must end before the final reads, which verify the data at the end of
/// the run.
fn violated_in_prefix(history: &[Entry]) -> BTreeSet<&'static str> {
    violations_so_far(&View::new(history), &[], CHECKERS)
        .into_iter()
        .map(|(name, _)| name)
        .collect()
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_violation_in_a_prefix_is_also_found_in_the_whole_history() {
    let sample = [
        "canary/txn-revision-per-op.yaml",
        "canary/watch-resume-off-by-one.yaml",
        "smoke/first.yaml",
    ];
    check_prefixes(
        sample.map(|name| scenarios().join(name)),
        4,
        &["revisions", "watch"],
    );
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_a_violation_in_a_prefix_is_also_found_in_the_whole_history() {
    let canaries = std::fs::read_dir(scenarios().join("canary"))
        .unwrap()
        .map(|entry| entry.unwrap().path());
    let nightly =
        ["everything.yaml", "swarm-kv.yaml"].map(|name| scenarios().join("nightly").join(name));
    let checkers = [
        "linearizable",
        "revisions",
        "watch",
        "lease",
        "mutual-exclusion",
        "replicas-equal",
        "raft",
        "no-panic",
    ];
    check_prefixes(canaries.chain(nightly), 12, &checkers);
}

/// Runs each scenario and checks `parts` increasingly long prefixes of its history. Asserts that a
/// checker that rejects a prefix also rejects the whole history, and that each of `checkers`
/// rejects at least one prefix.
fn check_prefixes(files: impl IntoIterator<Item = PathBuf>, parts: usize, checkers: &[&str]) {
    let results = in_parallel(files, |file| {
        let mut early = BTreeSet::new();
        let text = std::fs::read_to_string(&file).unwrap();
        let plan = plan(&parse("scenario", &text).unwrap(), 1);
        let system: Arc<dyn squall_run::Pack> = Arc::new(squall_etcd::Etcd);
        let history = squall_run::run(&plan, system).unwrap().history;
        let whole = check_all(&View::new(&history), &[], CHECKERS);
        let invalid: BTreeSet<&str> = whole
            .iter()
            .filter(|(_, v)| matches!(v, Verdict::Invalid(_)))
            .map(|(name, _)| *name)
            .collect();
        let end = history
            .iter()
            .position(|entry| entry.what == EntryKind::FinalReads)
            .unwrap_or(history.len());
        for part in 1..=parts {
            let found = violated_in_prefix(&history[..end * part / parts]);
            assert!(
                found.is_subset(&invalid),
                "{}: {found:?} in {part}/{parts}, and {invalid:?} in the whole",
                file.display()
            );
            early.extend(found);
        }
        (early, invalid.is_empty())
    });
    assert!(
        results.iter().any(|(_, is_valid)| *is_valid),
        "no run is valid, so false alarms would go unnoticed"
    );
    let early: BTreeSet<&str> = results.into_iter().flat_map(|(early, _)| early).collect();
    for checker in checkers {
        assert!(
            early.contains(checker),
            "{checker} finds nothing before the end: {early:?}"
        );
    }
}

fn history(dir: &Path, name: &str) -> Vec<Entry> {
    read_jsonl(
        std::io::BufReader::new(std::fs::File::open(dir.join(name)).unwrap()),
        squall_history::Codec::UNTYPED,
    )
    .unwrap()
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_stopped_run_is_a_prefix_of_the_whole_run() {
    let dir = tempfile::tempdir().unwrap();
    let canary = scenario("canary/watch-resume-off-by-one.yaml");
    let json = |output: String| {
        serde_json::from_str::<serde_json::Value>(output.lines().next().unwrap()).unwrap()
    };
    let run = |more: &[&str]| {
        expect_exit(
            &squall(
                dir.path(),
                &[&["run", &canary, "--seed", "0", "--json"], more].concat(),
            ),
            0,
        )
    };
    run(&["--history", "whole.jsonl"]);
    let stopped = json(run(&[
        "--history",
        "stopped.jsonl",
        "--fail-fast",
        "--recheck",
        "--save",
    ]));
    let (whole, part) = (
        history(dir.path(), "whole.jsonl"),
        history(dir.path(), "stopped.jsonl"),
    );
    assert!(
        part.len() < whole.len() / 2,
        "{} of {} entries",
        part.len(),
        whole.len()
    );
    assert!(
        whole.starts_with(&part),
        "the stopped run is not a prefix of the whole run"
    );
    assert!(
        stopped["reasons"]
            .to_string()
            .contains("stopped at its first violation"),
        "{stopped}"
    );

    // The saved run replays with or without `--fail-fast`, and its digest is accepted.
    let saved = dir.path().join("reports/latest/watch-resume-off-by-one/0");
    expect_exit(&squall(dir.path(), &["replay", saved.to_str().unwrap()]), 1);
    expect_exit(
        &squall(
            dir.path(),
            &["replay", "--fail-fast", saved.to_str().unwrap()],
        ),
        1,
    );
    // A wrong saved digest is still reported as nondeterminism.
    let file = saved.join("run.json");
    let text = std::fs::read_to_string(&file).unwrap();
    let digest = serde_json::from_str::<serde_json::Value>(&text).unwrap()["digest"]
        .as_str()
        .unwrap()
        .to_string();
    std::fs::write(&file, text.replace(&digest, &"0".repeat(64))).unwrap();
    expect_exit(&squall(dir.path(), &["replay", saved.to_str().unwrap()]), 5);
}

#[test]
fn a_valid_run_is_not_stopped() {
    let dir = tempfile::tempdir().unwrap();
    let kv = scenario("nightly/swarm-kv.yaml");
    let digest = |more: &[&str]| {
        let out = expect_exit(
            &squall(
                dir.path(),
                &[&["run", &kv, "--seed", "3", "--json"], more].concat(),
            ),
            0,
        );
        serde_json::from_str::<serde_json::Value>(&out).unwrap()["digest"].clone()
    };
    assert_eq!(digest(&[]), digest(&["--fail-fast"]));
}
