//! Tests that released system files, client programs and saved runs of binaries still work.

use super::{
    FIFTH, FOURTH, SEVENTH, SIXTH, THIRD, compile_programs, documents, json, read, stdout, stored,
    unpack,
};
use crate::support::{expect_exit, squall, text};

#[test]
#[ignore = "lints about twenty systems"]
fn released_system_files_accept_their_scenarios() {
    system_files_accept_their_scenarios(THIRD);
    system_files_accept_their_scenarios(FOURTH);
    let dir = unpack(FOURTH, "systems.tar.gz");
    for name in ["mongodb", "postgresql", "rabbitmq", "zookeeper"] {
        let lint = format!("lint systems/{name}/scenarios --system systems/{name}/system.yaml");
        stdout(&dir, &lint, 0);
    }
    let dir = unpack(FIFTH, "systems.tar.gz");
    stdout(
        &dir,
        "lint systems/nats --system systems/nats/system.yaml",
        0,
    );
    stdout(&dir, "lint systems/seaweedfs", 0);

    let dir = unpack(SIXTH, "systems.tar.gz");
    for (scenarios, system, count) in [
        ("scenarios plans", "systems/etcd", "2 files"),
        ("systems/nats/scenarios", "systems/nats/system", "1 file"),
        (
            "systems/postgresql/scenarios",
            "systems/postgresql/system",
            "4 files",
        ),
        ("systems/redis/scenarios", "systems/redis/system", "2 files"),
        ("systems/sqlkv/scenarios", "systems/sqlkv/system", "1 file"),
        ("starter/scenarios", "starter/system", "4 files"),
    ] {
        let linted = stdout(&dir, &format!("lint {scenarios} --system {system}.yaml"), 0);
        assert_eq!(linted, format!("{count}, 0 errors\n"));
    }
}

#[test]
#[ignore = "lints seven systems"]
fn system_files_of_0c36d01e_accept_their_scenarios() {
    let dir = unpack(SEVENTH, "systems.tar.gz");
    for [arguments, count] in [
        ["scenarios plans --system systems/etcd.yaml", "4 files"],
        ["scenarios --system systems/etcd-upgrade.yaml", "2 files"],
        [
            "systems/zookeeper/scenarios --system systems/zookeeper/system.yaml",
            "1 file",
        ],
        ["systems/benchmark/queue/system.yaml", "1 file"],
        ["systems/benchmark/raft/system.yaml", "1 file"],
        ["starter/scenarios --system starter/system.yaml", "2 files"],
        [
            "starter-cluster/scenarios --system starter-cluster/system.yaml",
            "2 files",
        ],
    ] {
        let linted = stdout(&dir, &format!("lint {arguments}"), 0);
        assert_eq!(linted, format!("{count}, 0 errors\n"), "{arguments}");
    }
}

#[test]
#[ignore = "compiles and sweeps a program"]
fn a_known_failure_with_a_witness_does_not_hide_another_value() {
    let dir = stored(FIFTH);
    compile_programs(&dir);
    let sweep = "sweep reads.yaml --count 1 --system values.yaml --no-regressions --recheck 0% \
        --cause-share 0% --known-failures known/values.yaml";
    stdout(&dir, sweep, 1);
    let violation = &documents(&read(&dir, "reports/latest/reads/0/new-violation.json"))[0];
    assert_eq!(violation["known_witnesses"], json!(["666666"]));
}

fn system_files_accept_their_scenarios(release: &str) {
    let dir = unpack(release, "systems.tar.gz");
    for (system, scenarios) in [
        ("systems/etcd", "scenarios/binaries/swarm.yaml"),
        ("systems/etcd-upgrade", "scenarios/binaries plans/binaries"),
        ("systems/squall-node", "scenarios/binaries/smoke.yaml"),
        ("systems/d-engine/system", "systems/d-engine/scenarios"),
        ("systems/nats/system", "systems/nats/scenarios"),
        ("systems/redis/system", "systems/redis/scenarios"),
        ("systems/sqlkv/system", "systems/sqlkv/scenarios"),
        ("starter/system", "starter/scenarios"),
    ] {
        stdout(&dir, &format!("lint {scenarios} --system {system}.yaml"), 0);
    }
}

#[test]
#[ignore = "compiles and sweeps the programs of three releases"]
fn released_clients_runs_and_regressions_of_a_binary_detect_its_lost_write() {
    lost_write_is_detected(THIRD);
    lost_write_is_detected(FOURTH);
    lost_write_is_detected(FIFTH);
}

#[test]
#[ignore = "compiles and replays the programs of two releases"]
fn a_saved_run_is_replayed_for_its_new_violation() {
    for dir in [FOURTH, FIFTH].map(stored) {
        compile_programs(&dir);
        let replay = "replay kept-run-new-violation --system values.yaml";
        let output = squall(dir.path(), &Vec::from_iter(replay.split(' ')));
        let report = expect_exit(&output, 1) + &text(&output.stderr);
        assert!(report.contains("returned 777777,"), "{report}");
        assert!(!report.contains("cannot read the saved"), "{report}");
    }
}

#[test]
#[ignore = "compiles and replays the programs of two releases"]
fn commands_and_assertions_keep_their_fingerprint() {
    for dir in [FOURTH, FIFTH].map(stored) {
        compile_programs(&dir);
        let recorded = &documents(&read(&dir, "kept-run-commands/verdict.json"))[0];
        let replayed = json(&dir, "replay kept-run-commands --system commands.yaml", 1);
        assert_eq!(replayed["fingerprint"], recorded["fingerprint"]);
    }
}

#[test]
fn a_portable_export_of_a_failed_test_replays() {
    for dir in [FOURTH, FIFTH].map(stored) {
        let recorded = &documents(&read(&dir, "kept-run-test/verdict.json"))[0];
        let replayed = json(&dir, "replay --run-programs portable.zip", 1);
        assert_eq!(replayed["fingerprint"], recorded["fingerprint"]);
    }
}

fn lost_write_is_detected(release: &str) {
    let dir = stored(release);
    compile_programs(&dir);
    let fingerprint = "linearizable/no-order";
    let replayed = json(&dir, "replay kept-run-binary --system store.yaml", 1);
    assert_eq!(replayed["fingerprint"], fingerprint);
    let sweep = json(
        &dir,
        "sweep regressions-binary --system store.yaml --jobs 1",
        1,
    );
    assert_eq!(sweep["fingerprints"][0]["fingerprint"], fingerprint);

    let checked = json(&dir, "check kept-run-binary/history.jsonl", 1);
    let recorded = &documents(&read(&dir, "kept-run-binary/verdict.json"))[0];
    let at = "/checkers/linearizable/at_ns";
    assert_eq!(checked.pointer(at).unwrap(), recorded.pointer(at).unwrap());
}

/// The released server lacks `SO_REUSEADDR`, so the connections that HTTP clients keep open would
/// prevent its restart, as on Linux.
#[test]
#[ignore = "compiles and runs a server twice"]
fn released_http_templates_detect_the_lost_write_once_the_server_reuses_its_address() {
    let dir = stored(THIRD);
    compile_programs(&dir);
    let unfixed = json(
        &dir,
        "run restart.yaml --seed 1 --system store-http.yaml",
        1,
    )
    .to_string();
    assert!(unfixed.contains("without SO_REUSEADDR"), "{unfixed}");
    let fix = "setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, 4); if (bind(";
    let source = read(&dir, "server.c").replace("if (bind(", fix);
    std::fs::write(dir.path().join("server.c"), source).unwrap();
    compile_programs(&dir);
    let run = json(
        &dir,
        "run restart.yaml --seed 1 --system store-http.yaml",
        1,
    );
    assert_eq!(run["fingerprint"], "linearizable/no-order");
}
