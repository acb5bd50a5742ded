//! Tests what d832eaf0 wrote to run a failure again: plans with messages, pairs and cuts, Compose
//! roles, and standalone scripts.

use super::{
    SIXTH, compile_programs, documents, json, read, stdout, stored, unpack,
    whole::{assert_contains, assert_history_is_read_whole, yaml},
};
use crate::support::{expect_exit, squall};

#[test]
#[ignore = "slow; CI runs it"]
fn plans_with_messages_pairs_and_cuts_are_read_whole_and_fail_again() {
    let dir = stored(SIXTH);
    compile_programs(&dir);
    let messages = json!({ "kill": 1, "message-delay": 1, "message-drop": 1, "message-hold": 1 });
    for (run, system, faults) in [
        ("kept-run-messages", "files.yaml", messages),
        ("kept-run-pair", "bank.yaml", json!({})),
        ("kept-run-cut", "bank.yaml", json!({})),
    ] {
        let plan = format!("{run}/plan.yaml");
        let written = stdout(&dir, &format!("plan {plan} --system {system}"), 0);
        assert_contains(&yaml(&written), &yaml(&read(&dir, &plan)), run);

        let recorded = &documents(&read(&dir, &format!("{run}/verdict.json")))[0];
        let replayed = json(&dir, &format!("replay {run} --system {system}"), 1);
        assert_eq!(replayed["fingerprint"], recorded["fingerprint"], "{run}");
        assert_eq!(replayed["faults"], faults, "{run}");
    }
}

#[test]
fn histories_keep_their_messages_and_resent_requests() {
    let dir = unpack(SIXTH, "stored.tar.gz");
    for (run, notices) in [
        ("kept-run-messages", 0),
        ("kept-run-pair", 2),
        ("kept-run-cut", 2),
    ] {
        assert_history_is_read_whole(&dir, run, "generic", notices);
    }
}

#[test]
fn a_system_file_without_roles_takes_the_released_ones_from_compose() {
    let dir = unpack(SIXTH, "systems.tar.gz");
    let roles = expect_exit(&squall(&dir.path().join("compose"), &["list", "roles"]), 0);
    let recorded = yaml(&read(&dir, "compose-roles.yaml"));
    assert_eq!(recorded.as_object().unwrap().len(), 4);
    assert_contains(&yaml(&roles), &recorded, "roles");
}

/// Squall never reads an export, which has its own runtime. A saved run must still give that export.
#[test]
#[ignore = "slow; CI runs it"]
fn a_saved_run_gives_the_steps_and_requests_of_its_standalone_export() {
    let dir = stored(SIXTH);
    compile_programs(&dir);
    let export = "export sweep-places/unsynced/0/cause --system files.yaml --standalone again";
    stdout(&dir, export, 0);
    // Times are left out, because they may differ between builds.
    let contents = |export: &str| {
        let script = read(&dir, &format!("{export}/reproduce.py"));
        let steps = script.lines().map(str::trim).filter(|line| {
            line.starts_with("symptom = ")
                || (line.starts_with("run.") && !line.contains("send_until"))
        });
        let data = &documents(&read(&dir, &format!("{export}/operations.json")))[0];
        let operations = data["operations"].as_array().unwrap().iter();
        let requests = operations.map(|operation| &operation["request"]);
        json!({ "steps": Vec::from_iter(steps), "requests": Vec::from_iter(requests) })
    };
    let recorded = contents("standalone");
    assert_eq!(recorded["steps"][3], "run.cut_power(\"n1\")");
    assert_eq!(recorded["requests"][0]["path"], "/k2=1001");
    assert_contains(&contents("again"), &recorded, "export");
}
