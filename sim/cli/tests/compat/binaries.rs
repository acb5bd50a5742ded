//! Tests that released system files, client programs and saved runs of binaries still work.

use super::{THIRD, compile_programs, documents, json, read, stdout, stored, unpack};

#[test]
fn released_system_files_accept_their_scenarios() {
    let dir = unpack(THIRD, "systems.tar.gz");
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
fn released_clients_runs_and_regressions_of_a_binary_detect_its_lost_write() {
    let dir = stored(THIRD);
    compile_programs(&dir);
    let fingerprint = "linearizable/no-order";
    for command in [
        "replay kept-run-binary --system store.yaml",
        "run restart.yaml --seed 1 --system store-http.yaml",
    ] {
        assert_eq!(
            json(&dir, command, 1)["fingerprint"],
            fingerprint,
            "{command}"
        );
    }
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
