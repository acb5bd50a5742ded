//! Tests that late output, unfinished lines and files outside `/data` count as evidence.

use crate::support::{expect_exit, squall, text};
use std::fs;
use tempfile::TempDir;

const KILL: &str = "faults: [{ at: 1s, kill: { target: n1, restart_after: 100ms } }]";

/// A directory with the scenario `s.yaml`, and a system file whose node is a shell script.
struct Project(TempDir);

impl Project {
    fn new(script: &str, system: &str, scenario: &str) -> Project {
        let project = Project(tempfile::tempdir().unwrap());
        project.write(
            "node.sh",
            &format!("echo ready\n{script}\nexec sleep 9999\n"),
        );
        let start = "format: 1\nname: node\nbinary: sh\nargs: ['{system_dir}/node.sh']\n\
                     ready: ready\nchecks: { alive: { run: ['true'] } }";
        project.write("system.yaml", &format!("{start}\n{system}\n"));
        let start = "format: 1\nname: s\ncluster: { nodes: 1 }\nworkloads: []\nduration: 3s";
        project.write("s.yaml", &format!("{start}\n{scenario}\n"));
        project
    }

    fn write(&self, file: &str, contents: &str) {
        fs::write(self.0.path().join(file), contents).unwrap();
    }

    /// Asserts that a command with the system file exits with `code`, and prints `part`.
    fn expect(&self, line: &str, code: i32, part: &str) {
        let args = Vec::from_iter(line.split(' ').chain(["--system", "system.yaml"]));
        let output = squall(self.0.path(), &args);
        let all = expect_exit(&output, code) + &text(&output.stderr);
        assert!(all.contains(part), "`{line}` lacks `{part}`:\n{all}");
    }
}

#[test]
fn a_forbidden_line_counts_if_it_is_late_or_has_no_newline() {
    let on_first_boot = |script| format!("[ -f seen ] || {{ touch seen; {script}; }}");
    let on_restart = |script| format!("[ -f seen ] && {{ {script}; }}; touch seen");
    for (script, limit, code) in [
        (on_restart("sleep 3; echo CORRUPT"), "", 1),
        (on_restart("printf CORRUPT"), "", 1),
        (on_first_boot("printf CORRUPT"), "", 1),
        (on_first_boot("printf CORRUPT; echo ION-FREE"), "", 0),
        (on_first_boot("printf CORRUPT; echo"), ", at_most: 1", 0),
    ] {
        let scenario = format!("{KILL}\nnever: [{{ event: corrupt{limit} }}]");
        let project = Project::new(&script, "events: { corrupt: CORRUPT$ }", &scenario);
        let part = if code == 1 {
            "`corrupt` occurred on n1"
        } else {
            "VALID"
        };
        project.expect("run s.yaml", code, part);
    }
}

#[test]
fn a_change_of_leader_is_not_ruled_out_unless_a_leader_was_seen() {
    for (pattern, code, part) in [("leads", 0, "VALID"), ("laeds", 4, "`leadership.leader`")] {
        let system = format!("leadership: {{ leader: {pattern} }}");
        let project = Project::new("echo leads", &system, "never: [leader-changed]");
        project.expect("run s.yaml", code, part);
    }
}

#[test]
fn a_power_loss_erases_synced_files_only_where_linux_does() {
    let scenario = "faults: [{ at: 1s, restart: { target: n1, power_loss: true } }]\nnever: [lost]";
    for (dir, code) in [("/var/tmp", 0), ("/var/log", 0), ("/tmp", 1)] {
        let script = format!(
            "[ -f seen ] && [ ! -s {dir}/data ] && echo LOST\n\
             echo x >{dir}/data; touch seen; sync {dir}/data {dir} seen ."
        );
        let project = Project::new(&script, "events: { lost: LOST }", scenario);
        project.expect("run s.yaml", code, "VALID");
    }
}

#[test]
fn a_system_file_does_not_test_another_copy_of_the_project() {
    let (project, other) = (Project::new("", "", ""), tempfile::tempdir().unwrap());
    let root = other.path().display();
    let system = format!("format: 1\nname: t\nbinary: 'true'\ntest: {{ project: {root} }}\n");
    project.write("system.yaml", &system);
    project.expect("run s.yaml", 2, "not the current directory");
}

#[test]
fn a_replay_does_not_pass_without_the_requirements_of_its_scenario() {
    let project = Project::new("", "", KILL);
    project.expect("run s.yaml --save", 0, "VALID");
    project.expect("replay reports/latest/s/0", 0, "VALID");
    project.write("reports/latest/s/0/scenario.yaml", "format: [");
    project.expect("replay reports/latest/s/0", 4, "cannot be read");
}

#[test]
fn a_sweep_does_not_pass_over_a_request_that_no_run_can_test() {
    let stable = "liveness: { stable_leader: true }";
    let lossy = "leadership: { leader: leads }";
    let name = "stable-leader";
    for system in ["", lossy] {
        let project = Project::new("echo leads", system, stable);
        let written = fs::read_to_string(project.0.path().join("s.yaml")).unwrap();
        let written = written.replace("nodes: 1", "nodes: 1, network: { loss: 1% }");
        project.write("s.yaml", &written);
        project.expect(
            "sweep s.yaml --count 3",
            4,
            &format!("`{name}` was not tested"),
        );
        project.write("s.yaml", &format!("{written}allow_untested: [{name}]\n"));
        project.expect("sweep s.yaml --count 3", 0, "PASS");
    }
}

#[test]
fn a_caught_panic_counts_although_a_kill_soon_follows() {
    let report =
        "panic serving: runtime error: index out of range\n runtime/panic.go:8\n main.go:6";
    let script = format!("[ -f seen ] || {{ touch seen; sleep 0.7; echo '{report}'; }}");
    Project::new(&script, "", KILL).expect("run s.yaml", 1, "index out of range");
}

#[test]
fn the_line_of_a_winner_is_an_election() {
    let steps =
        "steps: [{ when: leader-elected, timeout: 1s, pause: { target: subject, for: 1ms } }]";
    for (line, code, part) in [("has won", 0, "VALID"), ("has lost", 4, "leader-elected")] {
        let script = format!("sleep 0.3; [ $(hostname) = n1 ] || echo it {line}");
        let project = Project::new(&script, "", &format!("leader_line: has won\n{steps}"));
        let written = fs::read_to_string(project.0.path().join("s.yaml")).unwrap();
        project.write("s.yaml", &written.replace("nodes: 1", "nodes: 3"));
        project.expect("run s.yaml", code, part);
    }
}
