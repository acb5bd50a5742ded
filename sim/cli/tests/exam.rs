//! Tests that the exam exposes what a fault has left in a node's memory and on its disk.

use crate::{branches::records, empty_runs::Project};

const RUN: &str = "run s.yaml --system system.yaml";

const CLUSTER: &str = "cluster: { nodes: 3, network: { latency: 4ms..6ms } }
workloads: [register: { clients: 4, keys: 1, think: 0s..4s }]
";

/// A leader returns with two entries that it must drop.
const RETURN: &str = "steps:
  - when: write-acknowledged
  - { id: away, after: 300ms, partition: { isolate: leader } }
  - { send: { op: write, through: leader, count: 2 } }
  - { when: leader-elected, end: away }
  - { after: 500ms, send: { op: write, through: leader } }
  - after: 100ms
";

const SYSTEM: &str = "format: 1
name: raft
binary: ./register
args: ['{id}', '{node_count}', '{param.bug}']
params: { bug: [none, frozen, deaf, scar, hole, warns, slow, unsynced, frozen-unsynced] }
ports: { client: 80 }
setup: []
leadership: { leader: 'leader in term (?<term>\\d+)' }
workload_options: { register: { value_size: 0..16 } }
protocol: http
http: { register: { read: 'GET /{key}', write: 'PUT /{key}' } }
";

fn project(keys: &[&str]) -> Project {
    let project = Project::with_program(include_str!("exam/raft.c"));
    project.write("system.yaml", SYSTEM);
    write_scenario(&project, keys);
    project
}

fn write_scenario(project: &Project, keys: &[&str]) {
    project.write("s.yaml", &format!("format: 1\nname: s\n{}", keys.concat()));
}

#[test]
#[ignore = "slow; CI runs it"]
fn each_part_exposes_the_damage_that_only_it_looks_at() {
    let project = project(&[CLUSTER, RETURN]);
    let all = "\nexam        quorum, leaders (n";
    project.expect(RUN, 0, &[all, "), restart, power-loss\n"]);
    for (bug, part, violation) in [
        ("deaf", "quorum", "liveness/lost-tolerance"),
        ("frozen", "leaders", "`leaders` exposed linearizable/"),
        ("scar", "restart", "`restart` exposed no-panic/"),
        ("unsynced", "power-loss", "`power-loss` exposed "),
    ] {
        let run = format!("{RUN} --set bug={bug}");
        write_scenario(&project, &[CLUSTER, RETURN]);
        project.expect(&run, 1, &[violation]);
        let earlier = ["quorum", "leaders", "restart"].into_iter();
        let earlier = Vec::from_iter(earlier.take_while(|it| *it != part)).join(", ");
        write_scenario(&project, &[CLUSTER, RETURN, &format!("exam: [{earlier}]")]);
        project.expect(&run, 0, &[]);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_bug_that_every_power_loss_exposes_hides_no_other() {
    let project = project(&[CLUSTER, RETURN]);
    let run = format!("{RUN} --set bug=frozen-unsynced");
    project.expect(&run, 1, &["`leaders` exposed linearizable/"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_stored_plan_without_the_key_gets_the_exam() {
    let project = project(&[CLUSTER, RETURN]);
    let plan = project.expect("plan s.yaml --system system.yaml --set bug=scar", 0, &[]);
    let key = "exam: [quorum, leaders, restart, power-loss]\n";
    assert!(plan.contains(key), "{plan}");
    project.write("plan.yaml", &plan.replace(key, ""));
    project.expect("replay plan.yaml --system system.yaml", 1, &["no-panic"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_step_takes_the_exam_before_a_restart_cures_the_node() {
    let cure =
        "  - { restart: { target: all } }\n  - { require: write-acknowledged, timeout: 20s }\n";
    let project = project(&[CLUSTER, RETURN, cure]);
    let run = format!("{RUN} --set bug=frozen");
    project.expect(&run, 0, &[]);
    let step = "  - exam: { parts: [leaders] }\n";
    write_scenario(&project, &[CLUSTER, RETURN, step, cure]);
    project.expect(&run, 1, &["Stale read"]);
    project.expect(RUN, 0, &[]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_branch_reads_a_disk_before_a_checkpoint_repairs_it() {
    let load = "cluster: { nodes: 3 }
duration: 12s
workloads: [register: { clients: 1, keys: 1, think: 60ms }]
faults:
  - { at: 1700ms, disk: { io-error: { target: { follower: 1 }, operations: [write], once: true, for: 200ms } } }";
    let project = project(&[load]);
    project.expect(RUN, 0, &[]);
    let found = [
        "the log has no hole",
        "later writes replace what a disk error",
    ];
    project.expect(&format!("{RUN} --set bug=hole"), 1, &found);
}

#[test]
#[ignore = "slow; CI runs it"]
fn the_cause_and_the_reduced_plan_name_the_part_that_exposed_the_damage() {
    let project = project(&[CLUSTER, RETURN]);
    let sweep = "sweep s.yaml --system system.yaml --count 1 --set bug=scar --reports r";
    project.expect(sweep, 1, &["in the exam's part `restart`"]);
    let saved = records(&project, "r").pop().unwrap().kept.unwrap();
    let shrink = format!("shrink {saved} --system system.yaml --out small.yaml");
    project.expect(&shrink, 0, &[]);
    let plan = std::fs::read_to_string(project.path().join("small.yaml")).unwrap();
    assert!(plan.contains("exam: [restart]\n"), "{plan}");
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_run_ends_soon_after_a_missed_requirement() {
    let needed = "  - { id: first, partition: { isolate: { follower: 1 } } }
  - { after: 5ms, send: { op: write, through: leader } }
  - { require: write-acknowledged, timeout: 3s }
  - { end: first, after: 500ms, partition: { isolate: { follower: 2 } } }
  - { after: 5ms, send: { op: write, through: leader } }
  - { require: write-acknowledged, timeout: 3s }
  - { when: leader-elected, timeout: 2s }
  - { when: leader-elected, timeout: 60s }
";
    let project = project(&[CLUSTER, RETURN, needed]);
    let sweep = "sweep s.yaml --system system.yaml --count 1 --cause-share 0% --reports r";
    project.expect(&format!("{sweep} --set bug=deaf"), 1, &["never/"]);
    let record = records(&project, "r").pop().unwrap();
    assert!(record.sim_s < 30.0, "{}", record.sim_s);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_single_node_only_restarts() {
    let load = "cluster: { nodes: 1 }
duration: 3s
workloads: [register: { clients: 1, keys: 1, think: 100ms }]
faults: [{ at: 2s, pause: { target: n1, for: 100ms } }]";
    let project = project(&[load]);
    project.expect(RUN, 0, &["\nexam        restart, power-loss\n"]);
    let run = format!("{RUN} --set bug=unsynced");
    project.expect(&run, 1, &["`power-loss` exposed "]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_forbidden_event_counts_unless_every_exam_has_it() {
    let project = project(&[CLUSTER, RETURN, "never: [corrupt]"]);
    let events = "events: { corrupt: skipping a corrupt entry, opened: opening the log }";
    project.write("system.yaml", &format!("{SYSTEM}{events}"));
    project.expect(RUN, 0, &[]);
    let run = format!("{RUN} --set bug=warns");
    project.expect(&run, 1, &["`restart` exposed never/"]);
    write_scenario(
        &project,
        &[
            CLUSTER,
            RETURN,
            "duration: 9s\nnever: [{ event: opened, after: 500ms }]",
        ],
    );
    project.expect(RUN, 0, &[]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_sweep_in_which_no_follower_came_to_lead_is_open() {
    let load = "cluster: { nodes: 3 }
duration: 4s
workloads: [register: { clients: 1, keys: 1, think: 200ms }]
faults: [{ at: 3s, pause: { target: n2, for: 50ms } }]
exam: [leaders]
";
    let sweep = "sweep s.yaml --system system.yaml --count 1 --recheck 0% --set bug=slow";
    let project = project(&[load, "liveness: { within: 5s, overtime: 60s }"]);
    project.expect(
        sweep,
        4,
        &["`exam/leaders` was not tested", "state `failover`"],
    );
    write_scenario(&project, &[load]);
    project.write("system.yaml", &format!("{SYSTEM}failover: 20s"));
    project.expect(sweep, 0, &[]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_step_demands_no_more_than_the_system_file() {
    let project = project(&[CLUSTER, RETURN, "  - exam: {}\n"]);
    let run = format!("{RUN} --set bug=unsynced");
    project.expect(&run, 1, &["durable"]);
    project.write("system.yaml", &format!("{SYSTEM}exam: [quorum, restart]"));
    project.expect(&run, 0, &[]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_known_failure_of_a_power_loss_covers_that_of_the_exam() {
    let project = project(&[CLUSTER, RETURN]);
    let sweep = "sweep s.yaml --system system.yaml --count 1 --cause-share 0% --set bug=unsynced \
        --known-failures known.yaml";
    for (fault, code) in [("disk-lose-unsynced", 0), ("wipe", 1)] {
        let entry = "fingerprint: [durable, linearizable], about: x, link: T-1, until: 2099-01-01";
        let known = format!("format: 1\nknown_failures: [{{ {entry}, fault: {fault} }}]");
        project.write("known.yaml", &known);
        project.expect(sweep, code, &[]);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_node_starts_although_its_dependency_needs_it_to_become_healthy() {
    let project = Project::new();
    let joined = "until : </dev/tcp/10.0.0.2/80; do sleep 1; done";
    let seed =
        format!("[ ! -e formed ] || {joined}; echo >formed; sync; echo ready; exec sleep 9999");
    let system = format!(
        "format: 1\nname: r\nnodes:
  seed: {{ count: 1, binary: bash, args: [-c, '{seed}'], ready: ready }}
  joiner: {{ count: 1, binary: ./register, depends_on: {{ seed: healthy }} }}"
    );
    project.write("system.yaml", &system);
    let fault = "faults: [{ at: 1s, pause: { target: n2, for: 50ms } }]\n";
    project.scenario(2, &[fault, "exam: [restart]"]);
    let output = project.expect(RUN, 4, &["\nexam        restart\n"]);
    assert!(!output.contains("invalid"), "{output}");
}
