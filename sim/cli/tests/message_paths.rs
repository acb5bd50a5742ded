//! Tests that the reports of a system with several roles name them, and show the path of a failure.

use crate::{
    empty_runs::Project,
    support::{expect_exit, squall, text},
};
use std::fs;

const RUN: &str = "run s.yaml --system system.yaml";

#[test]
#[ignore = "slow; CI runs it"]
fn a_failure_is_shown_with_roles_messages_and_new_log_lines() {
    let project = Project::with_program(include_str!("message_paths/tiers.c"));
    project.system(
        "args: ['{role}']\nready: listening\nsetup: []\n\
         nodes: { web: { count: 2 }, cache: { count: 1, clients: false } }",
    );
    let scenario = [
        "workloads: [register: { clients: 1, keys: 1, think: 50ms, mix: { read: 3, write: 1 } }]\n",
        "faults: [{ at: 1s, kill: { target: cache, restart_after: 200ms } }]",
    ];
    project.scenario(2, &scenario);
    let line = "the earlier data is gone";
    project.expect(RUN, 1, &["kill cache", "before its first fault", line]);
    let expect = |file: &str, parts: &[&str]| {
        let path = project.path().join("reports/latest/s/0").join(file);
        let text = fs::read_to_string(path).unwrap();
        for part in parts {
            assert!(text.contains(part), "{file} lacks `{part}`:\n{text}");
        }
    };
    let story = ["cache restarts", "SET k", " → OK", " → nil", line];
    expect("story.txt", &story);
    expect("story.txt", &["n1 web-1, n2 web-2; n3 cache", " > cache "]);
    expect("report.html", &story);
    expect("timeline.txt", &["cache (n3)", "web-1 (n1), web-2 (n2)"]);
    expect("failure.json", &["kill n3"]);
}

#[test]
fn a_failed_start_shows_every_role_and_the_one_that_exits_first() {
    let project = Project::with_program("int main(void) {}");
    project.write(
        "system.yaml",
        "format: 1\nname: r\nbinary: sh\nrestart: always\nready: listening\nsetup: []\n\
         checks: { ok: { run: ['true'] } }\nnodes:\n  \
         web: { count: 1, args: [-c, 'echo waiting for the database; exec sleep 1000'] }\n  \
         db: { count: 1, args: [-c, 'echo no socket directory; exit 1'] }\n",
    );
    project.scenario(1, &["workloads: []"]);
    let out = squall(project.path(), &Vec::from_iter(RUN.split(' ')));
    expect_exit(&out, 6);
    let text = text(&out.stderr);
    let positions = [
        "cannot finish",
        "no socket directory",
        "waiting for the database",
    ]
    .map(|part| text.find(part).unwrap_or_else(|| panic!("{part}: {text}")));
    assert!(positions.is_sorted(), "{text}");
}
