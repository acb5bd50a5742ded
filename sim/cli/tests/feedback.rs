//! Tests sweeps that choose their seeds, and the spikes that do not wait for responses.

use crate::support::{expect_exit, squall};
use serde_json::Value;
use std::{collections::BTreeMap, fs, path::Path};

const SEARCH: &str = "format: 1\nname: s\nsystem: primary-backup\ncluster: { nodes: 3 }\n\
    workloads: [tickets: { clients: 1, think: 200ms }]\nduration: 2s\nliveness: { within: 4s }\n\
    swarm: { chains: [race, clock], kinds: [clock-jump], feedback: true }\n\
    allow_untested: [faults]\n";

fn command(dir: &Path, line: &str, code: i32) -> String {
    expect_exit(&squall(dir, &Vec::from_iter(line.split(' '))), code)
}

/// Returns the digest for each seed of the latest sweep in `reports`.
fn digests(dir: &Path, reports: &str) -> BTreeMap<u64, String> {
    let mut all = BTreeMap::new();
    for file in fs::read_dir(dir.join(reports).join("latest"))
        .unwrap()
        .flatten()
    {
        if file.file_name().to_string_lossy().starts_with("records") {
            for line in fs::read_to_string(file.path()).unwrap().lines() {
                let record: Value = serde_json::from_str(line).unwrap();
                let [seed, digest] = ["seed", "digest"].map(|key| record[key].as_str().unwrap());
                assert!(
                    all.insert(seed.parse().unwrap(), digest.to_string())
                        .is_none()
                );
            }
        }
    }
    all
}

#[test]
fn chosen_seeds_reproduce_and_survive_shards_and_resuming() {
    let temporary = tempfile::tempdir().unwrap();
    let dir = temporary.path();
    fs::write(dir.join("s.yaml"), SEARCH).unwrap();
    let numbers = |reports| Vec::from_iter(digests(dir, reports).into_keys().map(|it| it / 1_000));

    command(dir, "sweep s.yaml --count 4 --shard 1/2 --reports a", 0);
    command(
        dir,
        "sweep s.yaml --count 4 --shard 2/2 --reports b --jobs 1 --budget 1ms",
        0,
    );
    assert_eq!((numbers("a"), numbers("b")), (vec![0, 2], vec![1]));
    command(dir, "sweep --resume --reports b --budget 1h", 0);
    assert_eq!(numbers("b"), [1, 3]);
    let partial = squall(dir, &["merge", "a", "--reports", "partial"]);
    let text = [partial.stdout, partial.stderr].concat();
    assert!(String::from_utf8_lossy(&text).contains("s 1000..2000, 3000..4000"));
    command(dir, "merge a b --reports all", 0);
    assert_eq!(numbers("all"), [0, 1, 2, 3]);

    let (seed, digest) = digests(dir, "all").pop_last().unwrap();
    command(
        dir,
        &format!("sweep s.yaml --seed {seed} --count 2 --reports given"),
        0,
    );
    let given = digests(dir, "given");
    assert_eq!(Vec::from_iter(given.keys().copied()), [seed, seed + 1]);
    assert_eq!(given[&seed], digest);
}

#[test]
fn resuming_does_not_change_the_chosen_seeds() {
    let temporary = tempfile::tempdir().unwrap();
    let dir = temporary.path();
    fs::write(dir.join("s.yaml"), SEARCH).unwrap();
    let sweep = "sweep s.yaml --count 5 --jobs 1 --reports";
    command(dir, &format!("{sweep} whole"), 0);
    command(dir, &format!("{sweep} parts --budget 1ms"), 0);
    assert!(digests(dir, "parts").len() < 3);
    command(dir, "sweep --resume --reports parts --budget 1h", 0);
    assert_eq!(digests(dir, "parts"), digests(dir, "whole"));
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_spike_with_a_timeout_keeps_sending_to_a_silent_node() {
    let temporary = tempfile::tempdir().unwrap();
    let unknown = |timeout: &str| {
        let text = format!(
            "format: 1\nname: s\ncluster: {{ nodes: 3, network: {{ latency: 1ms }} }}\nduration: 2500ms\n\
             workloads: [register: {{ clients: 3, keys: 20, think: 200ms, mix: {{ put: 1 }} }}]\nfaults:\n\
             - {{ at: 2s, partition: {{ isolate: leader, for: 200ms }} }}\n\
             - {{ at: 2s, load: {{ spike: {{ times: 100, {timeout}for: 100ms }} }} }}\n"
        );
        fs::write(temporary.path().join("s.yaml"), text).unwrap();
        command(temporary.path(), "sweep s.yaml --count 1", 0);
        let record = fs::read_to_string(temporary.path().join("reports/latest/records.jsonl"));
        let record: Value = serde_json::from_str(&record.unwrap()).unwrap();
        record["ops"]["info"].as_u64().unwrap()
    };
    let (usual, short) = (unknown(""), unknown("timeout: 5ms, "));
    assert!(usual <= 6 && short >= 25, "{usual} and {short}");
}
