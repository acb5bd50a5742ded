//! Whole runs of scenarios that forbid events with `never`.

use crate::support::{expect_exit, parse, squall};
use squall_judge::{Verdict, check_history};
use squall_run::run;
use squall_scenario::plan;
use std::{fs, sync::Arc};

/// Returns a scenario in which all nodes are down from 1.5 s to 2 s.
fn outage(never: &str) -> String {
    format!(
        "format: 1\nname: outage\ncluster: {{ nodes: 3 }}\nduration: 3s\n\
         workloads: [register: {{ clients: 2, think: 50ms, mix: {{ put: 1 }} }}]\n\
         faults:\n\
         - {{ at: 500ms, delay: {{ target: n1, by: 1ms, for: 100ms }} }}\n\
         - {{ at: 1500ms, kill: {{ target: all, restart_after: 500ms }} }}\n\
         never: [{never}]\n"
    )
}

#[test]
#[ignore = "slow; CI runs it"]
fn event_is_a_violation_only_beyond_its_limit() {
    for (never, expect) in [
        ("node-restarted", Some("node-restarted")),
        (
            "{ event: node-restarted, at_most: 2 }",
            Some("node-restarted"),
        ),
        ("{ event: node-restarted, at_most: 3 }", None),
        ("{ event: node-restarted, after: 2100ms }", None),
        ("{ event: write-acknowledged, within: 1600ms..2s }", None),
        // Every acknowledged write counts, not only the first.
        (
            "{ event: write-acknowledged, after: 2s }",
            Some("write-acknowledged"),
        ),
    ] {
        let written = plan(&parse("outage", &outage(never)).unwrap(), 1).to_yaml_text();
        let planned = plan(&parse("plan", &written).unwrap(), 0);
        let history = run(&planned, Arc::new(squall_etcd::Etcd)).unwrap().history;
        let results = check_history(&history, &["never".to_string()], &[]);
        let found = match &results.verdicts[0].1 {
            Verdict::Invalid(witness) => Some(witness.kind),
            Verdict::Valid => None,
            Verdict::Unknown(reason) => panic!("{never}: {reason}"),
        };
        assert_eq!(found, expect, "{never}");
    }
}

#[test]
fn violation_is_reported_with_its_event() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("outage.yaml"), outage("node-restarted")).unwrap();
    let output = squall(dir.path(), &["run", "outage.yaml", "--seed", "1"]);
    let report = expect_exit(&output, 1);
    assert!(
        report.contains("`node-restarted` occurred on n1 at 2.000000s, but `never` forbids it"),
        "{report}"
    );
}
