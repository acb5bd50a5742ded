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
params: { bug: [none, frozen, deaf, scar, hole, unsynced, frozen-unsynced] }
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
    project.expect(&run, 1, &["linearizable/"]);
    project.expect(RUN, 0, &[]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_branch_reads_a_disk_before_a_checkpoint_repairs_it() {
    let load = "cluster: { nodes: 3 }
duration: 12s
workloads: [register: { clients: 1, keys: 1, think: 60ms }]
faults:
  - { at: 2500ms, disk: { io-error: { target: { follower: 1 }, operations: [write], once: true, for: 100ms } } }";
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
    project.expect(sweep, 1, &["exam"]);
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
