//! Error messages and reports point to the problem and contain no Rust `Debug` output.

use crate::support::{in_parallel, scenario, squall, text};
use std::{fs, path::Path};

/// Returns the first line that has `Debug` output, a negative zero, a vague phrase or a repeated
/// node such as "n1 and n1".
fn unreadable_line(shown: &str) -> Option<&str> {
    let forms = [
        "Some(",
        "None)",
        "..=",
        "Ok(",
        "Err(",
        " { ..",
        "Error {",
        "SimTime(",
        "NodeId(",
        "another value",
    ];
    let line = |line: &&str| {
        // Panic messages are quoted verbatim.
        if line.contains(" panicked: ") {
            return false;
        }
        let minus_zero = line
            .split_whitespace()
            .any(|word| matches!(word.trim_end_matches(['s', ',']), "-0.0" | "-0" | "-0.00"));
        let words: Vec<&str> = line.split_whitespace().collect();
        let repeats_node = words.windows(3).any(|w| {
            w[1] == "and"
                && w[0] == w[2]
                && w[0].starts_with('n')
                && w[0][1..].parse::<u32>().is_ok()
        });
        minus_zero || repeats_node || forms.iter().any(|form| line.contains(form))
    };
    shown.lines().find(line)
}

fn lint(dir: &Path, yaml: &str) -> String {
    fs::write(dir.join("x.yaml"), yaml).unwrap();
    let out = squall(dir, &["lint", "x.yaml"]);
    assert_eq!(out.status.code(), Some(65));
    text(&out.stderr)
}

const HEAD: &str =
    "format: 1\nname: x\ncluster: { nodes: 3 }\nworkloads:\n  - kv: { clients: 2 }\nduration: 2m\n";

#[test]
fn lint_errors_show_the_position_and_the_fix() {
    let dir = tempfile::tempdir().unwrap();
    let cases: [(&str, &[&str]); 8] = [
        // A compound duration such as `1m30s` is accepted.
        (
            "faults:\n  - { at: 1m30s, kill: { target: leedr } }\n",
            &[
                "error: `target` must be a target, found `leedr`",
                "did you mean `leader`?",
            ],
        ),
        (
            "faults:\n  - { at: 5s..2s, kill: { target: one } }\n",
            &["for a random time, write `between: 5s..2s`"],
        ),
        (
            "faults:\n  - { every: 5s..2s, kill: { target: one } }\n",
            &["found `5s..2s`", "put the shorter duration first: `2s..5s`"],
        ),
        // The carets point at the offending key.
        (
            "faults:\n  - at: 1s\n    every: 2s\n    kill: { target: one }\n",
            &["9 |     every: 2s\n   |     ^^^^^"],
        ),
        // One error does not hide another.
        (
            "faults:\n  - { at: 1s, partition: { isolate: leader, forr: 5s }, name: x }\nsedd: 1\n",
            &[
                "a partition has no key `forr`",
                "did you mean `for`?",
                "a fault has no key `name`",
                "a scenario has no key `sedd`",
            ],
        ),
        // A fault kind without its group, and a term from another tool.
        (
            "faults:\n  - at: 1s\n    isolate: leader\n",
            &[
                "write `partition: { isolate: ... }`",
                "9 |     isolate: leader\n   |     ^^^^^^^",
            ],
        ),
        (
            "faults:\n  - at: 1s\n    crash: { target: one }\n",
            &["write `kill: { target: one }`"],
        ),
        // Keys that only plans have are not suggested.
        ("nemesis: []\n", &["did you mean `faults`?"]),
    ];
    for (tail, expect) in cases {
        let shown = lint(dir.path(), &format!("{HEAD}{tail}"));
        for expect in expect {
            assert!(
                shown.contains(expect),
                "{tail}: missing {expect:?} in:\n{shown}"
            );
        }
        assert_eq!(unreadable_line(&shown), None, "{shown}");
    }
    let shown = lint(dir.path(), &format!("{HEAD}zebra: 1\n"));
    assert!(
        shown.contains("use one of `format`")
            && !shown.contains("world_seed")
            && !shown.contains("dropped"),
        "{shown}"
    );
    let shown = lint(
        dir.path(),
        &format!("{HEAD}faults:\n  - at: 1m30s\n    kill: {{ target: zebra }}\n"),
    );
    assert!(!shown.contains("found `1m30s`"), "{shown}");
}

#[test]
fn check_messages_contain_no_debug_output() {
    let dir = tempfile::tempdir().unwrap();
    let check = |file: &str, args: &[&str]| {
        fs::write(dir.path().join("h.edn"), file).unwrap();
        let out = squall(dir.path(), &[&["check", "h.edn"], args].concat());
        text(&out.stdout) + &text(&out.stderr)
    };
    // Malformed EDN is reported with its line.
    let shown = check(
        "{:process 0, :type :invoke, :f :read, :value nil}\n\
         {:process 0, :type :ok, :f :read, :value [1 2}\n",
        &["--model", "set"],
    );
    assert!(shown.contains("line 2"), "{shown}");
    assert_eq!(unreadable_line(&shown), None, "{shown}");
    // Without a successful call, there is no order to print.
    let shown = check(
        "{:process 0, :type :invoke, :f :write, :value 1}\n",
        &["--model", "register", "--witness"],
    );
    assert!(
        shown.contains("no call succeeded") && !shown.contains("in this order"),
        "{shown}"
    );
    // A result of the wrong type for the model.
    let file = "{:process 0, :type :invoke, :f :read, :value nil}\n\
         {:process 0, :type :ok, :f :read, :value [1]}\n";
    let shown = check(file, &["--model", "counter"]);
    assert!(
        shown.contains("answered with `[1]`; this model takes a number"),
        "{shown}"
    );
    assert_eq!(unreadable_line(&shown), None, "{shown}");
    // A missing key must not be described as having "another value".
    let store = "\
{\"squall_history\":5}
{\"t\":1000,\"what\":{\"invoke\":{\"client\":1,\"op\":1,\"ask\":{\"put\":{\"key\":\"kv/5\",\"value\":\"a\"}}}}}
{\"t\":2000,\"what\":{\"invoke\":{\"client\":2,\"op\":2,\"ask\":{\"put\":{\"key\":\"kv/6\",\"value\":\"b\"}}}}}
{\"t\":3000,\"what\":{\"ok\":{\"client\":2,\"op\":2,\"output\":\"done\",\"revision\":3}}}
{\"t\":4000,\"what\":{\"invoke\":{\"client\":2,\"op\":3,\"ask\":{\"range\":{\"prefix\":\"kv/\"}}}}}
{\"t\":5000,\"what\":{\"ok\":{\"client\":2,\"op\":3,\"output\":{\"ranged\":{\"kvs\":[{\"key\":\"kv/6\",\"value\":\"b\"}]}},\"revision\":3}}}
";
    fs::write(dir.path().join("h.jsonl"), store).unwrap();
    let out = squall(dir.path(), &["check", "h.jsonl", "--model", "kv"]);
    let shown = text(&out.stdout) + &text(&out.stderr);
    assert!(shown.contains("INVALID"), "{shown}");
    assert_eq!(unreadable_line(&shown), None, "{shown}");
}

/// The report of a violation has no `Debug` output and includes a timeline.
#[test]
#[ignore = "slow; CI runs it"]
fn reports_are_readable() {
    check_report("txn-revision-per-op");
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_reports_are_readable() {
    in_parallel(
        [
            "forget-vote",
            "truncate-one-too-many",
            "txn-revision-per-op",
            "watch-splits-revision",
            "lease-revives",
        ],
        check_report,
    );
}

fn check_report(canary: &str) {
    let dir = tempfile::tempdir().unwrap();
    let name = scenario(&format!("canary/{canary}.yaml"));
    let run =
        |seed: u32| text(&squall(dir.path(), &["run", &name, "--seed", &seed.to_string()]).stdout);
    let report = (0..40)
        .map(run)
        .find(|shown| shown.contains("INVALID"))
        .unwrap_or_else(|| panic!("{canary}: no violation"));
    assert_eq!(unreadable_line(&report), None, "{canary}:\n{report}");
    assert!(
        report.contains('█') || report.contains("L leads") || report.contains('├'),
        "{canary}: no timeline in\n{report}"
    );
}
