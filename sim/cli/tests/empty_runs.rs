//! Tests that a run which tested nothing is not valid, and fails a sweep only if it is typical.

use crate::support::{binary, expect_exit, quick, squall, text};
use squall_report::{Format, RunResult, RunStatus, SelectedScenario, Sweep};
use std::{fs, process::Command};
use tempfile::TempDir;

const RUN: &str = "run s.yaml --system system.yaml";
const SWEEP: &str = "sweep s.yaml --system system.yaml --count 2 --jobs 1";
const LOAD: &str = "workloads: [register: { clients: 1, keys: 1, think: 200ms }]\n";
const RESTART: &str = "faults: [{ at: 1s, kill: { target: { role: b }, restart_after: 10ms } }]\n";

/// The line of a system file for a program that does not keep its data through a restart.
pub const VOLATILE: &str = "exam: [quorum, leaders]\n";

/// A directory with the program `register.c`, and the keys that its system file always has.
pub struct Project(pub TempDir, pub &'static str);

impl Project {
    pub fn new() -> Project {
        Project::volatile(include_str!("empty_runs/register.c"))
    }

    pub fn volatile(source: &str) -> Project {
        Project(Project::with_program(source).0, VOLATILE)
    }

    pub fn with_program(source: &str) -> Project {
        let project = Project(tempfile::tempdir().unwrap(), "");
        project.write("register.c", source);
        let mut cc = Command::new("cc");
        cc.args(["-o", "register", "register.c"])
            .current_dir(&project.0);
        assert!(cc.status().unwrap().success());
        project
    }

    pub fn path(&self) -> &std::path::Path {
        self.0.path()
    }

    pub fn write(&self, file: &str, text: &str) {
        fs::write(self.0.path().join(file), text).unwrap();
    }

    pub fn system(&self, keys: &str) {
        let start = "format: 1\nname: r\nbinary: ./register\nports: { client: 80 }\nprotocol: http\n\
            http: { register: { read: 'GET /{key}', write: { method: PUT, path: '/{key}={value}', \
            body: '' } } }";
        self.write("system.yaml", &format!("{start}\n{}{keys}\n", self.1));
    }

    /// Describes a working node, and two nodes of the role `b` with these keys.
    fn replicas(&self, keys: &str) {
        self.system(&format!(
            "nodes: {{ a: {{ count: 1 }}, b: {{ count: 2, {keys} }} }}"
        ));
    }

    pub fn scenario(&self, seconds: u32, keys: &[&str]) {
        let keys = keys.concat();
        self.write(
            "s.yaml",
            &format!("format: 1\nname: s\nduration: {seconds}s\n{keys}\n"),
        );
    }

    #[track_caller]
    pub fn expect(&self, line: &str, code: i32, parts: &[&str]) -> String {
        let out = expect_exit(
            &squall(self.0.path(), &Vec::from_iter(line.split(' '))),
            code,
        );
        for part in parts {
            assert!(out.contains(part), "`{line}` lacks `{part}`:\n{out}");
        }
        out
    }
}

#[test]
fn the_replay_of_a_run_with_a_gap_is_unknown_too() {
    let project = Project::new();
    project.system("");
    let fault = "cluster: { nodes: 1 }\nfaults:
  - { when: { event: after-rename, path: snap }, pause: { target: subject, for: 10ms } }";
    project.scenario(1, &[LOAD, fault]);
    let gap = ["`pause` was not tested"];
    project.expect(RUN, 4, &gap);
    project.expect("replay reports/latest/s/0 --system system.yaml", 4, &gap);
}

#[test]
fn a_longer_timeout_is_advised_only_if_it_gets_responses() {
    let project = Project::new();
    let node = "cluster: { nodes: 1 }\n";
    project.system("args: [slow-replies]");
    project.scenario(4, &[LOAD, node]);
    let advice = "Raise `clients.timeout` to 4s and `liveness.within` to 12s";
    let out = project.expect(RUN, 4, &[advice]);
    assert!(!out.contains("Check the client"), "{out}");
    let raised = "clients: { timeout: 4s }\nliveness: { within: 12s }";
    project.scenario(20, &[LOAD, node, raised]);
    project.expect(RUN, 0, &[]);

    project.system("args: [mute]");
    project.scenario(4, &[LOAD, node]);
    let out = project.expect(RUN, 4, &["Check the client"]);
    assert!(!out.contains("clients.timeout"), "{out}");
}

#[test]
fn a_sweep_lists_the_triggers_that_never_fired() {
    let project = Project::new();
    project.system("");
    let faults = "cluster: { nodes: 1 }\nfaults:
  - { when: { event: after-reply, count: 8 }, pause: { target: subject, for: 10ms } }
  - { when: { event: after-rename, path: snap }, pause: { target: subject, for: 10ms } }";
    project.scenario(3, &[LOAD, faults]);
    let parts = [
        "never fired: after-rename snap\n",
        "never observed: overlapping clients",
    ];
    let sweep = "sweep s.yaml --system system.yaml --seeds 0..2 --jobs 1";
    project.expect(&format!("{sweep} --verbose"), 4, &parts);
    project.expect(sweep, 4, &["`pause/2` was not tested", "after-rename"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn every_node_must_become_ready() {
    let project = Project::new();
    project.replicas("args: [hangs]");
    for checkers in ["", "checkers: [linearizable]"] {
        project.scenario(2, &[LOAD, RESTART, checkers]);
        project.expect(
            RUN,
            4,
            &["n2 and n3 never became ready", "waiting for a peer"],
        );
        project.expect(SWEEP, 4, &["n2 and n3 never became ready"]);
    }
    project.replicas("args: [hangs], clients: false");
    project.expect(RUN, 0, &[]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_restarted_node_must_rejoin() {
    let project = Project::new();
    project.scenario(2, &[LOAD, RESTART]);
    let replica =
        |mode| project.replicas(&format!("clients: false, ports: {{ client: 80 }}, {mode}"));
    replica("args: [hangs-again]");
    project.expect(RUN, 1, &["not-rejoined", "n2 and n3 worked earlier"]);
    replica("args: [exits-again], restart: on-exit");
    project.expect(RUN, 1, &["restart-loop"]);
    replica("args: [slow]");
    project.expect(RUN, 0, &[]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn an_open_port_is_not_enough_if_the_other_nodes_serve() {
    let project = Project::new();
    let load = LOAD.replace("clients: 1", "clients: 3");
    project.scenario(2, &[&load, RESTART, "checkers: [liveness, no-panic]"]);
    for (keys, code, expected) in [
        ("args: [slow]", 0, "VALID"),
        ("args: [rejects]", 4, "n3 never became ready"),
        ("args: [rejects-again]", 1, "n3 worked earlier"),
        ("args: [short-lived], restart: on-exit", 1, "restart-loop"),
    ] {
        project.system(&format!(
            "nodes: {{ a: {{ count: 2 }}, b: {{ count: 1, {keys} }} }}"
        ));
        project.expect(RUN, code, &[expected]);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_node_that_serves_nothing_is_reported_unless_it_may_be_a_standby() {
    let project = Project::new();
    for (clients, working, others, mode, code, expected) in [
        (3, 1, 2, "mute", 4, "n2 and n3 never became ready"),
        (3, 1, 2, "mute-again", 1, "n2 and n3 worked earlier"),
        (3, 1, 1, "rejects-again", 1, "n2 worked earlier"),
        (3, 1, 2, "redirects-once", 1, "n2 and n3 worked earlier"),
        (1, 2, 1, "rejects", 4, "n3 never became ready"),
        (3, 1, 2, "rejects", 0, "VALID"),
        (3, 1, 1, "follows", 0, "VALID"),
    ] {
        let load = LOAD.replace("clients: 1", &format!("clients: {clients}"));
        project.scenario(
            2,
            &[
                &load.replace("200ms", "80ms"),
                RESTART,
                "checkers: [liveness, no-panic]",
            ],
        );
        project.system(&format!(
            "nodes:\n  a: {{ count: {working}, args: [leads] }}\n  \
             b: {{ count: {others}, args: [{mode}] }}"
        ));
        project.expect(RUN, code, &[expected]);
    }
    project.expect(&format!("{SWEEP} --strict"), 4, &["never responded"]);
}

#[test]
fn a_node_that_hangs_without_a_restart_is_reported() {
    let project = Project::new();
    project.replicas("args: [tires]");
    let load = LOAD.replace("clients: 1", "clients: 3");
    project.scenario(2, &[&load, "checkers: [liveness, no-panic]"]);
    project.expect(RUN, 1, &["not-rejoined", "n2 and n3"]);
}

#[test]
fn a_workload_without_reads_also_tests_each_node() {
    let project = Project::new();
    project.write(
        "system.yaml",
        "format: 1\nname: r\nbinary: ./register\nports: { client: 80 }\nprotocol: http\n\
         http: { queue: { enqueue: 'PUT /{key}', dequeue: 'DELETE /{key}' } }\n\
         nodes: { a: { count: 1 }, b: { count: 1, args: [mute] } }",
    );
    project.scenario(
        2,
        &["workloads: [queue: { clients: 1, think: 200ms }]\ncheckers: [liveness]"],
    );
    project.expect(RUN, 4, &["n2 never became ready"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_limit_of_the_host_never_becomes_a_verdict() {
    let project = Project::new();
    project.scenario(1, &[LOAD]);
    for (limit, mode, name) in [
        ("-u 3", "leads", "ulimit -u"),
        ("-i 0", "leads", "ulimit -i"),
        ("-s 7000", "leads", "ulimit -H -s"),
        ("-v 2000000", "leads", "ulimit -v"),
        ("-t 1", "busy", "ulimit -t"),
    ] {
        project.system(&format!("nodes: {{ a: {{ count: 1, args: [{mode}] }} }}"));
        let mut shell = crate::support::command("bash");
        shell.args(["-c", &format!("ulimit {limit} && exec \"$0\" {RUN}")]);
        let output = shell
            .arg(binary())
            .current_dir(&project.0)
            .output()
            .unwrap();
        let (report, errors) = (text(&output.stdout), text(&output.stderr));
        // Root is exempt from some limits, and Squall's own process may be the one that reaches them.
        match output.status.code() {
            Some(0) => assert_ne!(mode, "busy"),
            Some(6) => assert!(errors.contains(name), "{limit}: {errors}"),
            code => assert!(
                !matches!(code, Some(1 | 4)) && !report.contains("VALID"),
                "{limit}: {report}{errors}"
            ),
        }
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn faults_that_nothing_notices_are_a_gap() {
    let project = Project::new();
    project.replicas("clients: false");
    for (fault, code, expected) in [
        (
            "at: 1s, partition: { isolate: n3, for: 500ms }",
            4,
            "nothing used",
        ),
        (
            "at: 1s, disk: { io-error: { target: n1, for: 500ms } }",
            4,
            "nothing used",
        ),
        (
            "at: 1s, partition: { isolate: n1, links: all, for: 500ms }",
            0,
            "PASS",
        ),
        (
            "when: { event: node-restarted }, kill: { target: n1, restart_after: 1ms }",
            4,
            "it never fired",
        ),
    ] {
        project.scenario(2, &[LOAD, &format!("faults: [{{ {fault} }}]")]);
        project.expect(&format!("{SWEEP} --strict"), code, &[expected]);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_slower_startup_does_not_make_a_kept_bug_look_fixed() {
    let project = Project::new();
    let system =
        |mode: &str| project.system(&format!("nodes: {{ b: {{ count: 1, args: [{mode}] }} }}"));
    system("hangs-again");
    project.scenario(2, &[LOAD, RESTART, "liveness: { within: 5s }"]);
    project.write(
        "p.yaml",
        &project.expect("plan s.yaml --system system.yaml", 0, &[]),
    );
    project.expect(
        "keep p.yaml --exact --into . --name k --system system.yaml",
        0,
        &[],
    );
    system("slow");
    let kept = fs::read_to_string(project.path().join("k.yaml")).unwrap();
    let section = "after_startup: true";
    let separator = if kept.contains("regression: {") {
        ", "
    } else {
        "\n  "
    };
    project.write(
        "k.yaml",
        &kept.replace(section, &format!("{section}{separator}variations: 0")),
    );
    let (sweep, parts) = (
        "sweep k.yaml --system system.yaml",
        ["before the service worked"],
    );
    project.expect(sweep, 4, &parts);
    // Only the runs with more work count, since their fault follows the startup.
    let verify = "verify k.yaml --count 7 --system system.yaml";
    project.expect(verify, 0, &["arose and was survived in 5 runs"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn faults_must_reach_a_working_service() {
    let (project, early) = (
        Project::new(),
        ["every fault fired before the service worked"],
    );
    project.system("nodes: { b: { count: 1, args: [slow] } }");
    for seconds in [2, 6] {
        project.scenario(seconds, &[LOAD, RESTART]);
        project.expect(&format!("{RUN} --history h.jsonl"), 4, &early);
    }
    project.expect("check h.jsonl", 4, &early);
    project.expect(&format!("{RUN} --seeds 0..2 --jobs 1"), 4, &early);
    project.expect(SWEEP, 4, &["40 of 40 runs tested nothing", "0 passed"]);
    for shard in 1..=2 {
        project.expect(
            &format!("{SWEEP} --shard {shard}/2 --reports parts/{shard}"),
            0,
            &[],
        );
    }
    project.expect("merge parts", 4, &early);

    // A regression may be about a bug in startup.
    let plan = project.expect("plan s.yaml --system system.yaml", 0, &[]);
    project.write("s.yaml", &(plan + "regression: { attempts: 2 }\n"));
    project.expect(RUN, 0, &[]);
    project.expect("replay s.yaml --system system.yaml", 0, &[]);
    project.expect(SWEEP, 0, &["1 passed"]);

    project.scenario(2, &[LOAD, RESTART, "allow_early_faults: true"]);
    project.expect(&format!("{RUN} --history h.jsonl"), 0, &[]);
    project.expect("check h.jsonl", 0, &[]);
    for (fault, code) in [
        ("at: 1s, load: { idle: { for: 1s } }", 0),
        (
            "at: 1s, delay: { target: all, links: all, by: 10ms, for: 1s }",
            4,
        ),
        (
            "at: 1s, delay: { target: all, links: all, by: 10ms, for: 9s }",
            0,
        ),
        (
            "when: { event: write-acknowledged }, kill: { target: all }",
            1,
        ),
    ] {
        project.scenario(10, &[LOAD, &format!("faults: [{{ {fault} }}]")]);
        project.expect(RUN, code, &[]);
    }
}

#[test]
fn a_swarm_waits_for_a_slow_start_and_repeats_its_faults() {
    let project = Project::new();
    project.system("nodes: { b: { count: 1, args: [slow] } }");
    let pause = "faults: [{ at: 1s, pause: { target: n1, for: 10ms } }]\n";
    project.scenario(2, &[LOAD, pause, "swarm: { kinds: [load-spike] }"]);
    project.expect(SWEEP, 0, &["2 passed"]);
    let plan = project.expect("plan s.yaml --system system.yaml", 0, &[]);
    project.write("s.yaml", &plan);
    project.expect(RUN, 0, &[]);
    project.write("s.yaml", &plan.replace("repeat_early_faults: true", ""));
    project.expect(RUN, 4, &["before the service worked"]);
}

#[test]
fn convergence_needs_two_nodes_that_serve_reads() {
    let (project, load) = (
        Project::new(),
        LOAD.replace("keys", "consistency: eventual, keys"),
    );
    project.replicas("args: [rejects]");
    project.scenario(2, &[&load]);
    project.expect(RUN, 4, &["only n1 served the final reads"]);
    project.scenario(2, &[&load, "checkers: [durable, liveness]"]);
    project.expect(RUN, 0, &[]);
}

#[test]
fn writes_that_nearly_all_fail_are_open() {
    let project = Project::new();
    project.system("nodes: { b: { count: 1, args: [one-write] } }");
    project.scenario(
        10,
        &[LOAD, "checkers: [linearizable]\nliveness: { within: 1s }"],
    );
    let sweep = "sweep s.yaml --system system.yaml --seeds 0..2 --jobs 1";
    project.expect(sweep, 4, &["writes kept failing in 2 of them", "500"]);
    project.expect("merge reports/latest", 4, &["500"]);
}

#[test]
fn a_key_that_accepts_no_write_is_a_coverage_gap() {
    let project = Project::new();
    project.system("nodes: { b: { count: 1, args: [read-only-k2] } }");
    project.scenario(
        8,
        &[&LOAD.replace("keys: 1", "keys: 2"), "checkers: [no-panic]"],
    );
    project.expect(&format!("{SWEEP} --strict"), 4, &["to register/k2"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_shard_without_keys_is_ready_and_loss_on_its_idle_links_is_a_gap() {
    let project = Project::new();
    let shards =
        ["k1", "k2", "k3"].map(|key| format!("{key}: {{ count: 1, args: [shard, {key}] }}"));
    project.system(&format!("nodes: {{ {} }}", shards.join(", ")));
    let load = LOAD.replace("1, keys: 1", "3, keys: 2");
    let loss = "faults: [{ at: 2s, loss: { target: n3, rate: 50%, for: 1s } }]\n";
    project.scenario(4, &[&load, loss, "checkers: [liveness]"]);
    project.expect(SWEEP, 4, &["nothing used the links"]);
}

#[test]
fn a_scenario_whose_only_fault_has_no_effect_is_unknown() {
    let project = Project(tempfile::tempdir().unwrap(), "");
    let fault = "faults: [{ at: 0s, reset-connections: { target: all, links: all } }]";
    project.write("s.yaml", &quick("s", fault));
    let line = "sweep s.yaml --seeds 0..3 --jobs 1";
    project.expect(line, 4, &["not tested in 3 runs: it had no effect"]);
}

/// Returns a sweep of a swarm with these numbers of empty and valid runs.
fn swarm(empty: u64, valid: u64, strict: bool) -> Sweep {
    let record = |seed: u64| {
        let mut record =
            RunResult::without_verdict("s", &seed.to_string(), RunStatus::Valid, "".into());
        record.findings.clear();
        record.fingerprint = None;
        if seed < empty {
            record.mark_undecided("early-faults", String::new());
        }
        record.faults.insert("kill".into(), 1);
        // Reading a record derives the claims that it lacks.
        RunResult::from_line(record.to_line().as_bytes()).unwrap()
    };
    let selected = SelectedScenario {
        scenario: "s".into(),
        file: Default::default(),
        canary: None,
        sometimes: vec![],
        checkers: vec![],
        faults: vec![],
        seeds: empty + valid,
    };
    let mut sweep = Sweep::of(vec![selected], (0..empty + valid).map(record));
    sweep.context.swarms.insert("s".into(), vec![]);
    sweep.context.strict = strict;
    sweep
}

#[test]
fn empty_runs_fail_a_sweep_only_if_they_are_typical() {
    for (empty, valid, passes) in [
        (30, 19_970, [true, true]),
        (12, 8, [true, true]),
        (19, 1, [true, false]),
        (20, 0, [false, false]),
        (1, 0, [false, false]),
    ] {
        for (strict, passes) in [false, true].into_iter().zip(passes) {
            let sweep = swarm(empty, valid, strict);
            assert_eq!(sweep.passed(), passes, "{empty} empty, {valid} valid");
            let counts = format!("{valid} passed, 0 failed, {empty} tested nothing");
            assert!(sweep.summary().starts_with(&counts));
            let junit = Format::JUNIT.sweep(&sweep).unwrap();
            assert!(
                junit.contains("<skipped") && junit.contains("<error") != passes,
                "{junit}"
            );
        }
    }
}

/// Only n1 works, and the other nodes reject every request.
#[test]
#[ignore = "slow; CI runs it"]
fn quorum_properties_follow_tolerates() {
    let project = Project::new();
    let run = |tolerates: &str, target: &str, keys: &str, code, parts: &[&str]| {
        project.system(&format!(
            "nodes:\n  a: {{ count: 1, tolerates: {tolerates} }}\n  \
             b: {{ count: 2, tolerates: {tolerates}, args: [rejects] }}"
        ));
        let kill = format!("faults: [{{ at: 1s, kill: {{ target: {target} }} }}]\n");
        let load = LOAD.replace("clients: 1", "clients: 2, mix: { write: 1 }");
        project.scenario(10, &[&load, &kill, keys]);
        project.expect(&format!("{RUN} --verbose"), code, parts)
    };
    for (tolerates, restarts) in [("minority", 2), ("all-but-one", 1), ("2", 0)] {
        let out = run(
            tolerates,
            "{ role: b }",
            "liveness: { heal: quorum }",
            0,
            &[],
        );
        let count = out
            .split_once("node-restarted ")
            .map_or("0", |it| &it.1[..1]);
        assert_eq!(count, restarts.to_string(), "{out}");
    }
    let writes = "clients: { retries: 0 }\nquorum_writes: { within: 4s }\ncheckers: [quorum-writes, no-panic]";
    run(
        "minority",
        "n1",
        writes,
        4,
        &["`quorum-writes` was not tested"],
    );
    run("1", "n1", writes, 1, &["the quorum n2, n3 had"]);
    // After n1 has refused the connection, the error from n2 ends the write.
    let retried = writes.replace("retries: 0", "retries: 5");
    run("1", "n1", &retried, 1, &["the quorum n2, n3 had"]);
    run("1", "[n1, n2]", writes, 1, &["the quorum n3 had"]);
    let out = run("2", "{ role: b }", writes, 0, &["quorum-writes"]);
    assert!(!out.contains("not applicable"), "{out}");
}
