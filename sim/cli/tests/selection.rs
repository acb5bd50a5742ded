//! Every scenario and regression that a command finds runs, belongs to another system, or is an error.

use crate::support::{expect_exit, quick, squall, text};
use std::fs;
use tempfile::TempDir;

const SYSTEM: &str = "format: 1\nname: kv\nbinary: /bin/true\nports: { client: 8080 }\nsetup: []\n\
    protocol: http\nhttp: { register: { read: 'GET /{key}', write: 'PUT /{key}' } }\n";

const SCENARIO: &str = "format: 1\nname: reads\nduration: 1s\ncluster: { nodes: 1 }\n\
    workloads: [register: { clients: 1 }]\n";

const KEPT: &str = "scenarios/regressions/lost.yaml";

/// A project with a system file, one scenario and one regression.
struct Project {
    dir: TempDir,
    regression: String,
}

impl Project {
    fn new() -> Project {
        let mut project = Project {
            dir: tempfile::tempdir().unwrap(),
            regression: String::new(),
        };
        let settings = "format = 1\nsystem = \"system.yaml\"\nscenarios = [\"mine\"]\n";
        project.write("squall.toml", settings);
        project.write("system.yaml", SYSTEM);
        project.write("mine/reads.yaml", SCENARIO);
        let plan = expect_exit(&squall(project.dir.path(), &["plan"]), 0);
        project.regression =
            plan.replace("name: reads", "name: lost") + "regression: { attempts: 60 }\n";
        project.write(KEPT, &project.regression);
        project
    }

    fn write(&self, name: &str, contents: &str) {
        let path = self.dir.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, contents).unwrap();
    }

    /// Runs a command that must exit with `code` and print `part`. Returns all of its output.
    #[track_caller]
    fn expect(&self, line: &str, code: i32, part: &str) -> String {
        let output = squall(self.dir.path(), &Vec::from_iter(line.split(' ')));
        let all = expect_exit(&output, code) + &text(&output.stderr);
        assert!(all.contains(part), "`{line}` lacks `{part}`:\n{all}");
        all
    }

    /// Requires every command that selects files to reject the project, and to name `file`.
    #[track_caller]
    fn expect_rejected(&self, file: &str) {
        for line in ["sweep", "lint", "night init --scheduler cron"] {
            self.expect(line, 65, file);
        }
        assert!(!self.dir.path().join("squall-night.sh").exists());
    }
}

#[test]
fn the_smallest_sweep_runs_the_regressions() {
    let project = Project::new();
    for paths in ["", " mine/reads.yaml"] {
        project.expect(&format!("sweep --count 1 --dry-run{paths}"), 0, KEPT);
    }
    let listed = project.expect("sweep --no-regressions --dry-run", 0, "reads");
    assert!(!listed.contains(KEPT), "{listed}");
}

#[test]
fn a_planted_bug_applies_only_to_the_named_paths() {
    let dir = tempfile::tempdir().unwrap();
    let first = crate::support::scenario("smoke/first.yaml");
    let plan = expect_exit(&squall(dir.path(), &["plan", &first]), 0);
    fs::create_dir_all(dir.path().join("scenarios/regressions")).unwrap();
    fs::write(
        dir.path().join(KEPT),
        plan.replace("name: first", "name: lost"),
    )
    .unwrap();
    let has_regression = |more: &[&str]| {
        let args = [&["sweep", "--dry-run"], more].concat();
        expect_exit(&squall(dir.path(), &args), 0).contains(KEPT)
    };
    assert!(has_regression(&[&first]));
    assert!(!has_regression(&[&first, "--bug", "stale-read"]));
    assert!(has_regression(&[KEPT, "--bug", "stale-read"]));
    let settings = format!("format = 1\nscenarios = [{first:?}]\n");
    fs::write(dir.path().join("squall.toml"), settings).unwrap();
    assert!(has_regression(&["--bug", "stale-read"]));
}

#[test]
fn a_dry_run_of_a_sweep_runs_no_probe() {
    let project = Project::new();
    let points = format!("{SCENARIO}crash_points: {{ states: [killed] }}\n");
    project.write("mine/reads.yaml", &points);
    for (option, seeds) in [("", "all"), (" --count 3", "3")] {
        let line = format!("sweep --no-regressions --dry-run{option}");
        let listed = project.expect(&line, 0, &format!("reads\t{seeds}\t"));
        assert!(seeds != "all" || !listed.contains("probe run"), "{listed}");
    }
}

#[test]
fn a_regression_of_a_renamed_system_is_an_error() {
    let project = Project::new();
    // The second name resembles those that `squall test` generates.
    for name in ["old", "kv-202401"] {
        let owner = format!("system_file: {name}");
        project.write(KEPT, &project.regression.replace("system_file: kv", &owner));
        project.expect_rejected(KEPT);
    }
    project.expect("sweep", 65, "write `system_file: kv`");
}

#[test]
fn a_file_with_an_error_is_never_left_out() {
    let project = Project::new();
    project.write(KEPT, &format!("{}[", project.regression));
    project.expect_rejected(KEPT);
    project.write(KEPT, &project.regression);
    project.write(
        "mine/deep/typo.yaml",
        &SCENARIO.replace("duration", "duraton"),
    );
    project.expect_rejected("mine/deep/typo.yaml");
}

#[test]
fn each_system_file_of_a_project_runs_its_own_files() {
    let project = Project::new();
    let other = "scenarios/regressions/other.yaml";
    let regression = project
        .regression
        .replace("system_file: kv", "system_file: queue");
    project.write(other, &regression);
    project.write(
        "deploy/queue.yaml",
        &SYSTEM.replace("name: kv", "name: queue"),
    );
    project.write("mine/built-in.yaml", &quick("built-in", ""));
    for (option, own, note) in [
        (
            "",
            KEPT,
            "other.yaml belongs to `--system deploy/queue.yaml`",
        ),
        (
            " --system deploy/queue.yaml",
            other,
            "lost.yaml belongs to `--system system.yaml`",
        ),
    ] {
        let listed = project.expect(&format!("sweep --dry-run{option}"), 0, note);
        assert!(listed.contains(&format!("\t{own}")), "{listed}");
    }
    project.expect("lint", 0, "5 files, 0 errors");
    project.write(other, &regression.replace("duration", "duraton"));
    project.expect("lint", 65, other);
}

#[test]
fn a_scenario_runs_whatever_its_file_is_named() {
    let project = Project::new();
    let files = [
        "mine/a.yaml.txt",
        "mine/b",
        "mine/c-known-failures.yaml",
        "scenarios/regressions/old/d.yam",
    ];
    for (index, file) in files.iter().enumerate() {
        project.write(file, &SCENARIO.replace("reads", &format!("s{index}")));
    }
    project.write("mine/reads.yaml~", SCENARIO);
    project.write(
        "mine/README.md",
        &format!("The format is:\n```\n{SCENARIO}```\n"),
    );
    let listed = project.expect("sweep --dry-run", 0, KEPT);
    assert!(files.iter().all(|file| listed.contains(file)), "{listed}");
    assert_eq!(
        listed.matches('\t').count(),
        2 * (files.len() + 2),
        "{listed}"
    );
    project.write("mine/copy.txt", SCENARIO);
    project.expect("sweep --dry-run", 2, "mine/copy.txt");
}
