//! Runs the load on the built-in cluster, with all of its checkers.

use crate::load::{
    CLIENTS, Cost, DURATION, ELECTION_TIMEOUT_MS, HEARTBEAT_MS, KEYS, LATENCY_MS, SNAPSHOT_EVERY,
    SYNC, THINK,
};
use serde_json::{Value, json};
use std::{error::Error, fs, ops::RangeInclusive, path::Path, process::Command, time::Duration};

/// Returns the cost that `squall` reports for one run, which excludes the start of its process.
/// Fails unless the run is valid and every operation succeeded.
pub fn run(squall: &Path, nodes: u64, seed: u64) -> Result<Cost, Box<dyn Error>> {
    let directory = tempfile::tempdir()?;
    fs::write(directory.path().join("floor.yaml"), scenario(nodes))?;
    let output = Command::new(std::path::absolute(squall)?)
        .args(["run", "floor.yaml", "--json", "--seed", &seed.to_string()])
        .current_dir(directory.path())
        .output()
        .map_err(|error| format!("cannot start {}: {error}", squall.display()))?;
    let record: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
    let counts = &record["ops"];
    let is_clean = record["verdict"] == "valid" && counts["fail"] == 0 && counts["info"] == 0;
    match (record["cpu_s"].as_f64(), counts["ok"].as_u64()) {
        (Some(seconds), Some(operations)) if is_clean => Ok(Cost {
            cpu: Duration::from_secs_f64(seconds),
            operations,
        }),
        _ => Err(format!(
            "expected a valid run in which every operation succeeds, but {} printed:\n{}{}",
            squall.display(),
            String::from_utf8_lossy(&output.stdout),
            String::from_utf8_lossy(&output.stderr)
        )
        .into()),
    }
}

/// Returns the load as a scenario. JSON is valid YAML.
fn scenario(nodes: u64) -> String {
    let range = |millis: RangeInclusive<u64>| format!("{}ms..{}ms", millis.start(), millis.end());
    let millis = |duration: Duration| format!("{}ms", duration.as_millis());
    let scenario = json!({
        "format": 1,
        "name": "floor",
        "cluster": {
            "nodes": nodes,
            "heartbeat": format!("{HEARTBEAT_MS}ms"),
            "election_timeout": range(ELECTION_TIMEOUT_MS),
            "snapshot_every": SNAPSHOT_EVERY,
            "network": { "latency": range(LATENCY_MS) },
            "disk": { "sync": millis(SYNC) },
        },
        "workloads": [{
            "register": {
                "clients": CLIENTS,
                "keys": KEYS,
                "think": millis(THINK),
                "mix": { "get": 1, "put": 1 },
            },
        }],
        "duration": millis(DURATION),
    });
    format!("{scenario:#}")
}
