//! Tests the diagnostics for invalid scenarios: all errors are reported at once, each with its
//! location and the accepted values.
//!
//! The corpus has a case for every grammar rule and every semantic check. To keep it complete, one
//! test extracts the messages from the parser's source and requires the corpus to produce each.

use Case::{BeyondSchema, InSchema, NotYaml};
use squall_run::service;
use squall_scenario::{
    Capabilities, NamedItem, Service, Vocabulary, parse,
    workloads::{Script, WorkloadKind},
};
use std::{collections::BTreeSet, fs, path::Path, sync::Arc};

/// A valid scenario that uses much of the language.
const VALID: &str = "\
format: 1
name: good
system: etcd
bugs: [stale-read]
cluster: { nodes: 3, heartbeat: 100ms, election_timeout: 300ms..600ms, network: { latency: 1ms, loss: 1% } }
workloads:
  - register: { clients: 2, mix: { get: 1 } }
  - kv: { clients: 2, large: 1/8 }
  - script: { clients: 2, ops: [ { at: 1s, put: { key: k, value: v } }, { client: 2, at: 2s, get: k } ] }
duration: 10s
faults:
  - id: cut-off
    at: 3s
    partition: { isolate: leader, for: 1s }
  - every: 2s..3s
    kill: { target: one, power_loss: true }
  - when: { event: leader-changed, count: 2 }
    pause: { target: subject, for: 1s }
swarm: { pick: 1..2, families: [network], kinds: [delay] }
liveness: { heal: all, within: 5s }
available: { max_gap: 3s, during: faults }
checkers: [raft, linearizable]
sometimes: [leader-changed]
expect: valid
";

fn vocabulary() -> Vocabulary {
    let etcd = service(&squall_etcd::Etcd);
    let two_bugs = |all: Vec<NamedItem>| {
        all.into_iter()
            .filter(|bug| ["stale-read", "forget-vote"].contains(&bug.name))
            .collect()
    };
    let etcd = Service {
        bugs: two_bugs(etcd.bugs.clone()),
        checkers: vec!["linearizable", "raft", "durable", "never"],
        ..etcd
    };
    let limited = Service {
        name: "primary-backup",
        gives: Capabilities::NOTHING,
        ..etcd.clone()
    };
    const SCRIPT: &[WorkloadKind] = &[WorkloadKind::of::<Script>()];
    let bare = Service {
        name: "bare",
        workloads: SCRIPT,
        bugs: vec![],
        failpoints: &[],
        ..limited.clone()
    };
    Vocabulary {
        services: [etcd, limited, bare].map(Arc::new).into(),
    }
}

/// An edit that makes [`VALID`] invalid by replacing the first string with the second. The variant
/// states what `.ci/schema` must find when it applies the JSON Schema to the result.
#[derive(Debug)]
enum Case {
    /// The schema rejects it.
    InSchema(&'static str, &'static str),
    /// The schema accepts it. Use this only for a rule that a schema cannot express, such as one
    /// that depends on other keys or on the value of a duration.
    BeyondSchema(&'static str, &'static str),
    /// It cannot be converted to JSON.
    NotYaml(&'static str, &'static str),
}

const CASES: &[Case] = &[
    // Steps, `until` and selected events.
    BeyondSchema(
        "expect: valid",
        "steps: [{ after: 1s, until: leader-elected }]\nexpect: valid",
    ),
    BeyondSchema(
        "sometimes: [leader-changed]",
        "sometimes: [{ event: leader-changed, on: { as: a } }]",
    ),
    InSchema("expect: valid", "steps: 3\nexpect: valid"),
    InSchema(
        "expect: valid",
        "steps: [expect: leader-elected, assert: leader-elected, forbid: leader-changed]\nexpect: valid",
    ),
    BeyondSchema(
        "expect: valid",
        "steps: [{ when: leader-elected, require: leader-changed }, never: { event: leader-changed, after: 1s }]\nexpect: valid",
    ),
    BeyondSchema(
        "expect: valid",
        "steps: [require: send-acknowledged, never: [shard-moved]]\nexpect: valid",
    ),
    InSchema(
        "expect: valid",
        "steps: [kill: { target: { owner: k } }, kill: { target: { leader_of: k } }, kill: { target: { leader_of: {} } }]\nexpect: valid",
    ),
    BeyondSchema(
        "expect: valid",
        "steps: [kill: { target: { leader_of: 1 } }, when: { event: log-purged, on: { followers_of: 2 } }]\nexpect: valid",
    ),
    BeyondSchema(
        "sometimes: [leader-changed]",
        "sometimes: [steps-completed]",
    ),
    BeyondSchema(
        "expect: valid",
        "steps: [when: steps-completed]\nexpect: valid",
    ),
    BeyondSchema("expect: valid", "steps: []\nexpect: valid"),
    BeyondSchema(
        "expect: valid",
        "steps: [after: 4s, after: 7s]\nexpect: valid",
    ),
    BeyondSchema(
        "duration: 10s\n",
        "duration: 1h\nsteps: [{ repeat: 30, steps: [after: 5m] }]\n",
    ),
    BeyondSchema("every: 2s..3s", "every: 2s\n    within: 3s..4s"),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "pause: { target: lock-owner, for: 1s }",
    ),
    BeyondSchema(
        "expect: valid",
        "steps: [{ steps: [after: 1s], after: 1s }]\nexpect: valid",
    ),
    InSchema(
        "expect: valid",
        "steps: [{ at: 1s, between: 1s..2s, within: 1s..2s, every: 1s, repeat: 2 }]\nexpect: valid",
    ),
    InSchema(
        "expect: valid",
        "steps: [wait: 1s, await: leader-elected, sleep: 1s, heal: all]\nexpect: valid",
    ),
    BeyondSchema(
        "expect: valid",
        "steps: [timeout: 1s, { when: leader-elected, timeout: 0s }, id: a]\nexpect: valid",
    ),
    BeyondSchema(
        "expect: valid",
        "steps: [{ when: { event: leader-elected, after: 1s }, after: 1s }, { after: 1s, as: a }]\nexpect: valid",
    ),
    BeyondSchema(
        "expect: valid",
        "steps: [{ after: 1s, id: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa }]\nexpect: valid",
    ),
    BeyondSchema(
        "expect: valid",
        "steps: [{ repeat: 200, steps: [{ repeat: 200, steps: [after: 1s] }] }]\nexpect: valid",
    ),
    BeyondSchema(
        "expect: valid",
        "steps: [{ id: cut-off, after: 1s }, kill: { target: subject }, end: cut-of]\nexpect: valid",
    ),
    BeyondSchema(
        "expect: valid",
        "steps: [{ id: a, compact: {} }, end: a, when: member-added]\nexpect: valid",
    ),
    BeyondSchema(
        "expect: valid",
        "steps: [{ compact: {}, until: leader-elected }]\nexpect: valid",
    ),
    BeyondSchema(
        "expect: valid",
        "steps: [{ preempt: { target: n1 }, until: leader-elected }]\nexpect: valid",
    ),
    BeyondSchema(
        "expect: valid",
        "steps: [when: { event: outcome-unknown, on: n1 }]\nexpect: valid",
    ),
    BeyondSchema(
        "expect: valid",
        "steps: [send: { count: 2 }]\nexpect: valid",
    ),
    InSchema(
        "expect: valid",
        "steps: [send: {}]\nphases: [duration: 1s]\nexpect: valid",
    ),
    InSchema(
        "expect: valid",
        "steps: [send: { op: delete }]\nexpect: valid",
    ),
    InSchema("expect: valid", "steps: [send: { to: n1 }]\nexpect: valid"),
    BeyondSchema(
        "duration: 10s\n",
        "duration: 10s\nsteps: [send: {}]\nclients: { sticky: each }\n",
    ),
    InSchema(
        "swarm: { pick",
        "swarm: { aimed: { events: [after-sync] }, pick",
    ),
    InSchema(
        "swarm: { pick",
        "swarm: { aimed: { events: [event: leader-changed, event: a] }, pick",
    ),
    BeyondSchema(
        "sometimes: [leader-changed]",
        "sometimes: [{ event: sent, request: [AppendEntries, InstallSnapshot, TransferLeader, PreVote, Vote, Put, DeleteRange, Range, Txn, Compact] }]",
    ),
    // Chains.
    BeyondSchema("swarm: { pick", "swarm: { chains: [clock], pick"),
    BeyondSchema("swarm: { pick", "swarm: { feedback: true, pick"),
    BeyondSchema("swarm: { pick", "swarm: { chains: [deploy, random], pick"),
    // Clients.
    BeyondSchema("duration: 10s", "clients: { timeout: 0s }\nduration: 10s"),
    InSchema(
        "duration: 10s",
        "clients: { timeout: 3s, retries: -1 }\nduration: 10s",
    ),
    BeyondSchema("duration: 10s", "clients: { timeout: 3s }\nduration: 10s"),
    BeyondSchema("duration: 10s", "clients: { timeout: 1m }\nduration: 10s"),
    InSchema("duration: 10s", "clients: { sticky: n01 }\nduration: 10s"),
    InSchema("duration: 10s", "clients: { sticky: c1 }\nduration: 10s"),
    BeyondSchema("duration: 10s", "clients: { sticky: n5 }\nduration: 10s"),
    // The document.
    NotYaml("format: 1", "- 1\n- 2\n#"),
    NotYaml("format: 1", "format: [1"),
    InSchema("format: 1", "format: 1\ntest: [a]"),
    BeyondSchema("format: 1", "format: 1\ntest: a"),
    NotYaml("format: 1", "format: 1\n---\nformat: 1"),
    NotYaml("format: 1", "format: &a [*a]"),
    NotYaml("format: 1", "format: 1\n<<: 3"),
    InSchema("format: 1", "format: 1\ndefaults: &a {}"),
    BeyondSchema(
        "format: 1",
        "format: 1\n\
         x-a: &a [0,0,0,0,0,0,0,0,0,0]\n\
         x-b: &b [*a,*a,*a,*a,*a,*a,*a,*a,*a,*a]\n\
         x-c: &c [*b,*b,*b,*b,*b,*b,*b,*b,*b,*b]\n\
         x-d: &d [*c,*c,*c,*c,*c,*c,*c,*c,*c,*c]\n\
         x-e: [*d,*d,*d,*d,*d,*d,*d,*d,*d,*d]",
    ),
    // Typos for which the diagnostic explains the cause.
    InSchema("name: good", "name: \u{201c}good\u{201d}"),
    InSchema("name: good", "name: good\u{200b}"),
    InSchema("duration: 10s", "Duration: 10s"),
    NotYaml("duration: 10s", "duration:10s"),
    NotYaml("  - kv:", "\t- kv:"),
    InSchema("nodes: 3", "nodes:3"),
    BeyondSchema("nodes: 3", "nodes: 3, snapshot_every: 1.000"),
    InSchema("nodes: 3", "nodes: 3, snapshot_every: 1,000"),
    InSchema("kv: { clients: 2, large: 1/8 }", "kv:\n    keys: 2"),
    InSchema("register: { clients: 2", "register: { rate: 5"),
    InSchema("target: one, power_loss: true", "target: follower"),
    InSchema("target: one, power_loss: true", "target: client"),
    InSchema("target: one, power_loss: true", "target: node2"),
    InSchema("target: one, power_loss: true", "target: 2"),
    InSchema("target: one, power_loss: true", "target: 'n1, n2'"),
    // Forbidden events.
    BeyondSchema("checkers: [raft, linearizable]", "never: [leader-changed]"),
    InSchema("checkers: [raft, linearizable]", "never: [leader-change]"),
    BeyondSchema("checkers: [raft, linearizable]", "never: [member-added]"),
    BeyondSchema(
        "checkers: [raft, linearizable]",
        "never: [{ event: log-purged, within: 2s }]",
    ),
    BeyondSchema(
        "checkers: [raft, linearizable]",
        "never: [{ event: log-purged, after: 11s }]",
    ),
    InSchema(
        "checkers: [raft, linearizable]",
        "never: [{ event: log-purged, count: 1 }]",
    ),
    BeyondSchema(
        "checkers: [raft, linearizable]",
        "never: [{ event: log-purged, after: 1s, within: 2s..3s }]",
    ),
    BeyondSchema("expect: valid", "never: [log-purged]"),
    BeyondSchema("expect: valid", "expect: { violation: never }"),
    // Roles in the groups of a partition.
    BeyondSchema(
        "isolate: leader, for: 1s",
        "groups: [[leader, leader]], for: 1s",
    ),
    BeyondSchema(
        "isolate: leader, for: 1s",
        "groups: [[leader, c1]], for: 1s",
    ),
    BeyondSchema(
        "isolate: leader, for: 1s",
        "groups: [[subject, other]], for: 1s",
    ),
    InSchema(
        "isolate: leader, for: 1s",
        "groups: [[leader, { other: 0 }]], for: 1s",
    ),
    BeyondSchema(
        "isolate: leader, for: 1s",
        "groups: [[leader, other, other]], for: 1s",
    ),
    // Nodes that join.
    BeyondSchema(
        "  - id: cut-off",
        "  - { at: 2s, grow: {} }\n  - { at: 1s, restart: { target: n4 } }\n  - id: cut-off",
    ),
    BeyondSchema("expect: valid", "quorum_writes: { within: 0s }"),
    InSchema("pick: 1..2", "conditions: [lan]"),
    BeyondSchema("format: 1", "format: !!int 1"),
    NotYaml("name: good", "name: *a"),
    BeyondSchema("name: good", "name: good\nname: again"),
    NotYaml("name: good", "? [a, b]\n: c\nname: good"),
    // Terms from other tools, and fault kinds without their parent key.
    InSchema(
        "    kill: { target: one, power_loss: true }",
        "    crash: { target: one }",
    ),
    InSchema(
        "    kill: { target: one, power_loss: true }",
        "    isolate: leader",
    ),
    InSchema(
        "    kill: { target: one, power_loss: true }",
        "    slow: { target: one }",
    ),
    // Guesses.
    InSchema("power_loss: true", "as: victim"),
    InSchema(
        "kill: { target: one, power_loss: true }",
        "add_member: { learner: true }",
    ),
    InSchema(
        "kill: { target: one, power_loss: true }",
        "message: { repeat: { request: Put, for: 1s } }",
    ),
    BeyondSchema(
        "kill: { target: one, power_loss: true }",
        "message: { duplicate: { response: Put, for: 1s } }",
    ),
    InSchema(
        "kill: { target: one, power_loss: true }",
        "message: { corrupt: { request: Put, for: 1s } }",
    ),
    InSchema(
        "target: one, power",
        "target: [leader, one-follower], power",
    ),
    InSchema("mix: { get: 1 }", "reads: 70%"),
    // Events, targets and features that are impossible in this scenario or system.
    BeyondSchema("kill: { target: one, power_loss: true }", "promote: {}"),
    BeyondSchema(
        "sometimes: [leader-changed]",
        "sometimes: [leader-changed, lock-acquired]",
    ),
    BeyondSchema("sometimes: [leader-changed]", "sometimes: [watch-event]"),
    BeyondSchema(
        "swarm: { pick: 1..2, families: [network], kinds: [delay] }",
        "sometimes: [disk-damaged, failpoint-hit]",
    ),
    BeyondSchema(
        "partition: { isolate: leader, for: 1s }",
        "pause: { target: lease-holder, for: 1s }",
    ),
    BeyondSchema("system: etcd", "system: primary-backup"),
    InSchema("system: etcd", "system: bare"),
    InSchema(
        "system: etcd\nbugs: [stale-read]",
        "system: bare\nbugs: [no-such]",
    ),
    BeyondSchema(
        "system: etcd\n\
         bugs: [stale-read]\n\
         cluster: { nodes: 3, heartbeat: 100ms, election_timeout: 300ms..600ms, network: { \
         latency: 1ms, loss: 1% } }\n\
         workloads:\n  \
         - register: { clients: 2, mix: { get: 1 } }\n  \
         - kv: { clients: 2, large: 1/8 }\n  \
         - script: { clients: 2, ops: [ { at: 1s, put: { key: k, value: v } }, { client: 2, at: \
         2s, get: k } ] }\n\
         duration: 10s\n\
         faults:\n  \
         - id: cut-off\n    \
         at: 3s\n    \
         partition: { isolate: leader, for: 1s }",
        "system: primary-backup\n\
         bugs: [stale-read]\n\
         cluster: { nodes: 3, heartbeat: 100ms, election_timeout: 300ms..600ms, network: { \
         latency: 1ms, loss: 1% } }\n\
         workloads:\n  \
         - register: { clients: 2, mix: { get: 1 } }\n  \
         - kv: { clients: 2, large: 1/8 }\n  \
         - script: { clients: 2, ops: [ { at: 1s, put: { key: k, value: v } }, { client: 2, at: \
         2s, get: k } ] }\n\
         duration: 10s\n\
         faults:\n  \
         - id: cut-off\n    \
         at: 3s\n    \
         compact: {}",
    ),
    // The scenario must also be valid with its `sensitivity` change applied.
    BeyondSchema(
        "expect: valid",
        "bites: { with: { duration: 1s }, violation: raft }",
    ),
    BeyondSchema(
        "checkers: [raft, linearizable]",
        "checkers: [raft]\nbites: { with: { bugs: [stale-read] }, violation: linearizable }",
    ),
    // The other workloads and faults.
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "partition: { groups: [], for: 1s }",
    ),
    InSchema("register: { clients: 2, mix: { get: 1 } }", "txn: []"),
    InSchema("register: { clients: 2, mix: { get: 1 } }", "watch: []"),
    InSchema(
        "register: { clients: 2, mix: { get: 1 } }",
        "watch: { lasts: 1m, prefix: [a], progress: maybe }",
    ),
    InSchema("register: { clients: 2, mix: { get: 1 } }", "lease: []"),
    InSchema(
        "register: { clients: 2, mix: { get: 1 } }",
        "lease: { ttl: 0, think: soon }",
    ),
    BeyondSchema(
        "register: { clients: 2, mix: { get: 1 } }",
        "lease: { expires_within: 0s }",
    ),
    InSchema("register: { clients: 2, mix: { get: 1 } }", "lock: []"),
    InSchema(
        "register: { clients: 2, mix: { get: 1 } }",
        "lock: { names: 21, fenced: perhaps }",
    ),
    InSchema("register: { clients: 2, mix: { get: 1 } }", "election: []"),
    InSchema(
        "register: { clients: 2, mix: { get: 1 } }",
        "election: { tag: '{a}' }",
    ),
    InSchema(
        "register: { clients: 2, mix: { get: 1 } }",
        "membership: []",
    ),
    InSchema("register: { clients: 2, mix: { get: 1 } }", "hello: []"),
    InSchema("partition: { isolate: leader, for: 1s }", "grow: 3"),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "grow: { nodes: 9 }",
    ),
    InSchema("partition: { isolate: leader, for: 1s }", "shrink: {}"),
    BeyondSchema(
        "partition: { isolate: leader, for: 1s }",
        "replace: { target: clients }",
    ),
    InSchema("partition: { isolate: leader, for: 1s }", "defragment: 3"),
    InSchema("partition: { isolate: leader, for: 1s }", "flap: 3"),
    BeyondSchema(
        "partition: { isolate: leader, for: 1s }",
        "flap: { target: one, down: 1us, up: 1s, for: 1s }",
    ),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "disk: { slow: 3 }",
    ),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "disk: { slow: { target: one, latency: soon } }",
    ),
    InSchema("partition: { isolate: leader, for: 1s }", "clock: 3"),
    InSchema("partition: { isolate: leader, for: 1s }", "clock: {}"),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "clock: { jum: { target: one, by: 1s } }",
    ),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "clock: { jump: { target: one, by: 1s }, leap: { target: one, by: 1s } }",
    ),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "clock: { jump: 3 }",
    ),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "clock: { jump: { target: one, by: soon } }",
    ),
    BeyondSchema(
        "partition: { isolate: leader, for: 1s }",
        "clock: { jump: { target: c1, by: 6s..-6s } }",
    ),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "clock: { drift: { target: one, rate: fast, for: 1s } }",
    ),
    BeyondSchema(
        "partition: { isolate: leader, for: 1s }",
        "clock: { drift: { target: one, rate: -11%..1%, for: 1s } }",
    ),
    BeyondSchema(
        "partition: { isolate: leader, for: 1s }",
        "clock: { strobe: { target: one, by: 1s, period: 10us, for: 1s } }",
    ),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "clock: { leap: { target: one, by: -1s } }",
    ),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "clock: { reset: {} }",
    ),
    // The top level.
    InSchema("format: 1\n", ""),
    InSchema("format: 1", "format: 0"),
    InSchema("format: 1", "format: 2"),
    InSchema("name: good\n", ""),
    InSchema("name: good", "name: not good"),
    InSchema("name: good", "name: good\nabout: [a]"),
    InSchema("name: good", "name: good\nseed: ../../etc"),
    InSchema("name: good", "name: good\nworld_seed: -1"),
    BeyondSchema("name: good", "name: good\nregression: { attempts: 5 }"),
    InSchema(
        "name: good",
        "name: good\nworld_seed: 1\nregression: { attempts: 0 }",
    ),
    BeyondSchema(
        "name: good",
        "name: good\nworld_seed: 1\nregression: { attempts: 5, failed: 3, timings: 2 }",
    ),
    BeyondSchema(
        "name: good",
        "name: good\nworld_seed: 1\nregression: { attempts: 5, failed: 3, violation: raft, faults: [missing] }",
    ),
    BeyondSchema(
        "name: good",
        "name: good\nworld_seed: 1\nregression: { attempts: 5, timings: 2 }",
    ),
    BeyondSchema(
        "name: good",
        "name: good\nworld_seed: 1\nregression: { attempts: 5, variations: 2 }",
    ),
    InSchema("name: good", "name: good\nwhat_if: { names: [/wal] }"),
    InSchema("name: good", "name: good\ncalibration: automatic"),
    InSchema(
        "name: good",
        "name: good\ncalibration: { startup: 1s, latency: 1ms, restart: 1s, leader_line: ' ' }",
    ),
    BeyondSchema(
        "name: good",
        "name: good\ncalibration: { startup: 0s, latency: 1ms, restart: 1s, sites: [{ call: sync, path: a, cause: recovery, writes: 2, bytes: 9 }] }",
    ),
    InSchema(
        "name: good",
        "name: good\ncalibration: { startup: 1s, latency: 1ms, restart: 1s, sites: [{ call: read, path: '[', cause: luck }, 1] }",
    ),
    BeyondSchema("name: good", "name: good\ncrash_points: {}"),
    InSchema("name: good", "name: good\nnaem: x"),
    InSchema("name: good", "name: good\non: x"),
    BeyondSchema("name: good", "name: good\nallow_untested: [fautls]"),
    InSchema("system: etcd", "system: etdc"),
    InSchema("[stale-read]", "stale-read"),
    InSchema("[stale-read]", "[stale-reed]"),
    InSchema("[stale-read]", "[stale-read, stale-read]"),
    InSchema("duration: 10s\n", ""),
    InSchema("duration: 10s", "duration: 10"),
    InSchema("duration: 10s", "duration: { s: 10 }"),
    BeyondSchema("duration: 10s", "duration: 2h"),
    // The cluster.
    InSchema("cluster: {", "cluster: [1] #"),
    InSchema("nodes: 3", "nodes: 0"),
    BeyondSchema("nodes: 3", "nodes: 5..3"),
    InSchema("nodes: 3", "nodes: [3, 65]"),
    InSchema("nodes: 3", "nodes: 3, pre_vote: maybe"),
    InSchema("nodes: 3", "nodes: 3, shards: 0"),
    InSchema("nodes: 3", "nodes: 3, pre_vot: true"),
    InSchema("nodes: 3", "nodes: 3, snapshot_every: 0"),
    InSchema("nodes: 3", "nodes: 3, disk: { sync: fast }"),
    InSchema("nodes: 3", "nodes: 3, disk: 3ms"),
    InSchema("nodes: 3", "nodes: 3, disk: { sink: 3ms }"),
    InSchema("heartbeat: 100ms", "heartbeat: -1s"),
    BeyondSchema("300ms..600ms", "600ms..300ms"),
    BeyondSchema("300ms..600ms", "100ms"),
    BeyondSchema("latency: 1ms", "latency: 200ms"),
    BeyondSchema(
        "latency: 1ms, loss: 1% } }\nworkloads:\n  - register: { clients: 2,",
        "latency: 0 } }\nworkloads:\n  - register: { think: 0,",
    ),
    BeyondSchema("300ms..600ms", "50ms..600ms"),
    BeyondSchema("300ms..600ms", "300ms..300500us"),
    BeyondSchema(
        "heartbeat: 100ms, election_timeout: 300ms..600ms",
        "heartbeat: 800ms",
    ),
    BeyondSchema("heartbeat: 100ms", "heartbeat: 0s"),
    InSchema("latency: 1ms", "latency: { min: 1ms }"),
    InSchema("loss: 1%", "loss: 5"),
    BeyondSchema("loss: 1%", "loss: 95%"),
    BeyondSchema("loss: 1%", "loss: 3/2"),
    InSchema("network: {", "network: [] } #"),
    // Workloads.
    InSchema("workloads:\n", "workloads: []\nfaulds:\n"),
    InSchema(
        "  - register: { clients: 2, mix: { get: 1 } }",
        "  - registre: {}",
    ),
    InSchema(
        "  - register: { clients: 2, mix: { get: 1 } }",
        "  - register: {}\n    kv: {}",
    ),
    InSchema(
        "  - register: { clients: 2, mix: { get: 1 } }",
        "  - register: {}\n    clients: 3",
    ),
    InSchema(
        "  - register: { clients: 2, mix: { get: 1 } }",
        "  - register: 3",
    ),
    InSchema(
        "  - register: { clients: 2, mix: { get: 1 } }",
        "  - register",
    ),
    InSchema("register: { clients: 2", "register: { clients: 0"),
    BeyondSchema("register: { clients: 2", "register: { clients: 200"),
    InSchema("register: { clients: 2", "register: { keys: 0"),
    BeyondSchema("register: { clients: 2", "register: { think: 1s, rate: 5/s"),
    BeyondSchema("register: { clients: 2", "register: { rate: 0/s"),
    InSchema("register: { clients: 2", "register: { think: soon"),
    InSchema("register: { clients: 2", "register: { seed: x"),
    BeyondSchema("mix: { get: 1 }", "mix: { get: 0 }"),
    InSchema("mix: { get: 1 }", "mix: { got: 1 }"),
    InSchema("mix: { get: 1 }", "mix: [get]"),
    InSchema("mix: { get: 1 }", "mix: { get: 1001 }"),
    InSchema("kv: { clients: 2", "kv: { keys: 1001"),
    InSchema("kv: { clients: 2", "kv: [] #"),
    InSchema("large: 1/8", "large: often"),
    BeyondSchema("large: 1/8", "value_size: 2KiB..1KiB"),
    BeyondSchema("large: 1/8", "value_size: 0B...1KiB"),
    BeyondSchema("large: 1/8", "value_size: 0B..1GiB"),
    InSchema("large: 1/8", "requests: most"),
    BeyondSchema("script: { clients: 2", "script: { clients: 1"),
    InSchema("script: { clients: 2", "script: { clients: 0"),
    InSchema("script: {", "script: [] #"),
    InSchema("ops: [ {", "ops: [ 3, {"),
    InSchema(
        "ops: [ { at: 1s, put: { key: k, value: v } }, { client: 2, at: 2s, get: k } ]",
        "ops: 3",
    ),
    InSchema(
        "at: 1s, put: { key: k, value: v }",
        "put: { key: k, value: v }",
    ),
    InSchema("at: 1s, put: { key: k, value: v }", "at: 1, get: k"),
    InSchema("at: 1s, put: { key: k, value: v }", "at: 1s"),
    InSchema(
        "at: 1s, put: { key: k, value: v }",
        "at: 1s, once: { op: { get: k } }",
    ),
    InSchema(
        "at: 1s, put: { key: k, value: v }",
        "at: 1s, once: { op: { delete: k }, answers: 0 }",
    ),
    InSchema(
        "at: 1s, put: { key: k, value: v }",
        "at: 1s, once: { anew: true }",
    ),
    InSchema(
        "at: 1s, put: { key: k, value: v }",
        "at: 1s, get: k, put: { key: k, value: v }",
    ),
    InSchema(
        "at: 1s, put: { key: k, value: v }",
        "client: 0, at: 1s, get: k",
    ),
    InSchema("at: 1s, put: { key: k, value: v }", "at: 1s, get: ''"),
    BeyondSchema(
        "at: 1s, put: { key: k, value: v }",
        "at: 1s, delete-range: { from: b, to: a }",
    ),
    InSchema(
        "at: 1s, put: { key: k, value: v }",
        "at: 1s, delete-range: k",
    ),
    InSchema("at: 1s, put: { key: k, value: v }", "at: 1s, compact: 0"),
    BeyondSchema(
        "at: 1s, put: { key: k, value: v }",
        "at: 1s, reads: { of: [] }",
    ),
    InSchema(
        "at: 1s, put: { key: k, value: v }",
        "at: 1s, reads: { serializable: true }",
    ),
    InSchema("at: 1s, put: { key: k, value: v }", "at: 1s, reads: k"),
    InSchema(
        "at: 1s, put: { key: k, value: v }",
        "at: 1s, reads: { of: [k] }",
    ),
    BeyondSchema(
        "at: 1s, put: { key: k, value: v }",
        "at: 1s, reads: { of: [{ prefix: k }], put: { key: k, value: v }, serializable: true }",
    ),
    InSchema("at: 1s, put: { key: k, value: v }", "at: 1s, put: k"),
    InSchema(
        "at: 1s, put: { key: k, value: v }",
        "at: 1s, put: { value: v }",
    ),
    InSchema(
        "at: 1s, put: { key: k, value: v }",
        "at: 1s, put: { key: k }",
    ),
    InSchema(
        "at: 1s, put: { key: k, value: v }",
        "at: 1s, put: { key: k, value: [v] }",
    ),
    InSchema("at: 1s, put: { key: k, value: v }", "at: 1s, range: [k]"),
    InSchema("at: 1s, put: { key: k, value: v }", "at: 1s, past: k"),
    InSchema(
        "at: 1s, put: { key: k, value: v }",
        "at: 1s, past: { prefix: k }",
    ),
    InSchema(
        "at: 1s, put: { key: k, value: v }",
        "at: 1s, past: { revision: 2 }",
    ),
    InSchema(
        "at: 1s, put: { key: k, value: v }",
        "at: 1s, past: { prefix: k, revision: 0 }",
    ),
    InSchema("at: 1s, put: { key: k, value: v }", "at: 1s, cas: k"),
    InSchema(
        "at: 1s, put: { key: k, value: v }",
        "at: 1s, cas: { key: k, expect: [a], value: v }",
    ),
    InSchema("at: 1s, put: { key: k, value: v }", "at: 1s, txn: k"),
    InSchema(
        "at: 1s, put: { key: k, value: v }",
        "at: 1s, txn: { compare: k, then: k, else: [ k ] }",
    ),
    InSchema(
        "at: 1s, put: { key: k, value: v }",
        "at: 1s, txn: { compare: [ { holds: v }, 3 ], then: [ {}, { get: k, delete: k } ] }",
    ),
    BeyondSchema(
        "at: 1s, put: { key: k, value: v }",
        "at: 1s, txn: { compare: [] }",
    ),
    BeyondSchema(
        "at: 1s, put: { key: k, value: v }",
        "at: 1s, txn: { then: [ { put: { key: k, value: v } }, { delete: k } ] }",
    ),
    // Faults: timing.
    InSchema("  - id: cut-off", "  - 3\n  - id: cut-off"),
    InSchema("faults:\n", "faults: 3\nfoults:\n"),
    InSchema("id: cut-off", "id: cut off"),
    BeyondSchema("every: 2s..3s", "id: cut-off\n    every: 2s..3s"),
    InSchema("    at: 3s\n", ""),
    InSchema("    at: 3s\n", "    att: 3s\n"),
    InSchema("at: 3s", "at: 3s..4s"),
    InSchema("at: 3s", "at: -3s"),
    BeyondSchema("at: 3s", "at: 30s"),
    BeyondSchema("every: 2s..3s", "every: 60s"),
    BeyondSchema("every: 2s..3s", "between: 4s..11s"),
    BeyondSchema(
        "event: leader-changed, count: 2",
        "event: leader-changed, after: 1s..11s",
    ),
    BeyondSchema("every: 2s..3s", "every: 1us"),
    BeyondSchema(
        "event: leader-changed, count: 2",
        "event: leader-changed, after: 60s",
    ),
    BeyondSchema("at: 2s, get: k", "at: 1h, get: k"),
    BeyondSchema(
        "every: 2s..3s",
        "id: a123456789012345678901234567890123456789012345678901234567890\n    every: 2s..3s",
    ),
    BeyondSchema(
        "target: subject, for: 1s",
        "target: { clients: 50 }, for: 1s",
    ),
    BeyondSchema("isolate: leader, for: 1s", "isolate: all, for: 1s"),
    InSchema("at: 3s", "at: 3s\n    every: 2s"),
    BeyondSchema("at: 3s", "at: 3s\n    repeat: 2"),
    BeyondSchema("at: 3s", "between: 4s..3s"),
    BeyondSchema("every: 2s..3s", "every: 0s"),
    InSchema("every: 2s..3s", "every: 2s\n    repeat: 0"),
    InSchema("event: leader-changed, count: 2", "count: 2"),
    InSchema(
        "event: leader-changed, count: 2",
        "event: after-snyc, path: /wal, during: boot, on: c1",
    ),
    BeyondSchema(
        "event: leader-changed, count: 2",
        "event: leader-changed, path: wal",
    ),
    BeyondSchema(
        "event: leader-changed, count: 2",
        "event: after-sync, to: [n2]",
    ),
    BeyondSchema("event: leader-changed, count: 2", "event: after-rename"),
    InSchema(
        "event: leader-changed, count: 2",
        "event: after-sync, follows: wal",
    ),
    BeyondSchema(
        "event: leader-changed, count: 2",
        "event: after-sync, on: n7",
    ),
    InSchema("event: leader-changed, count: 2", "event: leader-change"),
    InSchema(
        "event: leader-changed, count: 2",
        "event: leader-changed, count: 0",
    ),
    InSchema(
        "event: leader-changed, count: 2",
        "event: leader-changed, after: later",
    ),
    BeyondSchema(
        "event: leader-changed, count: 2",
        "event: write-during-partition",
    ),
    BeyondSchema(
        "event: leader-changed, count: 2 }\n    pause: { target: subject, for: 1s }",
        "event: lock-acquired }\n    restart: { target: subject }",
    ),
    BeyondSchema("target: one, power_loss: true", "target: subject"),
    // Faults: targets.
    InSchema("target: one, power_loss: true", "target: leder"),
    BeyondSchema("target: one, power_loss: true", "target: n9"),
    InSchema("target: one, power_loss: true", "target: [n1, n1]"),
    InSchema("target: one, power_loss: true", "target: []"),
    InSchema("target: one, power_loss: true", "target: [n1, x1]"),
    InSchema("target: one, power_loss: true", "target: { fixed: 0 }"),
    BeyondSchema("target: one, power_loss: true", "target: { fixed: 9 }"),
    InSchema("target: one, power_loss: true", "target: { some: 2 }"),
    BeyondSchema(
        "kill: { target: one, power_loss: true",
        "restart: { target: c1",
    ),
    InSchema("target: one, power_loss: true", "power_loss: true"),
    InSchema(
        "target: one, power_loss: true",
        "target: one, power_loss: maybe",
    ),
    InSchema(
        "target: one, power_loss: true",
        "target: one, restart_after: x",
    ),
    BeyondSchema("target: subject, for: 1s", "target: c9, for: 1s"),
    InSchema("target: subject, for: 1s", "target: subject"),
    BeyondSchema("nodes: 3", "nodes: 1"),
    // Faults: each kind.
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "partiton: { isolate: leader, for: 1s }",
    ),
    InSchema("partition: { isolate: leader, for: 1s }", "partition: 1s"),
    InSchema("partition: { isolate: leader, for: 1s }", "kill: 1s"),
    InSchema("partition: { isolate: leader, for: 1s }", "pause: 1s"),
    InSchema("partition: { isolate: leader, for: 1s }", "restart: 1s"),
    InSchema("partition: { isolate: leader, for: 1s }", "restart: {}"),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "rolling-restart: 1s",
    ),
    InSchema("partition: { isolate: leader, for: 1s }", "crash-loop: 1s"),
    InSchema("partition: { isolate: leader, for: 1s }", "delay: 1s"),
    InSchema("partition: { isolate: leader, for: 1s }", "loss: 1s"),
    InSchema("partition: { isolate: leader, for: 1s }", "bandwidth: 1s"),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "reset-connections: 1s",
    ),
    InSchema("partition: { isolate: leader, for: 1s }", "refuse: 1s"),
    InSchema("partition: { isolate: leader, for: 1s }", "refuse: {}"),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "drain-connections: 1s",
    ),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "limit-streams: 1s",
    ),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "limit-streams: { target: leader, streams: 0, for: 1s }",
    ),
    InSchema("partition: { isolate: leader, for: 1s }", "cancel: 1s"),
    InSchema("partition: { isolate: leader, for: 1s }", "slow-reader: 1s"),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "transfer-leader: n1",
    ),
    InSchema("partition: { isolate: leader, for: 1s }", "compact: 3"),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "compact: { keep: all }",
    ),
    InSchema("event: leader-changed, count: 2", "sends: VoteResponse"),
    BeyondSchema(
        "partition: { isolate: leader, for: 1s }",
        "message: { drop: { from: n1, to: n1, for: 1s } }",
    ),
    BeyondSchema(
        "partition: { isolate: leader, for: 1s }",
        "message: { drop: { request: any, response: any, for: 1s } }",
    ),
    InSchema("partition: { isolate: leader, for: 1s }", "snapshot: n1"),
    InSchema("partition: { isolate: leader, for: 1s }", "snapshot: {}"),
    InSchema("isolate: leader, for: 1s", "isolate: leader"),
    BeyondSchema("isolate: leader, for: 1s", "for: 1s"),
    BeyondSchema("isolate: leader, for: 1s", "isolate: c1, for: 1s"),
    BeyondSchema(
        "isolate: leader, for: 1s",
        "isolate: leader, shape: halves, for: 1s",
    ),
    InSchema("isolate: leader, for: 1s", "shape: thirds, for: 1s"),
    BeyondSchema(
        "isolate: leader, for: 1s",
        "shape: majorities-ring, for: 1s",
    ),
    InSchema("isolate: leader, for: 1s", "groups: n1, for: 1s"),
    InSchema("isolate: leader, for: 1s", "groups: [n1], for: 1s"),
    BeyondSchema(
        "isolate: leader, for: 1s",
        "groups: [[n1], [n2], [n3]], direction: to, for: 1s",
    ),
    InSchema(
        "isolate: leader, for: 1s",
        "isolate: leader, direction: left, for: 1s",
    ),
    InSchema(
        "isolate: leader, for: 1s",
        "isolate: leader, links: some, for: 1s",
    ),
    InSchema("isolate: leader, for: 1s", "cut: leader, for: 1s"),
    InSchema("isolate: leader, for: 1s", "cut: [], for: 1s"),
    InSchema("isolate: leader, for: 1s", "cut: [leader], for: 1s"),
    InSchema("isolate: leader, for: 1s", "cut: [[leader]], for: 1s"),
    BeyondSchema(
        "isolate: leader, for: 1s",
        "cut: [[leader, n2]], links: all, for: 1s",
    ),
    BeyondSchema("isolate: leader, for: 1s", "cut: [[n1, n1]], for: 1s"),
    BeyondSchema(
        "isolate: leader, for: 1s",
        "cut: [[n1, n2], [clients, c1]], for: 1s",
    ),
    BeyondSchema(
        "partition: { isolate: leader, for: 1s }",
        "delay: { target: clients, links: all, by: 10ms, for: 1s }",
    ),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "delay: { target: all, for: 1s }",
    ),
    BeyondSchema(
        "partition: { isolate: leader, for: 1s }",
        "loss: { target: all, rate: 95%, for: 1s }",
    ),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "loss: { target: all, rate: x, for: 1s }",
    ),
    BeyondSchema(
        "partition: { isolate: leader, for: 1s }",
        "bandwidth: { target: all, limit: 64kB, for: 1s }",
    ),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "rolling-restart: { order: backwards }",
    ),
    BeyondSchema(
        "partition: { isolate: leader, for: 1s }",
        "rolling-restart: { order: [n1, n7] }",
    ),
    BeyondSchema(
        "partition: { isolate: leader, for: 1s }",
        "crash-loop: { target: one, up: 0s, for: 1s }",
    ),
    InSchema("partition: { isolate: leader, for: 1s }", "disk: 3"),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "disk: { slow: 3 }",
    ),
    BeyondSchema(
        "partition: { isolate: leader, for: 1s }",
        "disk: { full: { target: n1, leaves: 3Mb, for: 1s } }",
    ),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "disk: { io-error: { target: n1, fails: sync, for: 1s } }",
    ),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "disk: { io-error: { target: n1, fails: [], for: 1s } }",
    ),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "disk: { io-error: { target: n1, fails: [sink], for: 1s } }",
    ),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "disk: { io-error: { target: n1, fails: [sync, sync], for: 1s } }",
    ),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "disk: { io-error: { target: n1, errno: EIOO, for: 1s } }",
    ),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "disk: { misdirect: { target: n1, for: 1s } }",
    ),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "disk: { bitflip: 3 }",
    ),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "disk: { bitflip: { target: n1, bits: 0 } }",
    ),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "disk: { bitflip: { target: n1, files: 'a b' } }",
    ),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "disk: { truncate: { target: n1, bytes: 4s } }",
    ),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "disk: { lose-unsynced: {} }",
    ),
    InSchema("partition: { isolate: leader, for: 1s }", "wipe: n1"),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "corrupt: { target: all, for: 1s }",
    ),
    InSchema("partition: { isolate: leader, for: 1s }", "corrupt: 3"),
    InSchema("partition: { isolate: leader, for: 1s }", "reorder: 3"),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "reorder: { target: all, for: 1s }",
    ),
    BeyondSchema(
        "partition: { isolate: leader, for: 1s }",
        "duplicate: { target: c1, rate: 10%, for: 1s }",
    ),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "duplicate: { target: all, rate: 10%, links: all, for: 1s }",
    ),
    InSchema("partition: { isolate: leader, for: 1s }", "duplicate: 3"),
    InSchema("partition: { isolate: leader, for: 1s }", "load: 3"),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "load: { spike: 3 }",
    ),
    BeyondSchema(
        "partition: { isolate: leader, for: 1s }",
        "load: { spike: { times: 2, timeout: 0s, for: 1s } }",
    ),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "load: { spike: { times: 1, for: 1s } }",
    ),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "load: { idle: {} }",
    ),
    InSchema("partition: { isolate: leader, for: 1s }", "failpoint: 3"),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "failpoint: { target: n1, action: kill, for: 1s }",
    ),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "failpoint: { point: before-lunch, target: n1, action: kill, for: 1s }",
    ),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "failpoint: { point: before-vote, target: n1, action: explode, for: 1s }",
    ),
    BeyondSchema(
        "partition: { isolate: leader, for: 1s }",
        "failpoint: { point: before-vote, target: n1, action: pause, for: 1s }",
    ),
    BeyondSchema(
        "partition: { isolate: leader, for: 1s }",
        "failpoint: { point: before-vote, target: n1, action: kill, by: 1s, for: 1s }",
    ),
    BeyondSchema(
        "partition: { isolate: leader, for: 1s }",
        "failpoint: { point: before-vote, target: n1, action: kill, errno: EIO, for: 1s }",
    ),
    BeyondSchema(
        "partition: { isolate: leader, for: 1s }",
        "failpoint: { point: before-apply, target: n1, action: error, for: 1s }",
    ),
    BeyondSchema(
        "partition: { isolate: leader, for: 1s }",
        "failpoint: { point: before-vote, target: n1, action: delay, by: 1s, restart_after: 1s, \
         for: 1s }",
    ),
    BeyondSchema(
        "partition: { isolate: leader, for: 1s }",
        "kill: { target: { as: nobody } }",
    ),
    BeyondSchema(
        "    partition: { isolate: leader, for: 1s }",
        "    kill: { target: { as: late } }\n  \
         - at: 8s\n    \
         as: late\n    \
         kill: { target: leader }",
    ),
    InSchema(
        "partition: { isolate: leader, for: 1s }",
        "kill: { target: { as: [x] } }",
    ),
    BeyondSchema(
        "partition: { isolate: leader, for: 1s }",
        "restart: { target: lease-holder }",
    ),
    // Phases, zones, swarms, properties and expectations.
    InSchema("    at: 3s\n", "    at: 3s\n    as: a b\n"),
    BeyondSchema("    at: 3s\n", "    at: 3s\n    within: 1s..2s\n"),
    BeyondSchema("every: 2s..3s", "every: 2s\n    within: 3s"),
    BeyondSchema("every: 2s..3s", "every: 2s\n    within: 3s..20s"),
    InSchema(
        "duration: 10s\n",
        "duration: 10s\nphases: [ { duration: 10s } ]\n",
    ),
    InSchema("duration: 10s\n", "phases: 3\n"),
    BeyondSchema("duration: 10s\n", "phases: []\n"),
    InSchema("duration: 10s\n", "phases: [ 3 ]\n"),
    InSchema(
        "duration: 10s\n",
        "phases: [ { name: [a], duration: 10s } ]\n",
    ),
    InSchema("duration: 10s\n", "phases: [ { name: a } ]\n"),
    BeyondSchema(
        "duration: 10s\n",
        "phases: [ { duration: 0s }, { duration: 10s } ]\n",
    ),
    BeyondSchema(
        "duration: 10s\n",
        "phases: [ { duration: 40m }, { duration: 40m } ]\n",
    ),
    InSchema(
        "duration: 10s\n",
        "phases: [ { duration: 10s, load: heavy } ]\n",
    ),
    InSchema(
        "duration: 10s\n",
        "phases: [ { duration: 10s, load: { times: 1 } } ]\n",
    ),
    InSchema(
        "duration: 10s\n",
        "phases: [ { duration: 10s, faults: 3 } ]\n",
    ),
    BeyondSchema(
        "duration: 10s\n",
        "phases: [ { duration: 10s, faults: [ { at: 12s, kill: { target: one } } ] } ]\n",
    ),
    InSchema("loss: 1%", "zones: 3"),
    InSchema("loss: 1%", "zones: { between: 1ms }"),
    InSchema("loss: 1%", "zones: { groups: 3, between: 1ms }"),
    BeyondSchema("loss: 1%", "zones: { groups: [[n1], [n1]], between: 1ms }"),
    BeyondSchema("loss: 1%", "zones: { groups: [[n7]], between: 1ms }"),
    InSchema("loss: 1%", "zones: { groups: [[n1]] }"),
    InSchema("duration: 10s\n", "duration: 10s\nallow_data_loss: maybe\n"),
    InSchema("duration: 10s\n", "duration: 10s\ndropped: kill\n"),
    InSchema("duration: 10s\n", "duration: 10s\ndropped: [[kill]]\n"),
    InSchema("duration: 10s\n", "duration: 10s\nbites: stale-read\n"),
    InSchema(
        "duration: 10s\n",
        "duration: 10s\nbites: { violation: raft }\n",
    ),
    InSchema(
        "duration: 10s\n",
        "duration: 10s\nbites: { with: stale-read, violation: raft }\n",
    ),
    InSchema(
        "duration: 10s\n",
        "duration: 10s\nbites: { with: { bugs: [stale-read] }, violation: rafft }\n",
    ),
    InSchema("pick: 1..2", "also: [http2], extra_families: [http2]"),
    BeyondSchema("pick: 1..2", "aimed: { every: 1ms }"),
    BeyondSchema("pick: 1..2", "aimed: { length: 2..6 }"),
    BeyondSchema("pick: 1..2", "aimed: { events: [watch-event] }"),
    BeyondSchema("pick: 1..2", "short_runs: { duration: 0s..1s }"),
    BeyondSchema("pick: 1..2", "short_runs: { duration: 11s }"),
    BeyondSchema("pick: 1..2", "short_runs: { duration: 2s..4s }"),
    BeyondSchema("pick: 1..2", "aimed: { failpoints: [before-vote] }"),
    BeyondSchema("pick: 1..2", "vary: [sticky]"),
    BeyondSchema("pick: 1..2", "fault_free: 100%"),
    BeyondSchema(
        "pick: 1..2",
        "short_runs: { share: 100%, duration: 5s }, conditions: [wan]",
    ),
    InSchema("pick: 1..2", "vary: size"),
    InSchema("pick: 1..2", "vary: [seize]"),
    InSchema("swarm: {", "swarm: [] #"),
    InSchema("pick: 1..2", "pick: 0"),
    InSchema("families: [network]", "families: network"),
    InSchema("families: [network]", "families: [netwrk]"),
    BeyondSchema("families: [network]", "families: [admin]"),
    InSchema("kinds: [delay]", "kinds: delay"),
    InSchema("kinds: [delay]", "kinds: [delays]"),
    InSchema("liveness: {", "liveness: [] #"),
    InSchema("heal: all", "heal: most"),
    InSchema("available: {", "available: [] #"),
    InSchema("max_gap: 3s, ", ""),
    InSchema("during: faults", "during: lunch"),
    BeyondSchema(
        "expect: valid",
        "quorum_writes: { within: 0s }\nexpect: valid",
    ),
    BeyondSchema(
        "expect: valid",
        "quorum_writes: { within: 5s }\nclients: { sticky: n1 }\nexpect: valid",
    ),
    BeyondSchema("expect: valid", "failover: 0s\nexpect: valid"),
    InSchema("expect: valid", "prompt: []\nexpect: valid"),
    InSchema("expect: valid", "prompt: { lasts: 5s }\nexpect: valid"),
    BeyondSchema("expect: valid", "prompt: { within: 0s }\nexpect: valid"),
    BeyondSchema("expect: valid", "prompt: { within: 3s }\nexpect: valid"),
    BeyondSchema(
        "expect: valid",
        "prompt: { within: 1s, lasts: 500ms }\nexpect: valid",
    ),
    BeyondSchema(
        "expect: valid",
        "prompt: { within: 1s, lasts: 2m }\nexpect: valid",
    ),
    InSchema("[raft, linearizable]", "raft"),
    BeyondSchema("[raft, linearizable]", "[]"),
    InSchema("[raft, linearizable]", "[rafft]"),
    InSchema("[leader-changed]\nexpect", "leader-changed\nexpect"),
    InSchema("sometimes: [leader-changed]", "sometimes: [leader-change]"),
    InSchema("expect: valid", "expect: fine"),
    InSchema("expect: valid", "expect: [valid]"),
    InSchema("expect: valid", "expect: {}"),
    InSchema("expect: valid", "expect: { violation: rafft }"),
    InSchema(
        "expect: valid",
        "expect: { violation: raft, within_seeds: 0 }",
    ),
    BeyondSchema("expect: valid", "expect: { violation: durable }"),
];

fn render_diagnostics(source: &str) -> String {
    match parse("x.yaml", source, &vocabulary()) {
        Ok(_) => "(no errors)\n".to_string(),
        Err(diagnostics) => diagnostics.to_string(),
    }
}

fn corpus() -> String {
    let (mut text, mut accepted) = (String::new(), Vec::new());
    for InSchema(from, to) | BeyondSchema(from, to) | NotYaml(from, to) in CASES {
        let source = VALID.replacen(from, to, 1);
        assert_ne!(
            source, VALID,
            "the valid scenario does not contain {from:?}"
        );
        let output = render_diagnostics(&source);
        accepted.extend((output == "(no errors)\n").then_some((from, to)));
        text.push_str(&format!("## {from:?} -> {to:?}\n{output}\n"));
    }
    assert!(
        accepted.is_empty(),
        "these edits were accepted: {accepted:#?}"
    );
    let unsupported_swarm = VALID
        .replacen(
            "system: etcd\nbugs: [stale-read]",
            "system: primary-backup",
            1,
        )
        .replacen(
            "families: [network], kinds: [delay]",
            "families: [disk], conditions: [slow-disks]",
            1,
        );
    text.push_str(&format!(
        "## a swarm with faults that the system does not support\n{}\n",
        render_diagnostics(&unsupported_swarm)
    ));
    for (load, keys) in [
        (
            "kv",
            "steps: [after: 1s]\nfaults: [{ at: 5s, kill: { target: n1 } }]",
        ),
        (
            "tickets",
            "system: primary-backup\nsteps: [when: vote-granted]",
        ),
    ] {
        let source = format!("format: 1\nname: x\nworkloads: [{load}: {{}}]\n{keys}\n");
        text.push_str(&format!("## {keys}\n{}\n", render_diagnostics(&source)));
    }
    text.push_str(&binary_corpus());
    text.push_str(&role_corpus());
    text.push_str(&deployment_corpus());
    text.push_str(&own_test_corpus());
    let for_binaries = render_diagnostics(
        "format: 1\nname: x\nduration: 5s\ncluster: { cpus: 2 }\nworkloads: all\n\
         faults: [{ at: 1s, disk: { io-error: { target: n1, partial: true, for: 1s } } }]\n",
    );
    text.push_str(&format!(
        "## keys that need a system file\n{for_binaries}\n"
    ));
    for keys in [
        "unseen: true",
        "after_responses: 2, warm_up: 1s",
        "after_responses: 0",
    ] {
        let restart = format!("restart: {{ target: one, {keys} }}");
        let source = VALID.replacen("kill: { target: one, power_loss: true }", &restart, 1);
        text.push_str(&format!("## {restart}\n{}\n", render_diagnostics(&source)));
    }
    let deep = format!("format: {}1{}", "[".repeat(60), "]".repeat(60));
    let long = format!("format: 1 # {}", "x".repeat(17 << 20));
    let text_of = |source: &str| {
        render_diagnostics(source)
            .lines()
            .take(2)
            .map(|l| format!("{l}\n"))
            .collect::<String>()
    };
    for (name, source) in [
        ("an empty file", ""),
        ("too deep", &deep),
        ("too long", &long),
        ("not closed", "a: ["),
    ] {
        text.push_str(&format!("## {name}\n{}\n", text_of(source)));
    }
    text
}

/// Returns the diagnostics of scenarios that a system file does not support.
fn binary_corpus() -> String {
    let mut binary = squall_scenario::BinarySystem::new("server", "etcd");
    binary.settings = vec!["election_timeout"];
    binary.min_election_heartbeats = 5;
    binary.unsupported_workloads = vec![("hello", "it has no greetings")];
    let binary = std::sync::Arc::new(binary);
    let cases = [
        "election_timeout: 400ms, pre_vote: false",
        "election_timeout: 1s..3s, eager_elections: false, shards: 2",
    ];
    let render = |cluster: &str| {
        let source = format!(
            "format: 1\nname: x\nduration: 5s\ncluster: {{ {cluster} }}\nworkloads: [hello: {{}}]\n\
             faults: [{{ at: 1s, rolling-restart: {{ upgrade: true }} }}]\n"
        );
        let parsed =
            squall_scenario::testing::parse_for_binaries("x.yaml", &source, &vocabulary(), &binary);
        format!(
            "## a system file, with {cluster}\n{}\n",
            parsed.unwrap_err()
        )
    };
    cases.map(render).concat()
}

/// Returns the diagnostics of addresses, DNS faults and membership changes that a system rules out.
fn deployment_corpus() -> String {
    use squall_scenario::{BinarySystem, CommandPhase, CommandSpec, Placement};
    let plain = BinarySystem::new("server", "primary-backup");
    let mut fixed = plain.clone();
    fixed.fixed_addresses = Some("its files have addresses");
    let mut changing = plain.clone();
    let name = "remove".to_string();
    changing.commands = vec![CommandSpec::new(
        CommandPhase::RemoveMember,
        name,
        Placement::One,
    )];
    let fault = |fault: &str| format!("faults: [{{ at: 1s, {fault} }}]");
    let cases = [
        (None, fault("restart: { target: one, address: new }")),
        (None, fault("dns: { fail: { target: one, for: 1s } }")),
        (None, "swarm: { addresses: [new] }".to_string()),
        (
            Some(&fixed),
            fault("restart: { target: one, address: reused }"),
        ),
        (Some(&plain), fault("kill: { target: one, address: old }")),
        (Some(&plain), fault("kill: { target: c1, address: new }")),
        (
            Some(&plain),
            fault("stop: { target: one, process: any, address: new }"),
        ),
        (
            Some(&plain),
            fault("restart: { target: one, unseen: true, address: new }"),
        ),
        (
            Some(&plain),
            fault("dns: { slow: { target: one, by: 0s, for: 1s } }"),
        ),
        (
            Some(&plain),
            fault("dns: { fail: { target: one, error: lost, for: 1s } }"),
        ),
        (Some(&plain), fault("dns: { stale: 3 }")),
        (Some(&plain), fault("grow: {}")),
        (
            Some(&plain),
            "swarm: { kinds: [pause], addresses: [new] }".to_string(),
        ),
        (Some(&changing), fault("grow: { learner: true }")),
        (
            Some(&changing),
            "sometimes: [member-added, membership-proposed]".to_string(),
        ),
    ];
    let render = |(binary, keys): (Option<&BinarySystem>, String)| {
        let source = format!(
            "format: 1\nname: x\nsystem: primary-backup\nduration: 5s\n\
             workloads: [register: {{}}]\n{keys}\n"
        );
        let text = match binary.cloned().map(Arc::new) {
            None => render_diagnostics(&source),
            Some(binary) => squall_scenario::testing::parse_for_binaries(
                "x.yaml",
                &source,
                &vocabulary(),
                &binary,
            )
            .unwrap_err()
            .to_string(),
        };
        format!("## deployment, with {keys}\n{text}\n")
    };
    cases.map(render).concat()
}

/// Returns the diagnostics of scenarios for a system file without a protocol.
fn own_test_corpus() -> String {
    let mut binary = squall_scenario::BinarySystem::new("server", "etcd");
    binary.allows_no_workload = true;
    let binary = Arc::new(binary);
    let render = |keys: &str| {
        let source = format!("format: 1\nname: x\nduration: 5s\n{keys}\n");
        let parsed =
            squall_scenario::testing::parse_for_binaries("x.yaml", &source, &vocabulary(), &binary);
        format!("## no protocol, with {keys}\n{}\n", parsed.unwrap_err())
    };
    [
        "calibration: auto",
        "workloads: []\nwarm_up: { writes: 1 }",
        "workloads: [commands: { template: absent }]",
        "faults: [{ when: { event: reached, message: [] }, kill: { target: n1 } }]",
    ]
    .map(render)
    .concat()
}

/// Returns the diagnostics of scenarios that do not fit the roles or parameters of a system file.
fn role_corpus() -> String {
    let role = squall_scenario::NodeRole::new;
    let fixed = [role("store", Some(2), true), role("guard", Some(1), false)];
    let open = [role("store", None, true), role("guard", Some(2), false)];
    let kill = |target: &str| format!("faults: [{{ at: 1s, kill: {{ target: {target} }} }}]");
    let isolate = "faults: [{ at: 1s, partition: { isolate: { role: store }, for: 1s } }]";
    let single = "cluster: { nodes: 1 }\nswarm: { conditions: [idle] }";
    let cases = [
        (&fixed[..], "cluster: { nodes: 5 }".to_string()),
        (&open, "cluster: { nodes: 2..4 }".to_string()),
        (&fixed, "clients: { sticky: n3 }".to_string()),
        (&fixed, kill("{ role: gaurd }")),
        (&fixed, kill("{ role: [guard], nodes: most }")),
        (&fixed, kill("{ role: store, nodes: minority }")),
        (&open, kill("{ role: store, nodes: 4 }")),
        (&[], kill("{ role: store }")),
        (&fixed[..1], isolate.to_string()),
        (&[], single.to_string()),
        (&[], "params: { sync: never, snyc: on }".to_string()),
        (&[], "params: { sync: [on, off] }".to_string()),
        (&[], kill("n1, signal: quit")),
        (&[], kill("n1, process: any, power_loss: true")),
        (&[], kill("n1, process: [a]")),
        (&[], kill("n1, process: '('")),
        (&[], "setup: during-faults".to_string()),
        (&[], "faults: [{ at: 1s, action: { name: a } }]".to_string()),
        (&[], "faults: [{ at: 1s, preempt: 3 }]".to_string()),
        (
            &[],
            "faults: [{ at: 1s, preempt: { target: n1, for: 1s, at: [], stall: 0s, hold: [] } }]"
                .to_string(),
        ),
        (
            &[],
            "faults: [{ at: 1s, preempt: { target: n1, for: 1s, at: [lock], functions: [a] } }]"
                .to_string(),
        ),
        (&fixed, "node_roles: [guard, store, store]".to_string()),
        (&[], "node_roles: [store]".to_string()),
        (
            &[],
            "faults: [{ at: 1s, preempt: { target: n1, for: 1s, hold: [{ at: timer, late: true }] } }]"
                .to_string(),
        ),
    ];
    let render = |(roles, extra): (&[squall_scenario::NodeRole], String)| {
        let mut binary = squall_scenario::BinarySystem::new("server", "etcd");
        binary.roles = roles.to_vec();
        let sync = ("sync".to_string(), vec!["on".into(), "off".into()]);
        binary.is_match = |pattern, _| match pattern {
            "(" => Err("unclosed group".to_string()),
            _ => Ok(false),
        };
        binary.params = [sync].into_iter().collect();
        let source = format!("format: 1\nname: x\nduration: 5s\nworkloads: [kv: {{}}]\n{extra}\n");
        let binary = Arc::new(binary);
        let parsed =
            squall_scenario::testing::parse_for_binaries("x.yaml", &source, &vocabulary(), &binary);
        format!("## roles, with {extra}\n{}\n", parsed.unwrap_err())
    };
    cases.map(render).concat()
}

/// Writes each case to a file, so that `.ci/schema` can test the JSON Schema with an independent
/// validator. The first line is a comment with the case.
fn write_case_files() {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("invalid-scenarios");
    if dir.exists() {
        fs::remove_dir_all(&dir).unwrap();
    }
    fs::create_dir_all(&dir).unwrap();
    for (i, case) in CASES.iter().enumerate() {
        let (InSchema(from, to) | BeyondSchema(from, to) | NotYaml(from, to)) = case;
        let source = format!("# {case:?}\n{}", VALID.replacen(from, to, 1));
        fs::write(dir.join(format!("{i:03}.yaml")), source).unwrap();
    }
}

#[test]
fn corpus_matches_snapshot() {
    assert_eq!(render_diagnostics(VALID), "(no errors)\n");
    write_case_files();
    insta::assert_snapshot!(corpus());
}

#[test]
fn reports_all_errors_in_a_file_at_once() {
    let source = VALID
        .replacen("nodes: 3", "nodes: 3, pre_vot: true", 1)
        .replacen("duration: 10s", "duration: 10", 1)
        .replacen("event: leader-changed", "event: leader-change", 1)
        .replacen("heal: all", "heal: most", 1)
        .replacen("stale-read", "stale-reed", 1);
    let output = render_diagnostics(&source);
    for (location, expect) in [
        (
            "4:8",
            "each item of `bugs` must be a planted bug, found `stale-reed`",
        ),
        ("5:22", "`cluster` has no key `pre_vot`"),
        (
            "10:11",
            "`duration` must be a duration such as 250ms or 5s, found `10`",
        ),
        ("17:20", "`event` must be an event, found `leader-change`"),
        ("20:19", "`heal` must be a heal mode, found `most`"),
    ] {
        assert!(
            output.contains(expect) && output.contains(&format!("x.yaml:{location}\n")),
            "missing {location} {expect}:\n{output}"
        );
    }
    assert_eq!(output.matches("did you mean").count(), 3, "{output}");
}

/// Returns the string literals in `source` that may be part of a diagnostic.
fn literals(source: &str) -> Vec<String> {
    let code = source.split("#[cfg(test)]").next().unwrap_or(source);
    // Join the lines of string literals that are continued with a backslash.
    let code: String = code.split("\\\n").map(str::trim_start).collect();
    let mut found = Vec::new();
    // In `check.error("key", "message")` the message is not the first literal, so take them all.
    // `wrong` is an alias of `error`.
    for (at, call) in code
        .match_indices(".error(")
        .chain(code.match_indices(".wrong("))
    {
        let rest = &code[at + call.len()..];
        let mut depth = 1;
        let end = rest.find(|c| {
            depth += i32::from(c == '(') - i32::from(c == ')');
            depth == 0
        });
        found.extend(
            rest[..end.unwrap_or(rest.len())]
                .split('"')
                .skip(1)
                .step_by(2)
                .map(str::to_string),
        );
    }
    for call in [
        "Diagnostic::new(",
        "format!(",
        ".scalar(",
        ".word(",
        ".text(",
        ".fields(",
        ".list(",
        ".require(",
        ".need(",
        ".error(",
        ".wrong(",
        "known(",
        "names(",
        "list(",
    ] {
        for (at, _) in code.match_indices(call) {
            // Take the first literal of the call, if it is close by.
            let rest: String = code[at + call.len()..].chars().take(220).collect();
            let Some((before, literal)) = rest.split_once('"') else {
                continue;
            };
            if before.contains(';') || before.contains("fn ") {
                continue;
            }
            found.extend(literal.split('"').next().map(str::to_string));
        }
    }
    found
}

/// Returns the longest part of a format string that has no placeholder.
fn fixed_part(literal: &str) -> String {
    let mut parts = vec![String::new()];
    let mut depth = 0;
    for c in literal.chars() {
        match c {
            '{' => {
                depth += 1;
                parts.push(String::new());
            }
            '}' => depth -= 1,
            c if depth == 0 => parts.last_mut().unwrap().push(c),
            _ => {}
        }
    }
    parts
        .into_iter()
        .max_by_key(|p| p.len())
        .unwrap_or_default()
        .trim()
        .to_string()
}

#[test]
fn corpus_covers_every_diagnostic_message() {
    let corpus = corpus();
    let sim = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let mut missing = BTreeSet::new();
    let mut count = 0;
    let mut todo = vec![
        sim.join("scenario/src"),
        sim.join("packs/etcd/model/src/workloads"),
    ];
    while let Some(dir) = todo.pop() {
        for entry in fs::read_dir(dir).unwrap() {
            let path = entry.unwrap().path();
            let name = path.file_name().unwrap().to_string_lossy().into_owned();
            if path.is_dir() {
                // `requests` needs binaries. sim/cli/tests/requests.rs tests its messages.
                if !["requests", "shrink", "probe", "tests"].contains(&name.as_str()) {
                    todo.push(path);
                }
                continue;
            }
            // These files produce no diagnostics, except `typed.rs`. That one parses the operations
            // of custom services, and its own tests cover its messages.
            if [
                "states_argument.rs",
                "plan.rs",
                "planning.rs",
                "conditions.rs",
                "vary.rs",
                "testing.rs",
                "tests.rs",
                "patterns.rs",
                "spellings.rs",
                "schema.rs",
                "emit.rs",
                "effect.rs",
                "typed.rs",
                "probe.rs",
                "requests.rs",
                "draft.rs",
                "picked.rs",
                "settings.rs",
                "internal.rs",
                "crashes.rs",
                "disk_errors.rs",
                "lagging.rs",
                "timeline.rs",
                "assertions.rs",
                "untestable.rs",
            ]
            .contains(&name.as_str())
            {
                continue;
            }
            for literal in literals(&fs::read_to_string(&path).unwrap()) {
                let part = fixed_part(&literal);
                let is_message = part.len() >= 9 && part.contains(' ');
                if is_message {
                    count += 1;
                    if !corpus.contains(&part) {
                        missing.insert(format!("{name}: {part}"));
                    }
                }
            }
        }
    }
    // These describe keys and value types in the reference manual and are not diagnostics.
    missing.retain(|m| {
        !m.ends_with("a list, each") && !m.ends_with("weights of") && !m.ends_with("; formerly `")
    });
    missing.retain(|m| !m.ends_with("`any` or"));
    // These need a system with fewer features. sim/scenario/src/reachability.rs tests them.
    missing.retain(|m| !m.contains("this system does not support `"));
    // These need binaries, or a stored measurement. The tests of crash points cover the states.
    missing.retain(|m| !m.starts_with("crash_points.rs") && !m.starts_with("crash_states.rs"));
    // These need a system whose methods are known. sim/cli/tests/message_faults.rs tests them.
    missing.retain(|m| !m.contains("has no method") && !m.contains("methods are case-sensitive"));
    // These describe an event that no run records, and a value in the reference manual.
    missing.retain(|m| !m.starts_with("steps.rs") && !m.ends_with("a list, each a step"));
    // These label random streams.
    let labels = [": swarm param", ": varied param", ": rounds param"];
    missing.retain(|m| !labels.iter().any(|label| m.ends_with(label)));
    // This is the reason for a gap. sim/cli/tests/claims.rs tests it.
    missing.retain(|m| !m.contains("while clients wrote"));
    // This is a warning of commands. sim/cli/tests/container_life.rs tests it.
    missing.retain(|m| !m.contains("does not record the roles"));
    // This needs a very long file. sim/scenario/src/model/tests.rs tests it.
    missing.retain(|m| !m.contains("move the later ones"));
    // The YAML parser reports an incomplete document before the tree can.
    missing.retain(|m| !m.contains("a value is missing here"));
    assert!(
        count > 90,
        "found only {count} messages in the source: `literals` needs updating"
    );
    assert!(
        missing.is_empty(),
        "no case in the corpus produces these messages:\n{}",
        missing.into_iter().collect::<Vec<_>>().join("\n")
    );
}
