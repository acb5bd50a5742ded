//! Tests that the built-in clients use all of a response, and respect the types in templates.

use crate::empty_runs::Project;

const INVALID: i32 = 1;
const UNKNOWN: i32 = 4;

const RUN: &str = "run s.yaml --system system.yaml";
const ONE_NODE: &str = "cluster: { nodes: 1 }\nliveness: { within: 2s, overtime: 0s }\n";
const REGISTER: &str = "workloads: [register: { clients: 1, keys: 1, think: 30ms }]\n";
const MALFORMED: &str = "got a malformed result";

fn project(load: &str) -> Project {
    let project = Project::with_program(include_str!("server.c"));
    project.scenario(1, &[ONE_NODE, load]);
    project
}

fn serve(project: &Project, args: &str, protocol: &str) {
    let start = "format: 1\nname: s\nbinary: ./register\nports: { client: 80 }\nsetup: []";
    let text = format!("{start}\nargs: [{args}]\nprotocol: {protocol}\n");
    project.write("system.yaml", &text);
}

#[test]
fn two_rows_for_one_primary_key_are_a_violation() {
    let project = project(REGISTER);
    serve(&project, "sql, none", "postgresql");
    project.expect(RUN, 0, &[]);
    serve(&project, "sql, versions", "postgresql");
    project.expect(RUN, INVALID, &[MALFORMED, "at most 1 row(s), found 2"]);
    project.scenario(1, &[ONE_NODE, REGISTER, "checkers: [linearizable]"]);
    project.expect(RUN, UNKNOWN, &["a result is malformed"]);
}

#[test]
fn two_values_are_a_violation_unless_the_template_never_selects_one() {
    let project = project(REGISTER);
    let protocol = "http\nhttp: { register: {
  read: { method: GET, path: /, value: { pointer: /* } },
  write: { method: PUT, path: /, json: ['{value:number}'] } } }";
    for (habit, code, part) in [
        ("none", 0, "VALID"),
        ("versions", INVALID, MALFORMED),
        ("echo", UNKNOWN, "`value` must select one result"),
    ] {
        serve(&project, &format!("http, {habit}"), protocol);
        project.expect(RUN, code, &[part]);
    }
}

#[test]
fn a_set_has_the_intact_objects_on_all_pages_of_its_listing() {
    let project = project("workloads: [set: { clients: 1, keys: 1, think: 80ms }]\n");
    for (habit, code, part) in [
        ("v1", 0, "VALID"),
        ("v2", 0, "VALID"),
        ("empty", INVALID, MALFORMED),
        ("hollow", INVALID, "stale-read"),
    ] {
        serve(&project, &format!("s3, {habit}"), "s3");
        project.expect(RUN, code, &[part]);
    }
    // The oldest object is out of the reach of one attempt.
    let load = "workloads: [set: { clients: 1, keys: 1, think: 80ms, mix: { add: 1 } }]";
    project.scenario(
        1,
        &["cluster: { nodes: 1 }\nclients: { timeout: 1s }\n", load],
    );
    serve(&project, "s3, slow", "s3");
    project.expect(RUN, INVALID, &["lost-write"]);
}

#[test]
fn a_sentinel_with_several_primaries_needs_the_name_of_one() {
    let project = project(REGISTER);
    for (options, code, part) in [
        ("", UNKNOWN, "several primaries (cache, orders): name one"),
        ("primary: cach", UNKNOWN, "`primary` is `cach`"),
        ("primary: cache", 0, "VALID"),
    ] {
        let protocol = format!("{{ redis: {{ {options} }} }}");
        serve(&project, "redis, none", &protocol);
        project.expect(RUN, code, &[part]);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn neither_a_probe_nor_a_swarm_pads_a_number() {
    let project = project("");
    let swarm = "cluster: { nodes: 1 }\nworkloads: all\ncalibration: auto
swarm: { chains: all, kinds: [pause] }";
    project.scenario(60, &[swarm]);
    let protocol = "http\nworkload_options: { set: { keys: 1 } }
http: { set: { read: GET /set, add: { method: PUT, path: /, json: ['{value:number}'] } } }";
    serve(&project, "http, none", protocol);
    project.expect("plan s.yaml --system system.yaml --calibration", 0, &[]);
    for seed in 0..8 {
        let line = format!("plan s.yaml --system system.yaml --seed {seed}");
        let plan = project.expect(&line, 0, &["set:"]);
        assert!(!plan.contains(" value_size"), "{plan}");
    }
}
