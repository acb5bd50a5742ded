//! Tests of the probes that break a service.

use super::{AUTO, Project};
use crate::support::broken_store;
use serde_json::{Value, json};
use squall::engine::{Exit, Systems, run, scenario};
use std::sync::{Arc, atomic::AtomicBool};

const CHAINS: &str = "format: 1\nname: s\nworkloads: all\nduration: 1s\nswarm: { chains: [soak] }";

fn project(system: &str) -> Project {
    let project = Project::new(system, "");
    project.write("s.yaml", &format!("{CHAINS}\n{AUTO}\n"));
    project
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_size_that_stops_later_writes_is_a_finding_until_a_limit_is_declared() {
    let keys = "workload_options: { register: { keys: 1 } }";
    let project = project(&format!("args: [jams]\n{keys}"));
    let advice = "`workload_options: { register: { value_size: 0..256 } }`";
    let parts = ["2048 bytes break the service", "probe-value-size", advice];
    project.expect("plan s.yaml --calibration", 1, &parts);
    let replay = "replay reports/latest/s/probe-value-size";
    project.expect(replay, 1, &["no-writes"]);

    let limit = "workload_options: { register: { keys: 1, value_size: 0..256 } }";
    self::project(&format!("args: [jams]\n{limit}")).expect("plan s.yaml --calibration", 0, &[]);
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_every_command_reports_a_failed_probe_once() {
    let project = project("args: [jams]\nworkload_options: { register: { keys: 1 } }");
    let parts = ["large values fail", "INVALID  s (seed probe-value-size"];
    project.expect("run s.yaml", 1, &parts);
    project.expect(
        "run s.yaml --seed 0",
        1,
        &["VALID", "seed probe-value-size"],
    );
    let note = "note:   values of 2048 bytes break the service";
    project.expect("sweep s.yaml --count 2 --shard 1/2 --reports a", 1, &[note]);
    project.expect("sweep s.yaml --count 2 --shard 2/2 --reports b", 0, &[]);
    project.expect("sweep --resume --reports a", 1, &[note]);
    let json: Value = serde_json::from_str(&project.expect("merge a b --json", 1, &[])).unwrap();
    assert_eq!(json["runs"], 3);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_service_with_a_few_small_slots_must_declare_them() {
    let parts = [
        "24 keys break the service",
        "{ register: { keys: 1 } }",
        "values of 256 bytes break the service",
    ];
    project("args: [tiny]").expect("sweep s.yaml --count 1", 1, &parts);
    let limits = "workload_options: { register: { keys: 1, value_size: 0 } }";
    project(&format!("args: [tiny]\n{limits}")).expect("sweep s.yaml --count 1", 0, &[]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_crash_after_a_restart_fails_a_scenario_that_has_no_restart() {
    let project = Project::new("args: [exits-again]", &format!("{AUTO}\nduration: 1s"));
    project.expect("sweep s.yaml --count 1", 1, &["seed probe-calibration-"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_failed_probe_detects_a_bug_and_catches_a_canary() {
    let project = project(
        "args: ['{param.bug}']\nparams: { bug: [none, jams] }\n\
         workload_options: { register: { keys: 1 } }",
    );
    let score = project.expect("score s.yaml --bases 1 --jobs 1 --json", 0, &[]);
    let score: Value = serde_json::from_str(&score).unwrap();
    let trial = &score["score"]["bugs"][0]["trials"][0];
    assert_eq!(trial["runs"], 1);
    assert_eq!(trial["detection"]["probe"], "probe-value-size");
    assert_eq!(
        trial["detection"]["command"],
        "squall run --system system.yaml s.yaml --set 'bug=jams'"
    );

    let canary = "params: { bug: jams }\nexpect: { violation: liveness, within_seeds: 1 }";
    project.write("s.yaml", &format!("{CHAINS}\n{AUTO}\n{canary}\n"));
    project.expect("run s.yaml", 0, &["seed probe-value-size"]);
    let sweep = project.expect("sweep s.yaml --jobs 1 --json", 0, &[]);
    assert_eq!(serde_json::from_str::<Value>(&sweep).unwrap()["runs"], 1);
}

#[test]
#[ignore = "slow; CI runs it"]
fn run_seeds_stops_at_a_probe_that_fails_again() {
    let systems = Systems::new(vec![Arc::new(squall_primary_backup::PrimaryBackup)]);
    let parse = |text: &str| scenario::parse("s", text, &systems).unwrap();
    let healthy =
        "format: 1\nname: s\nsystem: primary-backup\nworkloads: [tickets: {}]\nduration: 1s";
    let reports = tempfile::tempdir().unwrap();
    let options = run::SeedsOptions {
        seeds: 5..7,
        reports: reports.path().to_path_buf(),
        ..Default::default()
    };
    let canary = "expect: { violation: tickets, within_seeds: 9 }\n";
    for (probe, expected) in [
        (broken_store("s", ""), (Exit::Violation, 1, Some(0))),
        (broken_store("s", canary), (Exit::Ok, 1, Some(0))),
        (healthy.to_string(), (Exit::Ok, 2, None)),
    ] {
        let plan = parse(&probe).plan(0).to_yaml_text();
        let probe = json!({ "seed": "probe-keys", "kind": "", "about": "", "plan": plan });
        let values = "{ startup: 1s, latency: 10ms, restart: 1s }";
        let stored = json!({ "calibration": values, "failed_probes": [probe] });
        let mut loaded = parse(healthy);
        let measurements = serde_json::from_value(stored).unwrap();
        loaded.scenario.set_measurements(&measurements).unwrap();
        let cancel = AtomicBool::new(false);
        let outcome = run::run_seeds(&loaded, &options, &systems, &cancel, &|_| {}).unwrap();
        let seed = outcome.finding.map(|it| it.seed);
        assert_eq!((outcome.exit, outcome.done, seed), expected);
    }
}
