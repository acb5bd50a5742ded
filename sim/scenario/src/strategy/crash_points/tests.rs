//! Tests of the names of crash states, and of stored crash points.

use crate::{
    BinarySystem, CrashStates, Diagnostics, Scenario, Vocabulary,
    language::Value,
    model::Cue,
    plan,
    probe::{Observed, measure},
    testing::parse_for_binaries,
    testing::service,
    yaml::flow,
};
use serde_json::{from_value, json};
use squall_history::{
    NodeId, SimTime,
    calls::{CallRecord, FileCall},
};
use std::{sync::Arc, time::Duration};

fn parse(nodes: u32, states: &str, change: fn(&mut BinarySystem)) -> Result<Scenario, Diagnostics> {
    let mut binary = BinarySystem::new("x", "notes");
    let services = vec![Arc::new(service())];
    change(&mut binary);
    binary.allows_no_workload = true;
    let text = format!(
        "format: 1\nname: x\ncluster: {{ nodes: {nodes} }}\nduration: 1s\n\
         crash_points: {{ states: {states} }}\n"
    );
    parse_for_binaries("x", &text, &Vocabulary { services }, &Arc::new(binary))
}

/// Returns the fault of each state at the first point, under the id that reports expect.
fn crashes(mut scenario: Scenario) -> Vec<String> {
    let mut observed = Observed::default();
    observed.add_calls(&[CallRecord {
        at: SimTime(1_000_000),
        node: NodeId(1),
        call: FileCall::Write,
        path: "log".to_string(),
        in_recovery: false,
    }]);
    measure(&mut scenario, &mut |_: &_, _: &_| Ok(observed.clone()));
    let points = scenario.measurements().unwrap().crash_points().unwrap();
    let crash = |(state, id): (usize, &String)| {
        let plan = plan(&scenario, (state * points.len()) as u64);
        let entry = plan
            .faults
            .iter()
            .find(|scheduled| scheduled.id.as_ref() == Some(id));
        let fault = &entry.unwrap().fault;
        format!("{id} {} {}", fault.kind(), flow(&fault.to_yaml()))
    };
    points[0].1.iter().enumerate().map(crash).collect()
}

#[test]
fn a_name_means_the_same_for_a_service_and_a_test_program() {
    let states = "[killed, lost, data-lost, torn, random]";
    let expected = [
        "point1-killed kill { target: n1, restart_after: 10ms }",
        "point1-lost disk-lose-unsynced { target: n1, restart_after: 10ms }",
        "point1-data-lost disk-lose-unsynced { target: n1, keep_names: true, restart_after: 10ms }",
        "point1-torn disk-torn-write { target: n1, restart_after: 10ms }",
        "point1-random kill { target: n1, power_loss: true, restart_after: 10ms }",
    ];
    assert_eq!(crashes(parse(1, states, |_| {}).unwrap()), expected);
    let test = parse(1, states, |binary| {
        binary.test_stall = Some(Duration::from_millis(1))
    });
    assert_eq!(crashes(test.unwrap()), expected);
}

#[test]
fn a_cluster_has_a_named_state_on_one_node_and_on_all() {
    assert_eq!(
        crashes(parse(2, "[torn]", |_| {}).unwrap()),
        [
            "point1-torn-one disk-torn-write { target: n1, restart_after: 10ms }",
            "point1-torn-all disk-torn-write { target: [n1, n2], restart_after: 10ms }",
        ]
    );
}

#[test]
fn invalid_states_are_rejected() {
    for (states, expected) in [
        ("[]", "`states` must list at least one state"),
        ("[tron]", "did you mean `torn`?"),
        ("[lost, lost]", "`lost` is listed twice"),
        ("9", "a whole number from 1 to 8"),
        (
            "[torn]",
            "the state `torn` needs the fault `disk-torn-write`",
        ),
    ] {
        let result = parse(1, states, |binary| {
            binary.unsupported_faults.push(("disk-torn-write", ""))
        });
        let error = result.unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn states_from_the_command_line_become_the_scenarios_key() {
    for (text, count) in [("3", 3), ("torn, data-lost", 2)] {
        let states: CrashStates = text.parse().unwrap();
        let scenario = parse(1, &states.to_string(), |_| {}).unwrap();
        assert_eq!(
            (states.count(), scenario.empty_point_list().states),
            (count, count)
        );
        assert_eq!(
            flow(&scenario.file.crash_points.unwrap().states.write()),
            states.to_string()
        );
    }
    for text in ["", "0", "9", "tron", "torn,torn", "torn,2"] {
        assert!(text.parse::<CrashStates>().is_err(), "{text}");
    }
}

#[test]
fn stored_triggers_are_read_and_damaged_ones_are_rejected() {
    for text in [
        "event: before-write, on: n2, during: service, count: 17",
        "event: after-sync, on: n1, during: recovery, count: 1",
        "event: after-print, count: 3",
        "event: test-passed",
    ] {
        assert_eq!(json!(from_value::<Cue>(json!(text)).unwrap()), text);
        let damaged = text.replace("event: ", "event: x");
        assert!(from_value::<Cue>(json!(damaged)).is_err(), "{damaged}");
    }
}
