//! Tests the steps that follow a failed sweep: marking its entries, and the commands without a run.

use super::{LIST, assert_known, ids, mark, summary, sweep};
use crate::{
    empty_runs::Project,
    support::{squall, text},
};
use serde_json::Value;

const PROJECT: &str = "format = 1\nsystem = 'system.yaml'\n";

/// Creates a project of `store.c` with this bug, whose one scenario has these clients and faults.
fn store(bug: &str, clients: &str, faults: &str) -> Project {
    let project = Project::with_program(include_str!("store.c"));
    project.system(&format!("args: [{bug}]"));
    project.write("squall.toml", PROJECT);
    let workloads = format!("cluster: {{ nodes: 1 }}\nworkloads: [register: {{ {clients} }}]\n");
    project.scenario(2, &[&workloads, &format!("faults: [{faults}]")]);
    project
}

/// Marks each entry of a failing sweep, first by its id and then by its first fingerprint, and expects the
/// same sweep to pass each time.
#[track_caller]
fn assert_marking_works(project: &Project, arguments: &str) {
    let names: [fn(&Value) -> &Value; 2] = [
        |bug| &bug["id"],
        |bug| &bug["fingerprints"][0]["standard_fingerprint"],
    ];
    let first = sweep(project, &format!("{arguments} --reports first"));
    assert!(!ids(&first).is_empty(), "{first:#}");
    for name in names {
        project.write(LIST, "format: 1\nknown_failures: []\n");
        for bug in first["bugs"].as_array().unwrap() {
            mark(
                project,
                &format!("{} --reports first", name(bug).as_str().unwrap()),
            );
        }
        assert_known(&sweep(project, arguments));
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_marked_sweep_passes_if_only_some_of_its_seeds_lose_a_write() {
    let kill = "{ at: 500ms, kill: { target: n1, restart_after: 50ms } }";
    let project = store("overwriting", "clients: 1, keys: 2, think: 100ms", kill);
    assert_marking_works(&project, "s.yaml --count 5");
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_marked_sweep_passes_if_its_final_reads_are_stale_but_a_loss_still_fails() {
    let kill = "{ at: 1800ms, kill: { target: n1, restart_after: 50ms } }";
    let project = store("early", "clients: 2, keys: 3, think: 100ms", kill);
    assert_marking_works(&project, "s.yaml --count 4");
    let unmarked = "sweep s.yaml --count 1 --no-known-failures";
    project.expect(unmarked, 1, &["Lost write", "this is only a stale read"]);
    project.system("args: [forgetful]");
    project.expect("sweep s.yaml --count 2", 1, &["covers only a stale-read"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn two_operations_at_one_url_are_different_bugs() {
    // Both operations claim a card, with the same fields, calls and responses.
    let project = Project::new();
    project.write("board.py", include_str!("../requests/board.py"));
    let write_tests = |operation: &str| {
        let request = format!(r#""/cards/7", {{"op": "{operation}"}}"#);
        let tests = include_str!("../requests/test_board.py");
        project.write(
            "test_board.py",
            &tests.replace(r#""/cards/7/claim""#, &request),
        );
    };
    write_tests("lock");
    let test = "/usr/bin/python3 -S test_board.py claim";
    let output = squall(project.path(), &["init", "--test", test]);
    assert!(output.status.success(), "{}", text(&output.stderr));
    let arguments = "scenarios/requests.yaml --seeds 0..3";
    let first = sweep(&project, arguments);
    mark(&project, ids(&first)[0]);
    assert_known(&summary(&project, "merge reports/latest --reports merged"));

    write_tests("reserve");
    let second = sweep(&project, arguments);
    assert_eq!(second["known_runs"], 0);
    assert_ne!(ids(&second)[0], ids(&first)[0]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn commands_default_to_the_run_that_the_entry_describes() {
    // No script can step a clock.
    let faults = "{ at: 100ms, clock: { jump: { target: n1, by: 1s } } }, \
        { at: 1s, kill: { target: n1, restart_after: 50ms } }";
    let project = store("forgetful", "clients: 1, keys: 2, think: 100ms", faults);
    let report = project.expect("sweep s.yaml --count 3 --jobs 1", 1, &[]);
    let printed = report
        .lines()
        .find_map(|line| line.trim().strip_prefix("squall replay "));
    let described = printed.unwrap();
    let original = described.strip_suffix("/cause").unwrap();
    project.expect(&format!("export {original} --standalone all"), 2, &[]);
    for (line, run, code) in [
        ("export --standalone proof", described, 0),
        ("export", described, 0),
        ("replay", described, 1),
        ("check", described, 1),
        ("explain --budget 1k-units", original, 0),
    ] {
        let output = squall(project.path(), &Vec::from_iter(line.split(' ')));
        let notes = text(&output.stderr);
        assert!(
            notes.contains(&format!("latest failure, {run}\n")),
            "{line}: {notes}"
        );
        assert_eq!(output.status.code(), Some(code), "{line}: {notes}");
    }
    let seed = original.rsplit('/').next().unwrap();
    assert!(project.path().join(format!("s-{seed}.zip")).exists());
}
