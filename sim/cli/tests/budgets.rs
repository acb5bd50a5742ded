//! Tests that a budget is spent, and that no run starts after that or after the work is cancelled.

mod spent;

use crate::support::{broken_store, expect_exit, squall};
use squall::engine::{
    Exit, Systems,
    keep::{KeepOptions, MeasureOptions, keep_measured},
    scenario,
    shrink::{ShrinkOptions, shrink},
};
use std::{
    fs,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

/// Writes a failing plan with three faults, of which the last has no effect.
fn failing_plan(dir: &Path) -> (PathBuf, Systems) {
    let systems = Systems::new(vec![Arc::new(squall_primary_backup::PrimaryBackup)]);
    let kills = "  - { at: 2300ms, kill: { target: n1, restart_after: 150ms } }\n  \
                 - { at: 2350ms, kill: { target: n1, restart_after: 100ms } }\n";
    let loaded = scenario::parse("store", &broken_store("store", kills), &systems).unwrap();
    let path = dir.join("plan.yaml");
    fs::write(&path, loaded.plan(0).to_yaml_text()).unwrap();
    (path, systems)
}

#[test]
fn a_spent_budget_allows_only_the_first_run() {
    let dir = tempfile::tempdir().unwrap();
    failing_plan(dir.path());
    for command in ["shrink", "explain", "keep"] {
        for budget in ["1ms", "1-unit"] {
            _ = fs::remove_dir_all(dir.path().join("scenarios"));
            let output = squall(dir.path(), &[command, "plan.yaml", "--budget", budget]);
            let shown = expect_exit(&output, 0).replace(['(', '\n'], " ");
            assert!(shown.contains(" 1 run, "), "{shown}");
        }
    }
    assert!(!dir.path().join("small").exists());
}

#[test]
fn a_sweep_shrinks_only_within_its_time_budget() {
    let dir = tempfile::tempdir().unwrap();
    failing_plan(dir.path());
    let args = ["sweep", "plan.yaml", "--shrink", "--budget", "1ms"];
    let output = squall(dir.path(), &args);
    let shown = expect_exit(&output, 1) + &String::from_utf8_lossy(&output.stderr);
    assert!(shown.contains("use the `shrink` command"), "{shown}");
    assert!(!shown.contains("plan.min.yaml"), "{shown}");
}

#[test]
fn a_cancelled_shrink_keeps_its_first_step_which_removes_idle_faults() {
    let dir = tempfile::tempdir().unwrap();
    let ((path, systems), cancel) = (failing_plan(dir.path()), AtomicBool::new(false));
    let options = ShrinkOptions {
        budget: Duration::MAX,
        jobs: 1,
        out: None,
    };
    let stop = |_| cancel.store(true, Ordering::Relaxed);
    let report = shrink(&path, &options, &systems, &cancel, &stop).unwrap();
    assert_eq!((report.runs, report.plan.faults.len()), (2, 2));
    assert_eq!(report.into_exit().unwrap(), Exit::Interrupted);
    expect_exit(&squall(dir.path(), &["replay", "plan.min.yaml"]), 1);
}

#[test]
fn a_cancelled_keep_saves_the_measurement_so_far() {
    let dir = tempfile::tempdir().unwrap();
    let ((path, systems), cancel) = (failing_plan(dir.path()), AtomicBool::new(false));
    let options = KeepOptions {
        name: None,
        dir: dir.path().into(),
    };
    let mut limits = MeasureOptions::default();
    (limits.budget, limits.exact) = (Duration::MAX, true);
    let report = keep_measured(&path, &options, &limits, &systems, &cancel, &|progress| {
        cancel.store(progress.runs > 2, Ordering::Relaxed)
    })
    .unwrap();
    assert_eq!(report.exit(), Exit::Interrupted);
    let saved = scenario::load_plan(&report.path, &systems).unwrap();
    assert_eq!(
        saved.regression.as_ref().unwrap().rate,
        Some(squall_scenario::Reproduction {
            failed: 2,
            timings: 2
        })
    );
}
