//! Runs of a small store below a shell script: faults on one process, role names, rotating keys and
//! the reports of exits.

use crate::support::{expect_exit, quick, root, squall, text};
use serde_json::Value;
use std::{fs, process::Command};
use tempfile::TempDir;

const LOAD: &str = "register: { clients: 2, keys: 2, think: 100ms }";

/// Scripts that replace their worker, and that exit without it.
const RESPAWNS: &str = "serve & while :; do sleep 777; echo worker ended with $?; done";
const GIVES_UP: &str = "serve & sleep 777; exit 3";

struct Store(TempDir);

impl Store {
    fn new() -> Store {
        let dir = tempfile::tempdir().unwrap();
        let source = root().join("sim/packs/binary/src/clients/protocol/tests/server.c");
        let mut cc = Command::new("cc");
        cc.args(["-pthread", "-o", "server"]).arg(source);
        assert!(cc.current_dir(&dir).status().unwrap().success());
        Store(dir)
    }

    fn write(&self, name: &str, contents: &str) {
        fs::write(self.0.path().join(name), contents).unwrap();
    }

    fn system(&self, script: &str, roles: &str) {
        let serve = "serve() { exec /opt/system/server plain n1; }";
        self.write("start.sh", &format!("{serve}\n{script}\n"));
        let system = format!(
            "format: 1\nname: store\nbinary: sh\nargs: ['{{system_dir}}/start.sh']\n\
             ports: {{ client: 80 }}\nnodes: {{ main: {{ count: 1 }}, {roles} }}\nprotocol: http\n\
             http: {{ register: {{ read: 'GET /kv/{{key}}', write: 'PUT /kv/{{key}}' }} }}\n"
        );
        self.write("system.yaml", &system);
    }

    fn scenario(&self, load: &str, keys: &str) {
        let head = "format: 1\nname: x\nduration: 2s\nliveness: { within: 8s }";
        self.write("x.yaml", &format!("{head}\nworkloads: [{load}]\n{keys}\n"));
    }

    /// Writes a scenario with one fault, in which the store may lose its data.
    fn fault(&self, fault: &str) {
        let keys = format!("checkers: [no-panic, liveness]\nfaults: [{{ at: 1s, {fault} }}]");
        self.scenario(LOAD, &keys);
    }

    fn expect(&self, command: &str, code: i32) -> String {
        let args = command.split(' ').chain(["--system", "system.yaml"]);
        let output = squall(self.0.path(), &Vec::from_iter(args));
        expect_exit(&output, code) + &text(&output.stderr)
    }

    /// Runs the scenario, and returns the report and the log of n1.
    fn run(&self, code: i32) -> String {
        let report = self.expect("run x.yaml --save", code);
        let log = self.0.path().join("reports/latest/x/0/nodes/n1.log");
        report + &fs::read_to_string(log).unwrap()
    }

    fn record(&self, code: i32) -> Value {
        let output = self.expect("run x.yaml --json", code);
        let mut values = serde_json::Deserializer::from_str(&output).into_iter();
        values.next().unwrap().unwrap()
    }
}

#[track_caller]
fn assert_has(output: &str, part: &str) {
    assert!(output.contains(part), "no `{part}` in:\n{output}");
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_fault_reaches_only_the_chosen_process_and_is_healed() {
    let store = Store::new();
    let stubborn = &format!("trap '' TERM; {RESPAWNS}")[..];
    for (script, kind, keys, expected, restarts) in [
        (RESPAWNS, "kill", "'^sleep$'", "ended with 137", false),
        (
            RESPAWNS,
            "kill",
            "p 777, signal: user1",
            "ended with 138",
            false,
        ),
        (RESPAWNS, "stop", "sleep", "ended with 143", false),
        (
            stubborn,
            "stop",
            "sleep, grace: 1m",
            "ended with 137",
            false,
        ),
        (
            RESPAWNS,
            "pause",
            "server, for: 1m",
            "resume process",
            false,
        ),
        (
            RESPAWNS,
            "kill",
            "server, restart_after: 1m",
            "server plain n1)",
            true,
        ),
        (
            RESPAWNS,
            "kill",
            "{ matches: any, nth: 4 }",
            "start.sh)",
            true,
        ),
        (GIVES_UP, "kill", "sleep", "(sleep 777)", true),
        (
            GIVES_UP,
            "kill",
            "sleep, signal: hangup",
            "send SIGHUP",
            true,
        ),
    ] {
        store.system(script, "");
        store.fault(&format!("{kind}: {{ target: main, process: {keys} }}"));
        let output = store.run(0);
        assert_has(&output, expected);
        assert_eq!(output.contains("is down"), restarts, "{output}");
    }
    store.fault("kill: { target: n1, process: absent }");
    assert_eq!(store.record(4)["missed"][0], "kill");
}

#[test]
fn a_bad_reaction_to_a_signal_is_a_violation() {
    let store = Store::new();
    for (script, keys, expected) in [
        (
            "serve & sleep 777; kill -SEGV $$",
            "sleep",
            "no-panic/panic",
        ),
        (
            "trap 'exit 1' HUP; serve & wait",
            "start, signal: hangup",
            "no-panic/refusal",
        ),
        (RESPAWNS, "server", "liveness"),
    ] {
        store.system(script, "");
        store.fault(&format!("kill: {{ target: n1, process: {keys} }}"));
        assert_has(store.record(1)["fingerprint"].as_str().unwrap(), expected);
    }
}

#[test]
fn a_process_that_cannot_apply_is_rejected() {
    let store = Store::new();
    store.system(RESPAWNS, "");
    for (keys, expected) in [
        ("n1, process: '('", "invalid regular expression"),
        ("n1, process: 'a*'", "write `any`"),
        ("c1, process: a", "applies only to nodes"),
        ("n1, process: a, power_loss: true", "cannot be limited"),
        ("n1, signal: quit", "`signal` needs `process`"),
    ] {
        store.fault(&format!("kill: {{ target: {keys} }}"));
        assert_has(&store.expect("plan x.yaml", 65), expected);
    }
    store.scenario(LOAD, "swarm: { kinds: [delay], processes: [any] }");
    assert_has(&store.expect("plan x.yaml", 65), "draws no `kill`");
    for keys in [
        "faults: [{ at: 1ms, kill: { target: n1, process: any } }]",
        "swarm: { processes: [any] }",
    ] {
        store.write("x.yaml", &quick("x", keys));
        let output = squall(store.0.path(), &["plan", "x.yaml"]);
        assert_has(&text(&output.stderr), "have no separate processes");
    }
}

#[test]
fn a_swarm_draws_the_listed_processes_and_its_plans_load() {
    let store = Store::new();
    store.system(RESPAWNS, "");
    store.scenario(
        LOAD,
        "swarm: { kinds: [kill, stop, pause], pick: 3, processes: [sleep] }",
    );
    let plans = (0..5).map(|seed| {
        store.write(
            "plan.yaml",
            &store.expect(&format!("plan x.yaml --seed {seed}"), 0),
        );
        store.expect("plan plan.yaml", 0)
    });
    assert_has(&String::from_iter(plans), "process: sleep");
}

#[test]
fn a_pause_of_one_process_excuses_the_quorum_only_until_its_event() {
    let store = Store::new();
    store.system(RESPAWNS, "");
    let keys = |until| {
        format!(
            "quorum_writes: {{ within: 500ms }}\nfaults: [{{ at: 200ms, {until} \
             pause: {{ target: n1, process: sleep, for: 1m }} }}]"
        )
    };
    store.scenario(LOAD, &keys(""));
    assert_has(&store.expect("run x.yaml", 4), "`quorum-writes` was not");
    store.scenario(LOAD, &keys("until: write-acknowledged,"));
    store.expect("run x.yaml", 0);
}

#[test]
fn a_role_resolves_to_all_its_nodes() {
    let store = Store::new();
    let script = "for source in files dns; do\n\
                  echo $source $(getent -s $source ahostsv4 spare | grep -c STREAM); done; serve";
    store.system(script, "spare: { count: 2, clients: false }");
    store.scenario(LOAD, "");
    let output = store.run(0);
    assert_has(&output, "files 2");
    assert_has(&output, "dns 2");
}

#[test]
fn the_final_reads_find_the_loss_of_a_retired_key() {
    let store = Store::new();
    store.system("serve", "");
    let keys = "checkers: [durable]\nfaults: [{ at: 1s, restart: { target: n1 } }]";
    let load = "register: { clients: 2, keys: 1, think: 100ms }";
    store.scenario(load, keys);
    store.run(0);
    store.scenario(&load.replace("think", "rotate_after: 10, think"), keys);
    assert_has(&store.run(1), "the final read returned no value");
}

#[test]
fn an_exception_distinguishes_exits_with_one_last_line() {
    let store = Store::new();
    let script = "if [ -e used ]; then cat /opt/system/trace; echo ERROR exiting; exit 1; fi\n\
                  touch used; sync; seq 9999 > used; serve";
    store.system(script, "");
    store.fault("kill: { target: n1, power_loss: true }");
    let [plain, first, second] = ["", "a.EOFException", "a.IOException: no log"].map(|error| {
        store.write("trace", &format!("{error}\n\tat a.Log.open(Log.java:1)\n"));
        store.record(1)["fingerprint"].as_str().unwrap().to_string()
    });
    assert!(plain != first && plain != second && first != second);
    let report = store.expect("run x.yaml", 1);
    assert_has(&report, "a.IOException: no log");
    assert_has(&report, "used differs from byte");
}

/// A program that complains about the CPU and crashes. With an argument, it first tries `io_uring`.
const FRAGILE: &str = r#"
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>
int main(int argc, char **argv) {
    if (argc > 1) syscall(SYS_io_uring_setup, 1, NULL);
    puts("Fatal glibc error: CPU does not support x86-64-v3");
    fflush(stdout);
    abort();
}
"#;

#[test]
#[ignore = "slow; CI runs it"]
fn a_death_lists_the_unavailable_calls_and_keeps_its_fingerprint() {
    const CALL: &str = "calls that Squall does not provide: io_uring_setup() = ENOSYS (1x)";
    const HINT: &str = "`cpu_model: x86-64-v3`";
    let store = Store::new();
    store.write("fragile.c", FRAGILE);
    let mut cc = Command::new("cc");
    cc.args(["-o", "fragile", "fragile.c"]);
    assert!(cc.current_dir(&store.0).status().unwrap().success());
    store.scenario(LOAD, "checkers: [no-panic]");
    let fingerprints = ["", "call"].map(|argument| {
        let script = format!("serve & sleep 1; exec /opt/system/fragile {argument}");
        store.system(&script, "");
        store.record(1)["fingerprint"].clone()
    });
    assert_eq!(fingerprints[0], fingerprints[1]);
    let report = store.expect("run x.yaml", 1);
    assert!(
        report.contains(CALL) && report.contains(HINT) && !report.contains("accepted  "),
        "{report}"
    );

    store.system("serve & sleep 1; /opt/system/fragile call; wait", "");
    assert_has(&store.expect("run x.yaml", 1), CALL);

    for (script, step) in [
        ("exec /opt/system/fragile call", "true"),
        ("serve", "./fragile, call"),
    ] {
        store.system(script, "");
        let system = fs::read_to_string(store.0.path().join("system.yaml")).unwrap();
        store.write(
            "system.yaml",
            &format!("{system}setup: [{{ run: [{step}] }}]\n"),
        );
        let error = store.expect("run x.yaml", 6);
        assert!(error.contains(CALL) && error.contains(HINT), "{error}");
    }

    let test = |args: &[&str], code| {
        expect_exit(&squall(store.0.path(), &[&["test"], args].concat()), code)
    };
    let report = test(&["--", "./fragile", "call"], 4);
    assert!(report.contains("io_uring_setup() = ENOSYS"), "{report}");
    let report = test(
        &["--cpu-model=host", "--check=./fragile call", "--", "true"],
        1,
    );
    assert!(report.contains(CALL) && !report.contains(HINT), "{report}");
}
