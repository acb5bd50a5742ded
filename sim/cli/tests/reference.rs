//! The scenario reference in `docs/reference/scenario/` is current and complete, and its examples
//! run.

use crate::support::{expect_exit, in_parallel, parse, scenarios, squall, text};
use squall_etcd_model::checks::ALL as CHECKERS;
use squall_history::{Entry, EntryKind, View};
use squall_judge::check_all;
use squall_run::Pack;
use squall_scenario::{faults, plan};
use std::{collections::BTreeMap, fs, path::Path, sync::Arc};

/// Returns the contents of every file in `dir`, keyed by file name.
fn pages(dir: &Path) -> BTreeMap<String, String> {
    let entries = fs::read_dir(dir).unwrap().map(Result::unwrap);
    entries
        .map(|entry| {
            (
                entry.file_name().into_string().unwrap(),
                fs::read_to_string(entry.path()).unwrap(),
            )
        })
        .collect()
}

fn committed() -> BTreeMap<String, String> {
    pages(&scenarios().join("../docs/reference/scenario"))
}

#[test]
fn the_committed_reference_is_current() {
    let dir = tempfile::tempdir().unwrap();
    expect_exit(
        &squall(dir.path(), &["list", "reference", "--out", "new/pages"]),
        0,
    );
    let (fresh, committed) = (pages(&dir.path().join("new/pages")), committed());
    let obsolete: Vec<&String> = committed
        .keys()
        .filter(|name| !fresh.contains_key(*name))
        .collect();
    assert!(
        obsolete.is_empty(),
        "no longer generated; delete from docs/reference/scenario: {obsolete:?}"
    );
    let stale: Vec<&String> = fresh
        .keys()
        .filter(|name| fresh.get(*name) != committed.get(*name))
        .collect();
    assert!(
        stale.is_empty(),
        "{stale:?} are stale; run `cargo run -- list reference --out docs/reference/scenario`"
    );
}

#[test]
fn both_forms_of_the_reference_cover_the_whole_language() {
    let etcd = squall_etcd::Etcd;
    let parts = squall_scenario::parts()
        .into_iter()
        .map(|(path, _)| path)
        .filter(|path| !path.is_empty());
    let kinds = faults::REGISTRY
        .iter()
        .map(|kind| kind.name)
        .chain(etcd.workloads().iter().map(|kind| kind.name));
    let mut expected: Vec<String> = parts
        .chain(kinds)
        .map(|name| format!("# `{name}`\n"))
        .collect();
    expected.extend(
        etcd.catalog()
            .bugs
            .iter()
            .map(|bug| format!("| `{}` |", bug.name)),
    );
    expected.extend(
        etcd.catalog()
            .failpoints
            .iter()
            .map(|point| format!("| `{}` |", point.name)),
    );
    expected.extend(
        CHECKERS
            .iter()
            .map(|checker| format!("| `{}` |", checker.name)),
    );
    for reference in [
        expect_exit(&squall(&scenarios(), &["list", "reference"]), 0),
        committed().into_values().collect(),
    ] {
        let missing: Vec<&String> = expected
            .iter()
            .filter(|entry| !reference.contains(entry.as_str()))
            .collect();
        assert!(missing.is_empty(), "not in the reference: {missing:?}");
        assert!(!reference.contains("{{"), "a placeholder was not replaced");
    }
}

#[test]
fn out_replaces_generated_pages_but_no_other_file() {
    let dir = tempfile::tempdir().unwrap();
    let (readme, args) = (
        dir.path().join("README.md"),
        ["list", "reference", "--out", "."],
    );
    fs::write(&readme, "# My project\n").unwrap();
    let rejected = squall(dir.path(), &args);
    expect_exit(&rejected, 2);
    assert!(
        text(&rejected.stderr).contains("README.md exists and is not a generated page"),
        "{}",
        text(&rejected.stderr)
    );
    assert_eq!(
        pages(dir.path()).into_values().collect::<Vec<_>>(),
        ["# My project\n"]
    );

    fs::remove_file(&readme).unwrap();
    expect_exit(&squall(dir.path(), &args), 0);
    let generated = fs::read_to_string(&readme).unwrap();
    fs::write(&readme, format!("{generated}outdated\n")).unwrap();
    expect_exit(&squall(dir.path(), &args), 0);
    assert_eq!(fs::read_to_string(&readme).unwrap(), generated);
}

#[test]
fn out_is_rejected_for_other_topics() {
    let dir = tempfile::tempdir().unwrap();
    let rejected = squall(dir.path(), &["list", "faults", "--out", "pages"]);
    expect_exit(&rejected, 2);
    assert!(
        text(&rejected.stderr).contains("only to `list reference`"),
        "{}",
        text(&rejected.stderr)
    );
}

fn runs_valid(name: &str, text: &str, seed: u64) -> squall_run::Run {
    let scenario = parse(name, text).unwrap_or_else(|e| panic!("{e}"));
    let planned = plan(&scenario, seed);
    let ran = squall_run::run(&planned, Arc::new(squall_etcd::Etcd))
        .unwrap_or_else(|e| panic!("{name}: {e}"));
    for (checker, verdict) in check_all(&View::new(&ran.history), &planned.checkers, CHECKERS) {
        assert_eq!(
            verdict.as_str(),
            "valid",
            "{name}: {checker}: {verdict:?}\n{}",
            planned.to_yaml_text()
        );
    }
    ran
}

#[test]
#[ignore = "slow; CI runs it"]
fn every_scenario_in_the_reference_runs() {
    let mut count = 0;
    for (name, page) in committed() {
        let blocks = page
            .split("```yaml\n")
            .skip(1)
            .map(|rest| rest.split("```").next().unwrap());
        // A block that is a list entry is the example of one fault or workload. Those are tested
        // from their registries.
        for (index, block) in blocks.filter(|block| !block.starts_with("- ")).enumerate() {
            runs_valid(&format!("{name}, scenario {}", index + 1), block, 1);
            count += 1;
        }
    }
    assert!(count >= 5, "found only {count} scenarios");
}

fn assert_example_has_an_effect(kind: &faults::FaultKind) {
    // Only a system file has actions, threads and DNS. The modules `setup`, `preemption` and
    // `deployment` test them.
    if kind.requires(faults::Requirement::Actions)
        || kind.requires(faults::Requirement::MachineCode)
        || kind.requires(faults::Requirement::Dns)
    {
        return;
    }
    let when = if kind.example.contains("subject") {
        "when: { event: leader-changed }"
    } else {
        "at: 2s"
    };
    let shards = if kind.family == faults::Family::Shards {
        2
    } else {
        1
    };
    let learner = match kind.name {
        "promote" => "  - { at: 1s, grow: { learner: true } }\n",
        _ => "",
    };
    let text = format!(
        "format: 1\nname: example\ncluster: {{ nodes: 5, shards: {shards} }}\n\
         workloads:\n  - kv: {{ clients: 3, keys: 4 }}\nduration: 5s\n\
         faults:\n{learner}  - {when}\n    {}\n",
        kind.example
    );
    let ran = runs_valid(kind.name, &text, 3);
    let is_effect = |entry: &Entry| match &entry.what {
        EntryKind::Effect(effect) => effect.took_effect() && effect.fault.kind == kind.name,
        _ => false,
    };
    assert!(
        ran.history.iter().any(is_effect),
        "the example of `{}` had no effect",
        kind.name
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn sampled_fault_examples_have_an_effect() {
    faults::REGISTRY
        .iter()
        .step_by(10)
        .for_each(assert_example_has_an_effect);
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_set_of_fault_examples_has_an_effect() {
    in_parallel(faults::REGISTRY, assert_example_has_an_effect);
}
