//! Edits a random input between two commands. The second must test the new content, or name the input.

use super::{EDITS, Edit, MOUNTED, Project, RUN, SWEEP, service};
use crate::support::in_parallel;
use squall_history::stream;
use std::ops::Range;

/// Runs a command, calls the edit, and checks a second command. `None` is an edit of no input.
type Pair = fn(&Project, Option<&Edit>);

const PAIRS: [Pair; 5] = [resume, merge, replay, verify, regression];

const UNREAD: &str = "put unread evil; : >added";

fn spoil(project: &Project, edit: Option<&Edit>) {
    project.shell(edit.map_or(UNREAD, |it| it.spoil));
}

/// Returns the exit code and the text of a command that combines results, and exits with `verdict`
/// if it only warns.
fn outcome(edit: Option<&Edit>, verdict: i32) -> (i32, &'static str) {
    match edit {
        None => (0, "PASS"),
        Some(edit) if edit.is_only_listed() => (verdict, edit.name),
        Some(edit) => (2, edit.name),
    }
}

fn resume(project: &Project, edit: Option<&Edit>) {
    project.expect(SWEEP, 0, "PASS");
    spoil(project, edit);
    let (code, part) = outcome(edit, 0);
    project.expect("sweep --resume", code, part);
}

fn merge(project: &Project, edit: Option<&Edit>) {
    project.expect(&format!("{SWEEP} --shard 1/2 --reports shards/1"), 0, "");
    spoil(project, edit);
    let second = format!("{SWEEP} --shard 2/2 --reports shards/2");
    project.expect(&second, i32::from(edit.is_some()), "");
    let (code, part) = outcome(edit, 1);
    project.expect("merge shards", code, part);
}

fn replay(project: &Project, edit: Option<&Edit>) {
    project.expect("run s.yaml --save", 0, "VALID");
    spoil(project, edit);
    let all = project.expect(&format!("replay {RUN}"), i32::from(edit.is_some()), "");
    let changes = all.split_once("These inputs have changed").map(|it| it.1);
    let changes = changes.and_then(|it| it.split("\n\n").next());
    match edit {
        Some(edit) => assert!(changes.is_some_and(|it| it.contains(edit.name)), "{all}"),
        None => assert!(!all.contains("different"), "{all}"),
    }
}

/// Saves a failure that `edit` causes, repairs that, and returns the edit.
fn fail_and_repair<'e>(project: &Project, edit: Option<&'e Edit>, then: &str) -> &'e Edit {
    let edit = edit.unwrap_or(&EDITS[0]);
    project.shell(edit.spoil);
    project.expect("run s.yaml", 1, "INVALID");
    project.shell("cp -rL reports/latest/s/0 failure");
    assert!(project.run(then).0 <= 1, "{then}");
    project.shell(edit.repair);
    edit
}

fn verify(project: &Project, edit: Option<&Edit>) {
    let line = "verify failure --count 1 --jobs 1 --budget 1h";
    let cause = fail_and_repair(project, edit, line);
    let (_, all) = project.run(line);
    assert!(all.contains("0 of 1 timings now"), "{all}");
    project.shell(edit.map_or(UNREAD, |_| cause.spoil));
    match edit {
        Some(_) => _ = project.expect(line, 1, "NOT FIXED"),
        None => assert!(project.run(line).1.contains("0 of 1 timings now")),
    }
}

fn regression(project: &Project, edit: Option<&Edit>) {
    let keep = "keep failure --exact --name kept --budget 1h --max-cost 1ms --jobs 1";
    let cause = fail_and_repair(project, edit, keep);
    let line = "sweep scenarios/regressions --jobs 1 --recheck 0% --cause-share 0%";
    project.expect(line, 0, "PASS");
    project.shell(edit.map_or(UNREAD, |_| cause.spoil));
    project.expect(line, i32::from(edit.is_some()), "kept");
}

fn check(seeds: Range<u64>) {
    in_parallel(seeds, |seed| {
        let mut random = stream(seed, "edit between commands");
        let edit = EDITS.get(random.below(EDITS.len() as u64 + 1) as usize);
        // Any five seeds in a row cover all commands.
        let pair = seed as usize % PAIRS.len();
        println!("seed {seed}: pair {pair}, {:?}", edit.map(|it| it.spoil));
        PAIRS[pair](&service(), edit);
    });
}

#[test]
#[ignore = "runs ten commands; CI runs it"]
fn a_restored_bug_fails_verify_and_its_regression() {
    verify(&service(), Some(&MOUNTED));
    regression(&service(), Some(&MOUNTED));
}

#[test]
#[ignore = "resumes a sweep after each edit; CI runs it"]
fn a_resumed_sweep_notices_each_kind_of_edit() {
    let project = service();
    project.expect(SWEEP, 0, "PASS");
    for edit in &EDITS {
        project.shell(edit.spoil);
        let (code, part) = outcome(Some(edit), 0);
        project.expect("sweep --resume", code, part);
        project.shell(edit.repair);
    }
    project.expect("sweep --resume", 0, "PASS");
}

#[test]
#[ignore = "runs a dozen commands; CI runs it"]
fn no_command_gives_a_verdict_on_old_content() {
    check(0..5);
}

#[test]
#[ignore = "runs hundreds of commands; the slow stage `exhaustive` runs it"]
fn full_no_command_gives_a_verdict_on_old_content() {
    check(5..105);
}
