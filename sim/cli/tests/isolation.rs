//! Verdicts of `squall check` on transactional and other recorded histories.

use crate::support::{squall, text};
use std::fs;

/// Converts rows of the form `PROCESS OUTCOME F VALUE` to an EDN history in which no operations
/// overlap. Each row becomes an invocation and a completion. Both carry `VALUE`, except that the
/// invocation of a read carries `nil`.
fn edn(rows: &[&str]) -> String {
    let call = |row: &&str| {
        let [process, outcome, f, value] = row.splitn(4, ' ').collect::<Vec<_>>()[..] else {
            panic!("{row}")
        };
        let request = if f == "read" { "nil" } else { value };
        format!(
            "{{:process {process}, :type :invoke, :f :{f}, :value {request}}}\n\
             {{:process {process}, :type :{outcome}, :f :{f}, :value {value}}}\n"
        )
    };
    rows.iter().map(call).collect()
}

#[track_caller]
fn check(history: &str, args: &str, code: i32, expected: &str) {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("history"), history).unwrap();
    let out = squall(
        dir.path(),
        &["check", "history"]
            .into_iter()
            .chain(args.split(' '))
            .collect::<Vec<_>>(),
    );
    let shown = text(&out.stdout) + &text(&out.stderr);
    assert!(
        out.status.code() == Some(code) && shown.contains(expected),
        "{args}: {:?}\n{shown}",
        out.status
    );
}

#[test]
fn the_level_decides_whether_a_stale_read_is_allowed() {
    let stale = edn(&[
        "7 ok txn [[:w :k 10]]",
        "7 ok txn [[:w :k 20]]",
        "7 ok txn [[:r :k 10]]",
    ]);
    check(&stale, "--model rw-register", 1, "G-single-realtime:");
    check(
        &stale,
        "--model rw-register --isolation strong-session-snapshot-isolation",
        1,
        "10 precedes 20 in key k",
    );
    check(
        &stale,
        "--model rw-register --isolation repeatable-read",
        0,
        "not checked at this level: predicate reads",
    );
    check(
        &stale,
        "--model rw-register --isolation serializable --witness --json",
        0,
        "\"order\":[1,3,2]",
    );
}

#[test]
fn every_format_states_what_a_weak_level_does_not_check() {
    let history = edn(&["0 ok txn [[:append :k 1]]", "1 ok txn [[:r :k [1]]]"]);
    for format in ["text", "json", "markdown", "junit", "github"] {
        let args = format!("--model list-append --isolation snapshot-isolation --format {format}");
        check(&history, &args, 0, "not checked at this level: write skew");
    }
}

#[test]
fn a_history_without_a_successful_call_is_unknown() {
    for format in ["text", "json", "markdown", "junit", "github"] {
        let history = edn(&["0 fail txn [[:w :k 1]]", "0 info txn [[:w :k 2]]"]);
        check(
            &history,
            &format!("--model rw-register --format {format}"),
            4,
            "no call succeeded",
        );
    }
    check(
        &edn(&["0 info enqueue 1"]),
        "--model queue",
        4,
        "no call succeeded",
    );
    let native = r#"{"squall_history":6}
{"t":1,"what":{"invoke":{"client":1,"op":1,"ask":{"put":{"key":"k","value":"a"}}}}}
{"t":2,"what":"end"}
"#;
    check(native, "--model kv", 4, "no call succeeded");
}

#[test]
fn independent_transactions_have_separate_keys() {
    let history = edn(&[
        "0 ok txn [1 [[:append :k 1]]]",
        "0 ok txn [2 [[:r :k []] [:append :k 1]]]",
    ]);
    check(&history, "--model list-append --independent", 0, "2 keys");
}

#[test]
fn negative_balances_need_the_option() {
    let history = edn(&[
        "0 fail read nil",
        "0 ok read {1 3, 2 3}",
        "0 ok transfer {:from 2, :to 1, :amount 4}",
        "0 ok read {1 7, 2 -1}",
    ]);
    check(
        &history,
        "--model bank",
        1,
        "account 2 has the negative balance -1",
    );
    check(
        &history,
        "--model bank --allow-negative-balances",
        0,
        "VALID",
    );
    check(
        &history,
        "--model set --allow-negative-balances",
        2,
        "only to the model bank",
    );
    check(
        &history,
        "--model bank --initial 6",
        2,
        "an integer balance",
    );
}

#[test]
fn a_wrong_total_is_found_without_the_initial_balances() {
    let transfers = ["0 ok transfer {:from 1, :to 2, :amount 1}"; 12];
    let history = |last| edn(&[&transfers[..], &["1 ok read {1 8, 2 12}", last]].concat());
    check(
        &history("1 ok read {1 8, 2 11}"),
        "--model bank",
        1,
        "the balances sum to 19",
    );
    check(
        &history("1 ok read {1 8, 2 12}"),
        "--model bank",
        4,
        "--initial",
    );
}

#[test]
fn a_lost_write_that_is_read_as_nil_is_invalid() {
    for (model, rows) in [
        ("register", &["0 ok write 1", "1 ok read nil"][..]),
        (
            "multi-register",
            &["0 ok txn [[:w :x 1]]", "1 ok txn [[:r :x nil]]"],
        ),
        ("set", &["0 ok add 1", "1 ok read [1]", "1 ok read nil"]),
        ("counter", &["0 ok add 1", "1 ok read 1", "1 ok read nil"]),
        ("bank", &["0 ok read {1 3, 2 3}", "1 ok read nil"]),
        ("queue", &["0 ok enqueue 1", "1 ok drain nil"]),
    ] {
        check(&edn(rows), &format!("--model {model}"), 1, "INVALID");
    }
    let text = "0 :invoke :write 1\n0 :ok :write 1\n1 :invoke :read nil\n1 :ok :read nil";
    check(text, "--model register", 1, "INVALID");
    let stored = edn(&["0 ok write 1", "1 ok read nil, :squall/nil-is-seen false"]);
    check(&stored, "--model register", 1, "INVALID");
}

#[test]
fn nil_is_valid_before_the_first_write_and_as_a_placeholder() {
    for (model, write, read) in [
        ("register", "write", "1"),
        ("set", "add", "[1]"),
        ("counter", "add", "1"),
    ] {
        let history = edn(&[
            "1 ok read nil",
            &format!("0 ok {write} 1"),
            &format!("1 ok read {read}"),
        ]);
        check(&history, &format!("--model {model}"), 0, "VALID");
    }
    let history = edn(&[
        "0 ok txn [[:w :x 1]]",
        "1 info txn [[:r :x nil] [:w :y 2]]",
        "2 ok txn [[:r :y 2]]",
    ]);
    check(&history, "--model multi-register", 0, "VALID");
}

#[test]
fn an_element_that_was_not_added_or_that_was_lost_is_invalid() {
    for rows in [
        &["0 ok add 1", "0 fail add 2", "1 ok read #{1 2}"][..],
        &["0 ok add 1", "1 ok read #{1 2}"],
        &["1 ok read #{2}", "0 ok add 2", "1 ok read #{2}"],
        &["0 ok add 1", "0 ok add 2", "0 fail add 2", "1 ok read #{1}"],
    ] {
        check(&edn(rows), "--model set-full", 1, "INVALID");
    }
    let history = edn(&["0 fail add 1", "0 info add 1", "1 ok read #{1}"]);
    check(&history, "--model set-full", 0, "VALID");
}

#[test]
fn a_history_without_an_observation_has_an_open_obligation() {
    let blind = edn(&["0 ok write 1", "1 fail read nil"]);
    let reason = "Not tested: register: no read returned a result";
    check(&blind, "--model register", 4, reason);
    check(&blind, "--model register --json", 4, r#""state":"open""#);
    let observed = edn(&["0 ok write 1", "1 ok read 1"]);
    check(
        &observed,
        "--model register --json",
        0,
        r#""state":"tested""#,
    );
    let native = r#"{"squall_history":6}
{"t":1,"what":{"invoke":{"client":1,"op":1,"ask":{"put":{"key":"k","value":"a"}}}}}
{"t":2,"what":{"ok":{"op":1,"output":"done"}}}
{"t":3,"what":"end"}
"#;
    check(native, "--model kv", 4, "no read returned a result");
}

#[test]
fn owners_and_sessions_need_processes() {
    let lock = edn(&["0 ok acquire nil", "0 ok release nil"]).replace(":process 0,", "");
    check(
        &lock,
        "--model mutex",
        2,
        "the owner of the lock is not known",
    );
    let completions = "{:type :ok :value [[:w :x 1]]}\n{:type :ok :value [[:r :x nil]]}";
    let args = "--model rw-register --isolation strong-session-serializable";
    check(completions, args, 2, "no `process`");
}
