//! Tests of system files, and of the scenarios that they accept.

mod deployment;
mod roles;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod unseen;

use crate::{
    BinaryPack, Overrides, SystemFile,
    file::{Boot, Document, Topology},
};
use squall_run::{Pack, service};
use squall_scenario::{Cluster, Plan, Scenario, Vocabulary, language::arguments_of, plan};
use std::{fs, path::Path, sync::Arc};

const MINIMAL: &str = "format: 1\nname: minimal\nbinary: server\nprotocol: etcd\n";

fn repository_file(path: &str) -> String {
    fs::read_to_string(
        Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("../../..")
            .join(path),
    )
    .unwrap()
}

fn shipped(name: &str) -> String {
    repository_file(&format!("systems/{name}.yaml"))
}

fn pack(system: &str) -> BinaryPack {
    let file = SystemFile::parse("system.yaml".as_ref(), system).unwrap_or_else(|e| panic!("{e}"));
    BinaryPack::new(file, &Overrides::default())
}

fn parse(system: &str, scenario: &str) -> Result<Scenario, String> {
    let pack = pack(system);
    let services = vec![Arc::new(service(&pack))];
    let limits = pack.profile().binary.unwrap();
    squall_scenario::testing::parse_for_binaries(
        "x.yaml",
        scenario,
        &Vocabulary { services },
        &limits,
    )
    .map_err(|diagnostics| diagnostics.to_string())
}

fn scenario(extra: &str) -> String {
    let workloads = if extra.contains("workloads") {
        ""
    } else {
        "workloads: [kv: {}]\n"
    };
    format!("format: 1\nname: x\nduration: 5s\n{workloads}{extra}\n")
}

#[test]
fn errors_in_a_system_file_have_a_location() {
    for (extra, expected) in [
        ("args: ['--name={nme}']", "no placeholder `{nme}`"),
        ("args: ['--name={nme}']", "did you mean `name`?"),
        ("args: [{peers}]", "quote it if it starts with `{`"),
        ("args: [\"a\\0\"]", "NUL character"),
        ("env: { 'A=B': c }", "must not be empty or contain `=`"),
        (
            "peers: { each: '{data_dir}' }",
            "no placeholder `{data_dir}`",
        ),
        ("ready: '('", "invalid regular expression"),
        ("ready: 'a*'", "matches even an empty line"),
        (
            "roles: { leader: a, candidate: b, follower: c }",
            "needs a group named `term`",
        ),
        (
            "events: { leader-changed: a }",
            "Squall detects `leader-changed` itself",
        ),
        (
            "events: { node-ready: a }",
            "Squall detects `node-ready` itself",
        ),
        ("mounts: { etc: a }", "must be an absolute path"),
        ("mounts: { /etc/../data: a }", "must be an absolute path"),
        ("mounts: { /data/x: a }", "must be outside `/data`"),
        ("ports: { client: 70000 }", "`client` must be"),
        ("failover: 0s", "`failover` must be from 10ms to 600s"),
        ("unsupported_faults: [puase]", "did you mean `pause`"),
        (
            "events: { lock-acquired: a }",
            "Squall detects `lock-acquired` itself",
        ),
        ("cpus: 0", "`cpus` must be"),
        ("upgrade: { args: [] }", "needs the key `binary`"),
        ("min_election_heartbeats: 5", "has no effect here"),
        ("ports: { 9x: 1 }", "not a valid name for a port"),
        ("args: ['{admin_port}']", "no placeholder `{admin_port}`"),
        ("args: ['{role}']", "no placeholder `{role}`"),
        ("date: tomorrow", "not a valid date"),
        ("date: 2200-01-01", "from 1970 to 2199"),
        ("restart: sometimes", "a restart policy"),
        ("files: { /etc/a: b }", "must be relative to `/data`"),
        ("files: { ../a: b }", "must be relative to `/data`"),
        ("files: { a: '{\"x\": {ipp}}' }", "`{ipp}` in the file `a`"),
        ("files: { a/: b }", "`a/` is a directory"),
        ("files: { a: b, a/c: d }", "both a file and the directory"),
        ("files: { a: { from: absent } }", "cannot copy absent"),
        ("files: { a: { from: /dev/zero } }", "not a regular file"),
        ("nodes: { first: {} }", "reserved for the first node"),
        ("nodes: { a/b: {} }", "not a valid name for a role"),
        ("nodes: { a: {}, b: {} }", "only one role can omit `count`"),
        ("nodes: { a: { count: 64 }, b: {} }", "at most 64 nodes"),
        (
            "nodes: { a: { clients: false } }",
            "every role has `clients: false`",
        ),
        ("nodes: { a: { arg: [] } }", "a role has no key `arg`"),
        (
            "nodes: { main: { args: ['{mian.ip}'] } }",
            "did you mean `main.ip`?",
        ),
        (
            "nodes: { a: { count: 1 }, b: { ports: { client: 1 } } }",
            "the same ports",
        ),
        (
            "nodes: { a: { count: 1, ports: { x: 1 }, args: ['{peers}'], peers: { each: '{x_port}' } }, b: {} }",
            "which some of these nodes do not have",
        ),
        ("readiness: a", "has no key `readiness`"),
    ] {
        let source = format!("{MINIMAL}{extra}\n");
        let error = SystemFile::parse("s.yaml".as_ref(), &source)
            .unwrap_err()
            .to_string();
        assert!(
            error.contains(expected) && error.contains("s.yaml:5:"),
            "{extra}: {error}"
        );
    }
}

#[test]
fn unsupported_parts_of_a_scenario_are_rejected_by_name() {
    let etcd = &shipped("etcd")[..];
    for (system, extra, expected) in [
        (
            MINIMAL,
            "cluster: { heartbeat: 100ms }",
            "does not pass `heartbeat`",
        ),
        (
            MINIMAL,
            "never: [leader-changed]",
            "does not report leaders",
        ),
        (
            MINIMAL,
            "faults: [{ at: 1s, grow: {} }]",
            "`grow` has no effect here",
        ),
        (
            MINIMAL,
            "sometimes: [snapshot-built]",
            "can never happen here",
        ),
        (
            etcd,
            "cluster: { election_timeout: 300ms }",
            "at least 5 heartbeats (500ms)",
        ),
        (etcd, "cluster: { election_timeout: 1s..3s }", "T..2T"),
        (
            etcd,
            "cluster: { eager_elections: false }",
            "from the last heartbeat",
        ),
        (etcd, "cluster: { shards: 2 }", "has no shards"),
        (
            etcd,
            "workloads: [session: {}]",
            "`session` workload cannot run",
        ),
        (
            etcd,
            "workloads: [script: { ops: [{ at: 1s, once: { op: { delete: k } } }] }]",
            "etcd's API has no sessions",
        ),
        (
            etcd,
            "faults: [{ at: 1s, snapshot: { target: n1 } }]",
            "`snapshot` has no effect here",
        ),
        (
            etcd,
            "faults: [{ at: 1s, rolling-restart: { upgrade: true } }]",
            "no `upgrade` section",
        ),
        (
            etcd,
            "swarm: { families: [http2] }",
            "HTTP/2 library of a binary",
        ),
        (etcd, "bugs: [stale-read]", "stale-read"),
        (etcd, "checkers: [raft]", "raft"),
    ] {
        let error = parse(system, &scenario(extra)).unwrap_err();
        assert!(error.contains(expected), "{extra}: {error}");
    }
    let supported = scenario("workloads: [session: {}, hello: {}]\nsometimes: [node-ready]");
    parse(&shipped("squall-node"), &supported).unwrap();
    parse(etcd, &scenario("sometimes: [snapshot-built]")).unwrap();
}

#[test]
fn plans_record_the_system_file_and_round_trip() {
    let varied = scenario("swarm: { pick: 9, vary: [timeouts, latency], conditions: [wan] }");
    let in_repository = |name: &str| repository_file(&format!("scenarios/binaries/{name}.yaml"));
    for (name, source) in [
        ("etcd", scenario("")),
        ("etcd", varied),
        ("etcd", in_repository("smoke")),
        ("etcd", in_repository("swarm")),
        ("squall-node", in_repository("swarm")),
        ("etcd-upgrade", in_repository("rolling-upgrade")),
    ] {
        let system = shipped(name);
        let scenario = parse(&system, &source).unwrap_or_else(|e| panic!("{e}"));
        for seed in 0..12 {
            let text = plan(&scenario, seed).to_yaml_text();
            let reread = parse(&system, &text).unwrap_or_else(|e| panic!("{e}"));
            let reread = Plan::try_from(reread).unwrap();
            assert_eq!(reread.to_yaml_text(), text);
            assert!(text.contains(&format!("\nsystem_file: {name}\n")), "{text}");
            assert_eq!(reread.upgrades(), name == "etcd-upgrade");
            assert!(reread.cluster.election_timeout.0.min >= reread.cluster.heartbeat * 5);
        }
    }
}

#[test]
fn a_system_file_states_its_profile() {
    use squall_run::{Framing, Tolerance};
    let system = format!(
        "{MINIMAL}failover: 20s\ntolerates: all-but-one\nframing: http2
unsupported_faults: [pause]\nnodes: {{ a: {{ count: 1, tolerates: 1 }}, b: {{}} }}"
    );
    let profile = pack(&system).profile();
    assert_eq!(profile.failover.unwrap().as_secs(), 20);
    assert_eq!(profile.framing, Framing::Http2);
    assert_eq!(profile.tolerance, Tolerance::AllButOne);
    assert_eq!(
        profile.role_tolerance,
        [("a".to_string(), Tolerance::Count(1))].into()
    );
    let pause = scenario("faults: [{ at: 1s, pause: { target: n1, for: 1s } }]");
    assert!(
        parse(&system, &pause)
            .unwrap_err()
            .contains("`unsupported_faults`")
    );
}

#[test]
fn a_swarm_names_the_faults_that_it_leaves_out() {
    let scenario = parse(&shipped("etcd"), &scenario("swarm: {}")).unwrap();
    let omitted: Vec<&str> = scenario
        .omitted_swarm_kinds()
        .iter()
        .map(|kind| kind.name)
        .collect();
    assert_eq!(omitted, ["snapshot", "failpoint", "move-shard"]);
}

#[test]
fn the_hash_covers_the_command_line_but_not_host_paths() {
    let hash = |system: &str| pack(system).environment()["system file"].clone();
    assert_eq!(
        hash(MINIMAL),
        hash(&format!(
            "{}about: a\n",
            MINIMAL.replace("server", "./other")
        ))
    );
    assert_ne!(hash(MINIMAL), hash(&format!("{MINIMAL}args: [-v]\n")));
}

#[test]
fn the_hash_of_a_released_system_file_is_stable() {
    let hash = |system: &str| pack(system).environment()["system file"].clone();
    // The file has gained parameters, events and invariants since its release.
    let etcd = shipped("etcd");
    let (start, rest) = etcd.split_once("  - --backend-batch-limit").unwrap();
    let rest = &rest[rest.find("min_election_heartbeats").unwrap()..];
    assert_eq!(
        hash(&(start.to_string() + rest.split("  conf-change-ignored").next().unwrap())),
        "97be9d912368ae4b516aa9e167b10f496781e86683a831ae69879e090ccdfe17"
    );
    assert_eq!(
        hash(&format!("{MINIMAL}ports: {{ client: 2379 }}\n")),
        hash(MINIMAL)
    );
}

#[test]
fn the_schema_and_the_reference_are_current() {
    assert_eq!(
        repository_file("systems/schema.json"),
        format!("{:#}\n", SystemFile::schema()),
        "run `squall schema --system-file > systems/schema.json`"
    );
    let page = repository_file("docs/reference/system-file.md");
    let kinds = SystemFile::parse("s.yaml".as_ref(), MINIMAL)
        .unwrap()
        .document
        .kinds();
    let (topology, cluster) = (Topology::smallest(&kinds), &Cluster::default());
    let boot = Boot {
        cluster,
        joins: false,
        members: &[],
    };
    let values = topology.node_values(&topology.nodes[0], &kinds[0].peers, &boot);
    for name in values.keys().filter(|name| !name.contains('.')) {
        assert!(page.contains(&format!("`{{{name}}}`")), "{name}");
    }
    for key in arguments_of::<Document>() {
        assert!(
            page.contains(&format!("\n| `{}` |", key.name)),
            "{}",
            key.name
        );
    }
}
