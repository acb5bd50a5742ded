//! Threads that die of an uncaught error, and errors that only look the same.

use crate::support::{expect_exit, root, squall, text};
use serde_json::Value;
use std::{fs, process::Command};
use tempfile::TempDir;

const SCENARIO: &str = "format: 1\nname: x\ncluster: { nodes: 1 }\nworkloads: []\nduration: 3s\n";

struct Node(TempDir);

impl Node {
    fn build(command: &str) -> Node {
        let node = Node(tempfile::tempdir().unwrap());
        fs::write(node.0.path().join("x.yaml"), SCENARIO).unwrap();
        let mut shell = Command::new("sh");
        shell.args(["-ec", &format!("cp \"$SOURCES\"/* . && {command}")]);
        shell.env("SOURCES", root().join("sim/cli/tests/dead_threads"));
        expect_exit(&shell.current_dir(&node.0).output().unwrap(), 0);
        node
    }

    /// Runs a shell command as the node. Returns the run's fingerprint, or else its verdict.
    fn result(&self, command: &str, keys: &str) -> String {
        let system = format!(
            "format: 1\nname: node\nbinary: sh\nargs: [-c, '{command}']\nready: ready\n\
             checks: {{ alive: {{ run: ['true'] }} }}\n{keys}\n"
        );
        fs::write(self.0.path().join("system.yaml"), system).unwrap();
        let args = ["run", "x.yaml", "--system", "system.yaml", "--json"];
        let output = squall(self.0.path(), &args);
        let report: Value = serde_json::from_slice(&output.stdout)
            .unwrap_or_else(|_| panic!("{}", text(&output.stderr)));
        let result = report["fingerprint"].as_str();
        result.or(report["verdict"].as_str()).unwrap().to_string()
    }

    /// Lists the results of `program` with each of `modes` as its arguments.
    fn results(&self, program: &str, modes: &[&str]) -> String {
        let result = |mode| self.result(&format!("exec {program} {mode}"), "");
        String::from_iter(modes.iter().map(|it| format!("{it}: {}\n", result(it))))
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_rust_thread_fails_only_if_nothing_catches_its_panic() {
    let (node, program) = (
        Node::build("rustc --edition 2021 node.rs"),
        "{system_dir}/node",
    );
    let modes = [
        "dies",
        "dies 2>log",
        "scoped",
        "exits",
        "catches",
        "echoes",
        "caller",
        "dies silently",
    ];
    insta::assert_snapshot!(node.results(program, &modes), @r"
    dies: no-panic/thread-crash/panic-885e/in-node.rs.6
    dies 2>log: no-panic/thread-crash/panic-885e/in-node.rs.6
    scoped: no-panic/thread-crash/panic-885e/in-node.rs.6
    exits: no-panic/panic/lost-count-of-systemtime-at-f976
    catches: valid
    echoes: valid
    caller: valid
    dies silently: no-panic/thread-crash/panic-885e/in-node.fail
    ");
    let child = "echo ready; sleep 1; {system_dir}/node main silently; sleep 99";
    assert!(node.result(child, "").starts_with("no-panic/child-crash/"));
    let expected = "expected_failures: [{ kind: thread-crash, matches: lost count }]";
    assert_eq!(
        node.result("{system_dir}/node dies; exit", expected),
        "valid"
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_bug_fails_even_if_a_framework_catches_its_panic() {
    let node = Node::build("rustc --edition 2021 node.rs && go build -o server node.go");
    let modes = [
        "node catches-bug",
        "server bug",
        "server bug stdout",
        "server aborts",
    ];
    insta::assert_snapshot!(node.results("env PATH={system_dir}", &modes), @r"
    node catches-bug: no-panic/thread-crash/panic-885e/in-node.rs.24
    server bug: no-panic/thread-crash/panic-885e/in-node.go.23
    server bug stdout: no-panic/thread-crash/panic-885e/in-node.go.23
    server aborts: valid
    ");
    let expected = "expected_failures: [{ kind: thread-crash, matches: nil map }]";
    assert_eq!(
        node.result("exec {system_dir}/server bug", expected),
        "valid"
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_silent_panic_is_found_in_a_stripped_program() {
    let node = Node::build("rustc --edition 2021 -C strip=symbols node.rs");
    let result = node.result("exec {system_dir}/node dies silently", "");
    assert!(result.starts_with("no-panic/thread-crash/"), "{result}");
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_a_stripped_rust_program_needs_no_symbols() {
    let node = Node::build("rustc --edition 2021 -O -C lto -C strip=symbols node.rs");
    let modes = [
        "dies",
        "dies 2>/dev/null",
        "catches",
        "echoes",
        "caller",
        "dies silently",
        "scoped",
        "resumes",
        "catches silently",
    ];
    insta::assert_snapshot!(node.results("{system_dir}/node", &modes), @r"
    dies: no-panic/thread-crash/panic-885e/in-node.rs.6
    dies 2>/dev/null: no-panic/thread-crash/panic-885e/in-node.rs.6
    catches: valid
    echoes: valid
    caller: valid
    dies silently: no-panic/thread-crash/panic-885e
    scoped: no-panic/thread-crash/panic-885e/in-node.rs.6
    resumes: no-panic/thread-crash/panic-885e
    catches silently: valid
    ");
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_python_thread_fails_unless_it_logs_its_exception_itself() {
    let (node, modes) = (Node::build("true"), ["dies", "noisy", "main", "catches"]);
    let results = node.results("/usr/bin/python3 {system_dir}/node.py", &modes);
    let unbuffered = node.results("/usr/bin/python3 -u {system_dir}/node.py", &modes);
    assert_eq!(results, unbuffered);
    insta::assert_snapshot!(results, @r"
    dies: no-panic/thread-crash/keyerror-d79b/in-node.fail
    noisy: no-panic/thread-crash/keyerror-d79b/in-node.fail
    main: no-panic/thread-crash/keyerror-d79b/in-node.fail
    catches: valid
    ");
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_java_thread_fails_unless_it_logs_its_exception_itself() {
    let node = Node::build("javac Node.java");
    let java = "java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp {system_dir} Node";
    insta::assert_snapshot!(node.results(java, &["dies", "main", "waits", "catches"]), @r"
    dies: no-panic/thread-crash/number-format-exception-81d0/in-Node.fail
    main: no-panic/thread-crash/number-format-exception-81d0/in-Node.fail
    waits: no-panic/thread-crash/number-format-exception-81d0/in-Node.fail
    catches: valid
    ");
}
