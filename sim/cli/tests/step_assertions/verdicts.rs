//! Each assertion has its own verdict, obligation and bug id.

use super::{history_of, outcome};
use crate::empty_runs::Project;
use squall_judge::broken_expectations;

const SWEEP: &str = "sweep s.yaml --system system.yaml --jobs 1";
const MARK: &str = "night mark-known --link https://example.org/1 --until 2099-01-01";

/// Writes a scenario for one node of `register.c`, with these steps after the first write.
fn set_steps(project: &Project, load: &str, steps: &str) {
    let text = format!(
        "format: 1\nname: s\ncluster: {{ nodes: 1 }}\nworkloads: [register: {{ keys: 1, {load} }}]\n\
         steps: [when: write-acknowledged, {steps}]\n"
    );
    project.write("s.yaml", &text);
}

#[test]
fn clients_that_were_already_waiting_do_not_excuse_an_outage() {
    let project = Project::new();
    project.system("");
    let steps = "pause: { target: n1, for: 900ms }, after: 100ms, { id: up, require: EVENT, timeout: 500ms }";
    // The client that waits for a write cannot try a read either.
    for event in ["write-acknowledged", "read-acknowledged"] {
        let load = "clients: 1, think: 20ms, mix: { write: 100, read: 1 }";
        set_steps(&project, load, &steps.replace("EVENT", event));
        let name = format!("never/missed-{event}/up");
        project.expect(&format!("{SWEEP} --seed 0 --cause-share 0%"), 1, &[&name]);
    }
}

#[test]
fn a_healthy_round_does_not_excuse_a_miss_that_no_client_has_noticed() {
    let project = Project::new();
    project.system("");
    let round = "one_of: [send: { through: n1 }, pause: { target: n1, for: 100ms }]";
    let steps = format!(
        "{{ repeat: 2, steps: [after: 150ms, {round}, {{ id: up, require: send-acknowledged, timeout: 50ms }}] }}"
    );
    set_steps(&project, "clients: 1, think: 5s, mix: { write: 1 }", &steps);
    let parts = [
        "never/missed-send-acknowledged/up",
        "timed out, but too few",
    ];
    project.expect(&format!("{SWEEP} --seeds 0..6"), 4, &parts);
}

#[test]
fn one_checked_round_tests_an_assertion() {
    // The client is idle in most rounds.
    let project = Project::new();
    project.system("");
    let round = "{ id: frozen, pause: { target: n1 }, never: write-acknowledged }, { after: 100ms, end: frozen }";
    let steps = format!("{{ repeat: 8, steps: [{round}, after: 5ms] }}");
    set_steps(
        &project,
        "clients: 1, think: 300ms, mix: { write: 1 }",
        &steps,
    );
    project.expect(&format!("{SWEEP} --seed 0"), 0, &["PASS"]);
}

#[test]
fn a_missed_event_does_not_hide_later_assertions() {
    let history = history_of(
        "never: [{ event: write-acknowledged, after: 100ms }]
steps:
  - when: write-acknowledged
  - { id: early, require: leader-changed, timeout: 10ms }
  - { id: calm, never: [{ event: node-restarted, on: n1 }, { event: node-restarted, on: n2 }] }
  - restart: { target: n2 }
  - after: 1s
duration: 3s",
    );
    let broken = broken_expectations(&history).into_iter();
    let mut names = Vec::from_iter(broken.map(|(expectation, _)| expectation.to_string()));
    names.sort();
    let expected = [
        "never/missed-leader-changed/early",
        "never/node-restarted/calm.2",
        "never/write-acknowledged/after-100ms",
    ];
    assert_eq!(names, expected);
}

#[test]
#[ignore = "four sweeps with causes; CI runs it"]
fn a_known_failure_of_one_step_does_not_cover_another() {
    let project = Project::new();
    project.system("");
    let outage = |id: &str| {
        format!(
            "{{ after: 100ms, pause: {{ target: n1, for: 200ms }} }}, \
             {{ id: {id}, require: write-acknowledged, timeout: 150ms }}, after: 100ms"
        )
    };
    let load = "clients: 1, think: 20ms, mix: { write: 1 }";
    let names = ["first", "second"].map(|id| format!("never/missed-write-acknowledged/{id}"));
    let sweep = format!("{SWEEP} --seed 0");
    set_steps(
        &project,
        load,
        &format!("{}, {}", outage("first"), outage("second")),
    );
    project.expect(&sweep, 1, &[&names[0], &names[1]]);
    project.expect(
        "run s.yaml --system system.yaml",
        1,
        &["`first-1`", "`second-1`"],
    );
    project.expect(&format!("{MARK} {}", names[0]), 0, &[]);
    project.expect(&sweep, 1, &[&names[1]]);

    // The violated steps count as tested.
    project.expect(&format!("{MARK} {}", names[1]), 0, &[]);
    project.expect(&sweep, 0, &["PASS"]);

    // An entry without a step, as earlier releases wrote it, covers both.
    let file = project.path().join("known-failures.yaml");
    let marked = std::fs::read_to_string(&file).unwrap();
    let earlier = marked.replace("/first", "").replace("/second", "");
    let released = "manifestation: never/missed-write-acknowledged, place: needs at most an outage";
    assert!(earlier.contains(released), "{earlier}");
    project.write("known-failures.yaml", &earlier);
    project.expect(&sweep, 0, &["PASS"]);
}

#[test]
fn a_step_can_expect_its_request_to_fail() {
    let transfer = "{ id: move, transfer-leader: { to: { as: heir } }, fails: true }";
    let healthy = "{ as: heir, delay: { target: one-follower, by: 1ms } }";
    assert_eq!(
        outcome(&format!("{healthy}, {transfer}, after: 1s"), ""),
        "request-succeeded"
    );

    let project = Project::new();
    let gone = "{ as: heir, kill: { target: one-follower } }";
    let sweep = "sweep s.yaml --seed 0 --jobs 1";
    for (step, code, part) in [
        (transfer.to_string(), 0, "PASS"),
        (
            transfer.replace(", fails: true", ""),
            4,
            "`move` was not tested",
        ),
    ] {
        let steps = format!("steps: [when: write-acknowledged, {gone}, {step}, after: 4s]");
        project.write("s.yaml", &format!("{}{steps}", super::START));
        project.expect(sweep, code, &[part]);
    }
}
