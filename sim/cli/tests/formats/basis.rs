//! Tests that real runs and sweeps state what their pass rests on.

use crate::empty_runs::Project;

const RUN: &str = "run s.yaml --system system.yaml";
const RESTART: &str = "faults: [{ at: 1s, kill: { target: n1, restart_after: 500ms } }]\n";

/// Returns a correct store whose test runs `script`, in which `s` is the client.
fn tested_by(script: &str) -> Project {
    let project = Project::with_program(include_str!("../command_workloads/store.c"));
    let client = "s() ({system_dir}/register {first.ip} $1 $SQUALL_EXECUTION)";
    let system = format!(
        "format: 1\nname: r\nbinary: ./register\nports: {{ client: 80 }}\nenv: {{ MODE: good }}\n\
         commands: {{ a: {{ run: [sh, -ec, '{client}; {script}'] }} }}\n"
    );
    project.write("system.yaml", &system);
    let load = "workloads: [commands: { clients: 1, think: 10ms }]\ncluster: { nodes: 1 }\n";
    project.scenario(2, &[load, RESTART]);
    project
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_test_that_fails_in_every_outage_has_checked_only_recovery() {
    let project = tested_by("sleep 0.6; s PUT");
    let summary = "none passed across a fault, so only recovery was checked; an outage explained";
    let single =
        format!("tests       {summary} 1 failure\n            a: 1 explained, such as: a ");
    project.expect(RUN, 0, &[&single]);
    let sweep = "sweep s.yaml --system system.yaml --count 2 --jobs 1";
    let total = format!("{summary} 2 failures (2 valid runs)\n  a: 2 explained, such as in seed 0");
    for line in [sweep, "merge reports/latest"] {
        project.expect(&format!("{line} --verbose"), 0, &[&total]);
        project.expect(line, 0, &[summary]);
    }
}

#[test]
fn a_test_that_waits_for_the_service_passes_across_a_fault() {
    let project = tested_by("export RETRY=1; s PUT; sleep 1.2; s GET");
    let summary = "tests: 1 passed across a fault; an outage explained 0 failures";
    project.expect(&format!("{RUN} --format html"), 0, &[summary]);
}

#[test]
fn a_late_recovery_is_reported_with_its_time() {
    let project = Project::volatile(include_str!("../recovery/server.c"));
    project.system("args: [slow]");
    let load = "workloads: [register: { clients: 1, think: 200ms }]\ncluster: { nodes: 1 }\n";
    project.scenario(2, &[load, RESTART]);
    let report = project.expect(RUN, 0, &[]);
    let (_, rest) = report
        .split_once("\nlate        the service recovered ")
        .expect(&report);
    let seconds: f64 = rest.split(' ').next().unwrap().parse().unwrap();
    assert!((14.0..18.0).contains(&seconds), "{report}");
}

#[test]
fn a_long_test_that_began_before_the_heal_does_not_make_the_recovery_late() {
    // The execution that meets the outage fails 20 s later, although the service is back at once.
    let project = tested_by("sleep 0.6; s PUT || { sleep 20; exit 75; }");
    let report = project.expect(RUN, 0, &["1 failure"]);
    assert!(!report.contains("recovered"), "{report}");
}
