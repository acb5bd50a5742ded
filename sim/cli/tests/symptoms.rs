//! Tests that every report names the symptom of a wrong result.

use crate::support::{expect_exit, squall};
use serde_json::{Value, json};
use std::{fs, path::Path};

fn output(dir: &Path, line: &str, code: i32) -> String {
    expect_exit(&squall(dir, &Vec::from_iter(line.split(' '))), code)
}

fn parse(text: &str) -> Value {
    serde_json::from_str(text).unwrap()
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_sweep_and_its_saved_runs_name_a_stale_read() {
    let project = tempfile::tempdir().unwrap();
    let dir = project.path();
    let scenario = "format: 1\nname: s\ncluster: { nodes: 3 }\nduration: 1s\n\
                    workloads: [register: { clients: 4, keys: 1, think: 50ms }]\n";
    fs::write(dir.join("s.yaml"), scenario).unwrap();
    let sweep = "sweep s.yaml --bug stale-read --seeds";
    let shown = output(dir, &format!("{sweep} 1..3 --junit junit.xml --verbose"), 1);
    let read = |file: &str| fs::read_to_string(dir.join(file)).unwrap();
    let saved = |file: &str| read(&format!("reports/latest/s/2/{file}"));

    let symptom = &parse(&saved("verdict.json"))["checkers"]["linearizable"]["symptom"];
    assert_eq!(symptom["kind"], "stale-read");
    assert_eq!(
        parse(&saved("failure.json"))["violations"][0]["symptom"],
        *symptom
    );
    let checked = parse(&output(dir, "check reports/latest/s/2 --json", 1));
    assert_eq!(checked["checkers"]["linearizable"]["symptom"], *symptom);
    let sentence = symptom["summary"].as_str().unwrap();
    let report = saved("report.txt");
    assert!(
        report.contains(sentence) && !report.contains("no order"),
        "{report}"
    );
    assert!(saved("report.html").contains("<strong>Stale read: "));
    assert!(
        read("junit.xml")
            .contains("message=\"linearizable/no-order: stale read; a node answered the read")
    );

    let merged = parse(&output(dir, "merge reports/latest --json", 1));
    let group = &merged["fingerprints"][0];
    assert_eq!(group["fingerprint"], "linearizable/no-order");
    let counts = group["symptoms"].as_array().unwrap().iter();
    assert_eq!(
        counts.map(|it| it["runs"].as_u64().unwrap()).sum::<u64>(),
        2
    );
    let has_counts = shown
        .lines()
        .any(|it| it.starts_with("  seen:") && it.contains("stale read ("));
    assert!(has_counts && !shown.contains("no order"), "{shown}");
    assert!(read("reports/latest/report.html").contains("<dt>Symptoms</dt>"));

    // The checker's own words, which earlier releases printed, still match.
    let list = "format: 1\nknown_failures:\n  - { fingerprint: [linearizable, durable], link: B-1, \
                until: 2999-01-01, witness: [no order of the operations, final read] }\n";
    fs::write(dir.join("known.yaml"), list).unwrap();
    let shown = output(dir, &format!("{sweep} 2..3 --known-failures known.yaml"), 0);
    assert!(shown.contains("KNOWN  linearizable/no-order"), "{shown}");
}

#[test]
fn the_symptom_of_a_jepsen_history_depends_on_its_initial_state() {
    let project = tempfile::tempdir().unwrap();
    let dir = project.path();
    let history = "0 :invoke :write 2\n0 :ok :write 2\n1 :invoke :read nil\n1 :ok :read 1\n\
                   1 :invoke :read nil\n1 :ok :read 2\n";
    fs::write(dir.join("h.log"), history).unwrap();
    let check = "check h.log --model register";
    let summary = "Unwritten value: call 2 (read) found 1, which no operation had written there";
    assert_eq!(
        parse(&output(dir, &format!("{check} --json"), 1))["symptom"],
        json!({ "kind": "unwritten-value", "summary": summary, "ops": [2] })
    );
    let stale = "Stale read: call 2 (read) found 1, although call 1 (write 2) had been \
                 acknowledged, and call 3 (read) found 2 afterwards";
    for format in ["text", "junit", "github", "markdown"] {
        let shown = output(dir, &format!("{check} --initial 1 --format {format}"), 1);
        assert!(shown.replace('\\', "").contains(stale), "{shown}");
    }
}
