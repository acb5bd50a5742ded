//! Tests of `squall check` on Squall's own histories and on those of other tools.

use crate::support::squall as squall_in;
use squall_etcd_model::checks::generate::{HistorySpec, generate};
use squall_history::{Entry, write_jsonl};
use std::{fs, path::Path, process::Output};

fn squall(args: &[&str]) -> Output {
    squall_in(Path::new("."), args)
}

/// Writes a linearizable history of the built-in cluster.
fn generate_history(file: &Path, ops: u64, unknown_per_mille: u64) {
    let spec = HistorySpec {
        ops,
        clients: 10,
        keys: 16,
        unknown_per_mille,
        ranges_per_mille: 0,
        seed: 0,
    };
    let mut history = Vec::new();
    write_jsonl(generate(spec).map(Entry::untyped), &mut history).unwrap();
    fs::write(file, history).unwrap();
}

fn check(dir: &Path, name: &str, text: &str, more: &[&str]) -> (i32, String) {
    let file = dir.join(name);
    fs::write(&file, text).unwrap();
    code_and_output(squall(&[&["check", file.to_str().unwrap()], more].concat()))
}

fn code_and_output(out: Output) -> (i32, String) {
    let text =
        String::from_utf8_lossy(&out.stdout).into_owned() + &String::from_utf8_lossy(&out.stderr);
    (out.status.code().unwrap(), text)
}

const STALE: &str = "INFO  jepsen.util - 0\t:invoke\t:write\t1\n\
     INFO  jepsen.util - 0\t:ok\t:write\t1\n\
     INFO  jepsen.util - 0\t:invoke\t:write\t2\nINFO  jepsen.util - 0\t:ok\t:write\t2\n\
     INFO  jepsen.util - 1\t:invoke\t:read\tnil\nINFO  jepsen.util - 1\t:ok\t:read\t1\n";

#[test]
fn logs_of_other_tools_are_checked_and_explained() {
    let dir = tempfile::tempdir().unwrap();
    let (code, text) = check(dir.path(), "a.log", STALE, &["--model", "cas-register"]);
    assert_eq!(code, 1, "{text}");
    assert!(
        text.contains("Call 3, `read: 1` by 1, cannot be linearized."),
        "{text}"
    );
    assert!(
        text.contains("These 3 calls are a counterexample"),
        "{text}"
    );
    let (code, text) = check(
        dir.path(),
        "b.log",
        &STALE.replace(":read\t1", ":read\t2"),
        &["--model", "cas-register", "--witness"],
    );
    assert_eq!(code, 0, "{text}");
    assert!(text.contains("in this order:"), "{text}");
    let (code, text) = check(
        dir.path(),
        "b.log",
        &STALE.replace(":read\t1", ":read\t2"),
        &["--model", "cas-register"],
    );
    assert_eq!(
        (code, text.lines().count()),
        (0, 2),
        "expected only the verdict and its cost: {text}"
    );
    let kv = "{:process 0, :type :invoke, :f :append, :key \"a\", :value \"x\"}\n\
         {:process 0, :type :ok, :f :append, :key \"a\", :value \"x\"}\n\
         {:process 1, :type :invoke, :f :get, :key \"a\", :value nil}\n\
         {:process 1, :type :ok, :f :get, :key \"a\", :value \"\"}\n";
    let (code, text) = check(
        dir.path(),
        "kv.txt",
        kv,
        &["--model", "append-kv", "--json"],
    );
    assert_eq!(code, 1, "{text}");
    let json: serde_json::Value = serde_json::from_str(&text).unwrap();
    assert_eq!(
        (&json["verdict"], &json["counterexample"]["minimal"]),
        (&"invalid".into(), &serde_json::json!([1, 2])),
        "{text}"
    );
}

#[test]
fn nil_reads_and_independent_keys_in_edn_are_checked() {
    let dir = tempfile::tempdir().unwrap();
    let edn = "[{:process 0, :type :invoke, :f :write, :value 1, :time 1}\n {:process 0, \
         :type :ok, :f :write, :value 1, :time 2}\n\
         {:process 1, :type :invoke, :f :read, :value nil, :time 3}\n {:process 1, :type :ok, \
         :f :read, :value nil, :time 4}]";
    assert_eq!(
        check(dir.path(), "a.edn", edn, &["--model", "register"]).0,
        1
    );
    assert_eq!(
        check(
            dir.path(),
            "b.edn",
            edn,
            &["--model", "register", "--nil-means-absent"]
        )
        .0,
        1
    );
    // Without that read, nothing could have been wrong.
    let skipping = ["--model", "register", "--nil-means-absent=false"];
    assert_eq!(check(dir.path(), "b.edn", edn, &skipping).0, 4);
    let early = "[{:process 0, :type :invoke, :f :read} {:process 0, :type :ok, :f :read, :value nil} \
        {:process 0, :type :invoke, :f :write, :value 1} {:process 0, :type :ok, :f :write, :value 1}]";
    assert_eq!(check(dir.path(), "b.edn", early, &skipping[..2]).0, 4);
    // In the format of jepsen.independent, each key is checked separately.
    let keyed = "{:process 0, :type :invoke, :f :write, :value [1 5]}\n\
         {:process 0, :type :ok, :f :write, :value [1 5]}\n\
         {:process 1, :type :invoke, :f :read, :value [2 nil]}\n\
         {:process 1, :type :ok, :f :read, :value [2 5]}\n";
    let (code, text) = check(
        dir.path(),
        "c.edn",
        keyed,
        &["--model", "register", "--independent"],
    );
    assert!(code == 1 && text.contains("of key 2"), "{code} {text}");
}

#[test]
fn transaction_anomalies_are_reported_with_their_cycle() {
    let dir = tempfile::tempdir().unwrap();
    let lost = "{:process 0, :type :invoke, :f :txn, :value [[:append 1 4]]}\n\
         {:process 0, :type :ok, :f :txn, :value [[:append 1 4]]}\n\
         {:process 1, :type :invoke, :f :txn, :value [[:append 1 5]]}\n\
         {:process 1, :type :ok, :f :txn, :value [[:append 1 5]]}\n\
         {:process 2, :type :invoke, :f :txn, :value [[:r 1 nil]]}\n\
         {:process 2, :type :ok, :f :txn, :value [[:r 1 [4]]]}\n";
    let (code, text) = check(dir.path(), "lost.edn", lost, &["--model", "list-append"]);
    assert_eq!(code, 1, "{text}");
    let expect = "G-single-realtime: stale read\n  \
         call 3 comes before call 2: it did not observe 5 in key \
         1, which call 2 appended\n  \
         call 2 comes before call 3: it completed before call 3 was invoked\n\n  \
         2  txn [[append 1 5]] by 1  ├─────┤\n  3  txn [[r 1 [4]]] by 2                 \
         ├─────┤\n";
    assert!(text.contains(expect), "{text}");
    let (code, text) = check(
        dir.path(),
        "lost.edn",
        lost,
        &[
            "--model",
            "list-append",
            "--isolation",
            "serializable",
            "--witness",
        ],
    );
    assert!(code == 0 && text.contains("in this order:"), "{text}");
    let (code, text) = check(
        dir.path(),
        "lost.edn",
        lost,
        &["--model", "list-append", "--json"],
    );
    let json: serde_json::Value = serde_json::from_str(&text).unwrap();
    assert_eq!(
        (code, &json["anomalies"][0]["calls"]),
        (1, &serde_json::json!([3, 2])),
        "{text}"
    );
    let (code, text) = check(
        dir.path(),
        "lost.edn",
        lost,
        &["--model", "register", "--isolation", "serializable"],
    );
    assert!(
        code == 2 && text.contains("list-append and rw-register"),
        "{code} {text}"
    );
    let more = ["--model", "list-append", "--explain", "0"];
    let (code, text) = check(dir.path(), "lost.edn", lost, &more);
    assert!(
        code == 2 && text.contains("--explain does not apply to list-append"),
        "{code} {text}"
    );
    let (code, text) = check(
        dir.path(),
        "lost.edn",
        lost,
        &["--model", "list-append", "--isolation", "weak"],
    );
    assert!(
        code == 2 && text.contains("snapshot-isolation"),
        "{code} {text}"
    );
}

#[test]
fn a_check_that_hits_a_limit_is_unknown_and_reports_its_progress() {
    let dir = tempfile::tempdir().unwrap();
    let (code, text) = check(
        dir.path(),
        "q.jsonl",
        &hard_queue(),
        &["--model", "queue", "--budget", "300ms"],
    );
    assert!(
        code == 4 && text.starts_with("UNKNOWN") && text.contains("events"),
        "{code} {text}"
    );
    let (code, text) = check(
        dir.path(),
        "q.jsonl",
        &hard_queue(),
        &["--model", "queue", "--memory-limit", "96MB"],
    );
    assert!(code == 4 && text.starts_with("UNKNOWN"), "{code} {text}");
}

/// Returns a queue history that is expensive to check: 16 concurrent enqueues, and then two
/// dequeues that return the same element.
pub(crate) fn hard_queue() -> String {
    let mut lines = Vec::new();
    for i in 0..16 {
        lines.push(format!(
            "{{\"process\":{i},\"type\":\"invoke\",\"kind\":\"enqueue\",\"input\":{i}}}"
        ));
    }
    lines.extend((0..16).map(|i| format!("{{\"process\":{i},\"type\":\"ok\"}}")));
    for out in [0, 0] {
        lines.push("{\"process\":99,\"type\":\"invoke\",\"kind\":\"dequeue\"}".to_string());
        lines.push(format!(
            "{{\"process\":99,\"type\":\"ok\",\"output\":{out}}}"
        ));
    }
    lines.join("\n")
}

#[test]
fn the_system_of_a_native_history_is_detected() {
    let dir = tempfile::tempdir().unwrap();
    let tickets = |name: &str, more: &str| {
        let lines = [
            r#"{"squall_history":6}"#,
            r#"{"t":1,"what":{"invoke":{"client":1,"op":1,"ask":"take"}}}"#,
            r#"{"t":2,"what":{"ok":{"op":1,"output":1}}}"#,
            r#"{"t":3,"what":{"invoke":{"client":2,"op":2,"ask":"take"}}}"#,
            r#"{"t":4,"what":{"ok":{"op":2,"output":1}}}"#,
        ];
        check(
            dir.path(),
            name,
            &format!("{}\n{more}", lines.join("\n")),
            &[],
        )
    };
    let (code, text) = tickets("twice.jsonl", "");
    assert!(
        code == 1 && text.contains("tickets          invalid"),
        "{code} {text}"
    );
    // For a corrupt history, the error comes from the system that parsed the most lines.
    let (code, text) = tickets("torn.jsonl", "{\"t\":5,\"wh");
    assert!(
        code == 2 && text.contains("line 6 is not a history entry"),
        "{code} {text}"
    );
    let (code, text) = code_and_output(squall(&[
        "check",
        dir.path().join("twice.jsonl").to_str().unwrap(),
        "--system",
        "etcd",
    ]));
    assert!(
        code == 2 && text.contains("line 2 is not a history entry"),
        "{code} {text}"
    );
    // A field that the service does not have is an error.
    let put = r#"{"squall_history":6}"#.to_string()
        + "\n"
        + r#"{"t":1,"what":{"invoke":{"client":1,"op":1,"#
        + r#""ask":{"put":{"key":"k","value":"v","tenant":"t"}}}}}"#;
    let (code, text) = check(dir.path(), "foreign.jsonl", &put, &[]);
    assert!(code == 2 && text.contains("tenant"), "{code} {text}");
}

#[test]
fn native_histories_are_checked_and_exported() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("h.jsonl");
    let name = file.to_str().unwrap();
    generate_history(&file, 2_000, 20);
    // The history has no final reads, so `durable` reports `unknown`.
    let (code, text) = code_and_output(squall(&["check", name]));
    assert!(
        code == 4 && text.contains("linearizable     valid") && text.contains("has no final reads"),
        "{code} {text}"
    );
    let (code, text) = code_and_output(squall(&["check", name, "--model", "kv", "--json"]));
    assert!(
        code == 0 && text.contains("\"verdict\":\"valid\""),
        "{code} {text}"
    );
    // Make the last get return a value that was never written.
    let good = fs::read_to_string(&file).unwrap();
    let at = good.rfind("{\"got\":{\"value\":\"v").unwrap() + 17;
    let bad = format!("{}nobody-{}", &good[..at], &good[at + 1..]);
    let (code, text) = check(dir.path(), "bad.jsonl", &bad, &["--model", "kv"]);
    assert!(
        code == 1 && text.contains("nobody-") && text.contains("alone is a counterexample"),
        "{code} {text}"
    );
    // A truncated history is `unknown`.
    let cut = &good[..good[..good.len() / 2].rfind('\n').unwrap() + 1];
    let (code, text) = check(dir.path(), "cut.jsonl", cut, &["--model", "kv"]);
    assert!(code == 4 && text.contains("is truncated"), "{code} {text}");
    // `--witness` returns an order that includes every successful call.
    let (code, text) = check(
        dir.path(),
        "good.jsonl",
        &good,
        &["--model", "kv", "--witness", "--json"],
    );
    let json: serde_json::Value = serde_json::from_str(&text).unwrap();
    let (order, completed) = (
        json["orders"][0]["order"].as_array().unwrap().len(),
        good.matches("{\"ok\":{").count(),
    );
    assert!(code == 0 && order >= completed, "{order} of {completed}");
    // A history without deletes keeps its verdict when it is exported as EDN.
    let registers: String = "{\"squall_history\":3}\n\
         {\"t\":1,\"what\":{\"invoke\":{\"client\":1,\"op\":1,\"ask\":{\"put\":{\"key\":\"k\",\
         \"value\":\"a\\\"b\"}}}}}\n\
         {\"t\":2,\"what\":{\"ok\":{\"op\":1,\"output\":\"done\",\"revision\":2}}}\n\
         {\"t\":3,\"what\":{\"invoke\":{\"client\":1,\"op\":2,\
         \"ask\":{\"get\":{\"key\":\"k\"}}}}}\n\
         {\"t\":4,\"what\":{\"ok\":{\"op\":2,\"output\":{\"got\":{\"value\":\"a\\\"b\"}},\
         \"revision\":2}}}\n\
         {\"t\":4,\"what\":\"end\"}\n"
        .to_string();
    let (code, edn) = check(dir.path(), "r.jsonl", &registers, &["--export", "edn"]);
    assert_eq!(code, 0, "{edn}");
    assert!(
        edn.contains("{:process 1, :type :ok, :f :read, :key \"k\", :value \"a\\\"b\", :time 4}"),
        "{edn}"
    );
    assert_eq!(
        check(dir.path(), "r.edn", &edn, &["--model", "register"]).0,
        0
    );
    assert_eq!(
        check(
            dir.path(),
            "r.edn",
            &edn.replace(
                ":f :read, :key \"k\", :value \"a",
                ":f :read, :key \"k\", :value \"x"
            ),
            &["--model", "register"]
        )
        .0,
        1
    );
}

/// Checks that the search does not stop early: it uses about as much CPU time as `--budget`
/// allows, even on a loaded machine. `full_time_and_memory_limits_apply_in_every_phase` checks that
/// the search does not run much longer than the limit.
#[test]
fn time_limit_stops_the_search_but_not_early() {
    let dir = tempfile::tempdir().unwrap();
    let (code, text) = check(
        dir.path(),
        "q.jsonl",
        &hard_queue(),
        &["--model", "queue", "--json", "--budget", "200ms"],
    );
    let json: serde_json::Value = serde_json::from_str(&text).unwrap();
    assert!(
        code == 4 && json["verdict"] == "unknown" && json["why"].is_string(),
        "{code} {text}"
    );
    let cpu_ms: f64 = ["cpu_ms", "read_cpu_ms", "check_cpu_ms"]
        .iter()
        .filter_map(|field| json[field].as_f64())
        .sum();
    assert!(
        cpu_ms >= 180.0,
        "the check stopped before its limit: {text}"
    );
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_time_and_memory_limits_apply_in_every_phase() {
    let dir = tempfile::tempdir().unwrap();
    // On a busy machine the thread that enforces the limits may be scheduled late, so the best of
    // up to eight attempts counts. A limit that is not enforced is exceeded in every attempt.
    let assert_stays_below = |bound: f64, run: &dyn Fn() -> (f64, serde_json::Value)| {
        let runs: Vec<_> = (0..8)
            .map(|_| run())
            .scan(false, |passed, run| {
                (!std::mem::replace(passed, run.0 < bound)).then_some(run)
            })
            .collect();
        assert!(
            runs.last().unwrap().0 < bound,
            "never under {bound}: {runs:?}"
        );
    };
    let (file, queue) = (dir.path().join("h.jsonl"), dir.path().join("q.jsonl"));
    let (name, queue) = (file.to_str().unwrap(), queue.to_str().unwrap());
    generate_history(&file, 400_000, 100);
    fs::write(queue, hard_queue()).unwrap();
    // The limit applies to the CPU time of the whole process: parsing, pairing events and
    // searching.
    let check_until_limit = |args: &[&str]| {
        let (code, text) = code_and_output(squall(&[&["check", "--json"], args].concat()));
        // On a slow computer, progress messages from standard error follow the result.
        let result = text.lines().next().unwrap_or_default();
        let json: serde_json::Value =
            serde_json::from_str(result).unwrap_or_else(|e| panic!("{args:?}: {e}: {text}"));
        assert!(
            code == 4 && json["verdict"] == "unknown" && json["why"].is_string(),
            "{args:?}: {code} {text}"
        );
        json
    };
    for input in [
        &[name, "--model", "kv"][..],
        &[name, "--model", "kv", "--witness"],
        &[name],
        &[queue, "--model", "queue"],
    ] {
        for limit in [100.0, 200.0, 300.0, 500.0, 1500.0] {
            // Skip limits that are long enough for the check to finish.
            if input[0] == name && limit > if input.len() == 3 { 100.0 } else { 300.0 } {
                continue;
            }
            assert_stays_below(limit * 1.1, &|| {
                let json =
                    check_until_limit(&[input, &["--budget", &format!("{limit}ms")]].concat());
                let ms = |field: &str| json[field].as_f64();
                // Without `--model`, the report has only the total time.
                let took = ms("cpu_ms")
                    .or_else(|| Some(ms("read_cpu_ms")? + ms("check_cpu_ms")?))
                    .unwrap();
                assert!(took >= limit * 0.9, "{input:?} {limit} ms: {json}");
                (took, json)
            });
        }
    }
    let (_, text) = code_and_output(squall(&["check", name, "--budget", "150ms"]));
    assert!(text.contains("stopped by --budget 150ms"), "{text}");
    for (input, limit) in [
        (&[name, "--model", "kv", "--witness"][..], 100.0),
        (&[queue, "--model", "queue"], 100.0),
    ] {
        assert_stays_below(limit * 1.3, &|| {
            let json =
                check_until_limit(&[input, &["--memory-limit", &format!("{limit}MB")]].concat());
            (json["peak_mb"].as_f64().unwrap(), json)
        });
    }
}

#[test]
fn calls_keep_their_ids_from_the_file() {
    let dir = tempfile::tempdir().unwrap();
    // The ids are neither consecutive nor ordered, as in a history that was edited by hand.
    let text = "{\"squall_history\":5}\n\
         {\"t\":1,\"what\":{\"invoke\":{\"client\":1,\"op\":700,\"ask\":{\"put\":{\"key\":\"k\",\
         \"value\":\"a\"}}}}}\n\
         {\"t\":2,\"what\":{\"ok\":{\"op\":700,\"output\":\"done\",\"revision\":2}}}\n\
         {\"t\":3,\"what\":{\"invoke\":{\"client\":2,\"op\":80,\
         \"ask\":{\"get\":{\"key\":\"k\"}}}}}\n\
         {\"t\":4,\"what\":{\"ok\":{\"op\":80,\"output\":{\"got\":{\"value\":null}},\
         \"revision\":2}}}\n\
         {\"t\":4,\"what\":\"end\"}\n";
    for model in ["kv", "register"] {
        let (code, output) = check(dir.path(), "h.jsonl", text, &["--model", model]);
        assert!(
            code == 1
                && output.contains("Call 80")
                && output.contains("`read: nil` by 2, cannot be linearized"),
            "{model}: {code} {output}"
        );
        assert!(
            output.contains("  80  ") && (model == "kv" || output.contains("  700  write")),
            "{model}: {output}"
        );
        assert!(!output.contains('\0'), "{model}: {output:?}");
    }
}

#[test]
fn errors_explain_the_fix() {
    let dir = tempfile::tempdir().unwrap();
    let (code, text) = check(dir.path(), "a.log", STALE, &["--model", "regster"]);
    assert!(
        code == 2
            && text.contains("unknown model `regster`; expected one of register, cas-register"),
        "{code} {text}"
    );
    let (code, text) = check(dir.path(), "a.log", STALE, &[]);
    assert!(
        code == 2 && text.contains("this jepsen-log history requires --model"),
        "{code} {text}"
    );
    let (code, text) = check(
        dir.path(),
        "b.log",
        &STALE.replace(":ok\t:write\t2", ":okay\t:write\t2"),
        &["--model", "register"],
    );
    assert!(
        code == 2 && text.contains("line 4: expected an event of the form"),
        "{code} {text}"
    );
    let (code, text) = check(dir.path(), "c.log", STALE, &["--model", "queue"]);
    assert!(
        code == 2 && text.contains("this model takes enqueue or dequeue"),
        "{code} {text}"
    );
    let (code, text) = check(
        dir.path(),
        "d.edn",
        "{:process 0, :type :invoke, :f :read :value",
        &["--model", "register"],
    );
    assert!(code == 2 && text.contains("line 1"), "{code} {text}");
    let (code, text) = check(dir.path(), "e.txt", "hello\n", &["--model", "register"]);
    assert!(
        code == 2 && text.contains("this is not a history"),
        "{code} {text}"
    );
    let (code, text) = check(
        dir.path(),
        "g.log",
        STALE,
        &["--model", "register", "--independent"],
    );
    assert!(
        code == 2
            && text.contains(
                "line 1: --independent expects values of the form `[key value]`, found `1`"
            ),
        "{code} {text}"
    );
    let (code, text) = code_and_output(squall(&["check", "/no/such/file", "--model", "register"]));
    assert!(code == 2 && text.contains("/no/such/file"), "{code} {text}");
}

#[test]
fn several_histories_are_all_checked_and_the_worst_decides() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("bad.log"), STALE).unwrap();
    fs::write(
        dir.path().join("good.log"),
        STALE.replace(":read\t1", ":read\t2"),
    )
    .unwrap();
    for (files, code, verdicts) in [
        ("good.log good.log", 0, "valid valid"),
        ("bad.log good.log", 1, "invalid valid"),
        ("missing.log good.log", 2, "valid"),
        ("good.log missing.log bad.log", 1, "valid invalid"),
        ("- -", 2, ""),
    ] {
        let line = format!("check {files} --model cas-register --json");
        let output = squall_in(dir.path(), &Vec::from_iter(line.split(' ')));
        let verdict =
            |line| serde_json::from_str::<serde_json::Value>(line).unwrap()["verdict"].take();
        let printed = crate::support::expect_exit(&output, code);
        assert_eq!(
            Vec::from_iter(printed.lines().map(verdict)),
            Vec::from_iter(verdicts.split_whitespace())
        );
    }
    let (code, text) = code_and_output(squall(&["check", "a", "b", "--export", "edn"]));
    assert!(code == 2 && text.contains("one at a time"), "{text}");
}
