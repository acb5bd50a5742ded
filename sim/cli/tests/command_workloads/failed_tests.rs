//! Tests of the experiments that decide whether a failed command is a violation.

use super::{INVALID, Project, RUN, UNKNOWN};
use crate::clones::opens_and_output;
use squall_history::stream;

const RESTART: &str = "{ at: 1s, kill: { target: n1, restart_after: 500ms } }";
const RESET: &str = "{ at: 1s, reset-connections: { target: n1, links: all } }";
const PAUSE: &str = "{ at: 1s, pause: { target: n1, for: 600ms } }";
const DELAY: &str = "{ at: 1s, delay: { target: n1, links: all, by: 300ms, for: 2s } }";

/// Writes a key before the fault at 1 s, and reads it during the outage.
const READ_BACK: &str = "sleep 0.6; s PUT $k; sleep 0.5; s GET $k";

/// Creates a key with a fixed name, and removes it afterwards.
const CREATE: &str = "trap \"s DELETE fixed\" EXIT; s POST fixed; sleep 0.4; s GET fixed";

const SAME_OUTAGE: &str = "fails with the fault, and passes with the same outage alone";

fn project() -> Project {
    let project = Project::new("");
    project.compile(include_str!("store.c"));
    project
}

/// Describes the store in `mode` with one command, in which `s` is the client and `$k` a new key.
fn set_up(project: &Project, mode: &str, fault: &str, script: &str, (top, own): (&str, &str)) {
    let clients = 1 + usize::from(script.contains("together"));
    project.scenario(&format!(
        "workloads: [commands: {{ clients: {clients}, think: 100ms }}]\nfaults: [{fault}]"
    ));
    let start = "k=$SQUALL_EXECUTION; s() ({system_dir}/service {first.ip} $1 $2)";
    project.system(&format!(
        "env: {{ MODE: {mode} }}\n{top}\n\
         commands: {{ a: {{ run: [sh, -ec, '{start}; {script}'], {own} }} }}"
    ));
}

fn retrying(script: &str) -> String {
    format!("export RETRY=1; {script}")
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_lost_reply_is_not_excused_by_refusing_the_only_retry() {
    let project = project();
    let fault = "{ at: 1s, message: { drop: { response: PUT, count: 1, for: 400ms } } }";
    let script = "sleep 1.05; s PUT $k || s PUT $k; [ $(s GET $k) = 1 ]";
    set_up(&project, "good", fault, script, ("", ""));
    project.expect(RUN, INVALID, &["not a lost reply"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn an_outage_may_cut_off_the_rest_of_a_response_in_an_unknown_protocol() {
    let project = Project::new("");
    project.compile(include_str!("two_parts.c"));
    let drop = "{ at: 1s, message: { drop: { response: any, count: 1, for: 400ms } } }";
    for fault in [drop, RESET, RESTART] {
        set_up(&project, "good", fault, "sleep 0.85; s", ("", ""));
        project.expect(RUN, 0, &["1 unknown"]);
    }
    set_up(
        &project,
        "good",
        drop,
        "sleep 0.85; s || { s; false; }",
        ("", ""),
    );
    project.expect(RUN, UNKNOWN, &["protocol"]);
}

#[test]
fn a_lost_write_is_reported_with_its_experiments() {
    let project = project();
    let script = retrying(&format!("{READ_BACK} || ! echo timeout"));
    set_up(&project, "forget", RESTART, &script, ("", ""));
    let report = project.expect(RUN, INVALID, &[]);
    let account = report.lines().skip_while(|it| !it.contains("This was"));
    let account = Vec::from_iter(account.take(4).map(str::trim));
    insta::assert_snapshot!(account.join("\n"));
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_restart_does_not_hide_one_failed_execution() {
    let project = project();
    let first = "{ at: 50ms, kill: { target: n1, restart_after: 10ms } }";
    for second in [
        "{ at: 2s, kill: { target: n1, restart_after: 10ms } }",
        "{ at: 1200ms, restart: { target: n1, unseen: true } }",
    ] {
        let faults = format!("{first}, {second}");
        set_up(&project, "stuck", &faults, "sleep 1; s PUT $k", ("", ""));
        project.expect(RUN, INVALID, &["not-served"]);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_pass_states_that_unseen_restarts_only_broke_logins() {
    let (project, script) = (project(), "export GREET=1; sleep 0.4; s PUT $k; s GET $k");
    for (mode, responses, code) in [("forget", 1, 4), ("forget", 2, INVALID), ("good", 2, 0)] {
        let fault = format!(
            "{{ at: 200ms, restart: {{ target: n1, unseen: true, after_responses: {responses} }} }}"
        );
        set_up(&project, mode, &fault, script, ("", ""));
        let report = project.expect(RUN, code, &[]);
        let is_stated = report.contains("no test passed across an unseen restart");
        assert_eq!(is_stated, responses == 1, "{report}");
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn experiments_continue_from_a_pause_and_agree_with_reruns() {
    let project = project();
    project.write("shared/counted", "", 0o644);
    let script = format!("[ $k != 1 ] || cat /shared/counted; {READ_BACK}");
    let mounts = "mounts: { /shared: ./shared }";
    set_up(&project, "forget", RESTART, &script, ("", mounts));
    let [(reruns, expected), (few, report)] = ["0", "1"].map(|clones| {
        let (opens, report) = opens_and_output(project.0.path(), RUN, clones, INVALID);
        let lines = report.lines().take_while(|it| !it.starts_with("replay"));
        (opens, Vec::from_iter(lines.map(String::from)))
    });
    assert_eq!(report, expected);
    // Both counts include the run itself, and the rerun that saves it. The run without faults is cached
    // after the first.
    assert_eq!((reruns, few), (7, 3));
}

#[test]
#[ignore = "slow; CI runs it"]
fn experiments_excuse_no_failure_that_an_outage_does_not_explain() {
    check_experiments(|code| code != 0);
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_experiments_excuse_the_failures_of_an_outage() {
    check_experiments(|code| code == 0);
}

/// Runs the cases whose expected exit code `is_selected`.
fn check_experiments(is_selected: fn(i32) -> bool) {
    let project = project();
    let (patient, none) = (&*retrying(READ_BACK), ("", ""));
    let cleans_up = &*retrying(&format!("trap \"s DELETE $k || :\" EXIT; {READ_BACK}"));
    let charges = &*retrying("sleep 0.8; s PATCH $k; [ $(s GET $k) = 1 ]");
    let reads_wrong =
        "s PUT $k; [ $k != 1 ] || s GET absent || bad=1; sleep 1.1; s GET $k; [ ! $bad ]";
    let hurries = "sleep 1.1; t=$(date +%s%N); s PUT $k; [ $(($(date +%s%N) - t)) -lt 200000000 ]";
    let suite = "echo 1..2; sleep 0.6; s PUT $k; sleep 0.5; \
                 s PUT other && echo ok 1 || echo not ok 1; sleep 0.6; \
                 s GET $k && echo ok 2 || echo not ok 2";
    let unseen = "{ at: 500ms, restart: { target: all, power_loss: true, unseen: true } }";
    let cache = ("guarantees: { durable: false }", "");
    let declared = ("", "outages: [later]");
    let complains = &*retrying(&format!("{READ_BACK} || ! echo later"));
    let continues = "sleep 0.6; s PUT $k; sleep 0.5; s PUT other || bad=1; sleep 0.6; \
                     s GET $k; [ ! $bad ]";
    let gives_up = "sleep 0.8; s PATCH $k || bad=1; s PUT other; [ ! $bad ]";
    let greets = "export GREET=1; s PUT $k";
    for (mode, fault, script, keys, code, part) in [
        ("good", RESTART, READ_BACK, none, 0, "a refused connection"),
        ("good", RESTART, patient, none, 0, "VALID"),
        ("forget", RESTART, READ_BACK, none, INVALID, SAME_OUTAGE),
        ("forget", unseen, READ_BACK, none, INVALID, SAME_OUTAGE),
        ("forget", RESTART, patient, cache, 0, "after a restart"),
        ("error", RESTART, patient, none, INVALID, SAME_OUTAGE),
        ("warmup", RESTART, patient, none, 0, "accepted"),
        ("warmup", RESTART, cleans_up, none, 0, "accepted"),
        ("warmup", RESTART, greets, none, 0, "accepted"),
        ("lazy", RESTART, READ_BACK, none, 0, "accepted"),
        ("lazy", RESTART, patient, none, 0, "accepted"),
        ("error", RESTART, READ_BACK, none, INVALID, SAME_OUTAGE),
        (
            "stale",
            RESTART,
            patient,
            none,
            INVALID,
            "ordinary response",
        ),
        (
            "stale",
            RESTART,
            patient,
            cache,
            INVALID,
            "ordinary response",
        ),
        ("stale", RESTART, complains, declared, 0, "declared"),
        ("good", RESTART, continues, none, 0, "accepted"),
        (
            "stale",
            RESTART,
            continues,
            none,
            INVALID,
            "ordinary response",
        ),
        ("good", RESET, gives_up, none, 0, "accepted"),
        ("good", DELAY, hurries, none, 0, "accepted"),
        ("good", RESTART, suite, none, 0, "accepted"),
        ("stale", RESTART, suite, none, INVALID, "failure of test 2"),
        ("good", RESET, charges, none, INVALID, "not a lost reply"),
        (
            "good",
            RESTART,
            reads_wrong,
            none,
            INVALID,
            "No outage explains",
        ),
        ("good", PAUSE, hurries, none, 0, "accepted"),
        ("good", RESTART, CREATE, none, 0, "an earlier execution"),
        (
            "good",
            "",
            "s POST fixed",
            none,
            UNKNOWN,
            "cannot run twice",
        ),
        (
            "good",
            "",
            &format!(": together; {CREATE}"),
            none,
            INVALID,
            "This is a race",
        ),
    ] {
        if is_selected(code) {
            set_up(&project, mode, fault, script, keys);
            eprintln!("{mode}: {script}");
            project.expect(RUN, code, &[part]);
        }
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn the_words_of_a_failure_never_change_the_verdict() {
    const OUTAGE_WORDS: [&str; 4] = ["timeout", "connection refused", "EOF", "expected"];
    const WORDS: [&str; 12] = [
        "timed out",
        "reset by peer",
        "503",
        "unavailable",
        "got",
        "want",
        "AssertionError:",
        "assert 2 == 1",
        "broken pipe",
        "colour",
        "deadline exceeded",
        "Error:",
    ];
    const IMITATIONS: [&str; 4] = [
        "echo 1..1; echo ok 1; echo not ok 1",
        "echo t.py::a PASSED; echo t.py::b FAILED; echo 2 failed in 1s",
        "echo --- PASS: A; echo --- FAIL: B$k",
        "echo running 1 test; echo test a$k ... FAILED",
    ];
    let (project, mut rng) = (project(), stream(1, "words"));
    for (mode, start, code) in [
        ("good", "", 0),
        ("forget", "export RETRY=1; ", INVALID),
        ("stale", "export RETRY=1; ", INVALID),
    ] {
        for (word, lines) in OUTAGE_WORDS.into_iter().zip(IMITATIONS) {
            let message = [*rng.pick(&WORDS), word, *rng.pick(&WORDS)].join(" ");
            let script = format!(
                "{start}trap \"[ \\$? = 0 ] || {{ {lines}; echo {message}; }}\" EXIT; {READ_BACK}"
            );
            set_up(&project, mode, RESTART, &script, ("", ""));
            project.expect(RUN, code, &["a exited with code"]);
        }
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn every_command_reaches_the_same_verdict() {
    let project = project();
    set_up(&project, "forget", RESTART, &retrying(READ_BACK), ("", ""));
    project.expect(
        "sweep s.yaml --count 2 --recheck 100% --cause-share 0%",
        INVALID,
        &["no-panic/failed-command/a"],
    );
    let files = crate::support::files_below(&project.0.path().join("reports"));
    let plan = files.iter().find(|it| it.ends_with("plan.yaml")).unwrap();
    let run = plan.parent().unwrap().display();
    project.expect(&format!("replay {run}"), INVALID, &[SAME_OUTAGE]);
    project.expect(&format!("check {run}"), INVALID, &[SAME_OUTAGE]);
    project.expect(&format!("verify {run} --count 2 --budget 1h"), INVALID, &[]);
}
