//! Tests that a run from a checkpoint equals that from the start, and that branches check the nodes
//! before a fault can cure them.

mod equality;

use crate::empty_runs::Project;
use squall_report::RunResult;

fn project(behavior: &str, keys: &str) -> Project {
    let project = Project::with_program(include_str!("branches/replica.c"));
    project.system(&format!(
        "args: [{behavior}, '{{ip}}', '{{node_count}}']\n{keys}"
    ));
    project
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_restart_soon_after_a_follower_got_stuck_does_not_hide_it() {
    let scenario = "cluster: { nodes: 3 }
workloads: [register: { clients: 1, keys: 1, think: 60ms }]
liveness: { within: 3s, overtime: 1s }
faults:
  - { at: 1s, partition: { isolate: n3, for: 700ms } }
  - { at: 3500ms, restart: { target: all } }";
    let found = [
        "n3 seems not to have rejoined",
        "a later restart cures the node. This run ends its faults at 3.499 s",
    ];
    for (behavior, code, parts) in [
        ("goes-silent", 1, &found[..]),
        ("stores-nothing", 1, &found),
        ("copies-for-ever", 1, &found[1..]),
        ("logs-an-error", 1, &found[1..]),
        ("correct", 0, &[]),
    ] {
        let project = project(behavior, "setup: []");
        project.scenario(4, &[scenario]);
        project.expect("run s.yaml --system system.yaml", code, parts);
    }
    // Nor does a bug that every power loss exposes.
    for (behavior, parts) in [
        ("goes-silent", &found[..]),
        ("correct", &["`power-loss` exposed"]),
    ] {
        let project = project(behavior, "setup: []\nenv: { UNSYNCED_NAME: '1' }");
        project.scenario(4, &[scenario]);
        project.expect("run s.yaml --system system.yaml", 1, parts);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_crash_in_the_rerun_does_not_hide_a_stuck_follower() {
    let scenario = "cluster: { nodes: 5 }
workloads: [register: { clients: 1, keys: 1, think: 60ms }]
faults:
  - { at: 1s, kill: { target: n1, restart_after: 100ms } }
  - { at: 2s, partition: { isolate: n3, for: 700ms } }
  - { at: 4500ms, restart: { target: n3 } }
  - { at: 2s, partition: { isolate: n2, for: 700ms } }
  - { at: 4500ms, restart: { target: n2 } }";
    let project = project("dies-later", "setup: []");
    project.scenario(5, &[scenario]);
    project.expect("run s.yaml --system system.yaml", 1, &["n2 panicked"]);
}

/// Returns the results of the only sweep in `reports`.
pub fn records(project: &Project, reports: &str) -> Vec<RunResult> {
    let files = crate::support::files_below(&project.path().join(reports).join("runs"));
    let file = files.iter().find(|file| file.ends_with("records.jsonl"));
    let lines = std::fs::read_to_string(file.unwrap()).unwrap();
    Vec::from_iter(lines.lines().flat_map(serde_json::from_str::<RunResult>))
}

#[test]
#[ignore = "slow; CI runs it"]
fn the_saved_run_of_a_failed_branch_replays_its_violation() {
    let scenario = "cluster: { nodes: 3 }
workloads: [register: { clients: 1, keys: 1, think: 60ms }]
liveness: { within: 3s, overtime: 1s }
faults:
  - { at: 1s, partition: { isolate: n3, for: 700ms } }
  - { at: 3500ms, restart: { target: all } }";
    let project = project("goes-silent", "setup: []");
    project.scenario(4, &[scenario]);
    let sweep = "sweep s.yaml --system system.yaml --count 1 --cause-share 0% --reports r";
    project.expect(sweep, 1, &["lost-tolerance"]);
    let saved = records(&project, "r").pop().unwrap().kept.unwrap();
    let plan = std::fs::read_to_string(project.path().join(&saved).join("plan.yaml")).unwrap();
    assert!(
        plan.contains("partition:") && !plan.contains("restart:"),
        "{plan}"
    );
    let replay = format!("replay {saved} --system system.yaml");
    let output = project.expect(&replay, 1, &["no longer survives the loss of n2"]);
    assert!(!output.contains("This run ends its faults"), "{output}");
}

#[test]
#[ignore = "slow; CI runs it"]
fn only_a_lasting_crash_ends_the_overtime() {
    let scenario = "cluster: { nodes: 3 }
workloads: [register: { clients: 1, keys: 1, think: 60ms }]
faults: [{ at: 1s, kill: { target: n1 } }]\n";
    let expects = "expect: { violation: liveness }";
    for (behavior, keys, code, part) in [
        ("cannot-restart", "", 1, "wait-ended"),
        ("cannot-restart", expects, 0, "was not served within 190 s"),
        ("restarts-slowly", "", 0, "recovered-late"),
    ] {
        let project = project(behavior, "setup: []");
        project.scenario(2, &[scenario, keys]);
        project.expect("run s.yaml --system system.yaml --json", code, &[part]);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_restart_of_an_unready_node_does_not_hide_it() {
    let project = Project::new();
    let script = "echo >>boots; sync boots; while [ $(wc -l <boots) = 2 ]; do sleep 1; done; \
        echo ready; exec sleep 9999";
    let action = "actions: { unseal: { run: [sh, -c, 'echo >>boots'] } }
checks: { up: { run: ['true'] } }";
    project.write(
        "system.yaml",
        &format!("format: 1\nname: r\nbinary: sh\nargs: [-c, '{script}']\nready: ready\n{action}"),
    );
    let kill = |at| format!("{{ at: {at}, kill: {{ target: n2, restart_after: 100ms }} }}");
    let partition = "{ at: 1500ms, partition: { isolate: n3, for: 5s } }";
    let found = ["n2 worked earlier", "This run ends its faults at 5.999 s"];
    for (later, code, parts) in [
        (kill("6s"), 1, &found[..]),
        (format!("{partition}, {}", kill("6s")), 1, &found),
        // This node has only waited for its operator.
        (
            "{ at: 6s, action: { name: unseal, target: n2 } }".to_string(),
            0,
            &[],
        ),
    ] {
        let faults = format!("faults: [{}, {later}]", kill("1s"));
        // The exam's own restart would be the second boot of the other nodes.
        let keys = "cluster: { nodes: 3 }\nliveness: { overtime: 1s }\nexam: [quorum]\n";
        project.scenario(7, &[keys, &faults]);
        let output = crate::support::squall(
            project.path(),
            &["run", "s.yaml", "--system", "system.yaml"],
        );
        let text = crate::support::text(&output.stdout);
        assert_eq!(text.contains("INVALID"), code == 1, "{text}");
        assert!(
            text.contains("liveness") && parts.iter().all(|part| text.contains(part)),
            "{text}"
        );
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_long_run_is_finished_after_the_other_seeds_with_its_usual_result() {
    let project = project("correct", "setup: []");
    let load = "cluster: { nodes: 3 }\nworkloads: [register: { clients: 1, keys: 1 }]\n";
    std::fs::create_dir(project.path().join("all")).unwrap();
    for (name, seconds) in [("a", 1), ("b", 25), ("c", 1)] {
        let text = format!("format: 1\nname: {name}\nduration: {seconds}s\n{load}");
        project.write(&format!("all/{name}.yaml"), &text);
    }
    let sweep = |reports: &str, options: &str| {
        let line =
            format!("sweep all --system system.yaml --count 1 --recheck 0% --reports {reports}");
        project.expect(&format!("{line} {options}"), 0, &["3 passed"]);
        let records = records(&project, reports).into_iter();
        Vec::from_iter(records.map(|record| (record.scenario, record.digest, record.work)))
    };
    let mut expected = sweep("plain", "--jobs 1");
    expected.swap(1, 2);
    for jobs in [1, 2] {
        let options = format!("--jobs {jobs} --budget 40k-units");
        assert_eq!(sweep(&format!("parked{jobs}"), &options), expected);
    }
}
