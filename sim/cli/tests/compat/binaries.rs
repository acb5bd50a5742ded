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
