//! Tests that a marked bug covers itself on other seeds, and no bug that only looks like it.

mod marking;

use crate::{
    empty_runs::Project,
    support::{squall, text},
};
use serde_json::Value;
use std::fs;

const LIST: &str = "known-failures.yaml";

/// Returns the summary that a command prints as JSON, whatever its result.
fn summary(project: &Project, line: &str) -> Value {
    let output = squall(
        project.path(),
        &Vec::from_iter(line.split(' ').chain(["--json"])),
    );
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{}", text(&output.stderr)))
}

fn sweep(project: &Project, arguments: &str) -> Value {
    summary(project, &format!("sweep {arguments} --jobs 1"))
}

fn ids(summary: &Value) -> Vec<&str> {
    let bugs = summary["bugs"].as_array().unwrap().iter();
    bugs.map(|bug| bug["id"].as_str().unwrap()).collect()
}

#[track_caller]
fn assert_known(summary: &Value) {
    assert!(ids(summary).is_empty(), "{:#}", summary["bugs"]);
    assert!(summary["known_runs"].as_u64() > Some(0), "{summary:#}");
}

fn mark(project: &Project, id: &str) {
    let line = format!("night mark-known {id} --link T-1 --until 2999-01-01");
    project.expect(&line, 0, &[]);
}

/// Replaces the list with an entry that has only this cause, as release 0c36d01e wrote it.
fn mark_as_released(project: &Project, cause: &str) {
    let entry = format!("{{ cause: {{ {cause} }}, link: T-1, until: 2999-01-01 }}");
    project.write(LIST, &format!("format: 1\nknown_failures: [{entry}]\n"));
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_known_stale_read_without_a_place_covers_no_lost_write_and_no_other_scenario() {
    let project = Project::with_program(include_str!("known_limits/store.c"));
    project.system("args: [early]");
    project.write("squall.toml", "format = 1\nsystem = 'system.yaml'\n");
    let keys = "cluster: { nodes: 1 }\nworkloads: [register: { clients: 1, keys: 1, think: 50ms }]\n\
        faults: [{ at: 500ms, kill: { target: n1, restart_after: 50ms } }]\nexam: []";
    project.scenario(3, &[keys]);
    mark(&project, ids(&sweep(&project, "s.yaml --count 3"))[0]);
    assert_known(&sweep(&project, "s.yaml --seeds 100..106"));

    let scenario = fs::read_to_string(project.path().join("s.yaml")).unwrap();
    project.write("other.yaml", &scenario.replace("name: s", "name: other"));
    project.expect(
        "sweep other.yaml --count 3",
        1,
        &["covers only the scenario s"],
    );

    // The client soon overwrites the key, so only a rerun proves the loss.
    project.system("args: [forgetful]");
    let note = "covers only a stale-read, and this is a lost-write";
    project.expect("sweep s.yaml --count 8", 1, &[note]);
    assert_eq!(sweep(&project, "s.yaml --count 6")["known_runs"], 0);
    let records = fs::read_to_string(project.path().join("reports/latest/records.jsonl")).unwrap();
    assert!(!records.contains(r#""kind":"lost-write""#), "{records}");
    project.write("crowd.yaml", &scenario.replace("clients: 1", "clients: 3"));
    let crowd = sweep(&project, "crowd.yaml --count 8");
    assert!(
        crowd["known_runs"] == 0 && !ids(&crowd).is_empty(),
        "{crowd:#}"
    );

    mark(&project, "linearizable/no-order");
    assert_known(&sweep(&project, "s.yaml --seeds 100..103"));

    // The final reads are stale here, which alone looks like a loss.
    project.write(LIST, "format: 1\nknown_failures: []\n");
    project.write("late.yaml", &scenario.replace("at: 500ms", "at: 2900ms"));
    project.system("args: [early]");
    mark(&project, ids(&sweep(&project, "late.yaml --count 3"))[0]);
    assert_known(&sweep(&project, "late.yaml --seeds 100..103"));
    project.system("args: [forgetful]");
    // In about half of the seeds, a write hides the loss.
    project.expect("sweep late.yaml --count 8", 1, &[note]);
    assert_eq!(sweep(&project, "late.yaml --count 6")["known_runs"], 0);

    mark_as_released(
        &project,
        "manifestation: missed-write, place: needs restart",
    );
    assert_known(&sweep(&project, "s.yaml other.yaml --count 3"));
}

#[test]
#[ignore = "slow; CI runs it"]
fn divergences_in_different_state_are_different_bugs() {
    let project = Project::new();
    let keys = "cluster: { nodes: 3, snapshot_every: 20 }\n\
        workloads: [session: { clients: 1, keys: 2 }, lock: { clients: 1, ttl: 1 }]\n\
        faults: [{ at: 2s, kill: { target: leader, restart_after: 200ms } }]";
    project.scenario(3, &[keys]);
    let first = sweep(&project, "s.yaml --count 3 --bug snapshot-without-leases");
    let reason = first["bugs"][0]["reason"].as_str().unwrap();
    assert!(
        reason.contains(", lease ") && reason.contains("is absent in the snapshot"),
        "{reason}"
    );
    mark(&project, ids(&first)[0]);
    assert_known(&sweep(
        &project,
        "s.yaml --seeds 102..105 --bug snapshot-without-leases",
    ));

    let second = sweep(&project, "s.yaml --count 2 --bug diverged-but-ready");
    assert!(
        !ids(&second).is_empty() && !ids(&second).contains(&ids(&first)[0]),
        "{second:#}"
    );
    assert_eq!(second["known_runs"], 0);
    for bug in second["bugs"].as_array().unwrap() {
        let reason = bug["reason"].as_str().unwrap();
        let things = [", key `", ", lease ", ", session "];
        assert!(
            things.iter().any(|thing| reason.contains(thing)),
            "{reason}"
        );
    }

    mark_as_released(
        &project,
        "manifestation: replicas-equal/divergence, place: needs restart",
    );
    assert_known(&sweep(
        &project,
        "s.yaml --count 3 --bug snapshot-without-leases",
    ));
}

#[test]
#[ignore = "slow; CI runs it"]
fn two_races_at_one_url_are_different_bugs() {
    // The claim of a card becomes a PATCH, like its edits.
    let project = Project::new();
    let dispatch = "    if path == [\"cards\"]:";
    let claims = format!("    method = \"POST\" if \"claim\" in body else method\n{dispatch}");
    let server = include_str!("requests/board.py").replace(dispatch, &claims);
    let tests = include_str!("requests/test_board.py").replace(
        r#""POST", "/cards/7/claim""#,
        r#""PATCH", "/cards/7", {"claim": True}"#,
    );
    project.write("board.py", &server);
    project.write("test_board.py", &tests);
    let test = "/usr/bin/python3 -S test_board.py color note claim";
    let output = squall(project.path(), &["init", "--test", test]);
    assert!(output.status.success(), "{}", text(&output.stderr));

    let both = sweep(&project, "scenarios/requests.yaml");
    let [marked, other] = ids(&both)[..] else {
        panic!("expected two bugs: {:#}", both["bugs"]);
    };
    let merge = || summary(&project, "merge reports/latest --reports merged");
    mark(&project, marked);
    assert_eq!(ids(&merge()), [other]);

    let bug = &both["bugs"][0];
    let manifestation = &bug["fingerprints"][0]["standard_fingerprint"];
    let endpoint = &bug["cause"]["place"][0];
    mark_as_released(
        &project,
        &format!("manifestation: {manifestation}, place: {endpoint}"),
    );
    assert_known(&merge());
}
