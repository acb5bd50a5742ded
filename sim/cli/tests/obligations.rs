//! Tests that a sweep passes only if it has tested everything that the user wrote.

mod corrupted_keys;
mod disabled_elements;
mod omissions;

use crate::empty_runs::Project;
use serde_json::Value;

const SWEEP: &str = "sweep s.yaml --system system.yaml";
const LOAD: &str = "cluster: { nodes: 1 }\n\
    workloads: [register: { clients: 1, keys: 3, rotate_after: 1000, think: 50ms, value_size: 0 }]\n";
const PAUSE: &str = "{ at: 300ms, pause: { target: n1, for: 50ms } }";
const NEVER_FIRES: &str =
    "{ when: { event: after-write, path: jornal }, pause: { target: n1, for: 50ms } }";

fn project(system: &str) -> Project {
    let project = Project::with_program(include_str!("obligations/store.c"));
    project.system(system);
    project
}

fn correct_project() -> Project {
    project("args: [none, stored]")
}

/// Sweeps with these options, and returns the JSON report.
#[track_caller]
fn report(project: &Project, options: &str, code: i32) -> Value {
    let out = project.expect(&format!("{SWEEP} {options} --json"), code, &[]);
    let line = out.lines().find(|line| line.starts_with('{'));
    serde_json::from_str(line.unwrap()).unwrap()
}

fn names_in_state(report: &Value, state: &str) -> Vec<String> {
    let claims = report["claims"].as_array().unwrap().iter();
    let claims = claims.filter(|claim| claim["state"] == state);
    let name = |claim: &Value| claim["claim"].as_str().unwrap().to_string();
    claims.map(name).collect()
}

#[test]
fn each_scripted_fault_is_tested_accepted_or_open() {
    let project = correct_project();
    let faults = format!("faults: [{PAUSE}, {NEVER_FIRES}]\n");
    project.scenario(1, &[LOAD, &faults]);
    let parts = [
        "`pause/2` was not tested in 10 runs: it never fired",
        "allow_untested: [pause/2]",
    ];
    let out = project.expect(&format!("{SWEEP} --seeds 0..10"), 4, &parts);
    assert!(!out.contains("Failure rate"), "{out}");
    project.expect("run s.yaml --system system.yaml", 4, &parts[1..]);

    project.scenario(1, &[LOAD, &faults, parts[1]]);
    let accepted = report(&project, "--count 1", 0);
    assert_eq!(names_in_state(&accepted, "tested"), ["pause/1"]);
    assert_eq!(names_in_state(&accepted, "accepted"), ["pause/2"]);
}

#[test]
fn a_fault_that_nothing_meets_is_open_beside_one_that_has_an_effect() {
    let project = correct_project();
    let error = "{ id: unread, at: 400ms, disk: { io-error: { target: n1, operations: [read], for: 100ms } } }";
    let slow = "{ id: slow, at: 0s, disk: { slow: { target: n1, latency: 1ms, for: 900ms } } }";
    project.scenario(1, &[LOAD, &format!("faults: [{PAUSE}, {error}, {slow}]")]);
    let report = report(&project, "--seeds 0..2", 4);
    assert_eq!(names_in_state(&report, "open"), ["unread"]);
    assert_eq!(names_in_state(&report, "tested"), ["pause", "slow"]);
}

#[test]
fn steps_and_events_that_never_come_are_open() {
    let project = correct_project();
    let steps = "steps:
  - { id: first, when: write-acknowledged }
  - { id: rest, after: 10ms }
  - { id: stuck, when: { event: after-rename }, timeout: 1m }
  - { id: later, after: 10ms }
  - { id: last, pause: { target: n1, for: 50ms } }
sometimes: [steps-completed, write-acknowledged]\n";
    project.scenario(2, &[LOAD, steps]);
    let report = report(&project, "--seeds 0..2", 4);
    let open = ["last", "later", "steps-completed", "stuck"];
    assert_eq!(names_in_state(&report, "open"), open);
    let tested = ["first", "rest", "write-acknowledged"];
    assert_eq!(names_in_state(&report, "tested"), tested);
}

#[test]
fn a_miss_gets_more_seeds_unless_the_seeds_are_fixed() {
    let project = correct_project();
    let choice = |id| {
        format!("{{ id: {id}, when: write-acknowledged, pause: {{ target: n1, for: 50ms }} }}")
    };
    let choices = ["a", "b", "c"].map(choice).join(", ");
    project.scenario(1, &[LOAD, &format!("steps: [one_of: [{choices}]]")]);
    let fixed = report(&project, "--seeds 0..1", 4);
    assert_eq!(names_in_state(&fixed, "open").len(), 2, "{fixed}");

    let [alone, parallel] =
        [1, 2].map(|jobs| report(&project, &format!("--count 1 --jobs {jobs}"), 0));
    assert_eq!(names_in_state(&alone, "tested"), ["a", "b", "c"]);
    assert!(
        (3..=5).contains(&alone["runs"].as_u64().unwrap()),
        "{alone}"
    );
    assert_eq!(alone["records_digest"], parallel["records_digest"]);
    let runs = format!("{0}/{0}", alone["runs"]);
    project.expect("merge reports/latest", 0, &[&runs]);
    project.expect("run s.yaml --system system.yaml --count 1", 0, &[]);
}

#[test]
#[ignore = "sweeps many setups; CI runs it"]
fn each_varied_value_is_tested_and_shared_draws_give_no_bound() {
    let system = |values| {
        format!(
            "args: ['{{param.bug}}', stored]\nparams: {{ bug: {{ vary: [{values}] }} }}\nsetup: []"
        )
    };
    let project = project(&system("a, b, c, d, e, f"));
    let search = "swarm: { chains: all, kinds: [pause] }";
    project.scenario(3, &[LOAD, search]);
    let fixed = report(&project, "--seeds 128..140", 4);
    assert_eq!(names_in_state(&fixed, "open").len(), 4);
    let added = report(&project, "--count 2", 0);
    assert!(names_in_state(&added, "tested").contains(&"bug=f".to_string()));

    project.system(&system("a, b"));
    let out = project.expect(&format!("{SWEEP} --count 12"), 0, &["PASS"]);
    assert!(!out.contains("Failure rate"), "{out}");
}

#[test]
fn lint_reports_what_no_seed_can_test() {
    let project = correct_project();
    let wipe = |node| format!("{{ at: 300ms, wipe: {{ target: {node} }} }}");
    let load = "system: etcd\ncluster: { nodes: 3 }\nworkloads: [register: { clients: 1, think: 100ms }]\n";
    let wipes = format!("faults: [{}, {}]\n", wipe("n1"), wipe("n2"));
    project.scenario(1, &[load, &wipes]);
    let parts = ["`wipe/2` was not tested", "allow_data_loss: true"];
    project.expect("lint s.yaml", 4, &parts);
    project.expect(
        "sweep s.yaml --count 1",
        4,
        &[&parts[..], &["in 1 run:"]].concat(),
    );
    project.scenario(1, &[load, &wipes, "allow_untested: [wipe]"]);
    project.expect("lint s.yaml", 0, &[]);
    project.scenario(1, &[load, "available: { max_gap: 1s }\ncheckers: [raft]"]);
    project.expect(
        "lint s.yaml",
        4,
        &["`available`", "`checkers` leaves it out"],
    );
}

#[test]
fn many_passing_scenarios_fit_fifteen_lines() {
    let project = correct_project();
    std::fs::create_dir(project.path().join("night")).unwrap();
    for number in 0..16 {
        let text = format!("format: 1\nname: s{number}\nduration: 500ms\n{LOAD}");
        project.write(&format!("night/s{number}.yaml"), &text);
    }
    let sweep = "sweep night --system system.yaml --count 1";
    let out = project.expect(sweep, 0, &["16 scenarios", "16/16"]);
    assert!(out.lines().count() <= 15, "{out}");
}

#[test]
fn an_id_an_ending_and_a_step_after_a_timeout_each_have_their_own_state() {
    let project = correct_project();
    let keys = format!(
        "faults: [{PAUSE}, {{ id: pause, when: gone, kill: {{ target: n1 }} }}, \
         {{ id: slow, at: 0s, until: leaving, disk: {{ slow: {{ target: n1, latency: 1ms }} }} }}]\n\
         steps: [{{ id: wait, when: gone, timeout: 100ms }}, {{ id: rest, after: 10ms }}]"
    );
    project.system("args: [none, stored]\nevents: { gone: GONE, leaving: LEAVING }");
    project.scenario(1, &[LOAD, &keys]);
    let report = report(&project, "--seeds 0..2", 4);
    assert_eq!(
        names_in_state(&report, "open"),
        ["leaving", "pause", "wait"]
    );
    assert_eq!(
        names_in_state(&report, "tested"),
        ["pause/1", "rest", "slow"]
    );
}

#[test]
fn shards_draw_each_value_and_only_their_merge_is_a_night() {
    let params = "params: { batch: { vary: [1, 2, 3] } }";
    let project = project(&format!("args: [none, '{{param.batch}}']\n{params}"));
    project.scenario(3, &[LOAD, "swarm: { kinds: [pause], params: [batch] }"]);
    for shard in ["1/2", "2/2"] {
        project.expect(
            &format!("{SWEEP} --count 2 --shard {shard} --reports parts"),
            0,
            &[],
        );
    }
    project.expect("night add parts", 4, &["INCOMPLETE"]);
    project.expect("merge parts", 0, &["PASS"]);
    project.expect("night add reports", 0, &[]);
}
