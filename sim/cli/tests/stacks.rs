//! The stacks of programs that crash or are stuck, in each report.

use crate::support::{binary, expect_exit, root, text};
use serde_json::Value;
use std::{fs, process::Command};
use tempfile::TempDir;

const SCENARIO: &str = "format: 1\nname: x\nduration: 1s\ncluster: { nodes: 1 }\n\
    liveness: { within: 5s }\nworkloads: [register: { clients: 1, keys: 1, think: 300ms }]\n";
const SAVED: &str = "reports/latest/x/0";

struct Node(TempDir);

impl Node {
    fn build(command: &str) -> Node {
        let node = Node(tempfile::tempdir().unwrap());
        fs::write(node.0.path().join("x.yaml"), SCENARIO).unwrap();
        node.shell(&format!("cp \"$SOURCES\"/* . && {command}"));
        node
    }

    fn in_c(flags: &str) -> Node {
        Node::build(&format!("cc -pthread {flags} -o node node.c"))
    }

    fn shell(&self, script: &str) {
        let mut shell = Command::new("sh");
        shell
            .args(["-ec", script])
            .env("SOURCES", root().join("sim/cli/tests/stacks"));
        expect_exit(&shell.current_dir(&self.0).output().unwrap(), 0);
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.0.path().join(file)).unwrap()
    }

    /// Returns `FILE:LINE` for the first line that contains `code`.
    fn position(&self, file: &str, code: &str) -> String {
        let index = self.read(file).lines().position(|it| it.contains(code));
        format!("{file}:{}\n", index.unwrap() + 1)
    }

    fn run(&self, mode: &str, command: &str, code: i32) -> String {
        let program = match mode {
            "wrapped" => "sh\nargs: [-c, '{system_dir}/node segfault; exit $?']".to_string(),
            _ => format!("./node\nargs: [{mode}]"),
        };
        let system = format!(
            "format: 1\nname: node\nbinary: {program}\nready: ready\nports: {{ client: 80 }}\n\
             protocol: http\nhttp: {{ register: {{ read: 'GET /{{key}}', write: 'PUT /{{key}}' }} }}\n"
        );
        fs::write(self.0.path().join("system.yaml"), system).unwrap();
        let mut squall = crate::support::command(binary());
        squall
            .args(command.split(' '))
            .args(["--system", "system.yaml"]);
        squall.env("SQUALL_DEBUG_DIR", self.0.path().join("debug"));
        squall.envs((mode == "endless").then_some(("SQUALL_WATCHDOG", "0.8")));
        let output = squall.current_dir(&self.0).output().unwrap();
        expect_exit(&output, code) + &text(&output.stderr)
    }

    fn record(&self, mode: &str) -> Value {
        let output = self.run(mode, "run x.yaml --json", 1);
        serde_json::from_str(output.lines().next().unwrap()).unwrap()
    }
}

/// Returns the functions of a record's first stack, from the failing one outwards.
fn functions(record: &Value) -> String {
    let stack = &record["stacks"][0]["stacks"][0];
    let frames = stack["frames"]
        .as_array()
        .unwrap_or_else(|| panic!("{record}"));
    let own = &frames[stack["focus"].as_u64().unwrap() as usize..];
    Vec::from_iter(own.iter().map(|it| it["function"].as_str().unwrap_or("?"))).join(" ")
}

#[track_caller]
fn assert_has(output: &str, parts: &[&str]) {
    for part in parts {
        assert!(output.contains(part), "no `{part}` in:\n{output}");
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_crash_has_its_stack_and_a_fingerprint_with_its_function() {
    let node = Node::in_c("-g -O2");
    for (mode, expected) in [
        ("segfault", "store fail work"),
        ("child", "store fail work"),
        ("wrapped", "store fail work"),
        ("handler-raise", "store fail work"),
        ("handler-kill", "store fail work"),
        ("handler-abort", "store fail work"),
        ("handler-exit", "store fail work"),
        ("abort", "fail work"),
        ("null-call", "fail work"),
        ("vdso", "fail work"),
        ("overflow", "recurse recurse"),
    ] {
        let record = node.record(mode);
        assert!(functions(&record).starts_with(expected), "{mode}: {record}");
        let suffix = format!("/in-{}", expected.split(' ').next().unwrap());
        assert!(
            record["fingerprint"].as_str().unwrap().ends_with(&suffix),
            "{mode}: {record}"
        );
    }
    let line = node.position("node.c", "*nowhere = 1");
    let parts = ["crashed with SIGSEGV", "store (inlined) at node.c:", &line];
    assert_has(
        &node.run("segfault", "sweep x.yaml --count 1 --jobs 1 --verbose", 1),
        &parts,
    );
    for file in [
        "report.txt",
        "report.html",
        "stacks.txt",
        "../../report.html",
    ] {
        assert_has(&node.read(&format!("{SAVED}/{file}")), &parts);
    }
}

#[test]
fn code_without_unwind_tables_is_unwound_by_debug_frames_or_frame_pointers() {
    for flags in ["-g -gz -O2", "-O0"] {
        let record =
            Node::in_c(&format!("-fno-asynchronous-unwind-tables {flags}")).record("abort");
        assert!(
            functions(&record).starts_with("fail work"),
            "{flags}: {record}"
        );
    }
}

#[test]
fn separate_debug_files_add_names_but_change_neither_digest_nor_fingerprint() {
    let node = Node::in_c("-g -Wl,--build-id=0xabcdef01");
    node.shell("objcopy --only-keep-debug node names; objcopy -S --add-gnu-debuglink=names node");
    let linked = node.record("segfault");
    assert!(functions(&linked).starts_with("store fail"), "{linked}");
    let file = "debug/.build-id/ab/cdef01.debug";
    for (change, expected) in [
        ("echo stale >>names".to_string(), "? ?"),
        (
            format!("mkdir -p debug/.build-id/ab; mv names {file}"),
            "store fail",
        ),
        (
            format!("objcopy --update-section .debug_info=node.c {file}"),
            "fail work",
        ),
        (format!("truncate -s 999 {file}"), "? ?"),
    ] {
        node.shell(&change);
        let record = node.record("segfault");
        assert!(
            functions(&record).starts_with(expected),
            "{change}: {record}"
        );
        assert_eq!(record["digest"], linked["digest"]);
        assert_eq!(record["fingerprint"], linked["fingerprint"]);
    }
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_a_stuck_node_shows_what_each_thread_waits_for() {
    let node = Node::in_c("-g");
    let line = node.position("node.c", "from == NULL");
    let report = node.run("deadlock", "run x.yaml --verbose", 1);
    let moment = node.run(
        "deadlock",
        &format!("replay {SAVED} --until 1s --stacks"),
        0,
    );
    for output in [report, moment] {
        assert_has(
            &output,
            &[
                "held by thread 102\n  thread 102 ",
                "held by thread 101\n    #0 ",
                "waits in flock on /data/lock, locked by process 100",
                "waits in poll on TCP connection to c1:",
                ", timeout in 49",
                "for thread 104 to exit",
                &line,
            ],
        );
    }
    // `--diff` runs the plan without capturing stacks.
    node.run("deadlock", &format!("replay {SAVED} --diff {SAVED}"), 0);
    assert_has(
        &node.run("unready", "run x.yaml", 6),
        &["never became ready", &line],
    );
    let line = node.position("node.c", "    fail();");
    let summary = node.run("endless", "sweep x.yaml --count 1 --jobs 1 --verbose", 1);
    assert_has(&summary, &["computes without waiting", &line]);
}

#[test]
#[ignore = "needs Go; the slow stage `exhaustive` runs it"]
fn full_a_go_program_has_lines_and_goroutines_even_if_it_is_stripped() {
    for flags in ["", "-ldflags='-s -w'", "-buildmode=pie -ldflags='-s -w'"] {
        let node = Node::build(&format!("go build {flags} -o node node.go"));
        let crash = node.record("segfault");
        assert!(
            functions(&crash).starts_with("main.store main.work"),
            "{flags}: {crash}"
        );
        let line = node.position("node.go", "lock.Lock()");
        assert_has(
            &node.run("deadlock", "run x.yaml --verbose", 4),
            &["s:\n  3 goroutines\n", "Lock (inlined)", &line],
        );
    }
}
