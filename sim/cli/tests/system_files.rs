//! Tests of `--system FILE`. The nodes are real `squall-node` processes.

use crate::support::{binary, expect_exit, scenario, scenarios, squall, text};
use std::{fs, path::PathBuf, process::Output, sync::LazyLock};
use tempfile::TempDir;

/// The path of `squall-node`.
pub static NODE: LazyLock<PathBuf> = LazyLock::new(|| crate::support::other_program("squall-node"));

const USAGE: i32 = 2;
const SCENARIO: i32 = 65;

/// A directory with the system file `node.yaml`, its binary, and the scenario `small.yaml`.
struct Project(TempDir);

impl Project {
    /// `system` is appended to the system file, and `extra` to the scenario.
    fn new(system: &str, extra: &str) -> Project {
        let project = Project(tempfile::tempdir().unwrap());
        std::os::unix::fs::symlink(&*NODE, project.0.path().join("server")).unwrap();
        let shipped = fs::read_to_string(scenarios().join("../systems/squall-node.yaml")).unwrap();
        let local = shipped.replace("binary: squall-node", "binary: ./server");
        project.write("node.yaml", &(local + system));
        project.write(
            "small.yaml",
            &format!(
                "format: 1\nname: small\ncluster: {{ nodes: 3 }}\nduration: 3s\n\
                 workloads: [register: {{ clients: 2, think: 200ms }}]\n\
                 liveness: {{ within: 5s }}\n{extra}"
            ),
        );
        project
    }

    fn write(&self, file: &str, contents: &str) {
        fs::write(self.0.path().join(file), contents).unwrap();
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.0.path().join(file)).unwrap()
    }

    fn edit(&self, file: &str, from: &str, to: &str) {
        let before = self.read(file);
        assert!(before.contains(from), "{file} lacks `{from}`");
        self.write(file, &before.replace(from, to));
    }

    fn run(&self, line: &str) -> Output {
        squall(self.0.path(), &line.split(' ').collect::<Vec<_>>())
    }

    /// Asserts that a command exits with `code` and prints each of `parts`. Returns all its output.
    fn expect(&self, line: &str, code: i32, parts: &[&str]) -> String {
        let output = self.run(line);
        let all = expect_exit(&output, code) + &text(&output.stderr);
        for part in parts {
            assert!(all.contains(part), "`{line}` lacks `{part}`:\n{all}");
        }
        all
    }
}

#[test]
fn lint_checks_system_files_and_scenarios_without_the_binary() {
    let project = Project::new("", "swarm: {}\n");
    fs::remove_file(project.0.path().join("server")).unwrap();
    project.expect("lint .", 0, &["2 files, 0 errors"]);
    for command in ["lint", "plan"] {
        let line = format!("{command} small.yaml --system node.yaml");
        project.expect(&line, 0, &["leaves out `failpoint`"]);
    }
    project.expect("list events --system node.yaml", 0, &["node-ready"]);
    project.expect(
        "run small.yaml --system node.yaml",
        USAGE,
        &["--node-binary PATH"],
    );
    project.expect(
        "run small.yaml --node-binary ./server",
        USAGE,
        &["--system FILE"],
    );
    project.edit("node.yaml", "{heartbeat_ms}", "{heartbeat}");
    for line in ["lint node.yaml", "run small.yaml --system node.yaml"] {
        project.expect(
            line,
            SCENARIO,
            &["node.yaml:", "no placeholder `{heartbeat}`"],
        );
    }
}

#[test]
fn plans_run_only_on_the_system_that_they_were_made_for() {
    let project = Project::new("", "");
    project.write(
        "builtin.yaml",
        &expect_exit(&project.run("plan small.yaml"), 0),
    );
    let plan = expect_exit(&project.run("plan small.yaml --system node.yaml"), 0);
    project.write("other.yaml", &plan.replace("squall-node", "other"));
    for (file, part) in [
        ("builtin", "a plan for a built-in system"),
        ("other", "named `other`"),
    ] {
        project.expect(
            &format!("plan {file}.yaml --system node.yaml"),
            USAGE,
            &[part],
        );
    }
    let upgrade = fs::read_to_string(scenario("binaries/rolling-upgrade.yaml")).unwrap();
    project.write(
        "upgrade.yaml",
        &upgrade.replace("system_file: etcd-upgrade\n", ""),
    );
    let output = project.run("run upgrade.yaml");
    expect_exit(&output, USAGE);
    assert!(text(&output.stderr).contains("upgrades nodes to another binary"));

    for file in ["builtin.yaml", "node.yaml", "upgrade.yaml"] {
        fs::remove_file(project.0.path().join(file)).unwrap();
    }
    project.expect(
        "sweep . --dry-run",
        SCENARIO,
        &["./other.yaml", "named `other`"],
    );
}

#[test]
fn a_scheduled_job_passes_the_system_file_on() {
    let project = Project::new("", "");
    project.expect(
        "night init --scheduler cron small.yaml --system node.yaml",
        0,
        &[],
    );
    assert!(
        project
            .read("squall-night.sh")
            .contains("small.yaml --system node.yaml")
    );
}

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod supervised {
    use super::*;

    const UNSUPPORTED: i32 = 6;
    const SAVED: &str = "reports/latest/small/0";

    #[test]
    #[ignore = "slow; CI runs it"]
    fn only_the_option_starts_a_binary() {
        let project = Project::new("", "faults: [{ at: 2s, kill: { target: leader } }]\n");
        let parts = ["VALID", "replicas-equal", "leader-changed", "node-ready 4"];
        project.expect(
            "run small.yaml --system node.yaml --save --verbose",
            0,
            &parts,
        );
        project.expect(&format!("replay {SAVED} --system node.yaml"), 0, &[]);
        project.expect(
            &format!("check {SAVED}/history.jsonl --system etcd"),
            0,
            &[],
        );
        project.expect(
            &format!("export {SAVED} --out run.zip"),
            0,
            &["--system FILE"],
        );

        // Even with the system file at hand, nothing that is stored selects it.
        project.write("squall-node.yaml", &project.read("node.yaml"));
        project.write(&format!("{SAVED}/system.yaml"), &project.read("node.yaml"));
        for line in [
            format!("replay {SAVED}"),
            format!("shrink {SAVED}"),
            format!("explain {SAVED}"),
            format!("keep {SAVED}"),
            format!("run {SAVED}/plan.yaml"),
            format!("sweep {SAVED}/plan.yaml"),
            "replay run.zip".to_string(),
        ] {
            let mut command = crate::support::command(binary());
            for name in ["SYSTEM", "SQUALL_SYSTEM", "SQUALL_SYSTEM_FILE"] {
                command.env(name, "node.yaml");
            }
            let output = command
                .args(line.split(' '))
                .current_dir(project.0.path())
                .output()
                .unwrap();
            expect_exit(&output, USAGE);
            assert!(text(&output.stderr).contains("`--system FILE`"), "{line}");
        }
        for key in [
            "system: node.yaml",
            "system_file: ./node.yaml",
            "binary: ./server",
        ] {
            project.write(
                "selects.yaml",
                &format!("{}{key}\n", project.read("small.yaml")),
            );
            assert!(!project.run("run selects.yaml").status.success(), "{key}");
        }
    }

    #[test]
    #[ignore = "slow; CI runs it"]
    fn the_workers_of_a_sweep_run_the_binaries() {
        let project = Project::new("", "sometimes: [node-ready]\n");
        let line = "sweep small.yaml --count 2 --jobs 1 --recheck 100% --strict --system node.yaml";
        project.expect(line, 0, &["2 passed"]);
        project.expect("sweep --resume", USAGE, &["add `--system node.yaml`"]);
    }

    #[test]
    fn a_merged_sweep_prints_commands_with_the_option() {
        let project = Project::new("", "");
        project.edit("node.yaml", "--heartbeat-ms", "--pulse");
        project.expect(
            "sweep small.yaml --count 1 --system node.yaml",
            UNSUPPORTED,
            &[],
        );
        let rerun = "squall sweep --system node.yaml small.yaml";
        project.expect("merge reports/latest --verbose", UNSUPPORTED, &[rerun]);
    }

    #[test]
    #[ignore = "slow; CI runs it"]
    fn a_node_that_cannot_start_ends_the_run_with_its_output() {
        let project = Project::new("", "");
        let line = "run small.yaml --system node.yaml";
        project.edit("node.yaml", "--heartbeat-ms", "--pulse");
        project.expect(line, UNSUPPORTED, &["before it was ready", "'--pulse'"]);
        project.edit("node.yaml", "--pulse", "--heartbeat-ms");
        project.edit("node.yaml", ": serving name=", "open for business");
        project.expect(
            line,
            UNSUPPORTED,
            &["no line of its output matched `ready`", "raft role"],
        );
    }

    #[test]
    #[ignore = "slow; CI runs it"]
    fn an_added_member_that_never_becomes_ready_is_no_pass() {
        let project = Project::new("", "faults: [{ at: 2999ms, grow: {} }]\n");
        // The shell cannot follow a link out of the project.
        fs::copy(&*NODE, project.0.path().join("copy")).unwrap();
        let script =
            "[ \"$1\" = --name=n2 ] && exec sleep 9999\nexec \"$(dirname \"$0\")/copy\" \"$@\"\n";
        project.write("start.sh", script);
        project.edit("node.yaml", "binary: ./server", "binary: sh");
        project.edit(
            "node.yaml",
            "\nargs:",
            "\nargs:\n  - '{system_dir}/start.sh'",
        );
        project.edit("small.yaml", "nodes: 3", "nodes: 1");
        let line = "run small.yaml --system node.yaml";
        project.expect(line, 4, &["n2 never became ready"]);
    }

    #[test]
    #[ignore = "slow; CI runs it"]
    fn admin_and_membership_faults_use_the_api() {
        let faults = "faults:\n  - { at: 1s, compact: { keep: 0 } }\n  \
            - { at: 1200ms, transfer-leader: {} }\n  \
            - { at: 1500ms, defragment: { target: n1 } }\n  \
            - { at: 1600ms, wipe: { target: n2, restart_after: 100ms } }\n  \
            - { at: 2s, grow: {} }\n";
        let project = Project::new("", faults);
        project.edit(
            "node.yaml",
            "ready: ': serving name='\n",
            "ports: { client: 7000, peer: 7001 }\n",
        );
        project.edit("small.yaml", "duration: 3s", "duration: 6s");
        let parts = ["VALID", "leader-changed", "member-added", "node-ready 5"];
        project.expect("run small.yaml --system node.yaml --verbose", 0, &parts);
    }

    #[test]
    #[ignore = "slow; the slow stage `exhaustive` runs it"]
    fn full_an_upgrade_survives_saving_shrinking_and_replaying() {
        let faults = "faults:\n  - { at: 500ms, pause: { target: n1, for: 100ms } }\n  \
            - { at: 1s, rolling-restart: { upgrade: true, grace: 0.1s, down: 0.1s, gap: 0.1s } }\n";
        let project = Project::new("upgrade: { binary: ./server }\n", faults);
        project.expect(
            "run small.yaml --system node.yaml --verbose",
            0,
            &["node-upgraded 3"],
        );

        // The new version rejects its arguments.
        project.edit(
            "node.yaml",
            "{ binary: ./server }",
            "{ binary: ./server, args: ['--gone={election_timeout_ms}'] }",
        );
        project.edit("small.yaml", "faults:", "checkers: [no-panic]\nfaults:");
        let replay = "squall replay --system node.yaml reports/";
        project.expect(
            "run small.yaml --system node.yaml",
            1,
            &["exited with code 2", replay],
        );
        project.expect(&format!("shrink {SAVED} --system node.yaml"), 0, &[]);
        let shrunk = project.read(&format!("{SAVED}/plan.min.yaml"));
        assert!(
            shrunk.contains("upgrade: true") && !shrunk.contains("pause"),
            "{shrunk}"
        );
        let line = format!("replay {SAVED}/plan.min.yaml --system node.yaml");
        project.expect(&line, 1, &["exited with code 2"]);
    }
}

#[test]
fn check_accepts_a_system_file_or_a_name() {
    let project = Project::new("", "");
    project.expect("run small.yaml --save --system node.yaml", 0, &[]);
    let check = |system: &str, code, part| {
        let line = format!("check reports/latest/small/0/history.jsonl --system {system}");
        project.expect(&line, code, &[part]);
    };
    check("etcd", 0, "linearizable");
    check("node.yaml", 0, "linearizable");
    check("absent.yaml", USAGE, "cannot read the system file");
}
