//! Tests of `calibration` and `crash_points`.

mod failures;
mod seeds;

use crate::support::{expect_exit, files_below, squall, text};
use serde_json::Value;
use std::{fs, process::Command};
use tempfile::TempDir;

const AUTO: &str = "calibration: auto";
const CRASHES: &str = "duration: 300ms\ncrash_points: {}";

/// A directory with `system.yaml` and the scenario `s.yaml`.
struct Project(TempDir);

impl Project {
    fn new(system: &str, scenario: &str) -> Project {
        let project = Project(tempfile::tempdir().unwrap());
        project.write("store.c", include_str!("probes/store.c"));
        let mut cc = Command::new("cc");
        cc.args(["-o", "store", "store.c"]).current_dir(&project.0);
        assert!(cc.status().unwrap().success());
        let start = "format: 1\nname: r\nbinary: ./store\nports: { client: 80 }\nprotocol: http\n\
            http: { register: { read: 'GET /{key}', write: { method: PUT, path: '/{key}={value}', \
            body: '' } } }\nnodes: { a: { count: 1 } }";
        project.write("system.yaml", &format!("{start}\n{system}\n"));
        project.scenario(scenario);
        project
    }

    fn write(&self, file: &str, text: &str) {
        fs::write(self.0.path().join(file), text).unwrap();
    }

    fn scenario(&self, keys: &str) {
        let load = "workloads: [register: { clients: 2, keys: 1 }]";
        self.write("s.yaml", &format!("format: 1\nname: s\n{load}\n{keys}\n"));
    }

    /// Returns the standard output of a command. `parts` may also be in its standard error.
    #[track_caller]
    fn expect(&self, line: &str, code: i32, parts: &[&str]) -> String {
        let system = (!line.starts_with("merge")).then_some("--system=system.yaml");
        let output = squall(
            self.0.path(),
            &Vec::from_iter(line.split(' ').chain(system)),
        );
        let stdout = expect_exit(&output, code);
        let all = text(&output.stderr) + &stdout;
        for part in parts {
            assert!(all.contains(part), "`{line}` lacks `{part}`:\n{all}");
        }
        stdout
    }

    fn saved(&self, name: &str) -> String {
        let files = files_below(&self.0.path().join("reports"));
        let mut of_seeds = files
            .iter()
            .filter(|it| !it.to_string_lossy().contains("/probe-"))
            .filter(|it| !it.parent().unwrap().ends_with("cause"));
        fs::read_to_string(of_seeds.find(|it| it.ends_with(name)).unwrap()).unwrap()
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_slow_service_gets_longer_deadlines_whether_measured_or_pinned() {
    let rest = "duration: 31s\nfaults: [{ at: 30900ms, restart: { target: all } }]";
    let project = Project::new("args: [slow]", &format!("{AUTO}\n{rest}"));
    let measured = [
        "startup: 31s",
        "max_value_size: 256",
        "2048 bytes are not used",
        "cause: recovery",
        "files rotate within",
    ];
    let pinned = project.expect("plan s.yaml --calibration", 0, &measured);
    let sweep = |parts| {
        let json = project.expect("sweep s.yaml --count 1 --json", 0, parts);
        serde_json::from_str::<Value>(&json).unwrap()["records_digest"].to_string()
    };
    let digest = sweep(&["restart 31s"]);
    project.scenario(&format!("{pinned}{rest}"));
    assert_eq!(sweep(&["records_digest"]), digest);
    assert!(
        !project
            .expect("plan s.yaml", 0, &["failover: 31s"])
            .contains("calibration")
    );
    project.scenario(rest);
    project.expect("run s.yaml --verbose", 0, &["recovered-late"]);
    project.scenario(&format!("{rest}\nliveness: {{ within: 10s }}"));
    project.expect("run s.yaml", 1, &["liveness"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn chains_keep_to_the_keys_that_the_service_has() {
    for (options, notes) in [
        ("", &["limited to 1"][..]),
        ("workload_options: { register: { keys: 5 } }", &[]),
    ] {
        let project = Project::new(&format!("args: [one-key]\n{options}"), "");
        let keys = "format: 1\nname: s\nworkloads: all\nduration: 1s\nswarm: { chains: [soak] }";
        let calibration = if options.is_empty() { AUTO } else { "" };
        project.write("s.yaml", &format!("{keys}\n{calibration}\n"));
        let plan = project.expect("plan s.yaml", 0, notes);
        // A plan omits the default of 5.
        assert_eq!(plan.contains("keys:"), options.is_empty(), "{plan}");
        assert!(
            !plan.contains("write_once") && !plan.contains("rotate_after"),
            "{plan}"
        );
    }
}

#[test]
fn a_burst_ends_the_clients_pauses() {
    let project = Project::new("", "");
    let keys = "format: 1\nname: s\nworkloads: [register: { clients: 1, keys: 1, think: 2s..2s }]\nduration: 9s\n\
        faults:\n- { at: 2500ms, load: { spike: { times: TIMES, for: 300ms } } }\n\
        - { when: { event: after-reply }, within: 2500ms..2800ms, pause: { target: n1, for: 1ms } }\n";
    for (times, has_fired) in [("100", true), ("99", false)] {
        project.write("s.yaml", &keys.replace("TIMES", times));
        let report = project.expect(
            "sweep s.yaml --seed 0 --verbose",
            if has_fired { 0 } else { 4 },
            &[],
        );
        assert_eq!(
            report.contains("triggers that never fired"),
            !has_fired,
            "{report}"
        );
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn the_runs_report_a_bug_that_disturbs_the_probes() {
    let scenario =
        format!("{AUTO}\nduration: 1s\nfaults: [{{ at: 500ms, restart: {{ target: all }} }}]");
    let project = Project::new("args: [exits-again]", &scenario);
    project.expect(
        "sweep s.yaml --count 1",
        1,
        &[
            "`restart` is the startup time",
            "has no effect",
            "a probe run breaks the service",
        ],
    );
    assert!(project.saved("scenario.yaml").contains("# calibration:"));
    Project::new("args: [hangs]", &scenario).expect("plan s.yaml", 0, &["all values are defaults"]);
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_the_built_in_cluster_has_a_leader_and_a_failover() {
    let dir = tempfile::tempdir().unwrap();
    let keys = "format: 1\nname: s\ncluster: { nodes: 3 }\nworkloads: [register: {}]\nduration: 1s";
    fs::write(dir.path().join("s.yaml"), format!("{keys}\n{AUTO}\n")).unwrap();
    let values = expect_exit(&squall(dir.path(), &["plan", "s.yaml", "--calibration"]), 0);
    assert!(
        values.contains("failover:") && values.contains("leader:") && !values.contains("calls_per"),
        "{values}"
    );
    assert!(!text(&squall(dir.path(), &["lint", "s.yaml"]).stderr).contains("probe"));
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_chains_find_windows_that_the_calibration_reveals() {
    for (mode, code) in [("correct", 0), ("crash-window", 1), ("recovery-window", 1)] {
        let project = Project::new(&format!("args: [{mode}]"), "");
        let load = "workloads: [register: { keys: 1, value_size: 0, mix: { read: 3, write: 1 } }]";
        let swarm = "duration: 3s\nswarm: { chains: [crash-at-call, crash-in-recovery] }";
        project.write(
            "s.yaml",
            &format!("format: 1\nname: s\n{load}\n{AUTO}\n{swarm}\n"),
        );
        let sweep = format!(
            "sweep s.yaml --verbose --max-fail 1 --count {}",
            6 + code * 60
        );
        project.expect(&sweep, code, &["acknowledged writes"]);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn crash_points_find_windows_in_service_and_in_recovery() {
    // With one key, a read must precede the next write to show a loss.
    for (mode, load, end) in [
        ("crash-window", "think: 10ms", "`"),
        (
            "recovery-window",
            "think: 1ms, mix: { read: 6, write: 1 }",
            "` in recovery",
        ),
    ] {
        let project = Project::new(&format!("args: [{mode}]"), CRASHES);
        let start = "format: 1\nname: s\nduration: 1500ms\ncrash_points: {}";
        project.write(
            "s.yaml",
            &format!("{start}\nworkloads: [register: {{ clients: 2, keys: 1, {load} }}]"),
        );
        project.expect("sweep s.yaml --jobs 1 --max-fail 2", 1, &[]);
        let plan = project.saved("plan.yaml");
        assert!(
            plan.contains(&format!("between truncate `value` and write `value{end}")),
            "{plan}"
        );
        let seed = squall_scenario::top_level_text(&plan, "seed").unwrap();
        assert_eq!(
            project.expect(&format!("plan s.yaml --seed {seed}"), 0, &[]),
            plan
        );
    }
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_shards_together_cover_all_crash_points() {
    let project = Project::new("unsupported_faults: [disk-torn-write]", CRASHES);
    project.expect(
        "sweep s.yaml --shard 1/2 --reports a --verbose",
        0,
        &[" of 3 states: between"],
    );
    project.expect(
        "sweep s.yaml --shard 2/2 --reports b --format markdown",
        0,
        &["3 states each"],
    );
    project.expect("sweep --resume --reports a", 0, &["3 states each"]);
    let json: Value =
        serde_json::from_str(&project.expect("merge a b --strict --json", 0, &[])).unwrap();
    let points = &json["scenarios"][0]["crash_points"];
    assert_eq!(points["covered"], points["total"]);
    assert_eq!(json["runs"], points["total"].as_u64().unwrap() * 3);
    project.expect("sweep s.yaml --count 1 --verbose", 0, &["covered 0 of"]);
    assert!(project.saved("report.html").contains("3 states each"));
    project.scenario("duration: 1s\ncrash_points: { states: 4 }");
    project.expect("lint s.yaml", 65, &["too few disk states"]);
}

#[test]
fn a_scenario_without_crash_points_does_not_pass() {
    let project = Project::new("", CRASHES);
    project.write(
        "store.c",
        include_str!("empty_runs/register.c")
            .replace("O_CREAT | O_EXCL", "0")
            .as_str(),
    );
    let mut cc = Command::new("cc");
    assert!(
        cc.args(["-o", "store", "store.c"])
            .current_dir(&project.0)
            .status()
            .unwrap()
            .success()
    );
    project.expect("sweep s.yaml", 4, &["no crash point was found"]);
}
