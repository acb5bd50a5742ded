//! Tests that a regression follows its bug when the service's speed or thresholds change.

use crate::empty_runs::Project;
use std::fs;

const VERIFY: &str = "verify bug.yaml --count 5 --jobs 1 --budget 1h --system system.yaml";
const SWEEP: &str = "sweep bug.yaml --system system.yaml";

/// The arguments of the program that has the bug, and of three edits that keep it.
const ORIGINAL: &str = "8, 0, 0, 0";
const EDITS: [&str; 3] = ["13, 0, 0, 0", "8, 450, 0, 0", "8, 0, 60, 0"];

/// Creates a plan that ends with the first checkpoint and a power loss at a fixed time.
fn project(file: &str, rest: &str) -> Project {
    let project = Project::with_program(include_str!("checkpoint.c"));
    let write = |n| {
        let op = format!("{{ workload: register, op: write, key: k1, value: '{n}001' }}");
        format!("{{ at: {n}00ms, op: {op} }}")
    };
    let ops = Vec::from_iter((1..=8).map(write)).join(", ");
    let plan = format!(
        "format: 1\nname: bug\nseed: '0'\nworld_seed: 1\nsystem_file: r\ncluster: {{ nodes: 1 }}\nduration: 900ms\n\
         workloads: [script: {{ ops: [{ops}] }}]\n\
         faults: [{{ id: cut, at: 850ms, disk: {{ lose-unsynced: {{ target: n1 }} }} }}]\n{rest}\n"
    );
    project.write(file, &plan);
    build(&project, ORIGINAL);
    project
}

fn build(project: &Project, args: &str) {
    project.system(&format!("args: [{args}]"));
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_regression_with_fixed_times_is_varied() {
    let project = project(
        "bug.yaml",
        "regression: { attempts: 1, violation: linearizable/no-order, failed: 20, timings: 20 }",
    );
    let note = ["this is a variation of the plan"];
    build(&project, EDITS[0]);
    project.expect(SWEEP, 1, &note);
    build(&project, EDITS[2]);
    project.expect("run bug.yaml --system system.yaml", 1, &note);
    project.expect(VERIFY, 1, &["NOT FIXED", "0 of 5 now", "the bug has moved"]);
}

#[test]
#[ignore = "makes about two hundred runs of a program; CI runs it"]
fn a_kept_regression_follows_the_lost_write() {
    let project = project("plan.yaml", "");
    let keep = "keep plan.yaml --into . --name bug --budget 1h --system system.yaml";
    project.expect(keep, 0, &["trigger     `cut` waits for"]);
    let kept = fs::read_to_string(project.path().join("bug.yaml")).unwrap();
    assert!(kept.contains("call: rename, path: table.tmp"), "{kept}");
    for args in EDITS {
        build(&project, args);
        project.expect(VERIFY, 1, &["NOT FIXED"]);
    }
    // The fix counts even if the plan itself no longer reaches a checkpoint.
    build(&project, "13, 0, 0, 1");
    project.expect(VERIFY, 0, &["FIXED", "none of 24 variations"]);
    project.expect(SWEEP, 0, &[]);
    build(&project, "0, 0, 0, 0");
    project.expect(VERIFY, 4, &["UNKNOWN", "`cut` had no effect"]);
    project.write("bug.yaml", &kept.replace("faults: [cut]", "faults: []"));
    project.expect(VERIFY, 4, &["no longer gets as far as `rename`"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_window_that_has_become_shorter_than_the_delay_is_no_fix() {
    let project = project(
        "bug.yaml",
        "regression: { attempts: 1, violation: linearizable/no-order, failed: 20, timings: 20 }",
    );
    let plan = fs::read_to_string(project.path().join("bug.yaml")).unwrap();
    let late = "when: { event: before-truncate, path: journal, after: 50ms }, kill: { target: n1 }";
    project.write(
        "bug.yaml",
        &plan.replace("at: 850ms, disk: { lose-unsynced: { target: n1 } }", late),
    );
    build(&project, "8, 0, 0, 2");
    project.expect(VERIFY, 1, &["NOT FIXED", "0 of 5 now", "an earlier fault"]);
}
