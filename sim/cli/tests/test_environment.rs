//! The files, variables and interpreters that a test gets, and the failures that its exit code hides.

use crate::support::{binary, expect_exit, root};
use std::fs;
use tempfile::TempDir;

/// `once` runs the program of `system.yaml` without faults.
const FUNCTIONS: &str = r#"exec 2>&1
squall() { "$SQUALL_BINARY" "$@"; }
once() { squall run x.yaml --system system.yaml "$@"; }
"#;

pub(crate) struct Project(TempDir);

impl Project {
    pub(crate) fn new(setup: &str) -> Project {
        let project = Project(tempfile::tempdir().unwrap());
        project.write(
            "x.yaml",
            "format: 1\nname: x\ncluster: { nodes: 1 }\nduration: 9s\n",
        );
        project.expect(setup, 0, "");
        project
    }

    pub(crate) fn write(&self, name: &str, text: &str) {
        fs::write(self.0.path().join(name), text).unwrap();
    }

    #[track_caller]
    pub(crate) fn expect(&self, script: &str, code: i32, text: &str) -> String {
        let mut shell = crate::support::command("sh");
        shell
            .args(["-ec", &format!("{FUNCTIONS}{script}")])
            .current_dir(&self.0);
        shell.env("SOURCES", root().join("sim/cli/tests/test_environment"));
        shell.env("SQUALL_BINARY", binary());
        let output = expect_exit(&shell.output().unwrap(), code);
        assert!(output.contains(text), "no {text:?} in:\n{output}");
        output
    }

    pub(crate) fn describe(&self, words: &[&str], keys: &str) {
        let (binary, args) = (words[0], &words[1..]);
        self.write(
            "system.yaml",
            &format!("format: 1\nname: s\nbinary: {binary}\nargs: {args:?}\n{keys}\n"),
        );
    }

    /// Runs a test program once.
    #[track_caller]
    fn expect_test(&self, words: &[&str], code: i32, text: &str) {
        self.describe(words, "test: {}");
        self.expect("once", code, text);
    }
}

#[test]
fn files_keep_the_order_of_their_times_and_precede_new_ones() {
    let project = Project::new(
        "cp /bin/true built; touch -d @1000000000 old; touch -d @2000000000.1 built; touch -d @2000000000.2 edited",
    );
    let script = ": >new; [[ old -ot built && built -ot edited && edited -ot new && $(stat -c %Y old) = 1000000000 ]]";
    project.expect_test(&["bash", "-c", script], 0, "");
}

#[test]
fn the_exit_code_decides_and_the_runner_supplies_the_title() {
    let project = Project::new(":");
    // A runner may print the failure of a nested one, but a script may be relaying it.
    let nested = "echo '--- FAIL: A (0s)\nFAIL\n--- PASS: A (0s)\nPASS'";
    for (keys, code) in [("test: { runner: go }", 0), ("test: {}", 4)] {
        project.describe(&["sh", "-c", nested], keys);
        project.expect("once", code, "");
    }
    for (output, exit, code, text) in [
        ("--- FAIL: A (0s)|FAIL", 0, 1, "but reported a failed test"),
        (
            "--- FAIL: A (0s)|    a.go:1: wrong|    a.go:2: stopped|FAIL",
            1,
            1,
            "its test: A failed",
        ),
        (
            "--- FAIL: A (0s)|    a.go:1: wrong|FAIL",
            1,
            1,
            "its test: A: a.go:1: wrong",
        ),
        ("1..1|not ok 1", 0, 1, "but reported a failed test"),
        ("1..2|ok 1", 0, 1, "but did not finish its tests"),
        ("OK (0 tests)", 0, 4, "ran no tests"),
        ("1..1|ok 1 # SKIP", 0, 4, "ran no tests"),
    ] {
        let script = format!("echo '{}'; exit {exit}", output.replace('|', "\n"));
        project.expect_test(&["sh", "-c", &script], code, text);
    }
}

#[test]
fn variables_reach_the_test_and_secrets_reach_no_file() {
    let project = Project::new(":");
    project.write(
        "check.sh",
        "export -p >&2; echo \"got $SLOW $API_TOKEN ${GIVEN%?}...\"; exit 1",
    );
    let (secrets, test) = (
        "export API_TOKEN=sesame-one GIVEN=sesame-two;",
        "squall test --jobs 1 --junit junit.xml --env GIVEN -- sh check.sh",
    );
    let output = project.expect(
        &format!("{secrets} SLOW=1 UNUSED=1 {test}"),
        1,
        "got 1 ${API_TOKEN}",
    );
    assert!(
        output.contains("${GIVEN}") && !output.contains("sesame") && !output.contains("UNUSED"),
        "{output}"
    );
    let replay = output.lines().find(|it| it.contains(" replay ")).unwrap();
    // Another setting must not replace the files of the first failure.
    project.expect(&format!("{secrets} SLOW=0 {test}"), 1, "got 0");
    let replayed = project.expect(&format!("{secrets} UNUSED=22 {replay}"), 1, "got 1");
    assert!(!replayed.contains("differ"), "{replayed}");
    project.expect(replay, 2, "needs $API_TOKEN and $GIVEN");
    project.expect(
        &format!("{secrets} GIVEN=other {replay} || :"),
        0,
        "variable GIVEN",
    );
    project.expect("find . -type f -exec zcat -f {} + | grep -a sesame", 1, "");
}

#[test]
#[ignore = "needs Python"]
fn a_virtual_environment_has_its_editable_packages() {
    let outside = Project::new("mkdir src; echo 'value = 42' >src/mylib.py");
    let (project, other) = (Project::new(":"), outside.0.path().display());
    for venv in ["$PWD/.venv".to_string(), format!("{other}/venv")] {
        let setup = format!(
            r#"python3 -m venv --without-pip {venv}; cd {venv}
            echo {other}/src >$(echo lib/*/site-packages)/a.pth
            printf '#!%s\nimport mylib; exit(mylib.value)' $PWD/bin/python >bin/tool; chmod +x bin/tool"#
        );
        project.expect(&setup, 0, "");
        let output = project.expect(
            &format!(". {venv}/bin/activate; squall test --jobs 1 -- sh -c tool"),
            1,
            "code 42",
        );
        project.expect(
            output.lines().find(|it| it.contains(" replay ")).unwrap(),
            1,
            "code 42",
        );
    }
    project.expect_test(&[".venv/bin/python", "-c", "import mylib"], 0, "");
    project.expect_test(&["sh", "-c", ".venv/bin/tool"], 1, "code 42");
    project.expect_test(&[&format!("{other}/venv/bin/tool")], 1, "code 42");
}

#[test]
#[ignore = "needs Go"]
fn only_goroutines_that_wait_for_each_other_are_a_deadlock() {
    let project = Project::new("go build $SOURCES/locks.go");
    project.expect_test(&["./locks", "cycle"], 1, "for ever at locks.go:13");
    project.expect_test(&["./locks", "readers"], 1, "locks.go:13 and locks.go:20");
    for mode in ["idle", "abandoned", "sleeping", "queue", "late-panic"] {
        project.expect_test(&["./locks", mode], 0, "");
    }
}

#[test]
#[ignore = "needs Go; the slow stage `exhaustive` runs it"]
fn full_a_profile_has_unstarted_and_leaked_goroutines_but_not_the_runner() {
    let project = Project::new("go test -c -o background.test $SOURCES/background_test.go");
    let test = "squall test --jobs=1 --count=60 --json -- ./background.test -test.run";
    let lines = "background_test.go:11 and background_test.go:12";
    project.expect(&format!("{test} Opposite"), 1, lines);
    let json = project.expect(&format!("{test} Few"), 0, "");
    let (_, places) = json.split_once(r#""places":"#).unwrap();
    let places: usize = places.split([',', '}']).next().unwrap().parse().unwrap();
    assert!((2..20).contains(&places), "{json}");
    let leak = "blocked in a send at background_test.go:25. ";
    let test = "squall test --jobs=1 --count=10 -- ./background.test -test.run";
    project.expect(&format!("{test} Slower"), 0, leak);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_panic_counts_only_if_it_is_a_bug_that_nothing_receives() {
    let project = Project::new(
        "cp $SOURCES/panics.rs.in panics.rs && rustc --edition 2021 -g --test panics.rs",
    );
    project.expect_test(&["./panics", "detached"], 1, "at panics.rs:7");
    for test in ["joined", "scoped", "deliberate"] {
        project.expect_test(&["./panics", test], 0, "");
    }
}

#[test]
#[ignore = "needs Python"]
fn a_passing_test_may_raise_an_exception_on_purpose() {
    let project = Project::new(":");
    for (statement, totals, code, text) in [
        (
            "assert 1 == 2",
            "Ran 1 test in 0s",
            1,
            "AssertionError at a.py:3",
        ),
        ("{}[1]", "Ran 1 test in 0s", 1, "KeyError: 1 at a.py:3"),
        ("raise KeyError(1)", "Ran 1 test in 0s", 0, ""),
        ("raise ValueError(1)", "", 1, "ValueError: 1 at a.py:3"),
    ] {
        let start = "threading.Thread(target=work).start()";
        project.write(
            "a.py",
            &format!(
                "import threading\ndef work():\n    {statement}\nprint('{totals}')\n{start}\n"
            ),
        );
        project.expect_test(&["python3", "a.py"], code, text);
    }
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_an_endless_loop_is_a_violation_unless_it_may_be_a_long_start_or_test() {
    let project = Project::new("cc -g -o loops $SOURCES/loops.c");
    let (server, limit) = ("ready: ready", "export SQUALL_WATCHDOG=0.5;");
    let run = format!("{limit} once");
    project.describe(&["./loops", "computes"], server);
    assert!(
        project
            .expect(&format!("{run} --verbose"), 1, "function: compact")
            .contains("loops.c:9")
    );
    let replay = format!("{limit} squall replay reports/latest/x/0 --system system.yaml");
    project.expect(&replay, 1, "function: compact");
    for (mode, keys, code, text) in [
        ("early", server, 7, "no progress"),
        ("computes", "test: {}", 7, "no progress"),
        ("spins", "test: {}", 1, "function: acquire"),
    ] {
        project.describe(&["./loops", mode], keys);
        project.expect(&run, code, text);
    }
}
