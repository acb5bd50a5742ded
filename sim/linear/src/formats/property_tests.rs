//! Seeded property tests: histories survive a round trip through EDN, the JSON reader agrees with
//! `serde_json`, and mutated input is handled safely.

use super::*;
use crate::{call::NEVER, raw::RawOutcome};
use serde_json::{Value as Json, json};
use squall_history::{SeededStream, stream};

fn input(bytes: impl Into<Vec<u8>>) -> Option<LossyText> {
    squall_input::decode_lossy(bytes.into()).ok()
}

fn edn_value(rng: &mut SeededStream, depth: u32) -> String {
    #[rustfmt::skip]
    const ATOMS: &[&str] = &[
        "nil", "true", "false", "0", "-3", "7N", "1.50", "2.0", "1e99", "2/3", "##Inf",
        "99999999999999999999", ":a", ":b/c", "a", "\\a", "\\\"", "\"a\"", "\"\"", "\"1.5\"",
        r#""\u001b[0m\n\r\\\"""#, r#""\ud83d\ude00é\u2028""#, "#uuid \"a\"", "#\"a+\"",
    ];
    let kind = if depth == 0 { 9 } else { rng.below(9) };
    let mut items = |count: u64| {
        (0..count)
            .map(|_| edn_value(rng, depth - 1))
            .collect::<Vec<_>>()
            .join(" ")
    };
    match kind {
        0 => format!("[{}]", items(2)),
        1 => format!("#{{{}}}", items(3)),
        2 => format!("{{:k {}, 1 {}}}", items(1), items(1)),
        3 => format!("#tag ({})", items(1)),
        _ => rng.pick(ATOMS).to_string(),
    }
}

fn json_value(rng: &mut SeededStream, depth: u32) -> Json {
    match if depth == 0 {
        2 + rng.below(5)
    } else {
        rng.below(7)
    } {
        0 => (0..rng.below(3))
            .map(|_| json_value(rng, depth - 1))
            .collect(),
        1 => json!({"a": json_value(rng, depth - 1), "\n": json_value(rng, depth - 1)}),
        2 => json!(rng.bits() as i64),
        3 => json!(rng.below(1000) as f64 + 0.25),
        4 => Json::Null,
        5 => json!(rng.ratio(1, 2)),
        _ => json!(
            (0..rng.below(4))
                .map(|_| *rng.pick(&[
                    'a', '"', '\\', '\n', '\r', '\0', '\u{1b}', 'é', '😀', ';', ']'
                ]))
                .collect::<String>()
        ),
    }
}

/// Generates a well-formed history in a random syntax, with every outcome and with processes that
/// continue after `info`.
fn history(rng: &mut SeededStream) -> String {
    let (syntax, has_keys) = (rng.below(4), rng.ratio(1, 3));
    let value = |rng: &mut SeededStream| {
        if syntax == 0 {
            json_value(rng, 2).to_string()
        } else {
            edn_value(rng, 2)
        }
    };
    let mut open: [Option<(&str, String)>; 3] = [None, None, None];
    let mut text = String::new();
    for _ in 0..rng.in_range(1..=12) {
        let process = rng.below(3) as usize;
        let (event_type, kind, shown) = match open[process].take() {
            None => {
                let (kind, argument) = (
                    *rng.pick(&["read", "write", "cas", "contains", "txn"]),
                    value(rng),
                );
                open[process] = Some((kind, argument.clone()));
                ("invoke", kind, argument)
            }
            Some((kind, argument)) => {
                let event_type = *rng.pick(&["ok", "ok", "fail", "info"]);
                (
                    event_type,
                    kind,
                    if matches!(kind, "write" | "cas") {
                        argument
                    } else {
                        value(rng)
                    },
                )
            }
        };
        let key = |field: &str| {
            if has_keys {
                format!("{field}{process}")
            } else {
                String::new()
            }
        };
        text += &match syntax {
            0 => {
                let name = if event_type == "invoke" {
                    "input"
                } else {
                    *rng.pick(&["output", "output", "error"])
                };
                let is_unknown = name == "error";
                format!(
                    "{{\"process\":{process},\"type\":\"{event_type}\",\
                     \"kind\":\"{kind}\"{},\"{name}\":{shown},\
                     \"squall/unknown-result\":{is_unknown}}}\n",
                    key(",\"key\":")
                )
            }
            1 => format!(
                "{{:process {process}, :type :{event_type}, :f :{kind}{}, :value {shown}}}\n",
                key(" :key ")
            ),
            2 => format!("{process}\t:{event_type}\t:{kind}\t{shown}\n"),
            _ => format!("INFO  jepsen.util - {process}\t:{event_type}\t:{kind}\t{shown}\n"),
        };
    }
    text
}

/// Returns the part of a history that a model can observe: the calls, and the order of invocations
/// and returns.
fn meaning(history: &RawHistory) -> impl PartialEq + std::fmt::Debug {
    let invoked_before = |position: usize| {
        history
            .calls
            .iter()
            .filter(|call| position == NEVER || call.invoked < position)
            .count()
    };
    let call = |call: &crate::raw::RawCall| {
        let end = match &call.end {
            RawOutcome::Ok(Some(no @ Value::Bool(false))) if &*call.kind == "cas" => {
                RawOutcome::Failed(Some(no.clone()))
            }
            end => end.clone(),
        };
        (
            call.process.clone(),
            call.kind.clone(),
            call.key.clone(),
            call.input.clone(),
            end,
            invoked_before(call.returned),
        )
    };
    history.calls.iter().map(call).collect::<Vec<_>>()
}

fn round_trips(seeds: u64) {
    let options = ReadOptions::default();
    for seed in 0..seeds {
        let text = input(history(&mut stream(seed, "round-trip"))).unwrap();
        let original = load(&text, options)
            .unwrap_or_else(|error| panic!("seed {seed}: {error}\n{}", text.text));
        let converted = convert_to_edn(&text, options).unwrap();
        for edn in [converted, write_edn(&original.history)] {
            let context = format!("seed {seed}:\n{}\n{edn}", text.text);
            assert!(
                !edn.contains(|c| c != '\n' && squall_input::needs_escape(c)),
                "{context}"
            );
            let again = load(&input(edn).unwrap(), options)
                .unwrap_or_else(|error| panic!("{error}, {context}"));
            // Renamed atoms get the same names only if the same ones occur, and the values of
            // failed calls are not exported.
            if !original
                .history
                .remarks
                .iter()
                .any(|remark| remark.what.contains("notation"))
            {
                assert_eq!(
                    meaning(&again.history),
                    meaning(&original.history),
                    "{context}"
                );
            }
            assert_eq!(
                equalities(&again.history),
                equalities(&original.history),
                "{context}"
            );
        }
    }
}

/// Returns, for each input and result in the history, the index of the first input or result that
/// is equal to it.
fn equalities(history: &RawHistory) -> Vec<Option<usize>> {
    let results = history
        .calls
        .iter()
        .filter(|call| &*call.kind != "cas")
        .filter_map(|call| match &call.end {
            RawOutcome::Ok(result) => result.as_ref(),
            RawOutcome::Failed(_) | RawOutcome::Unknown => None,
        });
    let values: Vec<&Value> = history
        .calls
        .iter()
        .map(|call| &call.input)
        .chain(results)
        .collect();
    values
        .iter()
        .map(|value| values.iter().position(|other| other == value))
        .collect()
}

#[test]
fn exported_histories_read_back_the_same() {
    round_trips(200);
}

#[test]
#[ignore = "tries many cases; the slow stage `exhaustive` runs it"]
fn full_exported_histories_read_back_the_same() {
    round_trips(5_000);
}

#[test]
fn json_values_agree_with_serde_json() {
    fn expected(json: &Json) -> Value {
        match json {
            Json::Null => Value::Nil,
            Json::Bool(yes) => Value::Bool(*yes),
            Json::Number(n) => n
                .as_i64()
                .map_or_else(|| Value::text(&n.to_string()), Value::Int),
            Json::String(text) => Value::text(text),
            Json::Array(items) => Value::List(items.iter().map(expected).collect()),
            Json::Object(entries) => Value::map(
                entries
                    .iter()
                    .map(|(key, value)| (Value::text(key), expected(value))),
            ),
        }
    }
    for seed in 0..300 {
        let value = json_value(&mut stream(seed, "json"), 3);
        let event =
            json!({"process": 0, "type": "invoke", "f": "write", "value": value, "debug": value});
        for text in [format!("{event}"), format!("{event:#}")] {
            assert_eq!(
                read(&text, ReadOptions::default()).unwrap().1.calls[0].input,
                expected(&value),
                "{text}"
            );
        }
    }
}

fn mutate(rng: &mut SeededStream, bytes: &mut Vec<u8>) {
    #[rustfmt::skip]
    const PIECES: &[&[u8]] = &[
        b"#_", b"#", b"##", b"#{", b"\\", b"\\u", b"\\ud83d", b"\"", b"[", b"]", b"{", b"}", b"(",
        b":", b";", b"\r", b"\n", b"\n ", b"\t", b"\0", b"\xff", b"\xc3\xa9", b"\xef\xbb\xbf",
        b"\x1b", b"-", b"0x", b"e99999", b".", b"9223372036854775808", b":nemesis",
        b" jepsen.util ", b"\"Call\":1,\"Return\":2,", b"#jepsen.independent/tuple ",
        b"\xe2\x80\xa8",
    ];
    let start = rng.below(bytes.len() as u64 + 1) as usize;
    let end = bytes.len().min(start + rng.below(40) as usize);
    match rng.below(6) {
        0 => _ = bytes.drain(start..end),
        1 => bytes.truncate(start),
        2 => _ = bytes.splice(start..start, bytes[start..end].to_vec()),
        3 => _ = bytes.splice(start..end.min(start + 1), [rng.bits() as u8]),
        _ => _ = bytes.splice(start..start, rng.pick(PIECES).iter().copied()),
    }
}

/// Reads mutated histories. The reader must not panic, its errors must be short, printable and on
/// an existing line, and any history that it accepts must survive an export.
fn fuzz(seeds: std::ops::Range<u64>) {
    let (mut accepted, mut rejected) = (0, 0);
    for seed in seeds {
        let mut rng = stream(seed, "mutations");
        let original = history(&mut rng).into_bytes();
        for _ in 0..10 {
            let mut bytes = original.clone();
            (0..rng.in_range(1..=3)).for_each(|_| mutate(&mut rng, &mut bytes));
            let Some(text) = input(bytes) else { continue };
            let options = ReadOptions {
                independent: rng.ratio(1, 8),
            };
            match convert_to_edn(&text, options) {
                Ok(edn) => {
                    accepted += 1;
                    let again = load(&input(edn.as_str()).unwrap(), ReadOptions::default());
                    let again = again.unwrap_or_else(|error| {
                        panic!("seed {seed}: {error}\n{}\n{edn}", text.text)
                    });
                    assert_eq!(
                        again.history.calls.len(),
                        load(&text, options).unwrap().history.calls.len(),
                        "seed {seed}"
                    );
                }
                Err(error) => {
                    rejected += 1;
                    let message = error.to_string().replacen("\n  in ", "", 1);
                    assert!(
                        message.len() < 2000 && !message.contains(squall_input::needs_escape),
                        "seed {seed}: {message:?}"
                    );
                    let lines = text.text.lines().count();
                    assert!(
                        !matches!(error, ReadError::Line { line, .. } if line > lines),
                        "seed {seed}: {message}"
                    );
                }
            }
        }
    }
    assert!(
        accepted > rejected / 10 && rejected > accepted / 10,
        "{accepted} accepted, {rejected} rejected"
    );
}

#[test]
fn mutated_histories_are_read_or_rejected() {
    fuzz(0..150);
}

#[test]
#[ignore = "tries many cases; the slow stage `exhaustive` runs it"]
fn full_mutated_histories_are_read_or_rejected() {
    fuzz(150..15_150);
}
