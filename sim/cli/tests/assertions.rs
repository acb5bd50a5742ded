//! Tests of the assertions that programs report through the SDKs' protocol.

use crate::support::{expect_exit, files_below, squall, text};
use std::{fs, os::unix::fs::PermissionsExt};
use tempfile::TempDir;

const INVALID: i32 = 1;
const UNKNOWN: i32 = 4;
const ABORTED: i32 = 6;
const MALFORMED: i32 = 65;

/// A node that fails an assertion if it was killed between two others.
const TWO_STEPS: &str = "test -e busy && always false 'no step is half done'\n\
    sleep 1.5; : >busy; sync; always true 'step: \\\"one\\\"'; rm busy; sync";

/// A directory with a system of one node, which runs a script and then sleeps.
struct Project(TempDir);

impl Project {
    fn new(script: &str, system: &str, scenario: &str) -> Project {
        let project = Project(tempfile::tempdir().unwrap());
        project.write("sdk.sh", include_str!("assertions/sdk.sh"));
        project.write(
            "node.sh",
            &format!(". /opt/system/sdk.sh\n{script}\nexec sleep 9999\n"),
        );
        let start = "format: 1\nname: a\nbinary: sh\nargs: ['{system_dir}/node.sh']";
        project.write("system.yaml", &format!("{start}\n{system}\n"));
        let start = "format: 1\nname: s\ncluster: { nodes: 1 }\nduration: 20s";
        project.write("s.yaml", &format!("{start}\n{scenario}\n"));
        project
    }

    fn write(&self, file: &str, text: &str) {
        fs::write(self.0.path().join(file), text).unwrap();
    }

    #[track_caller]
    fn expect(&self, line: &str, code: i32, parts: &[&str]) -> String {
        let system = (!line.starts_with("merge")).then_some("--system=system.yaml");
        let output = squall(
            self.0.path(),
            &Vec::from_iter(line.split(' ').chain(system)),
        );
        let all = expect_exit(&output, code) + &text(&output.stderr);
        for part in parts {
            assert!(all.contains(part), "`{line}` lacks `{part}`:\n{all}");
        }
        all
    }

    /// Returns the contents of all files with this name.
    fn read(&self, name: &str) -> String {
        let files = files_below(self.0.path())
            .into_iter()
            .filter(|it| it.ends_with(name));
        files.map(|it| fs::read_to_string(it).unwrap()).collect()
    }
}

#[test]
fn a_run_without_workloads_is_valid_only_if_an_assertion_was_evaluated() {
    Project::new("always true a", "", "").expect("run s.yaml", 0, &["1 of 1 evaluated"]);
    Project::new("assertion always false false a", "", "").expect(
        "run s.yaml",
        UNKNOWN,
        &["0 of 1 evaluated"],
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn nothing_that_follows_erases_a_failure() {
    let command = "{ run: [sh, -c, '. /opt/system/sdk.sh; always false a; exit 1'] }";
    for (script, system, scenario) in [
        ("always false a; exit 3", "", ""),
        ("send oops; always false a", "", "checkers: [liveness]"),
        (
            "always false a",
            "setup: []",
            "faults: [{ at: 2s, kill: { target: all, power_loss: true } }]",
        ),
        ("", &format!("prepare: {command}"), ""),
        ("", &format!("setup: [{command}]"), ""),
        ("", &format!("checks: {{ c: {command} }}"), ""),
    ] {
        let parts = [
            "no-panic/assertion/a-ca978112: 3 runs",
            "n1 violated an assertion: \"a\" at node.sh:7, with {\"pid\":",
        ];
        Project::new(script, system, scenario).expect(
            "sweep s.yaml --count 3 --jobs 1",
            INVALID,
            &parts,
        );
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn an_expected_or_known_failure_hides_no_other() {
    let script = "always false 'rule 1'; always false 'rule 2'; always false 'rule 3'";
    let project = Project::new(
        script,
        "expected_failures: [{ kind: assertion, matches: '^rule 1$|pid' }]",
        "",
    );
    project.expect(
        "run s.yaml",
        INVALID,
        &[
            "(expected): \"rule 1\"",
            "assertion: \"rule 2\"",
            "assertion: \"rule 3\"",
            "Stack of n1",
        ],
    );
    let mut list = "format: 1\nknown_failures:\n".to_string();
    for (number, code, part) in [
        (2, INVALID, "FAIL  no-panic/assertion/rule-3-"),
        (3, 0, "1 known failure"),
    ] {
        let summary = format!("n9 violated an assertion: \"rule {number}\"");
        let witness =
            squall_judge::Witness::new("assertion", squall_history::SimTime(0), vec![], summary);
        let finding = squall_judge::finding_of(squall_judge::NO_PANIC, &witness, &[]);
        let cause = squall_report::cause_of(&finding).unwrap();
        list += &format!(
            "- {{ fingerprint: no-panic/assertion/{cause}, link: T, until: 2999-01-01 }}\n"
        );
        project.write("known.yaml", &list);
        project.expect(
            "sweep s.yaml --count 1 --known-failures known.yaml",
            code,
            &[part],
        );
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn merged_shards_list_what_no_run_reached() {
    let script = "assertion always false false '<b>\\u001b[1m'; assertion sometimes true false rare\n\
    assertion always false false met; always true met";
    let project = Project::new(script, "setup: []", "");
    for shard in [1, 2] {
        project.expect(
            &format!(
                "sweep s.yaml --count 20 --strict --shard {shard}/2 --reports r{shard} --verbose"
            ),
            0,
            &["2 of 3 evaluated"],
        );
    }
    let records = project.read("records.jsonl");
    assert_eq!(records.lines().filter(|it| it.contains("rare")).count(), 2);
    for (format, part) in [
        ("text", "at node.sh:7, it was never reached"),
        (
            "json",
            "\"never_true\":[{\"location\":\"node.sh:7\",\"message\":\"rare\"}]",
        ),
        ("markdown", "assertion/&lt;b&gt;"),
        ("junit", "<skipped message=\"never true\""),
        ("github", "it was never true"),
    ] {
        let shown = project.expect(
            &format!("merge r1/latest r2/latest --strict --format {format}"),
            UNKNOWN,
            &[part],
        );
        assert!(!shown.contains('\x1b'), "{shown}");
    }
    assert!(
        project
            .read("report.html")
            .contains("never reached: &quot;&lt;b&gt;")
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_fault_fires_before_the_program_continues() {
    for (keys, code, part) in [
        (
            "event: reached, message: 'step: \"one\"'",
            INVALID,
            "no step is half done",
        ),
        (
            "event: reached, message: stpe",
            4,
            "a fault waits for \"stpe\"",
        ),
        ("event: reached", MALFORMED, "`reached` needs a `message`"),
    ] {
        let faults = format!(
            "faults: [{{ when: {{ {keys} }}, kill: {{ target: subject, restart_after: 1s }} }}]"
        );
        Project::new(TWO_STEPS, "", &faults).expect("run s.yaml", code, &[part]);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn the_search_aims_at_assertions() {
    let project = Project::new(
        TWO_STEPS,
        "",
        "calibration: auto\nswarm: { chains: [at-assertion] }",
    );
    project.expect(
        "sweep s.yaml --count 6",
        INVALID,
        &[
            "to aim at: 1",
            "assertion/no-step-is-half-done-",
            "after reaching",
        ],
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn the_setup_waits_for_its_message() {
    let script = "sleep 9; : >done; setup_complete; always true a";
    for (system, code, part) in [
        (
            "setup: [wait: setup-message, run: [test, -e, done]]",
            0,
            "VALID",
        ),
        (
            "setup: [{ wait: setup-message, timeout: 5s }]",
            ABORTED,
            "waited 5s for the setup message",
        ),
        ("", 0, "the setup message arrived at"),
    ] {
        Project::new(
            script,
            system,
            "faults: [{ at: 3s, pause: { target: n1, for: 1s } }]",
        )
        .expect("run s.yaml", code, &[part]);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_bad_message_fails_a_sweep() {
    for (script, part) in [
        ("always 1 b", "`antithesis_assert.condition` is 1"),
        (
            "head -c 2000000 /dev/zero >$ANTITHESIS_OUTPUT_DIR/sdk.jsonl",
            "head`: it is longer than 1 MiB",
        ),
    ] {
        Project::new(&format!("always true a; {script}"), "", "").expect(
            "sweep s.yaml --count 1",
            UNKNOWN,
            &["n1 sent an invalid SDK message", part],
        );
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn templates_wait_for_the_setup_message_and_trigger_faults() {
    let scenario = "workloads: [commands: { clients: 1, think: 5s }]\n\
        faults: [{ when: { event: reached, message: late, count: 2 }, pause: { target: subject, for: 1s } }]";
    let project = Project::new(
        "send '{\"antithesis_sdk\":{}}'; sleep 30; setup_complete",
        "templates: t",
        scenario,
    );
    let (path, sdk) = ("t/parallel_driver_a", include_str!("assertions/sdk.sh"));
    fs::create_dir(project.0.path().join("t")).unwrap();
    project.write(
        path,
        &format!(
            "#!/bin/sh\n{sdk}test $(date +%M%S) -ge 30 || always false early\nalways true late\n"
        ),
    );
    fs::set_permissions(
        project.0.path().join(path),
        fs::Permissions::from_mode(0o755),
    )
    .unwrap();
    project.expect(
        "run s.yaml",
        0,
        &["1 of 1 evaluated", "faults      1 fired"],
    );
}
