//! `squall check`: histories of ours and of other tools.

use crate::support::squall as squall_in;
use std::{fs, path::Path, process::Output};

fn squall(args: &[&str]) -> Output {
    squall_in(Path::new("."), args)
}

fn check(dir: &Path, name: &str, text: &str, more: &[&str]) -> (i32, String) {
    let file = dir.join(name);
    fs::write(&file, text).unwrap();
    told(squall(&[&["check", file.to_str().unwrap()], more].concat()))
}

fn told(out: Output) -> (i32, String) {
    let text =
        String::from_utf8_lossy(&out.stdout).into_owned() + &String::from_utf8_lossy(&out.stderr);
    (out.status.code().unwrap(), text)
}

const STALE: &str = "INFO  jepsen.util - 0\t:invoke\t:write\t1\nINFO  jepsen.util - 0\t:ok\t:write\t1\n\
                     INFO  jepsen.util - 0\t:invoke\t:write\t2\nINFO  jepsen.util - 0\t:ok\t:write\t2\n\
                     INFO  jepsen.util - 1\t:invoke\t:read\tnil\nINFO  jepsen.util - 1\t:ok\t:read\t1\n";

#[test]
fn logs_of_other_tools_are_judged_and_explained() {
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
        "a verdict and its cost, no more: {text}"
    );
    let kv = "{:process 0, :type :invoke, :f :append, :key \"a\", :value \"x\"}\n{:process 0, :type :ok, :f :append, :key \"a\", :value \"x\"}\n\
              {:process 1, :type :invoke, :f :get, :key \"a\", :value nil}\n{:process 1, :type :ok, :f :get, :key \"a\", :value \"\"}\n";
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
fn a_read_of_nil_in_edn_says_nothing_unless_it_is_said_to() {
    let dir = tempfile::tempdir().unwrap();
    let edn = "[{:process 0, :type :invoke, :f :write, :value 1, :time 1}\n {:process 0, :type :ok, :f :write, :value 1, :time 2}\n\
               {:process 1, :type :invoke, :f :read, :value nil, :time 3}\n {:process 1, :type :ok, :f :read, :value nil, :time 4}]";
    assert_eq!(
        check(dir.path(), "a.edn", edn, &["--model", "register"]).0,
        0
    );
    assert_eq!(
        check(
            dir.path(),
            "b.edn",
            edn,
            &["--model", "register", "--nil-is-seen"]
        )
        .0,
        1
    );
    // jepsen.independent: each key by itself.
    let keyed = "{:process 0, :type :invoke, :f :write, :value [1 5]}\n{:process 0, :type :ok, :f :write, :value [1 5]}\n\
                 {:process 1, :type :invoke, :f :read, :value [2 nil]}\n{:process 1, :type :ok, :f :read, :value [2 5]}\n";
    let (code, text) = check(
        dir.path(),
        "c.edn",
        keyed,
        &["--model", "register", "--independent"],
    );
    assert!(code == 1 && text.contains("of key 2"), "{code} {text}");
}

#[test]
fn anomalies_of_transactions_are_named_with_the_cycle() {
    let dir = tempfile::tempdir().unwrap();
    let lost = "{:process 0, :type :invoke, :f :txn, :value [[:append 1 4]]}\n{:process 0, :type :ok, :f :txn, :value [[:append 1 4]]}\n\
                {:process 1, :type :invoke, :f :txn, :value [[:append 1 5]]}\n{:process 1, :type :ok, :f :txn, :value [[:append 1 5]]}\n\
                {:process 2, :type :invoke, :f :txn, :value [[:r 1 nil]]}\n{:process 2, :type :ok, :f :txn, :value [[:r 1 [4]]]}\n";
    let (code, text) = check(dir.path(), "lost.edn", lost, &["--model", "list-append"]);
    assert_eq!(code, 1, "{text}");
    let expect = "G-single-realtime:\n  call 3 comes before call 2: it did not observe 5 in key 1, which call 2 appended\n  \
                  call 2 comes before call 3: it completed before call 3 was invoked\n\n  \
                  2  txn [[append 1 5]] by 1  ├─────┤\n  3  txn [[r 1 [4]]] by 2                 ├─────┤\n";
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
    for (option, value) in [("--explain", "0"), ("--nil-is-seen", "")] {
        let more: Vec<&str> = ["--model", "list-append", option, value]
            .into_iter()
            .filter(|word| !word.is_empty())
            .collect();
        let (code, text) = check(dir.path(), "lost.edn", lost, &more);
        assert!(
            code == 2 && text.contains(&format!("{option} does not apply to list-append")),
            "{code} {text}"
        );
    }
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
fn what_is_too_hard_is_unknown_and_says_how_far_it_came() {
    let dir = tempfile::tempdir().unwrap();
    let (code, text) = check(
        dir.path(),
        "q.jsonl",
        &hard_queue(),
        &["--model", "queue", "--time-limit", "300ms"],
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

/// Sixteen elements put in at once, and taken out so that the last two cannot be.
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
fn a_history_is_read_as_that_of_its_own_system() {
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
    // Broken, it is told by whom it came furthest with.
    let (code, text) = tickets("torn.jsonl", "{\"t\":5,\"wh");
    assert!(
        code == 2 && text.contains("line 6 is not a history entry"),
        "{code} {text}"
    );
    let (code, text) = told(squall(&[
        "check",
        dir.path().join("twice.jsonl").to_str().unwrap(),
        "--system",
        "etcd",
    ]));
    assert!(
        code == 2 && text.contains("line 2 is not a history entry"),
        "{code} {text}"
    );
    // What a service has not is not passed over.
    let put = r#"{"squall_history":6}"#.to_string()
        + "\n"
        + r#"{"t":1,"what":{"invoke":{"client":1,"op":1,"ask":{"put":{"key":"k","value":"v","tenant":"t"}}}}}"#;
    let (code, text) = check(dir.path(), "foreign.jsonl", &put, &[]);
    assert!(code == 2 && text.contains("tenant"), "{code} {text}");
}

#[test]
fn histories_of_ours_are_judged_by_every_checker_and_exported() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("h.jsonl");
    let name = file.to_str().unwrap();
    let out = squall(&[
        "bench",
        "checker",
        "--generate",
        name,
        "--ops",
        "2000",
        "--unknown-per-mille",
        "20",
    ]);
    assert!(out.status.success());
    // Nobody read at its end, so durable cannot say.
    let (code, text) = told(squall(&["check", name]));
    assert!(
        code == 4 && text.contains("linearizable     valid") && text.contains("has no final reads"),
        "{code} {text}"
    );
    let (code, text) = told(squall(&["check", name, "--model", "kv", "--json"]));
    assert!(
        code == 0 && text.contains("\"verdict\":\"valid\""),
        "{code} {text}"
    );
    // Spoilt: the last answer of a get is one that nobody wrote.
    let good = fs::read_to_string(&file).unwrap();
    let at = good.rfind("{\"got\":{\"value\":\"v").unwrap() + 17;
    let bad = format!("{}nobody-{}", &good[..at], &good[at + 1..]);
    let (code, text) = check(dir.path(), "bad.jsonl", &bad, &["--model", "kv"]);
    assert!(
        code == 1 && text.contains("nobody-") && text.contains("alone is a counterexample"),
        "{code} {text}"
    );
    // Cut off, it is not valid.
    let cut = &good[..good[..good.len() / 2].rfind('\n').unwrap() + 1];
    let (code, text) = check(dir.path(), "cut.jsonl", cut, &["--model", "kv"]);
    assert!(code == 4 && text.contains("is truncated"), "{code} {text}");
    // An order, at once, and one that names every call that was answered.
    let (code, text) = check(
        dir.path(),
        "good.jsonl",
        &good,
        &["--model", "kv", "--witness", "--json"],
    );
    let json: serde_json::Value = serde_json::from_str(&text).unwrap();
    let (order, answered) = (
        json["orders"][0]["order"].as_array().unwrap().len(),
        good.matches("{\"ok\":{").count(),
    );
    assert!(code == 0 && order >= answered, "{order} of {answered}");
    // As EDN, the gets, puts and swaps of a history without deletes say the same.
    let registers: String = "{\"squall_history\":3}\n\
        {\"t\":1,\"what\":{\"invoke\":{\"client\":1,\"op\":1,\"ask\":{\"put\":{\"key\":\"k\",\"value\":\"a\\\"b\"}}}}}\n\
        {\"t\":2,\"what\":{\"ok\":{\"op\":1,\"output\":\"done\",\"revision\":2}}}\n\
        {\"t\":3,\"what\":{\"invoke\":{\"client\":1,\"op\":2,\"ask\":{\"get\":{\"key\":\"k\"}}}}}\n\
        {\"t\":4,\"what\":{\"ok\":{\"op\":2,\"output\":{\"got\":{\"value\":\"a\\\"b\"}},\"revision\":2}}}\n\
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

/// The limit is in CPU time, so load does not affect the lower bound. The full test also checks how far the limit is exceeded.
#[test]
fn limits_hold_whatever_it_is_at() {
    let dir = tempfile::tempdir().unwrap();
    let (code, text) = check(
        dir.path(),
        "q.jsonl",
        &hard_queue(),
        &["--model", "queue", "--json", "--time-limit", "200ms"],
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
    assert!(cpu_ms >= 180.0, "it gave up early: {text}");
}

#[test]
#[ignore = "exhaustive; CI runs it"]
fn full_limits_hold_whatever_it_is_at() {
    let dir = tempfile::tempdir().unwrap();
    // The thread that keeps the limits waits for its turn on a machine that does much else, and then looks late: what it can do is
    // what it did at best. A limit that is not kept is passed every time.
    let keeps = |bound: f64, run: &dyn Fn() -> (f64, serde_json::Value)| {
        let runs: Vec<_> = (0..8)
            .map(|_| run())
            .scan(false, |kept, run| {
                (!std::mem::replace(kept, run.0 < bound)).then_some(run)
            })
            .collect();
        assert!(
            runs.last().unwrap().0 < bound,
            "never under {bound}: {runs:?}"
        );
    };
    let (file, queue) = (dir.path().join("h.jsonl"), dir.path().join("q.jsonl"));
    let (name, queue) = (file.to_str().unwrap(), queue.to_str().unwrap());
    let out = squall(&[
        "bench",
        "checker",
        "--generate",
        name,
        "--ops",
        "400000",
        "--unknown-per-mille",
        "100",
    ]);
    assert!(out.status.success());
    fs::write(queue, hard_queue()).unwrap();
    // Reading, putting together, searching: the whole process keeps to it, in CPU time.
    let ended = |args: &[&str]| {
        let (code, text) = told(squall(&[&["check", "--json"], args].concat()));
        let json: serde_json::Value =
            serde_json::from_str(&text).unwrap_or_else(|e| panic!("{args:?}: {e}: {text}"));
        assert!(
            code == 4 && json["verdict"] == "unknown" && json["why"].is_string(),
            "{args:?}: {code} {text}"
        );
        json
    };
    for what in [
        &[name, "--model", "kv"][..],
        &[name, "--model", "kv", "--witness"],
        &[name],
        &[queue, "--model", "queue"],
    ] {
        for limit in [100.0, 200.0, 300.0, 500.0, 1500.0] {
            // Some are done by then.
            if what[0] == name && limit > if what.len() == 3 { 100.0 } else { 300.0 } {
                continue;
            }
            keeps(limit * 1.1, &|| {
                let json = ended(&[what, &["--time-limit", &format!("{limit}ms")]].concat());
                let ms = |field: &str| json[field].as_f64();
                // Without a model it is not told how long each part took.
                let took = ms("cpu_ms")
                    .or_else(|| Some(ms("read_cpu_ms")? + ms("check_cpu_ms")?))
                    .unwrap();
                assert!(took >= limit * 0.9, "{what:?} {limit} ms: {json}");
                (took, json)
            });
        }
    }
    let (_, text) = told(squall(&["check", name, "--time-limit", "150ms"]));
    assert!(text.contains("stopped by --time-limit 150ms"), "{text}");
    for (what, limit) in [
        (&[name, "--model", "kv", "--witness"][..], 100.0),
        (&[queue, "--model", "queue"], 100.0),
    ] {
        keeps(limit * 1.3, &|| {
            let json = ended(&[what, &["--memory-limit", &format!("{limit}MB")]].concat());
            (json["peak_mb"].as_f64().unwrap(), json)
        });
    }
}

#[test]
fn calls_are_named_as_the_file_names_them() {
    let dir = tempfile::tempdir().unwrap();
    // Some were taken out of it by hand.
    let text = "{\"squall_history\":5}\n\
        {\"t\":1,\"what\":{\"invoke\":{\"client\":1,\"op\":700,\"ask\":{\"put\":{\"key\":\"k\",\"value\":\"a\"}}}}}\n\
        {\"t\":2,\"what\":{\"ok\":{\"op\":700,\"output\":\"done\",\"revision\":2}}}\n\
        {\"t\":3,\"what\":{\"invoke\":{\"client\":2,\"op\":80,\"ask\":{\"get\":{\"key\":\"k\"}}}}}\n\
        {\"t\":4,\"what\":{\"ok\":{\"op\":80,\"output\":{\"got\":{\"value\":null}},\"revision\":2}}}\n\
        {\"t\":4,\"what\":\"end\"}\n";
    for model in ["kv", "register"] {
        let (code, told) = check(dir.path(), "h.jsonl", text, &["--model", model]);
        assert!(
            code == 1
                && told.contains("Call 80")
                && told.contains("`read: nil` by 2, cannot be linearized"),
            "{model}: {code} {told}"
        );
        assert!(
            told.contains("  80  ") && (model == "kv" || told.contains("  700  write")),
            "{model}: {told}"
        );
        assert!(!told.contains('\0'), "{model}: {told:?}");
    }
}

#[test]
fn mistakes_say_what_to_do() {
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
    let (code, text) = told(squall(&["bench", "checker", "--ops", "5"]));
    assert!(code == 2 && text.contains("--generate"), "{code} {text}");
    let (code, text) = told(squall(&["check", "/no/such/file", "--model", "register"]));
    assert!(code == 2 && text.contains("/no/such/file"), "{code} {text}");
}
