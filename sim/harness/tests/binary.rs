//! Tests harnesses whose service is the C program `programs/store.c`. The tests need `cc`.

#[path = "programs/store_client.rs"]
mod client;

use crate::ledger::{example, output_text};
use squall_harness::{
    Binary, BinaryService, Fault, Harness, Scenario, ScenarioBuilder, Target, Trigger, Workload,
    kv::{Op, Reply},
};
use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

const SECOND: Duration = Duration::from_secs(1);

/// Returns the directory of one test, in which the server has been built as `store`.
fn installed(test: &str) -> PathBuf {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR"))
        .join("binary-service")
        .join(test);
    let source = include_str!("programs/store.c");
    // Each run executes the test function again.
    if fs::read_to_string(dir.join("built.c")).ok().as_deref() != Some(source) {
        fs::create_dir_all(&dir).unwrap();
        fs::write(dir.join("store.c"), source).unwrap();
        let mut cc = Command::new("cc");
        cc.current_dir(&dir).args(["-o", "store", "store.c"]);
        assert!(cc.status().unwrap().success());
        fs::rename(dir.join("store.c"), dir.join("built.c")).unwrap();
    }
    dir
}

fn harness(service: impl Into<BinaryService>) -> Harness<Op, Reply> {
    Harness::kv("store").binary(service).client_fn(client::call)
}

fn store(mode: &str) -> Binary {
    Binary::new(installed(mode).join("store"))
        .args(["{data_dir}/conf/store.conf"])
        .file("conf/store.conf", &format!("{{client_port}} {mode}"))
        .client_port(7000)
        .leader("^leading")
}

/// Writes a system file with these keys beside the server.
fn system_file(test: &str, keys: &str) -> BinaryService {
    let path = installed(test).join("system.yaml");
    let text = format!("format: 1\nname: store\nprotocol: custom\nbinary: ./store\n{keys}");
    fs::write(&path, text).unwrap();
    Binary::system_file(path)
}

fn short(nodes: u32) -> ScenarioBuilder {
    let workload = Workload::new("get-put").clients(2).think(SECOND / 20);
    Scenario::builder("short")
        .nodes(nodes)
        .duration(SECOND * 2)
        .workload(workload)
}

fn power_loss() -> ScenarioBuilder {
    short(1).fault(
        Trigger::At(SECOND),
        Fault::power_loss(Target::Leader, SECOND / 5),
    )
}

#[test]
fn a_store_that_syncs_survives_power_loss() {
    let scenario = power_loss().at_most(2, "node-ready", ..);
    harness(store("durable")).test(scenario.build().seeds(2));
}

#[test]
fn a_store_that_never_syncs_loses_writes() {
    harness(store("lazy")).test(power_loss().expect_violation("linearizable", 5).build());
}

/// Both nodes hold their own data, so the history is valid only if clients avoid the spare one.
#[test]
fn clients_and_faults_follow_roles() {
    let keys = "args: [conf]
files: { conf: '{client_port} durable' }
nodes:
  spare: { count: 1, clients: false, ports: { client: 7001 }, events: { spare-up: leading } }
  main: { count: 1, ports: { client: 7002 } }
";
    let kill = |role: &str| Fault::kill(Target::Role(role.into()), SECOND / 5);
    let scenario = short(2).fault(Trigger::At(SECOND), kill("main"));
    let scenario = scenario.at_most(1, "spare-up", ..);
    harness(system_file("roles", keys)).test(scenario.clone().build().seeds(1));

    let scenario = scenario.fault(Trigger::At(SECOND), kill("spare"));
    harness(system_file("roles", keys)).test(scenario.expect_violation("never", 1).build());
}

/// Asserts how many of three spare nodes restart after `faults`, which are scenario keys. The
/// system also has `main` other nodes, and its leader is the spare node that started last.
fn assert_spares_restart(test: &str, main: u32, faults: &str, restarts: u32) {
    let keys = format!(
        "args: [conf]
files: {{ conf: '{{client_port}} durable' }}
nodes:
  main: {{ count: {main} }}
  spare: {{ count: 3, clients: false, events: {{ spare-up: leading }}, roles: {{ leader: leading }} }}
"
    );
    let scenario = |at_most: u32| {
        format!(
            "format: 1
name: {test}
duration: 2s
workloads: [get-put: {{ clients: 1, think: 200ms }}]
{faults}
never: [{{ event: spare-up, after: 400ms, at_most: {at_most} }}]
checkers: [never]
"
        )
    };
    harness(system_file(test, &keys)).test(Scenario::yaml(scenario(restarts)).seeds(2));
    let too_few = scenario(restarts - 1) + "expect: { violation: never, within_seeds: 1 }\n";
    harness(system_file(test, &keys)).test(Scenario::yaml(too_few));
}

/// A quorum of the whole cluster would need only one of the three spare nodes.
#[test]
fn healing_a_quorum_restarts_a_majority_of_each_role() {
    let faults = "faults: [{ at: 1s, kill: { target: { role: spare } } }]
liveness: { heal: quorum, within: 5s }";
    assert_spares_restart("quorum", 2, faults, 2);
}

/// A majority of the whole cluster would survive three wipes, but a majority of each role only one.
#[test]
fn a_plan_damages_only_a_minority_of_each_role() {
    let faults = "faults:
  - { at: 500ms, wipe: { target: n5, restart_after: 100ms } }
  - { at: 1s, wipe: { target: n6, restart_after: 100ms } }
allow_untested: [wipe/2]";
    assert_spares_restart("planned", 4, faults, 1);
}

/// The planner cannot resolve `followers`, so the limit must be applied during the run.
#[test]
fn a_run_damages_only_a_minority_of_each_role() {
    let faults = "faults: [{ at: 1s, wipe: { target: followers, restart_after: 100ms } }]";
    assert_spares_restart("resolved", 4, faults, 1);
}

/// Runs the `store` example in the directory of `test`. Asserts that it exits with `code`, and
/// returns its output.
fn command_line(test: &str, args: &str, code: i32) -> String {
    let mut command = Command::new(example("store"));
    command.args(args.split(' ')).current_dir(installed(test));
    command
        .env("XDG_CACHE_HOME", env!("CARGO_TARGET_TMPDIR"))
        .env_remove("GITHUB_ACTIONS")
        .env_remove("GITHUB_STEP_SUMMARY");
    let output = command.output().unwrap();
    let text = output_text(&output);
    assert_eq!(output.status.code(), Some(code), "{args}: {text}");
    text
}

const ONE_NODE: &str = "format: 1
name: s
cluster: { nodes: 1 }
duration: 2s
workloads: [get-put: { clients: 2, think: 50ms }]
";

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_the_command_line_finds_replays_and_shrinks_a_lost_write() {
    system_file(
        "main",
        "args: [conf]\nfiles: { conf: '{client_port} lazy' }\n",
    );
    let fault =
        "faults: [{ at: 1s, kill: { target: n1, power_loss: true, restart_after: 200ms } }]\n";
    fs::write(
        installed("main").join("s.yaml"),
        format!("{ONE_NODE}{fault}"),
    )
    .unwrap();
    let found = command_line("main", "sweep s.yaml --seeds 0..2 --recheck 100%", 1);
    assert!(found.contains("linearizable"), "{found}");
    let run = command_line("main", "run s.yaml --recheck --verbose", 1);
    assert!(
        run.contains("a second run was identical") && !run.contains("last output"),
        "{run}"
    );
    let digest = run.lines().find(|line| line.starts_with("digest")).unwrap();
    assert!(command_line("main", "replay reports/latest/s/0 --verbose", 1).contains(digest));
    let shrunk = command_line("main", "shrink reports/latest/s/0 --budget 20k-units", 0);
    assert!(shrunk.contains("plan.min.yaml"), "{shrunk}");
}

#[test]
fn a_fault_that_the_plan_leaves_out_is_reported() {
    system_file(
        "spared",
        "args: [conf]\nfiles: { conf: '{client_port} durable' }\n",
    );
    let scenario = format!("{ONE_NODE}faults: [{{ at: 1s, wipe: {{ target: one }} }}]\n");
    for (key, is_reported) in [
        ("", true),
        ("allow_data_loss: true\ncheckers: [no-panic]\n", false),
    ] {
        fs::write(
            installed("spared").join("s.yaml"),
            format!("{scenario}{key}"),
        )
        .unwrap();
        for args in ["run s.yaml", "run s.yaml --seeds 0..2"] {
            let output = command_line("spared", args, if is_reported { 4 } else { 0 });
            let has_note = output.contains("seed 0 leaves out 1 of the faults");
            assert_eq!(has_note, is_reported, "{args}: {output}");
        }
    }
}

#[test]
fn a_service_that_does_not_recover_is_reported_with_its_last_output() {
    let script = "#!/bin/sh
test -e started || { touch started; exec \"$1\" conf; }
for step in 1 2 3 4; do echo \"recovery step $step\"; done
exec sleep 1000
";
    let path = installed("stall").join("system.yaml");
    let system = "format: 1\nname: store\nprotocol: custom\nbinary: sh
args: ['{system_dir}/start.sh', '{system_dir}/store']
files: { conf: '{client_port} durable' }
";
    fs::write(&path, system).unwrap();
    fs::write(path.with_file_name("start.sh"), script).unwrap();
    let rest = "faults: [{ at: 1s, kill: { target: n1, restart_after: 200ms } }]
liveness: { within: 2s }
";
    fs::write(path.with_file_name("s.yaml"), format!("{ONE_NODE}{rest}")).unwrap();
    let report = command_line("stall", "run s.yaml", 1);
    for part in [
        "not-served",
        "up, boot 2",
        "s| recovery step 2\n",
        "s| recovery step 4\n",
    ] {
        assert!(report.contains(part), "{part}: {report}");
    }
    assert!(
        !report.contains("s| recovery step 1") && !report.contains("last index"),
        "{report}"
    );
}

#[test]
fn an_exit_is_a_violation_unless_the_node_is_restarted() {
    let keys = "args: [conf]\nfiles: { conf: '{client_port} flaky' }\n";
    harness(system_file("exits", keys)).test(short(1).expect_violation("no-panic", 1).build());

    let restarted = || {
        harness(system_file(
            "restarts",
            &format!("{keys}restart: on-exit\n"),
        ))
    };
    restarted().test(short(1).build().seeds(1));
    let scenario = short(1).at_most(0, "node-restarted", ..SECOND * 2);
    restarted().test(scenario.expect_violation("never", 1).build());
}

#[test]
fn files_are_written_again_after_a_wipe() {
    let scenario = "format: 1
name: wipe
cluster: { nodes: 1 }
duration: 2s
workloads: [get-put: { clients: 1, think: 50ms }]
faults: [{ at: 1s, wipe: { target: n1, restart_after: 100ms } }]
allow_data_loss: true
checkers: [liveness, no-panic]
allow_untested: [error-level-skipped]
";
    harness(store("wiped")).test(Scenario::yaml(scenario).seeds(1));
}

#[test]
#[should_panic(expected = "`store.conf` is beside the system file")]
fn a_startup_error_names_a_path_that_the_program_cannot_see() {
    fs::write(installed("hidden").join("store.conf"), "2379 durable").unwrap();
    harness(system_file("hidden", "args: [store.conf]\n")).test(short(1).build());
}

#[test]
fn the_directory_of_the_system_file_is_readable() {
    fs::write(installed("visible").join("store.conf"), "2379 durable").unwrap();
    let service = system_file("visible", "args: ['{system_dir}/store.conf']\n");
    harness(service).test(short(1).build().seeds(1));
}

#[test]
#[should_panic(expected = "there is no placeholder `{prot}`")]
fn an_invalid_description_is_reported() {
    harness(Binary::new("server").args(["{prot}"])).test(short(1).build());
}
