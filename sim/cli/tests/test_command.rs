//! `squall test`, and scenarios without workloads.

use crate::support::{binary, expect_exit, root, squall};
use std::{fs, process::Command};
use tempfile::{TempDir, tempdir};

#[track_caller]
fn expect(dir: &TempDir, args: &[&str], code: i32, texts: &[&str]) -> String {
    let output = squall(dir.path(), args);
    let all = expect_exit(&output, code) + &String::from_utf8_lossy(&output.stderr);
    for text in texts {
        assert!(all.contains(text), "no {text:?} in:\n{all}");
    }
    all
}

#[test]
fn unusable_commands_are_rejected_with_the_fix() {
    let dir = tempdir().unwrap();
    expect(
        &dir,
        &["test", "--", "no-such-program"],
        2,
        &["not in PATH"],
    );
    expect(&dir, &["test", "--", "go", "run", "."], 2, &["`go build`"]);
    expect(&dir, &["test", "--disk=ext4", "--", "sh"], 2, &["--check"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn missing_syncs_are_found_and_replayed() {
    let dir = tempdir().unwrap();
    let source = root().join(".ci/programs/test-command/store.c");
    assert!(
        Command::new("cc")
            .arg(source)
            .arg("-ostore")
            .current_dir(&dir)
            .status()
            .unwrap()
            .success()
    );
    let args = |mode| {
        [
            "test",
            "--count=1",
            "--states=lost,data-lost",
            "--check=./store /tmp/db check",
            "--",
            "./store",
            "/tmp/db",
            mode,
        ]
    };
    expect(&dir, &args("safe"), 0, &["covered 21 of 21 crash points"]);
    expect(&dir, &args("no-file-sync"), 1, &["file never synced"]);
    let report = expect(
        &dir,
        &args("no-dir-sync"),
        1,
        &["acknowledged 1, found 0", "tmp/db not synced"],
    );
    let replay = report.lines().find(|it| it.contains(" replay ")).unwrap();
    expect(
        &dir,
        &Vec::from_iter(replay.split_whitespace().skip(1)),
        1,
        &["failed-check"],
    );
    let keep = replay.replace(" replay ", " keep ");
    expect(
        &dir,
        &Vec::from_iter(keep.split_whitespace().skip(1)),
        0,
        &[],
    );
    let report = expect(&dir, &args("safe"), 4, &["kept with other arguments"]);
    let (_, name) = report.split_once("--allow-untested ").unwrap();
    let mut accepting = args("safe").to_vec();
    accepting.splice(1..1, ["--allow-untested", name.lines().next().unwrap()]);
    expect(&dir, &accepting, 0, &["PASS"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn the_project_is_a_private_copy() {
    let dir = tempdir().unwrap();
    fs::create_dir_all(dir.path().join("a/b")).unwrap();
    fs::write(dir.path().join("a/b/file"), "{old}").unwrap();
    let script = format!(
        "mv a c; echo ' {{new}}' >>{}/c/b/file; cat c/b/file; test -e a",
        dir.path().display()
    );
    // On the command line, the original path would be rewritten.
    fs::write(dir.path().join("script"), script).unwrap();
    expect(
        &dir,
        &["test", "--", "sh", "script"],
        1,
        &["| {old} {new}", "3 of 3 runs failed even without"],
    );
    assert_eq!(fs::read(dir.path().join("a/b/file")).unwrap(), b"{old}");
    let other = tempdir().unwrap();
    fs::write(other.path().join("file"), "mounted").unwrap();
    let path = format!("../{}/file", other.path().file_name().unwrap().display());
    expect(
        &dir,
        &["test", "--mount", &path, "--", "cat", "absent", &path],
        1,
        &["| mounted"],
    );
    // The first use of a project's file must not make other changes durable.
    let check = "--check=test -e new -o ! -s $SQUALL_OUTPUT";
    expect(
        &dir,
        &[
            "test",
            check,
            "--",
            "sh",
            "-c",
            ": >new; read x <a/b/file; echo done",
        ],
        1,
        &["create new: lost"],
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn only_an_explored_command_passes() {
    let dir = tempdir().unwrap();
    for (option, script, code, text) in [
        ("--jobs=1", ":", 4, "no thread was stalled"),
        ("--check=true", ":", 4, "no crash was tested"),
        (
            "--check=test -e a || no-such-program",
            ": >a",
            4,
            "code 127",
        ),
        (
            "--jobs=1",
            "echo testing: warning: no tests to run",
            4,
            "ran no tests",
        ),
        (
            "--jobs=1",
            "echo 3 deselected in 0.1s; exit 5",
            4,
            "ran no tests",
        ),
        ("--check=true", ": >a", 0, "$SQUALL_OUTPUT is empty"),
        (
            "--check=test ! -s $SQUALL_OUTPUT",
            ": >a; echo x >&2",
            4,
            "the check reads $SQUALL_OUTPUT",
        ),
        (
            "--check=test -e a || no-such-program",
            ": >a",
            4,
            "covered 0 of",
        ),
        (
            "--simulated-timeout=1s",
            "sleep 2",
            1,
            "waits in clock_nanosleep",
        ),
    ] {
        expect(
            &dir,
            &["test", "--count=1", option, "--", "sh", "-c", script],
            code,
            &[text],
        );
    }
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_a_run_without_workloads_needs_a_passing_check() {
    let dir = tempdir().unwrap();
    fs::write(
        dir.path().join("x.yaml"),
        "format: 1\nname: x\nduration: 5s\nswarm: { pick: 8 }\n",
    )
    .unwrap();
    for (checks, code, text) in [
        ("", 4, "there is no workload"),
        ("a: { run: ['true'] }", 0, "PASS"),
        ("a: { run: ['false'] }", 1, "failed-check/a"),
    ] {
        let system = format!(
            "format: 1\nname: s\nbinary: sh\nargs: [-c, 'echo up; exec sleep 1d']\nready: up\nchecks: {{ {checks} }}\n"
        );
        fs::write(dir.path().join("s.yaml"), system).unwrap();
        expect(
            &dir,
            &["sweep", "x.yaml", "--system=s.yaml", "--count=3"],
            code,
            &[text],
        );
    }
}

#[test]
fn an_interrupt_does_not_hide_a_failure() {
    let script = r#"
        "$0" test --jobs 1 -- sh -c 'for i in $(seq 100); do : >file; done; exit 1' &
        until [ -s reports/latest/records.jsonl ] || ! kill -0 $!; do sleep 0.01; done
        kill $!; wait"#;
    let (dir, mut shell) = (tempdir().unwrap(), crate::support::command("sh"));
    shell.args(["-c", script]).arg(binary()).current_dir(&dir);
    let shown = expect_exit(&shell.output().unwrap(), 0);
    assert!(shown.contains("FAIL  sh: "), "{shown}");
}
