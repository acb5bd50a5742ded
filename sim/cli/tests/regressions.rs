//! Tests that a regression guards its bug under other timings, and that `verify` recognizes a fix.

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod evidence;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod moved;
mod samples;

use crate::support::{broken_store, expect_exit, quick, squall, text};
use std::{fs, path::Path};
use tempfile::TempDir;

const KEPT: &str = "scenarios/regressions/bug.yaml";

fn command(dir: &Path, line: &str, code: i32) -> String {
    let output = squall(dir, &line.split(' ').collect::<Vec<_>>());
    expect_exit(&output, code) + &text(&output.stderr)
}

#[track_caller]
fn assert_has(shown: &str, part: &str) {
    assert!(shown.contains(part), "expected {part:?} in:\n{shown}");
}

/// Creates a project with `plan.yaml`, a plan of `scenario`.
fn project(scenario: &str) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("scenario.yaml"), scenario).unwrap();
    let plan = command(dir.path(), "plan scenario.yaml --seed 0", 0);
    fs::write(dir.path().join("plan.yaml"), plan).unwrap();
    dir
}

fn edit(dir: &Path, file: &str, change: impl Fn(&str) -> String) {
    let before = fs::read_to_string(dir.join(file)).unwrap();
    fs::write(dir.join(file), change(&before)).unwrap();
}

/// Gives a plan a timing under which it passes, as an unrelated change to the service might.
fn make_own_timing_pass(dir: &Path, file: &str) {
    let passes = |seed: u32| {
        edit(dir, file, |plan| {
            let line = plan.lines().find(|line| line.starts_with("world_seed"));
            plan.replace(line.unwrap(), &format!("world_seed: {seed}"))
        });
        squall(dir, &["replay", file]).status.success()
    };
    assert!((0..40).any(passes));
}

/// A scenario that fails only under the timings in which n1 wins the first election.
const FAILS_IF_N1_LEADS: &str = "format: 1\nname: rare\n\
    cluster: { nodes: 5 }\nworkloads: [ register: { clients: 1, think: 900ms } ]\nduration: 3s\n\
    faults: [ { at: 1500ms, pause: { target: n1, for: 1500ms } } ]\n\
    never: [ { event: election-started, within: 1500ms..2900ms } ]\n";

#[test]
#[ignore = "slow; CI runs it"]
fn a_regression_still_fails_when_its_own_timing_passes() {
    let project = project(FAILS_IF_N1_LEADS);
    let dir = project.path();
    fs::create_dir_all(dir.join("scenarios/regressions")).unwrap();
    make_own_timing_pass(dir, "plan.yaml");
    command(dir, "sweep plan.yaml", 0);

    // This file has no `regression` section, like those of earlier releases.
    fs::copy(dir.join("plan.yaml"), dir.join(KEPT)).unwrap();
    let shown = command(dir, "sweep scenarios/regressions --verbose", 1);
    assert_has(&shown, &format!("squall run {KEPT}"));
    command(dir, "replay reports/latest/rare/0", 1);
    assert_has(&command(dir, &format!("run {KEPT}"), 1), "this is attempt");
    let shown = command(dir, &format!("replay {KEPT}"), 0);
    assert_has(&shown, &format!("squall verify {KEPT}"));

    edit(dir, KEPT, |plan| {
        format!("{plan}regression: {{ attempts: 1 }}\n")
    });
    command(dir, "sweep scenarios/regressions", 0);
}

#[test]
#[ignore = "runs about a hundred elections"]
fn keep_prefers_a_plan_that_fails_under_more_timings() {
    let project = project(FAILS_IF_N1_LEADS);
    let dir = project.path();
    let shown = command(dir, "keep plan.yaml --name bug --budget 1h", 0);
    assert_has(&shown, "a variation");
    assert_has(&shown, "attempts    5 in each sweep");
    command(dir, &format!("replay {KEPT}"), 1);
    command(
        dir,
        "keep plan.yaml --name exact --into . --exact --budget 1h",
        0,
    );
    assert_has(
        &fs::read_to_string(dir.join("exact.yaml")).unwrap(),
        "target: n1",
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn verify_compares_the_failure_rates_before_and_now() {
    let project = project(&broken_store("store", ""));
    let (dir, verify) = (project.path(), format!("verify {KEPT} --count 5"));
    let shown = command(dir, "keep plan.yaml --name bug --exact", 0);
    assert_has(&shown, "in 4 of 4 other timings");
    assert!(!shown.contains("warning"), "{shown}");
    let shown = command(dir, &verify, 1);
    assert_has(
        &shown,
        "NOT FIXED  bug: failed 4 of 4 timings before, 5 of 5 now",
    );
    command(dir, shown.trim().rsplit_once("squall ").unwrap().1, 1);

    edit(dir, KEPT, |plan| plan.replace("tickets/", "tickets/other-"));
    assert_has(&command(dir, &verify, 1), "FAILS DIFFERENTLY");

    // A partition that is too short for a failover stands for the fix.
    edit(dir, KEPT, |plan| plan.replace("for: 2s", "for: 1ms"));
    assert!(command(dir, &verify, 0).starts_with("FIXED  bug: failed 4 of 4 timings before, 0"));
    command(dir, "sweep scenarios/regressions", 0);
    let shown = command(dir, &format!("verify {KEPT} --count 1"), 4);
    assert_has(&shown, "with only 80% probability");
}

#[test]
fn keep_requires_no_harmless_fault_and_drops_unreached_goals() {
    let harmless = "  - { id: harmless, at: 100ms, pause: { target: n2, for: 1ms } }\n\
                    sometimes: [write-acknowledged, outcome-unknown]\n";
    let project = project(&broken_store("store", harmless));
    let dir = project.path();
    command(dir, "sweep scenario.yaml --count 1 --jobs 1", 1);
    command(dir, "keep reports/latest/store/0 --name bug --exact", 0);
    let kept = fs::read_to_string(dir.join(KEPT)).unwrap();
    assert_has(&kept, "id: harmless");
    assert_has(&kept, "faults: [partition-1]");
    assert_has(&kept, "sometimes: [write-acknowledged]");
}

#[test]
fn verify_claims_no_fix_without_an_earlier_measurement() {
    let project = project(&quick("quick", ""));
    let shown = command(project.path(), "verify plan.yaml --count 2", 4);
    assert_has(&shown, "could miss a bug that fails under 90.0% of timings");
}

#[test]
#[ignore = "slow; CI runs it"]
fn keep_warns_if_its_limits_are_too_low() {
    let project = project(&broken_store("store", ""));
    let shown = command(project.path(), "keep plan.yaml --name a --max-cost 1ms", 0);
    assert_has(&shown, "That takes 5 attempts: raise --max-cost");
    let shown = command(project.path(), "keep plan.yaml --name b --budget 1ms", 0);
    assert_has(&shown, "(1 run, ");
    assert_has(&shown, "cannot detect its bug with 99% probability");
}

#[test]
fn a_regression_whose_fault_has_no_effect_is_unknown() {
    let faults = "faults:\n  - { at: 100ms, kill: { target: n3, restart_after: 300ms } }\n  \
                  - { at: 200ms, kill: { target: n3, restart_after: 100ms } }\n";
    let project = project(&quick("idle", faults));
    let dir = project.path();
    let section = "regression: { attempts: 2, faults: [kill-1, kill-2] }\n";
    edit(dir, "plan.yaml", |plan| format!("{plan}{section}"));
    for name in ["sweep", "run", "verify --count 2"] {
        let shown = command(dir, &format!("{name} plan.yaml"), 4);
        assert_has(&shown, " `kill-2` had no effect in 2 timings");
    }
    edit(dir, "plan.yaml", |plan| plan.replace(", kill-2]", "]"));
    command(dir, "sweep plan.yaml", 0);
}

#[test]
fn errors_in_the_regression_section_are_reported() {
    let project = project(&quick("quick", ""));
    let dir = project.path();
    for (file, keys, error) in [
        ("scenario.yaml", "", "only a plan can have"),
        (
            "plan.yaml",
            "failed: 3, timings: 2",
            "at most `timings` (2)",
        ),
        ("plan.yaml", "failed: 3", "needs the key `timings`"),
        ("plan.yaml", "violation: tickets", "the form `CHECKER/KIND`"),
        ("plan.yaml", "variations: 1", "needs the key `violation`"),
        ("plan.yaml", "faults: [gone]", "no fault has that id"),
    ] {
        let source = fs::read_to_string(dir.join(file)).unwrap();
        let source = format!("{source}regression: {{ attempts: 2, {keys} }}\n");
        fs::write(dir.join("bad.yaml"), source).unwrap();
        assert_has(&command(dir, "lint bad.yaml", 65), error);
    }
}
