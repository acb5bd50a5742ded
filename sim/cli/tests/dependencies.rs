//! Tests of the search in a stack of services, and of the leaders that are inferred in one.

use crate::empty_runs::Project;
use std::fs;

const LOAD: &str = "workloads: [register: { keys: 1, value_size: 0, think: 40ms }]\n";
const SWARM: &str = "calibration: auto\nswarm: { chains: all, kinds: [reset-connections] }";
const CALIBRATE: &str = "plan s.yaml --system system.yaml --calibration";
const RUN: &str = "run s.yaml --system system.yaml";
const HIDDEN: &str = "{ count: 1, clients: false }";

fn stack(more_roles: &str) -> Project {
    let project = Project::with_program(include_str!("dependencies/services.c"));
    project.system(&format!(
        "args: ['{{role}}', '{{param.bug}}']\nparams: {{ bug: [none, keeps-link] }}\n\
         actions: {{ promote: {{ on: leader, run: ['true'] }} }}\n\
         unsupported_faults: [kill, pause, partition]\n\
         nodes: {{ web: {{ count: 1 }}, db: {HIDDEN}, {more_roles} }}"
    ));
    project
}

#[test]
#[ignore = "waits for a recovery that never comes; CI runs it"]
fn a_chain_of_services_has_no_leader_and_its_first_seed_fails_the_dependency() {
    let project = stack("");
    project.scenario(60, &[LOAD, SWARM]);
    let calls = "dependencies: [{ caller: web, callee: db";
    let calibration = project.expect(CALIBRATE, 0, &[calls]);
    assert!(!calibration.contains("leader"), "{calibration}");
    let pinned = SWARM.replace("calibration: auto\n", &calibration);
    project.scenario(60, &[LOAD, &pinned]);
    project.expect(RUN, 0, &[]);
    let broken = format!("{RUN} --set bug=keeps-link");
    project.expect(&broken, 1, &["liveness", "sending to web"]);
}

#[test]
#[ignore = "runs all probes; CI runs it"]
fn the_calibration_finds_a_standby() {
    let project = stack(&format!("standby: {HIDDEN}"));
    project.scenario(60, &[LOAD, SWARM]);
    project.expect(CALIBRATE, 0, &["replicas: [db, standby]"]);
}

#[test]
fn the_leader_of_a_stack_is_among_its_replicas_and_runs_actions() {
    let project = stack(&format!("standby: {HIDDEN}"));
    let faults = "faults:\n- { at: 700ms, action: { name: promote } }\n\
        - { when: { event: after-send, on: n2, to: [n3] }, delay: { target: n3, by: 1ms, for: 200ms } }";
    project.scenario(1, &[LOAD, faults]);
    project.expect(&format!("{RUN} --save"), 0, &["inferred: n2 at"]);
    let history = project.path().join("reports/latest/s/0/history.jsonl");
    let history = fs::read_to_string(history).unwrap();
    let action = history.lines().find(|it| it.contains("promote")).unwrap();
    assert!(action.contains(r#""on":[{"node":2}]"#), "{action}");
    assert!(history.contains("after sending to n3"));
}

#[test]
fn unseen_restarts_in_a_stack_follow_the_write_of_a_node_that_never_replies() {
    let project = stack("");
    let system = format!(
        "format: 1\nname: stack\nbinary: sleep\ncommands: {{ test: {{ run: ['true'] }} }}\n\
         nodes: {{ web: {{ count: 1 }}, db: {HIDDEN} }}"
    );
    fs::write(project.path().join("system.yaml"), system).unwrap();
    let swarm = "format: 1\nname: s\nduration: 1m\nworkloads: all\nswarm: { chains: all }\n\
        calibration: { startup: 50ms, latency: 20ms, restart: 1s, \
        dependencies: [{ caller: web, callee: db }], sites: [{ call: write, path: log }] }";
    fs::write(project.path().join("s.yaml"), swarm).unwrap();
    let plan = |seed| {
        project.expect(
            &format!("plan s.yaml --system system.yaml --seed {seed}"),
            0,
            &["unseen"],
        )
    };
    let plans = [2, 5, 8].map(plan).concat();
    assert!(
        plans.contains("after-write") && !plans.contains("after-reply"),
        "{plans}"
    );
}
