//! Tests that code written for release 1657bdb still works. Only its import path was changed.

#![allow(deprecated, reason = "these tests exercise the deprecated interface")]

use crate::compat::{
    Call, CallId, Decision, Found, MODELS, Model, MultiRegister, Options, RawEnd, Reads, Register,
    RegisterAnswer as A, RegisterAsk as Q, Value, bad_input, decide, explain, formats, frontier,
    judge, minimal, unlimited,
};

const STALE_READ: &str = r#"{"process":1,"type":"invoke","kind":"write","input":1}
{"process":1,"type":"ok"}
{"process":1,"type":"invoke","kind":"write","input":2}
{"process":1,"type":"ok"}
{"process":2,"type":"invoke","kind":"read"}
{"process":2,"type":"ok","output":1}
"#;

#[test]
fn named_models_take_the_old_options() {
    let (format, history) = formats::read(STALE_READ, formats::ReadOptions::default()).unwrap();
    assert!(matches!(format, formats::Format::JsonLines));
    let named = MODELS.iter().find(|m| m.name == "cas-register").unwrap();
    let mut reported = 0;
    let mut found = |found: &Found| reported += usize::from(matches!(found, Found::Not(_)));
    let mut options = Options {
        reads: Reads::NilIsSeen,
        order: false,
        explain: true,
        watchdog: &mut unlimited,
        found: &mut found,
    };
    let judged = (named.judge)(&history, &mut options).unwrap();
    let counterexample = match judged.verdict {
        Found::Not(counterexample) => counterexample,
        Found::Linearizable(_) | Found::Unknown(_) => panic!("the read is stale"),
    };
    assert_eq!(
        (judged.calls, judged.keys, counterexample.call),
        (3, 1, CallId(3))
    );
    assert!(
        counterexample.minimal.contains(&CallId(3)) && reported > 0,
        "{counterexample:?}, reported {reported} times"
    );
    for model in MODELS {
        assert!(
            crate::MODELS
                .iter()
                .any(|current| current.name == model.name),
            "{}",
            model.name
        );
    }
}

#[test]
fn judge_takes_a_model_and_a_parse_function() {
    let parse: crate::Parse<Register<Value>> = |call, _| match (&*call.kind, &call.end) {
        ("write", _) => Ok(Some((Q::Write(call.input.clone()), Some(A::Written)))),
        ("read", RawEnd::Ok(Some(seen))) => Ok(Some((Q::Read, Some(A::Holds(seen.clone()))))),
        _ => bad_input(call, "reads and writes"),
    };
    let (_, history) = formats::read(
        &STALE_READ.replace(r#""output":1"#, r#""output":2"#),
        formats::ReadOptions::default(),
    )
    .unwrap();
    let mut options = Options {
        reads: Reads::NilIsSeen,
        order: true,
        explain: false,
        watchdog: &mut unlimited,
        found: &mut |_| {},
    };
    let judged = judge(&Register(Value::Nil), parse, true, &history, &mut options).unwrap();
    assert_eq!(
        judged.verdict,
        Found::Linearizable(vec![(None, vec![CallId(1), CallId(2), CallId(3)])])
    );
}

#[test]
fn explain_takes_a_flag_and_minimal_returns_a_pair() {
    let call = |id, input, output, invoked, returned| Call {
        id: CallId(id),
        input,
        output: Some(output),
        invoked,
        returned,
    };
    let history = [
        call(1, Q::Read, A::Holds(0), 0, 1),
        call(2, Q::Write(1), A::Written, 2, 3),
        call(3, Q::Read, A::Holds(0), 4, 5),
    ];
    let decision: frontier::Decision<i32> = decide(&Register(0), &history, false, &mut unlimited);
    let Decision::Stuck(stuck) = decision else {
        panic!("the last read is stale")
    };
    let stuck: frontier::Stuck<i32> = stuck;
    assert_eq!(
        explain(&Register(0), None, &history, &stuck, true, &mut unlimited).minimal,
        [CallId(2), CallId(3)]
    );
    assert_eq!(
        explain(&Register(0), None, &history, &stuck, false, &mut unlimited).minimal,
        []
    );
    assert_eq!(
        minimal(&Register(0), &history),
        (vec![CallId(2), CallId(3)], 0)
    );
}

#[test]
fn multi_register_is_still_a_value() {
    assert!(MultiRegister.init().is_empty());
    assert_eq!(MultiRegister.initial, crate::Initial::Default);
}
