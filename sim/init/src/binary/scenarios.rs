//! The scenarios of a project that has a system file.

const FILES: [(&str, &str); 4] = [
    (
        "scenarios/basic.yaml",
        include_str!("../../template/binary/scenarios/basic.yaml"),
    ),
    (
        "scenarios/faults.yaml",
        include_str!("../../template/binary/scenarios/faults.yaml"),
    ),
    (
        "scenarios/swarm.yaml",
        include_str!("../../template/binary/scenarios/swarm.yaml"),
    ),
    REQUESTS,
];

pub(super) const REQUESTS: (&str, &str) = (
    "scenarios/requests.yaml",
    include_str!("../../template/binary/scenarios/requests.yaml"),
);

/// Returns the names and templates of a project's scenarios. `squall run` takes the first, which is a
/// short one if the load is a whole test suite.
pub(super) fn files(has_test: bool) -> &'static [(&'static str, &'static str)] {
    if has_test { &FILES } else { &FILES[1..3] }
}

/// The network for an existing test, whose own time limits may assume that the service is on localhost.
const FAST_NETWORK: &str = "network: { latency: 100us..400us }";

/// The faults that make an existing test check durability.
const UNSEEN_RESTART: &str = "  \
    # The test is frozen during these restarts, so it notices only the writes that they lose. The\n  \
    # later ones let more responses pass, in case each connection begins with a login.\n  \
    - { at: 11s, restart: { target: all, power_loss: true, unseen: true, after_responses: 1 } }\n  \
    - { at: 11s, restart: { target: all, power_loss: true, unseen: true, after_responses: 1 } }\n  \
    - { at: 11s, restart: { target: all, power_loss: true, unseen: true, after_responses: 2 } }\n  \
    - { at: 11s, restart: { target: all, power_loss: true, unseen: true, after_responses: 3 } }\n  \
    - { at: 11s, restart: { target: all, power_loss: true, unseen: true, after_responses: 4 } }\n";

/// The alternative workload of a project with a client program.
pub(super) const TRANSACTIONS: &str = "  \
    # For a database, use transactions of several steps instead, and state its isolation level:\n  \
    # - list-append: { clients: 4, keys: 3, think: 20ms, max_steps: 4, isolation: serializable }\n";

/// The condition that a swarm for three nodes gets.
const MORE_NODES: &str = "  \
    # Some runs have five nodes, if the system file uses {peers} or {other_peers}.\n  \
    conditions: [more-nodes]\n";

/// Returns the text for a placeholder. `nodes` is `None` if roles determine their number.
pub(super) fn value(
    placeholder: &str,
    nodes: Option<u32>,
    is_cluster: bool,
    has_test: bool,
) -> Option<String> {
    let mut cluster = Vec::from_iter(nodes.map(|it| format!("nodes: {it}")));
    cluster.extend(has_test.then(|| FAST_NETWORK.to_string()));
    Some(match placeholder {
        // After a longer pause, a service that syncs once a second would sync each write at once.
        "WORKLOAD" if has_test => "commands: { clients: 1, think: 300ms }".to_string(),
        "WORKLOAD" => "register: { clients: 2, keys: 5, think: 100ms }".to_string(),
        // A test writes so little that a random part of it would often be all of it.
        "POWER_LOSS" if has_test => "disk: { lose-unsynced: { target: all } }".to_string(),
        "POWER_LOSS" => "kill: { target: all, power_loss: true }".to_string(),
        "ENDING" if has_test => "one more test".to_string(),
        "ENDING" => "a read of every key".to_string(),
        "CLUSTER" if !cluster.is_empty() => format!("cluster: {{ {} }}\n", cluster.join(", ")),
        "SIZES" if nodes == Some(3) => MORE_NODES.to_string(),
        // A partition during the unseen restarts would keep the test from getting responses.
        "EARLY_PARTITION" if is_cluster && has_test => {
            "  - { at: 4s, partition: { isolate: one, for: 2s } }\n".to_string()
        }
        "PARTITION" if is_cluster && !has_test => {
            "  - { at: 10500ms, partition: { isolate: one, for: 2s } }\n".to_string()
        }
        "KINDS" if is_cluster => {
            "partition, flap, reorder, bandwidth, message-hold, message-drop,\n          "
                .to_string()
        }
        "UNSEEN" if has_test => UNSEEN_RESTART.to_string(),
        "EARLY_PARTITION" | "PARTITION" | "SIZES" | "KINDS" | "UNSEEN" | "CLUSTER"
        | "TRANSACTIONS" => String::new(),
        _ => return None,
    })
}
