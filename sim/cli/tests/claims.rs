//! Tests that nothing passes if what it should observe is missing.

use crate::{
    empty_runs::Project,
    support::{in_parallel, squall, text},
};
use serde_json::Value;
use std::fs;

const SYSTEM: &str = "--system system.yaml";
const READS: &str = "workloads: [register: { clients: 1, think: 200ms, mix: { read: 1 } }]\n";
const GETS: &str = "workloads: [register: { clients: 1, think: 200ms, mix: { get: 1 } }]\n";
const LOAD: &str = "workloads: [register: { clients: 1, keys: 1, think: 200ms }]\n";
const UNFIRED: &str = "faults: [{ when: { event: after-rename, path: snap }, pause: { target: subject, for: 10ms } }]\n";

fn project() -> Project {
    let project = Project::new();
    project.system("");
    project
}

/// Returns each system that `squall list checkers` shows, with its own checkers and the common ones.
fn checkers_by_system(project: &Project) -> Vec<(String, Vec<String>)> {
    let mut systems = Vec::<(String, Vec<String>)>::new();
    let out = project.expect(&format!("list checkers {SYSTEM}"), 0, &[]);
    for line in out.lines() {
        if !line.starts_with(' ') {
            let common = systems.first().map(|it| it.1.clone()).unwrap_or_default();
            systems.push((line.split('`').nth(1).unwrap_or("").into(), common));
        } else if !line.starts_with("  ") {
            let name = line.split_whitespace().next().unwrap();
            systems.last_mut().unwrap().1.push(name.to_string());
        }
    }
    systems.split_off(1)
}

/// Sweeps a scenario with these keys, and returns the exit code and the account.
fn sweep(project: &Project, name: &str, system: &str, keys: &str) -> (i32, Vec<Value>) {
    let start = match system {
        "generic" => "cluster: { nodes: 1 }".to_string(),
        _ => format!("system: {system}"),
    };
    let file = format!("{name}.yaml");
    project.write(
        &file,
        &format!("format: 1\nname: s\nduration: 1s\n{start}\n{keys}\n"),
    );
    let mut line = format!("sweep {file} --count 1 --jobs 1 --json --reports reports/{name}");
    line.extend((system == "generic").then(|| format!(" {SYSTEM}")));
    let out = squall(project.path(), &Vec::from_iter(line.split(' ')));
    let json = serde_json::from_slice::<Value>(&out.stdout);
    let json = json.unwrap_or_else(|_| panic!("{system}, {keys}: {}", text(&out.stderr)));
    let claims = json["claims"].as_array().unwrap().clone();
    (out.status.code().unwrap(), claims)
}

/// Each system gets the weakest workload that it has. A new checker fails here until it needs evidence.
#[test]
#[ignore = "slow; CI runs it"]
fn no_checker_of_any_system_passes_without_what_it_observes() {
    let project = project();
    let systems = checkers_by_system(&project);
    assert!(systems.len() >= 4, "{systems:?}");
    in_parallel(systems, |(system, checkers)| {
        let (load, observed): (_, &[_]) = match &*system {
            "etcd" => (
                "workloads: [hello: {}]\n",
                &["greeting", "raft", "replicas-equal"],
            ),
            "primary-backup" => ("workloads: [tickets: {}]\n", &["tickets", "replicas-equal"]),
            "generic" => (READS, &["linearizable", "known-values", "client-setup"]),
            _ => (GETS, &["linearizable", "revisions", "replicas-equal"]),
        };
        let all = format!("checkers: [{}]", checkers.join(", "));
        let (code, claims) = sweep(&project, &system, &system, &format!("{load}{all}"));
        assert_eq!(code, 4, "{system}");
        for checker in &checkers {
            let claim = claims.iter().find(|it| it["claim"] == **checker).unwrap();
            let may_hold = ["liveness", "no-panic"]
                .iter()
                .chain(observed)
                .any(|it| it == checker);
            assert!(
                may_hold || claim["result"] == "not-tested",
                "{system}: {claim}"
            );
            assert_eq!(claim["required"], true, "{system}: {claim}");
        }
        let faults = "faults: [{ when: { event: node-restarted }, \
            kill: { target: n1, restart_after: 1ms } }]";
        let (code, claims) = sweep(&project, &system, &system, &format!("{load}{faults}"));
        let claim = claims.iter().find(|it| it["claim"] == "faults").unwrap();
        assert!(
            code == 4 && claim["result"] == "not-tested",
            "{system}: {claim}"
        );
    });
}

#[test]
fn a_service_that_rejects_its_traffic_holds_no_claim() {
    let project = project();
    project.system("args: [rejects]");
    let keys = format!("{LOAD}checkers: [linearizable, durable, known-values]");
    let (code, claims) = sweep(&project, "s", "generic", &keys);
    let names = Vec::from_iter(claims.iter().map(|claim| claim["claim"].as_str().unwrap()));
    assert_eq!(code, 4);
    assert_eq!(names[..3], ["durable", "known-values", "linearizable"]);
    assert!(
        claims.iter().all(|it| it["result"] == "not-tested"),
        "{claims:?}"
    );
}

#[test]
fn a_gap_is_unknown_in_every_report_until_one_line_accepts_it() {
    let project = project();
    let keys = ["cluster: { nodes: 1 }\n", LOAD, UNFIRED];
    project.scenario(1, &keys);
    let sweep = format!("sweep s.yaml {SYSTEM} --seeds 0..2 --jobs 1 --junit j.xml");
    let junit = || fs::read_to_string(project.path().join("j.xml")).unwrap();
    let line = "allow_untested: [pause]";
    let parts = ["UNKNOWN", "`pause` was not tested", line];
    let out = project.expect(&sweep, 4, &parts);
    assert!(!out.contains("FAIL") && !out.contains("PASS"), "{out}");
    assert!(junit().contains(parts[1]), "{}", junit());
    project.expect(&format!("run s.yaml {SYSTEM}"), 4, &parts);
    project.expect(&format!("{sweep} --shard 1/1"), 4, &parts);
    // Another shard might test it, so the merge decides.
    for shard in ["1/2", "2/2"] {
        project.expect(&format!("{sweep} --shard {shard} --reports parts"), 0, &[]);
    }
    project.expect("merge parts", 4, &parts);

    project.scenario(1, &[&keys.concat(), line]);
    project.expect(&sweep, 0, &["PASS"]);
    assert!(junit().contains("<skipped"), "{}", junit());
    project.scenario(1, &[&keys.concat(), "allow_untested: [fautls]"]);
    let out = squall(project.path(), &["run", "s.yaml", "--system=system.yaml"]);
    assert!(text(&out.stderr).contains("cannot have the gap `fautls`"));
}

#[test]
#[ignore = "slow; CI runs it"]
fn quorum_writes_is_not_held_while_no_quorum_can_write() {
    let project = project();
    let load = "workloads: [register: { clients: 3, keys: 2, think: 50ms }]\n";
    let keys = |length| {
        let hold = format!("hold: {{ request: Append, from: leader, for: {length} }}");
        format!(
            "system: etcd\n{load}faults: [{{ at: 2s, message: {{ {hold} }} }}]\nquorum_writes: {{ within: 5s }}"
        )
    };
    project.scenario(12, &[&keys("10s")]);
    let parts = ["`quorum-writes` was not tested"];
    project.expect("sweep s.yaml --seed 0", 4, &parts);
    project.scenario(12, &[&keys("500ms")]);
    project.expect("sweep s.yaml --count 1", 0, &["PASS"]);
}
