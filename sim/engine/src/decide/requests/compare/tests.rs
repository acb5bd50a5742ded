//! Tests of the comparison between a run and its references.

use super::{super::orders::candidates, *};
use squall_history::StoreCount;
use squall_scenario::parse_value;

fn script(method: &str) -> Resend {
    let step = format!("{{ send: {method} /a }}");
    let text = format!(
        "{{ to: 'n1:80', varying: [id], request: {step}, with: {step}, after: [{{ send: GET /a }}] }}"
    );
    parse_value("script", &text).unwrap()
}

fn answer(status: u16, body: &str) -> Option<Answer> {
    let request = String::new();
    let sent = String::new();
    let status = Status(status);
    Some(Answer {
        request,
        sent,
        status,
        body: body.to_string(),
    })
}

fn record(statuses: [u16; 2], read: &str) -> ResendRecord {
    ResendRecord {
        answers: statuses.map(|status| answer(status, "")),
        last: 1,
        after: vec![answer(200, read)],
        ..ResendRecord::default()
    }
}

#[test]
fn two_successes_need_a_serial_order_unless_the_method_is_idempotent() {
    for (method, together, in_turn, is_same) in [
        ("POST", [201, 201], [201, 409], false),
        ("POST", [409, 201], [201, 409], true),
        ("POST", [201, 201], [201, 200], false),
        ("POST", [201, 500], [201, 201], true),
        ("POST", [201, Status::UNANSWERED.0], [201, 201], false),
        ("PUT", [201, 201], [201, 200], true),
        ("PUT", [200, 200], [200, 412], false),
        ("POST", [204, 204], [204, 401], true),
        ("DELETE", [204, 204], [204, 404], true),
    ] {
        let [run, reference] = [together, in_turn].map(|statuses| record(statuses, ""));
        let found = difference(&script(method), &run, &reference, &Noise::default());
        assert_eq!(found.is_none(), is_same, "{method} {together:?}");
    }
}

#[test]
fn a_second_success_of_an_idempotent_method_must_store_nothing_more() {
    for (method, together, in_turn, [certain, possible], expected) in [
        ("DELETE", [204, 204], [204, 404], [1, 1], "same"),
        ("DELETE", [204, 204], [204, 404], [2, 2], "race"),
        ("DELETE", [204, 204], [204, 404], [1, 2], "untested"),
        ("DELETE", [200, 200], [200, 204], [2, 2], "race"),
        ("PUT", [201, 201], [201, 200], [2, 2], "race"),
        ("DELETE", [404, 204], [204, 404], [2, 2], "untested"),
        ("POST", [409, 201], [201, 409], [2, 2], "untested"),
        ("DELETE", [204, 500], [204, 404], [2, 2], "untested"),
        // These have the statuses of a serial order, and may have retried a change.
        ("DELETE", [404, 204], [204, 404], [1, 2], "same"),
        ("DELETE", [204, 500], [204, 404], [1, 2], "same"),
    ] {
        let counts = [(certain, possible), (1, 1)].map(|(certain, possible)| StoreCount {
            certain,
            possible,
            deferred: 0,
        });
        let [run, reference] =
            [(together, counts[0]), (in_turn, counts[1])].map(|(statuses, count)| ResendRecord {
                stores: [("insert into refunds".to_string(), count)].into(),
                ..record(statuses, "")
            });
        let script = script(method);
        let found = match difference(&script, &run, &reference, &Noise::default()) {
            Some(_) => "race",
            None => repeats::doubt(&script, &run, &reference).map_or("same", |_| "untested"),
        };
        assert_eq!(found, expected, "{method} {together:?}");
    }
}

#[test]
fn the_calls_of_a_refusal_do_not_excuse_those_of_a_second_success() {
    let equal = [(0, 1), (0, 2), (1, 2), (2, 2)].map(|pair| [pair; 2]);
    for [own, other] in equal.into_iter().chain([[(1, 1), (0, 1)]]) {
        let [run, reference] =
            [(204, own), (404, other)].map(|(second, (certain, possible))| ResendRecord {
                stores: [(
                    "write".to_string(),
                    StoreCount {
                        certain,
                        possible,
                        deferred: 0,
                    },
                )]
                .into(),
                ..record([204, second], "")
            });
        let doubt = repeats::doubt(&script("DELETE"), &run, &reference);
        assert!(doubt.is_some(), "{own:?} and {other:?}");
    }
}

#[test]
fn a_doubtful_call_in_turn_does_not_excuse_a_change_before_a_rejection() {
    let [run, reference] = [(2, 2), (1, 2)].map(|(certain, possible)| ResendRecord {
        stores: [(
            "incrby".to_string(),
            StoreCount {
                certain,
                possible,
                deferred: 0,
            },
        )]
        .into(),
        ..record([204, 404], "")
    });
    assert!(repeats::doubt(&script("DELETE"), &run, &reference).is_some());
}

#[test]
fn a_token_is_spent_twice_if_both_copies_store_or_receive_something() {
    for (body, refusal, fewest_changes, response, is_same) in [
        ("", 404, 0, r#"{"ok": true}"#, true),
        ("", 404, 1, "", false),
        ("", 404, 0, "unseen", false),
        ("", 401, 1, "", true),
        ("", 401, 2, "", false),
        ("new password", 401, 1, "", false),
        ("", 404, 0, r#"{"text": "the secret"}"#, false),
        ("", 404, 0, r#"{"id": 7}"#, false),
        ("", 404, 0, r#"{"part": "secret"}"#, false),
        ("", 401, 1, "cookie", false),
    ] {
        let step = format!("{{ send: POST /a, body: '{body}' }}");
        let before = r#"[{ send: POST /b, body: '{"text": "the secret", "once": true}' }]"#;
        let text = format!(
            "{{ to: 'n1:80', varying: [id], before: {before}, request: {step}, with: {step} }}"
        );
        let [run, reference] = [200, refusal].map(|second| ResendRecord {
            answers: [answer(200, response), answer(second, response)],
            fewest_changes,
            has_removal: response != "unseen",
            sets_cookie: response == "cookie",
            ..ResendRecord::default()
        });
        let script = parse_value("script", &text).unwrap();
        let found = difference(&script, &run, &reference, &Noise::default());
        assert_eq!(
            found.is_none(),
            is_same,
            "{refusal} {fewest_changes} {response}"
        );
    }
}

#[test]
fn a_refusal_means_gone_only_if_a_read_gets_it_too() {
    for (refusal, is_same) in [("no such session", true), ("already used", false)] {
        let [run, reference] = [answer(200, ""), answer(400, refusal)].map(|second| ResendRecord {
            answers: [answer(200, ""), second],
            after: vec![answer(400, "no such session")],
            has_removal: true,
            ..record([200; 2], "")
        });
        let found = difference(&script("POST"), &run, &reference, &Noise::default());
        assert_eq!(found.is_none(), is_same, "{refusal}");
    }
}

#[test]
fn reads_may_differ_only_in_order_generated_values_and_learned_noise() {
    let read = |body| record([200; 2], body);
    let reference = read(r#"{"all": [{"id": 1, "n": 5}, {"id": 2, "n": 6}], "took": 3}"#);
    let mut noise = Noise::default();
    noise.learn(
        &reference,
        &read(r#"{"all": [{"id": 1, "n": 5}, {"id": 2, "n": 6}], "took": 4}"#),
    );
    for (body, pattern) in [
        (
            r#"{"all": [{"id": 7, "n": 6}, {"id": 9, "n": 5}], "took": 8}"#,
            None,
        ),
        (
            r#"{"all": [{"id": 1, "n": 5}, {"id": 2, "n": 5}], "took": 3}"#,
            Some("/all/n"),
        ),
        (
            r#"{"all": [{"id": 1, "n": 5}, {"id": null, "n": 6}], "took": 3}"#,
            Some("/all/id"),
        ),
        (r#"{"all": [{"id": 1, "n": 5}], "took": 3}"#, Some("/all/#")),
    ] {
        let found = match difference(&script("POST"), &read(body), &reference, &noise) {
            Some(Difference::Later { field, .. }) => field.map(|field| field.pattern),
            other => other.map(|difference| format!("{difference:?}")),
        };
        assert_eq!(found.as_deref(), pattern, "{body}");
    }
}

#[test]
fn copies_may_both_show_the_later_count_but_not_the_earlier() {
    let counts = |counts: [u32; 2]| ResendRecord {
        answers: counts.map(|count| answer(200, &format!(r#"{{"count": {count}}}"#))),
        ..record([200; 2], "")
    };
    for (together, is_same) in [([2, 1], true), ([2, 2], true), ([1, 1], false)] {
        let found = difference(
            &script("POST"),
            &counts(together),
            &counts([1, 2]),
            &Noise::default(),
        );
        assert_eq!(found.is_none(), is_same, "{together:?}");
    }
}

#[test]
fn only_a_request_that_has_failed_may_be_left_out() {
    let sent = |statuses| {
        Vec::from_iter(
            candidates(&script("POST"), &record(statuses, ""), false)
                .iter()
                .map(|order| order.sends),
        )
    };
    assert_eq!(sent([200, 200]), [[true, true]]);
    assert_eq!(sent([409, 200]), [[true, true], [false, true]]);
    assert_eq!(sent([200, Status::UNANSWERED.0]), [[true, true]]);
}
