//! The encodings and layouts of histories that `squall check` reads.

use crate::support::{binary, expect_exit, squall, text};
use squall_etcd_model::robustness::{self, ReportSpec};
use std::{fs, io::Write, process::Stdio};

const STALE_READ: &str = "0 :invoke :write :red\n0 :ok :write :red\n0 :invoke :write :green\n\
     0 :ok :write :green\n\
     1 :invoke :read nil\n1 :ok :read :red\n";

/// A history in Squall's own format. Client 1 continues after a write with an unknown outcome.
/// Client 2 then reads a value that was never written.
const NATIVE: &str = r#"{"squall_history":6}
{"t":1,"what":{"invoke":{"client":1,"op":1,"ask":{"put":{"key":"a\n\u001b[31m","value":"v"}}}}}
{"t":2,"what":{"invoke":{"client":1,"op":2,"ask":{"get":{"key":"a\n\u001b[31m"}}}}}
{"t":3,"what":{"ok":{"op":2,"output":{"got":{"value":"v"}},"revision":2}}}
{"t":4,"what":{"invoke":{"client":2,"op":3,"ask":{"get":{"key":"a\n\u001b[31m"}}}}}
{"t":5,"what":{"ok":{"op":3,"output":{"got":{"value":"w"}},"revision":2}}}
{"t":6,"what":"end"}
"#;

/// Pipes `input` to `squall check`, and returns the exit code and all output.
fn check(input: impl AsRef<[u8]>, args: &str) -> (i32, String) {
    let mut command = crate::support::command(binary());
    command
        .arg("check")
        .args(args.split(' '))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    child
        .stdin
        .take()
        .unwrap()
        .write_all(input.as_ref())
        .unwrap();
    let output = child.wait_with_output().unwrap();
    (
        output.status.code().unwrap(),
        text(&output.stdout) + &text(&output.stderr),
    )
}

#[track_caller]
fn assert_check(input: impl AsRef<[u8]>, args: &str, code: i32, expected: &str) -> String {
    let (found, output) = check(input, args);
    assert!(
        found == code && output.contains(expected),
        "exit code {found}: {output}"
    );
    output
}

/// Returns a gzip file that holds `bytes` in one uncompressed block.
fn gzip(bytes: &[u8]) -> Vec<u8> {
    let step = |crc: u32, byte: &u8| {
        (0..8).fold(crc ^ u32::from(*byte), |crc, _| {
            (crc >> 1) ^ ((crc & 1) * 0xEDB8_8320)
        })
    };
    let (length, crc) = (
        u16::try_from(bytes.len()).unwrap(),
        !bytes.iter().fold(!0, step),
    );
    let header = b"\x1f\x8b\x08\0\0\0\0\0\0\x03\x01";
    [
        header,
        &length.to_le_bytes()[..],
        &(!length).to_le_bytes(),
        bytes,
        &crc.to_le_bytes(),
        &u32::from(length).to_le_bytes(),
    ]
    .concat()
}

#[test]
fn files_and_pipes_in_each_encoding_give_the_same_verdict() {
    let dir = tempfile::tempdir().unwrap();
    for history in [STALE_READ, NATIVE] {
        for path in ["-", "/dev/stdin"] {
            assert_check(history, &format!("{path} --model register"), 1, "3 calls");
        }
        let windows = format!("\u{feff}{}", history.replace('\n', "\r\n"));
        let utf16: Vec<u8> = windows.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for (name, bytes) in [
            ("history.gz", gzip(history.as_bytes())),
            ("history", windows.into()),
            ("history", utf16),
            ("history", history.replace('\n', "\n\n").into()),
        ] {
            fs::write(dir.path().join(name), bytes).unwrap();
            assert!(
                expect_exit(
                    &squall(dir.path(), &["check", name, "--model", "register"]),
                    1
                )
                .contains("3 calls")
            );
        }
    }
    assert_check(NATIVE.replace('{', "{\n  "), "- --model kv", 1, "INVALID");
}

#[test]
fn unreadable_input_is_named() {
    assert_check(
        b"JEPSEN\0\0\0\x01\xc0",
        "- --model register",
        2,
        "standard input: line 1, column 7: found a NUL",
    );
    let compressed = gzip(STALE_READ.as_bytes());
    assert_check(&compressed, "- --model register", 2, "`zcat`");
    let dir = tempfile::tempdir().unwrap();
    let truncated = dir.path().join("history.gz");
    fs::write(&truncated, &compressed[..40]).unwrap();
    let args = format!("{} --model register", truncated.display());
    assert_check("", &args, 2, "truncated");
    assert_check(
        STALE_READ.replace('\n', "\r"),
        "- --model register",
        2,
        "line 1, column 22: found a carriage return",
    );
    assert_check(
        [NATIVE.as_bytes(), b"\xe9"].concat(),
        "-",
        2,
        "line 8, column 1: found invalid bytes",
    );
    assert_check(
        NATIVE,
        "- --model register --independent",
        2,
        "does not apply to Squall's own histories",
    );
    assert_check("", ". --model register", 2, "this is a directory");
}

#[test]
fn keyed_values_need_independent() {
    let keyed = "0 :invoke :write [7 1]\n0 :ok :write [7 1]\n0 :invoke :write [8 2]\n\
         0 :ok :write [8 2]\n\
         :nemesis :info :start :one\n1 :invoke :read [7 nil]\n1 :ok :read [7 1]\n";
    assert_check(keyed, "- --model register", 2, "pass --independent");
    assert_check(keyed, "- --model register --independent", 0, "2 keys");
}

#[test]
fn history_without_invocations_is_checked_only_without_real_time() {
    let serial = "{:process 0 :type :ok :value [[:r :x [1]]]}\n\
         {:process 1 :type :ok :value [[:append :x 1]]}\n";
    assert_check(
        serial,
        "- --model list-append --isolation serializable",
        0,
        "no invocation",
    );
    assert_check(
        serial.replace("[1]", "[2]"),
        "- --model list-append --isolation serializable",
        1,
        "INVALID",
    );
    assert_check(
        serial,
        "- --model list-append",
        2,
        "--isolation serializable",
    );
    assert_check(serial, "- --model multi-register", 2, "no invocations");
}

#[test]
fn decimals_are_compared_but_not_ordered() {
    let decimals = STALE_READ.replace(":red", "1.5").replace(":green", "10.5");
    assert_check(&decimals, "- --model register", 1, "read: 1.5");
    assert_check(
        decimals
            .replace("write", "enqueue")
            .replace("read", "dequeue"),
        "- --model priority-queue",
        2,
        "only if they are 64-bit integers",
    );
}

#[test]
fn etcd_robustness_records_are_checked_as_kv() {
    let records = r#"
        {"ClientId":2,"Input":{"Type":"range","Range":{"Start":"a"}},"Call":30,"Output":{"Range":{"KVs":[]},"Revision":1},"Return":40}
        {"ClientId":1,"Input":{"Type":"txn","Txn":{"OperationsOnSuccess":[{"Type":"put-operation","Put":{"Key":"a","Value":{"Hash":9}}}]}},
         "Call":10,"Output":{"Txn":{"Results":[{}]},"Revision":2},"Return":20}"#;
    assert_check(records, "- --model kv", 1, "`get a: {}, revision 1` by 2");
    assert_check(
        records.replace(":20}", ":35}"),
        "- --model kv",
        0,
        "2 calls",
    );
    assert_check(records, "- --model register", 2, "pass --model kv");
}

#[test]
fn generated_robustness_reports_are_valid() {
    let mut spec = ReportSpec::default();
    spec.records = 300;
    spec.timeouts = 30;
    spec.clients = 10;
    spec.keys = 16;
    spec.seed = 0;
    let records = robustness::generate(spec);
    let report = String::from_iter(records.iter().map(|record| format!("{record}\n")));
    assert_eq!(report.matches("deadline exceeded").count(), 30);
    assert_check(report, "- --model kv", 0, "300 calls");
}

#[test]
fn a_robustness_report_with_nothing_to_check_is_unknown() {
    let record = r#"{"ClientId":1,"Input":{"Type":"defragment"},"Call":1,"Output":{},"Return":2}"#;
    assert_check(record, "- --model kv", 4, "nothing to check");
}

#[test]
fn the_event_without_a_key_is_named_with_or_without_independent() {
    let history =
        "0 :invoke :add [0 1]\n0 :ok :add [0 1]\n1 :invoke :read [0 nil]\n1 :ok :read [0 1 2]";
    for args in ["- --model set-full", "- --model set-full --independent"] {
        assert_check(history, args, 2, "line 4: ");
    }
}

#[test]
fn events_without_a_process_are_paired_unless_that_is_ambiguous() {
    let events = [
        "{:type :invoke :value [[:append 1 7] [:r 2 nil]]}",
        "{:type :ok :value [[:append 1 7] [:r 2 []]]}",
        "{:type :invoke :value [[:append 2 8] [:r 1 nil]]}",
        "{:type :ok :value [[:append 2 8] [:r 1 []]]}",
        "{:type :fail}",
        "{:type :fail :process 0}",
    ];
    for (order, level, code, expected) in [
        ([0, 1, 2, 3], "serializable", 1, "G2-item"),
        ([0, 2, 1, 3], "serializable", 1, "G2-item"),
        (
            [0, 2, 3, 1],
            "snapshot-isolation",
            0,
            "2 calls have no process",
        ),
        (
            [0, 1, 2, 3],
            "strong-session-serializable",
            2,
            "no `process`",
        ),
        (
            [0, 2, 4, 1],
            "serializable",
            2,
            "matches 2 of the 2 open calls",
        ),
        ([0, 1, 2, 5], "serializable", 2, "in every event or in none"),
        ([0, 1, 3, 2], "serializable", 2, "none is open"),
    ] {
        let args = format!("- --model list-append --isolation {level}");
        assert_check(
            order.map(|event| events[event]).join("\n"),
            &args,
            code,
            expected,
        );
    }
}

#[test]
fn export_is_escaped_and_keeps_the_verdict() {
    let edn = assert_check(NATIVE, "- --export edn", 0, r#":key "a\n\u001b[31m""#);
    let report = assert_check(&edn, "- --model register", 1, r"a\n\u001b[31m");
    assert!(!report.contains('\u{1b}'), "{report}");
    assert_check(
        edn.replace("\"w\"", "\"v\""),
        "- --model register",
        0,
        "3 calls",
    );
    assert_check(STALE_READ, "- --export edn", 0, ":value :green");
    let log: String = STALE_READ
        .replace(":read :red", ":read nil")
        .lines()
        .map(|line| format!("jepsen.util: {line}\n"))
        .collect();
    assert_check(
        assert_check(log, "- --export edn", 0, ":read"),
        "- --model register",
        1,
        "read: nil",
    );
}
