//! Tests `replay --files`, and the lost file operations in reports.

use crate::{
    empty_runs::Project,
    support::{expect_exit, files_below, squall, write_short_first},
};
use serde_json::{Value, json};
use squall_history::{Codec, FileChange, LostOperation, OpId, SimTime, read_jsonl};
use squall_judge::{Witness, check_history};
use squall_report::{FailureSummary, PlanInfo, RunReport};
use std::{fs, os::unix::fs::MetadataExt};

const SAVED: &str = "reports/latest/s/0";
const RUN: &str = "run s.yaml --system system.yaml";
const SCENARIO: &str = "cluster: { nodes: 1 }\nliveness: { within: 2s }\nallow_early_faults: true\n\
    workloads: [register: { clients: 1, keys: 1, think: 100ms }]\n\
    faults: [{ at: 1s, disk: { lose-unsynced: { target: all, restart_after: 500ms } } }]";

/// Runs `tree.c`, whose symbolic link refers to the project's file `mine`. Also returns the report.
fn failed_restart(system: &str) -> (Project, String) {
    let project = Project::with_program(include_str!("node_files/tree.c"));
    project.write("mine", "untouched");
    let mine = project.path().join("mine");
    project.system(&format!(
        "args: [{mine:?}]\nready: listening\nnodes: {{ store: {{ count: 1 }} }}\n{system}"
    ));
    project.scenario(2, &[SCENARIO]);
    let report = project.expect(RUN, 1, &[]);
    (project, report)
}

fn read(project: &Project, file: &str) -> String {
    fs::read_to_string(project.path().join(file)).unwrap()
}

fn replay(flags: &str) -> String {
    format!("replay {SAVED} --system system.yaml {flags}")
}

#[test]
fn files_are_written_as_the_program_saw_them() {
    let (project, _) = failed_restart("");
    let path = |file: &str| project.path().join(file);
    let status = |file: &str| fs::symlink_metadata(path(file)).unwrap();
    let mode = status("mine").mode();
    project.expect(
        &replay("--until 900ms --files a"),
        0,
        &["a/n1 (store, up): 7 files", "skipped pipe"],
    );
    let texts = [
        "a/n1/log",
        "a/n1/mapped",
        "a/n1/cut",
        "a/n1.tmpfs/tmp/scratch",
        "mine",
    ];
    assert_eq!(
        texts.map(|file| read(&project, file)),
        ["oldnew", "new", "o", "", "untouched"]
    );
    assert_eq!(status("a/n1/log").ino(), status("a/n1/dir/hard").ino());
    assert_eq!(fs::read_link(path("a/n1/soft")).unwrap(), path("mine"));
    let modes = ["a/n1/log", "a/n1/dir", "a/n1/sparse", "mine"].map(|file| status(file).mode());
    assert_eq!(modes, [0o100640, 0o40750, 0o100500, mode]);
    let sparse = status("a/n1/sparse");
    assert!(sparse.len() == 1 << 28 && sparse.blocks() < 1024);

    for flags in [
        "--files a",
        "--files mine",
        "--files .",
        "--after-power-loss",
        "--until 1h --files b",
    ] {
        project.expect(&replay(flags), 2, &[]);
    }
    assert!(!path("b").exists() && !path("n1").exists());
}

#[test]
fn durable_files_are_those_that_a_power_loss_leaves() {
    let (project, _) = failed_restart("");
    project.expect(
        &replay("--until 900ms --files a --after-power-loss"),
        0,
        &[],
    );
    project.expect(&replay("--until 1200ms --files b"), 0, &["down"]);
    project.expect(
        &replay("--files c"),
        0,
        &["at 1.5", "the time of the violation"],
    );
    for dir in ["a", "b", "c"] {
        let texts = ["log", "mapped", "cut", "dir/<b>\n"];
        assert_eq!(
            texts.map(|file| read(&project, &format!("{dir}/n1/{file}"))),
            ["old", "old", "old", ""]
        );
        assert_eq!(files_below(&project.path().join(dir)).len(), 6);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn every_report_names_the_lost_operations() {
    let (project, report) = failed_restart("setup: [{ run: [sleep, '0.2'] }]");
    for part in [
        "write dir/hard, offset 3, length 3: lost at 1.0",
        "store mapped, offset 0, length 3: lost",
        "truncate cut, length 1: lost",
        "remove dir/<b>\\n: lost",
        "directory dir not synced",
    ] {
        assert!(report.contains(part), "{part}: {report}");
    }
    assert!(!report.contains("create lock"), "{report}");
    let saved = |file| read(&project, &format!("{SAVED}/{file}"));
    for file in ["report.txt", "report.html"] {
        assert!(saved(file).contains("rename next to state"), "{file}");
    }
    assert!(!saved("story.txt").contains("rename next to state"));
    assert!(!saved("report.html").contains("dir/<b>"));
    for text in [
        saved("verdict.json"),
        project.expect(&replay("--json"), 1, &[]),
    ] {
        let all: Value = serde_json::from_str(&text).unwrap();
        let listed = all["lost_file_operations"]["listed"].as_array().unwrap();
        let first = listed.iter().find(|it| it["call"] == "rename").unwrap();
        let found = ["node", "call", "renamed_to", "cause"].map(|key| &first[key]);
        assert_eq!(json!(found), json!([1, "rename", "state", "not-synced"]));
        assert!(
            first["at_ns"].as_u64().unwrap() < 400_000_000,
            "times exclude the setup"
        );
    }
    let sweep = "sweep s.yaml --system system.yaml --count 1 --jobs 1";
    let cure = "lost:   the failure does not occur if this survives";
    project.expect(
        &format!("{sweep} --verbose"),
        1,
        &[cure, "rename next to state"],
    );
    project.expect(
        &format!("{sweep} --cause-share 0%"),
        1,
        &[
            "lost:   not tested, but undone by a power loss: ",
            "rename next to state",
        ],
    );
}

#[test]
fn the_list_is_bounded_and_has_the_latest_losses_before_the_end_of_the_witness() {
    let lines = r#"{"squall_history":6}
{"t":100,"what":{"invoke":{"client":1,"op":1,"ask":"get"}}}
{"t":500,"what":{"ok":{"op":1,"output":"v"}}}
"#;
    let history = read_jsonl(lines.as_bytes(), Codec::UNTYPED).unwrap();
    let plan = PlanInfo {
        scenario: "s",
        seed: "",
        nodes: 1,
        sometimes: &[],
        canary: None,
    };
    let mut report = RunReport::of(&plan, check_history(&history, &[], &[]), "");
    let witness = Witness::new("kind", SimTime(200), vec![OpId(1)], String::new());
    report.verdicts = vec![("checker", witness.into())];
    let lost = (10..30).chain([300, 600]).map(|time| {
        let mut lost = LostOperation::new(SimTime(5), FileChange::Create, format!("f{time}"));
        lost.power_loss = SimTime(time);
        lost
    });
    let mut summary = FailureSummary::of(&report, &history, &|_, _| None);
    summary.add_lost_operations(&report, &history, &Vec::from_iter(lost));
    let all: Value = serde_json::from_str(&summary.to_json()).unwrap();
    let lost = &all["violations"][0]["lost_file_operations"];
    let found = [
        &lost["listed"][0]["path"],
        &lost["listed"][7]["path"],
        &lost["omitted"],
    ];
    assert_eq!(json!(found), json!(["f23", "f300", 13]));
}

#[test]
fn a_valid_run_of_the_built_in_cluster_has_its_files_written_at_the_end() {
    let dir = tempfile::tempdir().unwrap();
    write_short_first(dir.path());
    let run = |args: &[&str]| expect_exit(&squall(dir.path(), args), 0);
    fs::write(dir.path().join("plan.yaml"), run(&["plan", "first.yaml"])).unwrap();
    let written: Value =
        serde_json::from_str(&run(&["replay", "plan.yaml", "--files", "a", "--json"])).unwrap();
    assert_eq!(written["at_violation"], false);
    let files = files_below(&dir.path().join("a/n5")).len();
    assert!(
        files > 0 && written["nodes"][4]["disk"]["files"] == files,
        "{written}"
    );
}
