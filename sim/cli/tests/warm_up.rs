//! Tests of the work that runs share: the warm-up of a setup phase, and the cache of probe runs.

use crate::{
    clones::opens_and_output,
    support::{binary, expect_exit, files_below, root, text},
};
use std::{fs, os::unix::fs::PermissionsExt, path::PathBuf, process::Command};
use tempfile::TempDir;

const HTTP: &str =
    "protocol: http\nhttp: { register: { read: 'GET /kv/{key}', write: 'PUT /kv/{key}' } }";

/// Each start of this client opens the file `shared/counted`.
const PROGRAM: &str = "protocol: json-lines\n\
    client: { binary: ./start-client, mounts: { /shared: shared }, workloads: [register] }";

/// A project for a server that keeps its data in memory, and whose script reads the file `mode`.
struct Project(TempDir);

impl Project {
    fn new(clients: &str, scenario: &str) -> Project {
        let project = Project(tempfile::tempdir().unwrap());
        fs::create_dir_all(project.at("shared")).unwrap();
        for name in ["server", "client"] {
            let source = root().join(format!(
                "sim/packs/binary/src/clients/protocol/tests/{name}.c"
            ));
            let mut cc = Command::new("cc");
            cc.arg("-pthread").arg(source).arg("-o");
            assert!(cc.arg(project.at(name)).status().unwrap().success());
        }
        let start = "#!/bin/sh\nread mode </opt/service/bin/mode\nexec server $mode n1\n";
        project.write("start", start);
        project.write(
            "start-client",
            "#!/bin/sh\n: </shared/counted\nexec client plain\n",
        );
        project.write("mode", "plain\n");
        project.write("shared/counted", "");
        let system = "format: 1\nname: m\nbinary: ./start\nports: { client: 80 }\nsetup: []";
        project.write("system.yaml", &format!("{system}\n{clients}\n"));
        let head = "format: 1\nname: s\ncluster: { nodes: 1 }\nduration: 200ms";
        project.write("s.yaml", &format!("{head}\n{scenario}\n"));
        project
    }

    fn at(&self, name: &str) -> PathBuf {
        self.0.path().join("project").join(name)
    }

    fn write(&self, name: &str, contents: &str) {
        fs::write(self.at(name), contents).unwrap();
        fs::set_permissions(self.at(name), fs::Permissions::from_mode(0o755)).unwrap();
    }

    /// Returns the number of client programs that a command has started, and its output.
    #[track_caller]
    fn run(&self, line: &str, clones: &str, code: i32) -> (usize, String) {
        opens_and_output(&self.at(""), line, clones, code)
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn clones_start_no_client_and_have_the_digests_of_runs_from_scratch() {
    let scenario = "workloads: [register: { clients: 2, keys: 2, think: 30ms }]\n\
        clients: { timeout: 300ms }\nwarm_up: { clients: 3, writes: 3, workload: { register: {} } }";
    let project = Project::new(PROGRAM, scenario);
    let sweep = |clones: &str| {
        let line = format!("sweep s.yaml --count 2 --jobs 1 --recheck 0% --reports ../{clones}");
        let starts = project.run(&line, clones, 0).0;
        let files = files_below(&project.0.path().join(clones));
        let records = files.iter().find(|it| it.ends_with("records.jsonl"));
        let records = fs::read_to_string(records.unwrap()).unwrap();
        let digests = records.split("\"digest\":").skip(1);
        (
            starts,
            Vec::from_iter(digests.map(|it| it[..20].to_string())),
        )
    };
    // One program writes, three wait for clients, and one for the final reads.
    let ((few, cloned), (all, expected)) = (sweep("1"), sweep("0"));
    assert_eq!((few, all, expected.len()), (5, 10, 2));
    assert_eq!(cloned, expected);

    // The kill also ends the program for the final reads.
    let kill = "faults: [{ at: 50ms, kill: { target: c1, restart_after: 10ms } }]";
    let scenario = fs::read_to_string(project.at("s.yaml")).unwrap();
    project.write("s.yaml", &(scenario + kill));
    assert_eq!(project.run("run s.yaml", "0", 0).0, 7);
}

#[test]
#[ignore = "it shrinks twice; the slow stage `exhaustive` runs it"]
fn full_the_final_reads_find_the_loss_of_a_warm_up_and_shrinking_keeps_only_a_needed_one() {
    for (op, is_needed) in [("read", true), ("write", false)] {
        let scenario = format!(
            "workloads: [register: {{ clients: 1, keys: 9, think: 20ms, mix: {{ {op}: 1 }} }}]\n\
             faults: [{{ at: 150ms, restart: {{ target: n1 }} }}]\ncheckers: [durable]\n\
             warm_up: {{ writes: 2, workload: {{ register: {{ mix: {{ write: 1 }} }} }} }}"
        );
        let project = Project::new(HTTP, &scenario);
        project.write("plan.yaml", &project.run("plan s.yaml", "1", 0).1);
        project.run("shrink plan.yaml --jobs 1 --out small.yaml", "1", 0);
        let small = fs::read_to_string(project.at("small.yaml")).unwrap();
        assert_eq!(small.contains("warm_up"), is_needed, "{small}");
        assert!(project.run("run small.yaml", "1", 1).1.contains("lost"));
    }
}

#[test]
fn a_power_loss_undoes_the_unsynced_files_of_the_warm_up_but_not_of_the_boot() {
    let scenario = "workloads: [register: { clients: 1, keys: 1, mix: { read: 1 } }]\n\
        faults: [{ at: 50ms, disk: { lose-unsynced: { target: n1, restart_after: 10ms } } }]\n\
        checkers: [no-panic]\nwarm_up: { clients: 1, workload: { register: {} } }";
    let project = Project::new(PROGRAM, scenario);
    // The client programs take a second to start, so the second file belongs to the warm-up.
    let start =
        "#!/bin/sh\necho found: *\n: >boot\n(sleep 0.5; : >later) &\nexec server plain n1\n";
    project.write("start", start);
    let log = project.run("run s.yaml --format nodes", "0", 0).1;
    assert!(log.contains("found: boot\n"), "{log}");
}

#[test]
fn chains_alternate_between_a_fresh_setup_and_one_before_its_second_rotation() {
    let scenario = "workloads: [register: {}]\nswarm: { chains: [crash-at-call] }\n\
        calibration: { startup: 10ms, latency: 5ms, restart: 10ms, \
        sites: [{ call: rename, path: snapshot, writes: 100 }] }";
    let project = Project::new(HTTP, scenario);
    let plan = |seed| project.run(&format!("plan s.yaml --seed {seed}"), "1", 0).1;
    let single = Vec::from_iter((0..8).map(plan));
    assert!(single.iter().any(|plan| plan.contains("writes: 32")));
    let text = fs::read_to_string(project.at("s.yaml")).unwrap();
    project.write("s.yaml", &text.replace("nodes: 1", "nodes: 3"));
    let plans = Vec::from_iter((0..8).map(plan));
    assert!(plans.iter().all(|plan| plan.contains("warm_up:")));
    let warm = plans.iter().filter(|plan| plan.contains("writes: 188"));
    let fresh = plans.iter().filter(|plan| plan.contains("writes: 1\n"));
    let counts = [warm.count(), fresh.count()];
    assert!(
        !counts.contains(&0) && counts[0] + counts[1] == 8,
        "{plans:#?}"
    );
}

#[test]
fn probes_are_cached_until_a_file_that_they_read_changes() {
    let scenario = "workloads: [register: { clients: 1, think: 50ms }]\ncrash_points: {}";
    let project = Project::new(HTTP, scenario);
    let cache = project.0.path().join("cache");
    let plan = |setting: &str| {
        let mut command = crate::support::command(binary());
        std::os::unix::process::CommandExt::arg0(&mut command, "squall");
        command.args(["plan", "s.yaml", "--system", "system.yaml"]);
        command
            .env("SQUALL_CACHE", setting)
            .env("XDG_CACHE_HOME", &cache);
        let output = command.current_dir(project.at("")).output().unwrap();
        (
            expect_exit(&output, 0),
            text(&output.stderr).contains("of them cached"),
        )
    };
    let is_cached = || plan("1").1;
    // The directory cannot be created.
    fs::write(&cache, "").unwrap();
    let (expected, _) = plan("1");
    fs::remove_file(&cache).unwrap();
    assert_eq!([is_cached(), plan("0").1], [false, false]);
    assert_eq!(plan("1"), (expected, true));

    // Only the contents of this file show the change.
    let mode = project.at("mode");
    let modified = mode.metadata().unwrap().modified().unwrap();
    project.write("mode", "other\n");
    fs::File::open(mode)
        .unwrap()
        .set_modified(modified)
        .unwrap();
    assert_eq!([is_cached(), is_cached()], [false, true]);

    for file in files_below(&cache) {
        let damaged = fs::read_to_string(&file).unwrap().replace("Ok", "Err");
        fs::write(file, damaged).unwrap();
    }
    assert!(!is_cached());
}
