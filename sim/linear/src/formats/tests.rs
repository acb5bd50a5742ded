//! Example-based tests of the readers and the writer.

use super::*;
use crate::{call::NEVER, raw::RawOutcome};

const INDEPENDENT: ReadOptions = ReadOptions { independent: true };

fn input(bytes: impl AsRef<[u8]>) -> LossyText {
    squall_input::decode_lossy(bytes.as_ref().to_vec()).unwrap()
}

fn loaded(text: impl AsRef<[u8]>) -> Loaded {
    let text = input(text);
    load(&text, ReadOptions::default()).unwrap_or_else(|error| panic!("{error}\n{}", text.text))
}

fn notes(text: &str) -> String {
    loaded(text)
        .history
        .remarks
        .iter()
        .map(|remark| format!("{remark}\n"))
        .collect()
}

#[track_caller]
fn assert_rejected(text: impl AsRef<[u8]>, expected: &str) {
    let error = load(&input(text), ReadOptions::default())
        .unwrap_err()
        .to_string();
    assert!(error.contains(expected) && error.len() < 600, "{error}");
}

/// Returns an EDN history in which one process writes each of the values. The next two functions do
/// the same for `history.txt` and JSON.
fn edn_writes(values: &[&str]) -> String {
    values
        .iter()
        .map(|value| {
            format!(
                "{{:process 0 :type :invoke :f :write :value {value}}}\n{{:process 0 :type :ok}}\n"
            )
        })
        .collect()
}

fn text_writes(values: &[&str]) -> String {
    values
        .iter()
        .map(|value| format!("0\t:invoke\t:write\t{value}\n0\t:ok\t:write\t{value}\n"))
        .collect()
}

fn json_writes(values: &[&str]) -> String {
    let call = |value| {
        format!(
            "{{\"process\":0,\"type\":\"invoke\",\"f\":\"write\",\"value\":{value}}}\n\
             {{\"process\":0,\"type\":\"ok\"}}\n"
        )
    };
    values.iter().map(call).collect()
}

fn inputs(text: &str) -> Vec<Value> {
    loaded(text)
        .history
        .calls
        .into_iter()
        .map(|call| call.input)
        .collect()
}

const PLAIN: &str = "0\t:invoke\t:write\t1\n\
                     1\t:invoke\t:read\tnil\n\
                     0\t:info\t:write\t:timed-out\n\
                     1\t:ok\t:read\t1\n\
                     2\t:invoke\t:cas\t[0 3]\n\
                     2\t:fail\t:cas\t[0 3]\t:refused\n";

const JSON: &str = r#"{"process":0,"type":"invoke","f":"write","value":1}
{"process":1,"type":"invoke","f":"read","value":null}
{"process":0,"type":"info","f":"write","value":1}
{"process":1,"type":"ok","f":"read","value":1}
{"process":2,"type":"invoke","f":"cas","value":[0,3]}
{"process":2,"type":"fail","f":"cas","value":[0,3],"error":{"why":["refused", 1]}}
"#;

#[test]
fn every_layout_gives_the_same_calls() {
    let calls = loaded(PLAIN).history.calls;
    assert_eq!(
        (&calls[0].end, calls[0].returned, &calls[2].end),
        (&RawOutcome::Unknown, NEVER, &RawOutcome::Failed(None))
    );
    assert_eq!(
        (&calls[1].end, calls[1].invoked, calls[1].returned),
        (&RawOutcome::Ok(Some(Value::Int(1))), 1, 3)
    );
    let prefixed = |prefix: &str| {
        PLAIN
            .lines()
            .map(|line| format!("{prefix}{line}\n"))
            .collect::<String>()
    };
    let pretty = |line: &str| format!("{:#}\n", line.parse::<serde_json::Value>().unwrap());
    let edn = JSON
        .replace("\":", " ")
        .replace("{\"", "{:")
        .replace(",\"", " :")
        .replace("null", "nil");
    let layouts = [
        (
            Format::JepsenText,
            PLAIN.replace('\t', "   ").replace(":ok", ":OK"),
        ),
        (
            Format::JepsenText,
            format!("History of run 7\n=====\n# a comment\n{PLAIN}"),
        ),
        (
            Format::JepsenText,
            PLAIN.replace(
                ":timed-out",
                "1\tjava.io.IOException: \"no\n\n\tat Foo.java:1\n{:type \"x\"}",
            ),
        ),
        (
            Format::JepsenText,
            PLAIN.replacen("[0 3]", "[0\n     3]", 1),
        ),
        (Format::JepsenLog, prefixed("INFO  jepsen.util - ")),
        (
            Format::JepsenLog,
            prefixed("2026-01-02 03:04:05,678{GMT}\tINFO\t[jepsen worker 0] jepsen.print: "),
        ),
        (
            Format::JepsenLog,
            format!(
                "Picked up JAVA_OPTS\n{}",
                prefixed("INFO [2026-01-02 03:04:05,678] jepsen worker 0 - jepsen.util ")
            ),
        ),
        (
            Format::JepsenLog,
            prefixed("[main] \u{1b}[36mjepsen.core\u{1b}[0m - ").replace('\n', "\u{1b}[0m\n"),
        ),
        (
            Format::JepsenLog,
            format!(
                "{}Linearizable prefix was:\n{PLAIN}",
                prefixed("INFO jepsen.util: ")
            ),
        ),
        (Format::JepsenLog, prefixed("control-1 | 12:00:01 ")),
        (Format::Json, JSON.to_string()),
        (Format::Json, JSON.lines().map(pretty).collect()),
        (
            Format::Json,
            pretty(&format!("[{}]", JSON.trim().replace('\n', ","))),
        ),
        (
            Format::Json,
            format!("exported today\n{}", JSON.replace('\n', "\n\u{1e}\u{feff}")),
        ),
        (
            Format::Json,
            JSON.replace("value", "Value")
                .replace("invoke", "INVOKE")
                .replace("\"f\"", "\"kind\""),
        ),
        (
            Format::Json,
            JSON.replace("\"read\",\"value\":1", "\"read\",\"output\":1")
                .replace("value", "input"),
        ),
        (Format::Edn, edn.clone()),
        (
            Format::Edn,
            format!(
                "; a comment\n[ ; another\n{}]\nnil",
                edn.replace('{', "#jepsen.history.Op{\n")
            ),
        ),
        (
            Format::Edn,
            edn.replace(":process 0 :type \"invoke\"", ":type :invoke :process 0")
                .replace(":value", "\"value\""),
        ),
    ];
    for (format, text) in layouts {
        for line_end in ["\n", "\r\n"] {
            let (found, history) = read(&text.replace('\n', line_end), ReadOptions::default())
                .unwrap_or_else(|e| panic!("{e}\n{text}"));
            assert_eq!((found, &history.calls), (format, &calls), "{text}");
        }
    }
}

#[test]
fn lines_that_end_in_a_lone_carriage_return_are_rejected() {
    let text = "0 :invoke :read nil\n0 :info :read nil\r1 :invoke :read nil\r";
    let error = read(text, ReadOptions::default()).unwrap_err().to_string();
    assert!(error.contains("line 2: found a carriage return"), "{error}");
}

#[test]
fn edn_values_have_their_meaning() {
    let int = Value::Int;
    #[rustfmt::skip]
    let cases = [
        ("nil", Value::Nil), ("true", Value::Bool(true)), ("-7", int(-7)), ("+7", int(7)),
        ("0xa0", int(160)), ("5N", int(5)), ("2.50", Value::text("2.5")),
        ("1/2", Value::text("1/2")), (":a/b", Value::text("a/b")), ("sym", Value::text("sym")),
        (r#""a\n\"b\u0041\ud83d\ude00""#, Value::text("a\n\"bA😀")), ("\\x", Value::text("x")),
        ("-", Value::text("-")),
        ("[1 [2] ()]", Value::list([int(1), Value::list([int(2)]), Value::list([])])),
        ("#{3 1}", Value::list([int(1), int(3)])),
        ("{1 2, 0 5}", Value::map([(int(0), int(5)), (int(1), int(2))])),
        ("#inst \"2020\"", Value::text("2020")), ("#_ {gone 1} 4", int(4)),
    ];
    for (text, expected) in cases {
        assert_eq!(
            inputs(&edn_writes(&[text])),
            std::slice::from_ref(&expected),
            "{text}"
        );
        assert_eq!(inputs(&text_writes(&[text])), [expected], "{text}");
    }
}

#[test]
fn different_values_stay_different() {
    #[rustfmt::skip]
    let edn = [
        "\"a\"", ":a", "a", "\\a", "#uuid \"a\"", "\":a\"", "\"\\\"a\\\"\"", "[:a]", "[\"a\"]",
        ":r", "\"r\"", "nil", ":nil", "\"nil\"", "1", "1.0", "\"1\"", "\"1.0\"", ":1.0",
        r#""\ud83d\ude00""#, r#""\ud83d\ude01""#, "18446744073709551616N",
        "18446744073709551617N",
    ];
    #[rustfmt::skip]
    let json = [
        "1.5", "\"1.5\"", "0.1", "0.10000000000000001", "18446744073709551616",
        "18446744073709551617", "1e400", "1e401", "-1e-400", r#"{"1":0}"#, r#"{"01":0}"#,
        r#"{"+1":0}"#, "NaN", "\"a\\rb\"", "\"a\nb\"",
    ];
    for text in [edn_writes(&edn), text_writes(&edn), json_writes(&json)] {
        // The second half repeats the first.
        let values = inputs(&text.repeat(2));
        let (first, second) = values.split_at(values.len() / 2);
        assert_eq!(first, second);
        assert_eq!(
            first
                .iter()
                .collect::<std::collections::BTreeSet<_>>()
                .len(),
            first.len(),
            "{first:?}"
        );
        assert!(notes(&text).contains("more than one notation"));
    }
    assert_eq!(
        inputs(&edn_writes(&[":a", "\"a\"", "\"r\"", ":r"])),
        [":a", "a", "\"r\"", "r"].map(Value::text)
    );
}

#[test]
fn equal_numbers_are_equal_in_any_notation() {
    assert_eq!(
        inputs(&json_writes(&["1.5", "1.50", "15e-1", "0.15E+1"])),
        ["1.5"; 4].map(Value::text)
    );
    assert_eq!(
        inputs(&json_writes(&["200", "200.0", "2e2", "-0.0"])),
        [200, 200, 200, 0].map(Value::Int)
    );
    assert_eq!(
        inputs(&edn_writes(&["2.0", "2.00M", "-0.0500", "1E3"])),
        ["2.0", "2.0", "-0.05", "1000.0"].map(Value::text)
    );
}

#[test]
fn invalid_values_are_rejected() {
    for (value, expected) in [
        ("[1 2}", "line 1: expected a value, found `}"),
        ("{1}", "a key without a value"),
        ("{1 2, 1 3}", "the key `1` twice"),
        (r#""\ud83d""#, "`\\ud83d` is not a character"),
        (r#""\u12""#, "is not a character"),
        (r#""C:\qa""#, "unknown escape `\\q`"),
        ("[1 2 ...]", "abbreviated"),
        ("1\u{a0}", "U+00A0"),
        ("1 :value 2", "the field `value` twice"),
    ] {
        assert_rejected(edn_writes(&[value]), expected);
    }
    assert_rejected(
        json_writes(&["[1,000]"]),
        "expected a JSON value, found `000",
    );
    assert_rejected(
        json_writes(&["1,5"]),
        "expected a field name in double quotes",
    );
    assert_rejected(json_writes(&["None"]), "expected a JSON value");
    assert_rejected(
        text_writes(&["hello world"]),
        "line 1: unexpected `world` after the value",
    );
    assert_rejected(
        PLAIN.replace(":read\t1", ":read\t1,5"),
        "line 4: unexpected `,5`",
    );
    assert_rejected(&JSON[..JSON.len() - 3], "line 6: unexpected end of input");
}

#[test]
fn contradictory_events_are_rejected_with_their_line() {
    let write = "0 :invoke :write 1\n";
    for (rest, expected) in [
        (
            write,
            "line 2: process 0 invokes `write` while its `write 1` (call 1) is open",
        ),
        (
            "0 :ok :read 9",
            "line 2: process 0 has `write 1` (call 1) open, but this event completes a `read`",
        ),
        (
            "0 :ok :write 2",
            "but this event acknowledges the value `2`",
        ),
        (
            "\r\n\r\n1 :ok :read 9",
            "line 4: process 1 completes a call, but has no open invocation",
        ),
        ("0 :ok", "line 2: expected an operation"),
        ("hello", "line 2: expected an event of the form"),
        (
            "0 :info :write 1 timeout\n1 :invok :read nil",
            "line 3: expected an event of the form",
        ),
    ] {
        assert_rejected(format!("{write}{rest}"), expected);
    }
    assert_rejected(
        format!("0 :ok :write 1\n{write}"),
        "line 1: process 0 completes a call",
    );
    assert_rejected(
        "jepsen.util: 0 :invoke :read nil\njepsen.util: 0 ok :read 1",
        "line 2: expected an event",
    );
    assert_rejected(
        "jepsen.core: Running test a\njepsen.util: 0 :invoke :read nil\n".repeat(2),
        "line 3: a second test starts here",
    );
    assert_rejected("{:process 0 :type :okay}", "unknown event type `okay`");
    assert_rejected("{:process 0 :type :invoke :value 9}", "has no `f`");
    assert_rejected(
        "{:process 0 :type :invoke :f :read} {:type :invoke :f :read}",
        "has no `process`",
    );
    assert_rejected("{\"history\": []}", "has no `type`");
    assert_rejected("INFO jepsen.core - Analyzing", "use the run's history.edn");
    assert_rejected("[{\"squall_history\": 6}]", "must start the file");
    assert_rejected("hello", "this is not a history");
    assert_rejected("; nothing\n[]", "has no events");
}

#[test]
fn values_under_other_names_are_not_read_as_nil() {
    let read = r#""f":"read","value":1"#;
    assert_rejected(
        JSON.replace("value", "arg"),
        "line 1: the event has no value, but it has the unknown field `arg`",
    );
    assert_rejected(
        JSON.replace(read, r#""f":"read","vaule":1"#),
        "line 4: the event has no value",
    );
    assert_rejected(
        JSON.replace(read, r#""value":null,"result":1"#),
        "the unknown field `result` is set",
    );
    assert_rejected(
        JSON.replace(read, r#""value":1,"output":2"#),
        "both the value `1` and the output `2`",
    );
    assert_rejected(
        edn_writes(&["1"]).replace(":value", ":val"),
        "unknown field `val`",
    );
    assert_rejected(
        edn_writes(&[""]).replace(":value", ""),
        "no event has a `value`",
    );
    // A writer may omit nil, and add fields of its own.
    let omitted = format!("{JSON}{}", JSON.replace(read, r#""f":"read""#))
        .replace("\"type", "\"shard\":7,\"type");
    assert_eq!(
        loaded(&omitted).history.calls[4].end,
        RawOutcome::Ok(Some(Value::Nil))
    );
    let expected = "1 event has no value, which was read as nil (first on line 10)\n\
                    12 events have unknown fields, which were ignored: `shard` (first on line 1)\n";
    assert_eq!(notes(&omitted), expected);
}

#[test]
fn skipped_events_are_counted() {
    let text = "{:process :nemesis :type :info :f :start :value {1}}\n\
                {:process :w :type :invoke :f :write :value 1 :time 9}\n\
                {:process :w :type :ok :value 1 :time 7}\n\
                {:process \"x\" :type :info :f :start}\n";
    let expected = "1 nemesis event was skipped (first on line 1)\n\
                    1 `info` event names no operation of a client, and counted as a log message \
                    (first on line 4)\n\
                    1 event has an earlier time than a previous one; the order in the file is \
                    used, not the times (first on line 3)\n";
    assert_eq!(notes(text), expected);
    assert!(
        notes(&format!("title\n{PLAIN}more of the error"))
            .starts_with("1 line was skipped before the first event")
    );
}

#[test]
fn calls_whose_times_contradict_the_file_are_rejected() {
    let history = |times: [u32; 4], notation: fn(u32) -> String| {
        let events = [(0, "invoke"), (0, "ok"), (1, "invoke"), (1, "ok")];
        let line = |((process, event_type), time)| {
            format!(
                "{{:process {process} :type :{event_type} :f :write :value 1 :time {}}}\n",
                notation(time)
            )
        };
        String::from_iter(events.into_iter().zip(times).map(line))
    };
    let notations: [fn(u32) -> String; 3] = [
        |time| time.to_string(),
        |time| format!("0.{time}"),
        |time| format!("\"2026-01-02T03:04:0{time}Z\""),
    ];
    for notation in notations {
        assert_rejected(
            history([5, 6, 3, 4], notation),
            "line 4: by their times, `write 1` (call 2) ended before `write 1` (call 1) began",
        );
        for overlapping in [[3, 6, 4, 5], [4, 6, 3, 5], [4, 5, 3, 4]] {
            assert_eq!(
                loaded(history(overlapping, notation)).history.calls.len(),
                2
            );
        }
    }
}

#[test]
fn no_event_of_a_client_is_left_out() {
    let logged = "jepsen.util: 0 :invoke :read nil\njepsen.util: 0 :ok :read 1\n";
    let edn = edn_writes(&["1"]);
    for (text, expected) in [
        (
            format!("{PLAIN}7 :info :write 2"),
            "line 7: process 7 completes a call",
        ),
        (
            format!("{logged}my.client: 1 :ok :read 2"),
            "line 3: this event is damaged",
        ),
        (
            format!("{logged}jepsen.util: a 1 :ok :read 2"),
            "line 3: expected an event",
        ),
        (
            "12:00 0 :invoke :read nil\n12:01 0 :okk :read 1".into(),
            "line 2: this event is damaged",
        ),
        (
            format!("{PLAIN}node a :ok :read 2"),
            "line 7: expected an event",
        ),
        (
            format!("ss 1 :type :invoke :f :read}}\n{edn}"),
            "line 1: expected a whole event",
        ),
        (
            format!("e\":\"ok\",\"value\":2}}\n{JSON}"),
            "line 1: expected a whole event",
        ),
        (
            JSON.replace(r#","f":"read","value":1"#, ""),
            "line 4: process 1 has `read` (call 2) open, but this event has no result",
        ),
        (
            format!("{}{edn}", edn.replace(":f", ":key :x :f")),
            "line 4: this call has no key",
        ),
    ] {
        assert_rejected(text, expected);
    }
    let quoted = format!("{logged}jepsen.core: Analyzing\n0 :ok :read 1");
    assert_eq!(loaded(quoted).history.calls, loaded(logged).history.calls);
}

#[test]
fn only_a_bare_failed_cas_in_an_old_log_observed_a_mismatch() {
    let end = |prefix: &str, rest: &str| {
        loaded(format!(
            "{prefix}0 :invoke :cas [1 2]\n{prefix}0 :fail :cas {rest}"
        ))
        .history
        .calls
        .remove(0)
        .end
    };
    let old = "INFO  jepsen.util - ";
    assert_eq!(
        end(old, "[1 2]"),
        RawOutcome::Failed(Some(Value::Bool(false)))
    );
    for (prefix, rest) in [
        (old, "[1 2]\t:no-route"),
        (old, "[1 2] Connection reset"),
        (old, ":timed-out"),
        ("jepsen.util: ", "[1 2]"),
    ] {
        assert_eq!(end(prefix, rest), RawOutcome::Failed(None), "{rest}");
    }
}

#[test]
fn invalid_utf8_is_tolerated_only_where_nothing_is_compared() {
    let latin1 = |text: String| text.chars().map(|c| c as u8).collect::<Vec<u8>>();
    for text in [
        format!("café\n{}", PLAIN.replace(":refused", "refusé")),
        JSON.replace("refused", "refusé"),
    ] {
        assert_eq!(
            loaded(latin1(text)).history.calls,
            loaded(PLAIN).history.calls
        );
    }
    for text in [
        edn_writes(&[":é"]),
        text_writes(&["\"é\""]),
        json_writes(&["\"é\""]),
        "{:process é :type :info}".into(),
    ] {
        assert_rejected(latin1(text), "bytes that are not UTF-8");
    }
    assert_eq!(
        inputs(&edn_writes(&["\"\u{fffd}\""])),
        [Value::text("\u{fffd}")]
    );
}

#[test]
fn independent_values_are_split() {
    let nemesis = "{:value :majority :type :info :f :start :process :nemesis}\n";
    let tuples = [
        "[1 5]",
        "#jepsen.independent/tuple [1 5]",
        "#jepsen.independent.Tuple{:key 1, :value 5}",
    ];
    let edn = tuples.map(|tuple| format!("{nemesis}{}", edn_writes(&[tuple])));
    let others = [
        text_writes(&tuples[..1]),
        json_writes(&["[1,5]"]),
        json_writes(&["[1,5]"]).replace("value", "input"),
    ];
    for text in edn.iter().chain(&others) {
        let call = read(text, INDEPENDENT).unwrap().1.calls.remove(0);
        assert_eq!(
            (call.key, call.input),
            (Some(Value::Int(1)), Value::Int(5)),
            "{text}"
        );
    }
    assert_rejected(&edn[1], "pass --independent");
    let late_key = read("0 :invoke :read nil\n0 :ok :read [7 2]", INDEPENDENT)
        .unwrap()
        .1
        .calls
        .remove(0);
    assert_eq!(
        (late_key.key, late_key.end),
        (Some(Value::Int(7)), RawOutcome::Ok(Some(Value::Int(2))))
    );
}

#[test]
fn untagged_pairs_suggest_independent() {
    let writes = text_writes(&["[0 1]", "[1 2]"]);
    assert!(!loaded(&writes).looks_keyed && notes(&writes).contains("pass --independent"));
    assert!(loaded(format!("{writes}1 :invoke :read [0 nil]")).looks_keyed);
    assert_eq!(notes("0 :invoke :cas [0 1]\n1 :invoke :read nil"), "");
    assert_eq!(notes("0 :invoke :txn [[:r 1 nil] [:w 1 2]]"), "");
}

#[test]
fn elle_histories_need_no_f_and_no_invocations() {
    let text = "{:process 0 :type :info :value [[:append :x 1]]}\n\
                {:type :ok :value [[:r :x [1]]]}\n\
                {:process 0 :type :fail :value []}";
    let found = loaded(text);
    let summary: Vec<_> = found
        .history
        .calls
        .iter()
        .map(|call| (&*call.kind, call.returned == NEVER))
        .collect();
    assert_eq!(
        (found.completions_only, summary),
        (true, vec![("txn", true), ("txn", false), ("txn", false)])
    );
    assert!(
        read(text, ReadOptions::default()).is_err(),
        "`read` cannot report that there is no real-time order"
    );
    let exported = convert_to_edn(&input(text), ReadOptions::default()).unwrap();
    assert_eq!(loaded(exported).history.calls.len(), 3);
    assert!(
        !convert_to_edn(&input(text), ReadOptions::default())
            .unwrap()
            .contains("invoke")
    );
}

#[test]
fn records_are_ordered_by_time() {
    let record = |client, call, returned| {
        format!(
            r#"{{"ClientId":{client},"Input":"i","Call":{call},"Output":"o","Return":{returned}}}"#
        )
    };
    let found = loaded([record(1, 9, 12), record(2, 5, 9), record(3, 20, 0)].concat());
    let spans: Vec<_> = found
        .history
        .calls
        .iter()
        .map(|call| (call.process.to_string(), call.invoked, call.returned))
        .collect();
    assert_eq!(
        (found.has_records, spans),
        (
            true,
            vec![
                ("2".into(), 0, 2),
                ("1".into(), 1, 3),
                ("3".into(), 4, NEVER)
            ]
        )
    );
    assert_rejected(record(1, 9, 8), "ascending order");
}

#[test]
fn deep_nesting_and_long_lines_give_short_errors() {
    for opening in ["#_", "[", "(", "{", "#{", "#tag ", "#_[", "{:a "] {
        let deep = opening.repeat(20_000);
        for text in [
            edn_writes(&[&deep]),
            text_writes(&[&deep]),
            edn_writes(&[&format!("1 :debug {deep}")]),
            format!("[{{:process :nemesis}} #_{deep}"),
        ] {
            assert_rejected(text, "nested more than 64 levels");
        }
    }
    assert_rejected(
        json_writes(&[&"{\"a\":".repeat(20_000)]),
        "nested more than 64 levels",
    );
    let long = "x\u{1b}".repeat(20_000);
    assert_rejected(format!("0 :invoke :write 1\n{long}"), "x\\u001b…`");
    assert_rejected(
        format!("[{{\"process\":0,\"type\":\"{}\"}}]", "x".repeat(20_000)),
        "xx…`",
    );
}

#[test]
fn export_keeps_the_notation() {
    let value = concat!(
        r#"[:red sym \a "s\u001b\n" #{1 :b} #{} #uuid "00" "#,
        r#"#my.Rec {:k [1 2]} [1 2] 1.5 2.0 1/3 "red"]"#
    );
    let exported = convert_to_edn(&input(text_writes(&[value])), ReadOptions::default()).unwrap();
    assert_eq!(
        exported.lines().next().unwrap(),
        format!("{{:process 0, :type :invoke, :f :write, :value {value}, :time 0}}")
    );
    let json = json_writes(&[r#"[["append","x",1]]"#]).replace("write", "txn");
    assert!(
        convert_to_edn(&input(json), ReadOptions::default())
            .unwrap()
            .contains(":value [[:append \"x\" 1]]")
    );
}

#[test]
fn export_gives_overlapping_calls_their_own_processes() {
    let mut history =
        loaded("0 :invoke :write 1\n1 :invoke :write 2\n0 :ok :write 1\n1 :ok :write 2").history;
    let expected = history.clone();
    history.calls[1].process = Value::Int(0);
    assert_eq!(loaded(write_edn(&history)).history, expected);
}

#[test]
fn initial_states_are_read_whole() {
    assert_eq!(
        initial("x=0, y=:a"),
        Ok(InitialState::Keys(vec![
            (Value::text("x"), Value::Int(0)),
            (Value::text("y"), Value::text("a"))
        ]))
    );
    assert_eq!(
        initial("\"a=b\""),
        Ok(InitialState::Value(Value::text("a=b")))
    );
    assert!(initial("1 2").is_err());
}
