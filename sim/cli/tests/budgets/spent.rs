//! A limit without a count decides the number of seeds of a sweep.

use crate::support::{expect_exit, quick, squall, text};
use serde_json::Value;
use std::{fs, path::Path, process::Output};
use tempfile::TempDir;

fn project() -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("s.yaml"), quick("s", "")).unwrap();
    dir
}

fn run(dir: &Path, line: &str) -> Output {
    squall(dir, &Vec::from_iter(line.split(' ')))
}

fn report(dir: &Path, line: &str) -> Value {
    serde_json::from_str(&expect_exit(&run(dir, &format!("{line} --json")), 0)).unwrap()
}

fn runs(report: &Value) -> u64 {
    report["runs"].as_u64().unwrap()
}

#[test]
#[ignore = "makes about a hundred runs; CI runs it"]
fn a_budget_alone_is_spent_also_by_shards_and_after_resuming() {
    let dir = project();
    let dir = dir.path();
    let counted = run(dir, "sweep s.yaml --count 1 --budget 1h --json");
    let counted: Value = serde_json::from_str(&expect_exit(&counted, 0)).unwrap();
    assert_eq!(runs(&counted), 1);
    let per_run = counted["scenarios"][0]["work"].as_u64().unwrap();
    let budget = format!("--budget {}-units", 30 * per_run);
    let sweep = format!("sweep s.yaml --recheck 0% {budget}");
    let shards = [1, 2].map(|n| report(dir, &format!("{sweep} --shard {n}/2 --reports parts/{n}")));
    for shard in &shards {
        assert!(runs(shard) > 20, "{shard}");
        assert_eq!(shard["cut_short"], "the budget of work is spent");
    }
    let merged = report(dir, "merge parts");
    assert_eq!(runs(&merged), runs(&shards[0]) + runs(&shards[1]));
    let resumed = report(dir, &format!("sweep --resume --reports parts/1 {budget}"));
    assert!(runs(&resumed) > runs(&shards[0]) + 20, "{resumed}");
}

#[test]
#[ignore = "plans millions of seeds; CI runs it"]
fn only_a_limit_without_a_count_replaces_the_default() {
    let dir = project();
    for (options, seeds) in [
        ("--jobs 1", 20),
        ("--budget 2m", 2_000_000),
        ("--until-quiet 50", 2_000_000),
        ("--budget 2m --count 3", 3),
        ("--budget 2m --seed 7", 1),
    ] {
        let output = run(dir.path(), &format!("sweep s.yaml --dry-run {options}"));
        assert_eq!(expect_exit(&output, 0), format!("s\t{seeds}\ts.yaml\n"));
    }
}

#[test]
fn a_sweep_reports_that_its_seeds_ended_before_its_budget() {
    let dir = project();
    let plan = expect_exit(&run(dir.path(), "plan s.yaml"), 0);
    fs::write(dir.path().join("plan.yaml"), plan).unwrap();
    let output = run(dir.path(), "sweep plan.yaml --budget 1h");
    expect_exit(&output, 0);
    assert!(text(&output.stderr).contains("has run all of its seeds"));
}
