//! Tests of the conclusion, with reruns that the tests supply.

use super::*;
use squall_history::{Answer, SimTime, Status, StoreCount};
use squall_scenario::parse_value;

fn record(statuses: [u16; 2], read: &str) -> ResendRecord {
    let answer = |status, body: &str| {
        Some(Answer {
            request: String::new(),
            sent: String::new(),
            status: Status(status),
            body: body.to_string(),
        })
    };
    ResendRecord {
        answers: statuses.map(|status| answer(status, "")),
        after: vec![answer(200, read)],
        ..ResendRecord::default()
    }
}

/// Concludes on two copies of a request. All references are `in_turn`, and a rerun that waits is `patient`.
fn agreement(run: &ResendRecord, in_turn: &ResendRecord, patient: &ResendRecord) -> Agreement {
    let script = "{ to: 'n1:80', request: { send: POST /a }, with: { send: POST /a }, after: [{ send: GET /a }] }";
    let mut run_again =
        |control: Control| Ok(Arc::new(control.order.map_or(patient, |_| in_turn).clone()));
    let resend = parse_value("script", script).unwrap();
    conclude(&mut run_again, &resend, run).unwrap().agreement
}

#[test]
fn a_differing_read_passes_only_if_a_rerun_of_the_same_pair_converges() {
    let [stale, fresh] = [r#"{"n": 1}"#, r#"{"n": 2}"#].map(|body| record([200, 200], body));
    let missed = ResendRecord {
        unreached: Some("it made no such call".to_string()),
        ..fresh.clone()
    };
    assert_eq!(agreement(&stale, &fresh, &fresh), Agreement::Same);
    assert_eq!(agreement(&stale, &fresh, &stale), Agreement::Race);
    assert_eq!(agreement(&stale, &fresh, &missed), Agreement::Doubtful);
}

#[test]
fn a_change_that_no_reference_makes_is_undecided_if_a_request_has_failed() {
    for (statuses, certain, expected) in [
        ([201, 409], 1, Agreement::Doubtful),
        // This may have been rolled back.
        ([201, 409], 0, Agreement::Same),
        ([201, 201], 1, Agreement::Same),
    ] {
        let in_turn = record(statuses, "");
        let possible = 1;
        let run = ResendRecord {
            stores: [(
                "insert into fees".into(),
                StoreCount {
                    certain,
                    possible,
                    deferred: 0,
                },
            )]
            .into(),
            ..in_turn.clone()
        };
        assert_eq!(agreement(&run, &in_turn, &run), expected, "{statuses:?}");
    }
}

#[test]
fn a_change_is_accepted_if_any_matching_order_makes_it() {
    let script = "{ to: 'n1:80', request: { send: POST /a }, with: { send: GET /a }, reading: [with], after: [{ send: GET /a }] }";
    let certain = 1;
    let possible = 1;
    let read_first = ResendRecord {
        stores: [(
            "incr".into(),
            StoreCount {
                certain,
                possible,
                deferred: 0,
            },
        )]
        .into(),
        ..record([201, 404], "")
    };
    let mut run_again = |control: Control| {
        if control.order.unwrap().is_swapped {
            Ok(Arc::new(read_first.clone()))
        } else {
            Ok(Arc::new(record([201, 200], "")))
        }
    };
    let resend = parse_value("script", script).unwrap();
    let comparison = conclude(&mut run_again, &resend, &read_first).unwrap();
    assert_eq!(comparison.agreement, Agreement::Same);
}

#[test]
fn background_work_may_move_into_a_hold_but_not_grow() {
    for (own, other, expected) in [
        ((1, 0), (0, 1), Agreement::Same),
        ((1, 1), (0, 1), Agreement::Doubtful),
        ((2, 0), (0, 1), Agreement::Doubtful),
    ] {
        let [run, in_turn] = [own, other].map(|(certain, deferred)| {
            let possible = certain + deferred;
            let count = StoreCount {
                certain,
                possible,
                deferred,
            };
            ResendRecord {
                stores: [("update jobs".into(), count)].into(),
                ..record([201, 409], "")
            }
        });
        assert_eq!(agreement(&run, &in_turn, &run), expected, "{own:?}");
    }
}

#[test]
fn a_reference_that_the_tests_gave_up_on_teaches_no_noise_and_shows_no_race() {
    let script = "{ to: 'n1:80', request: { send: POST /a }, with: { send: POST /a }, after: [{ send: GET /a }] }";
    let [run, in_turn, emptied] =
        [r#"{"n": 1}"#, r#"{"n": 2}"#, r#"{"n": 0}"#].map(|body| record([200, 200], body));
    let abandoned = ResendRecord {
        unreached: Some("the tests went on".to_string()),
        tests_waited: Some(Duration::from_secs(1)),
        ..emptied
    };
    let mut run_again = |control: Control| {
        let reference = if control.is_shifted {
            &abandoned
        } else {
            &in_turn
        };
        Ok(Arc::new(control.order.map_or(&run, |_| reference).clone()))
    };
    let resend = parse_value("script", script).unwrap();
    let comparison = conclude(&mut run_again, &resend, &run).unwrap();
    assert_eq!(comparison.agreement, Agreement::Doubtful);
}

#[test]
fn the_timeout_of_the_tests_is_measured_only_if_a_hold_makes_them_fail() {
    let millis = Duration::from_millis;
    // The longest hold takes 800 ms.
    for (timeout, expected) in [(900, None), (150, Some(millis(100))), (0, None)] {
        let mut run_again = |control: Control| {
            let hold = control.idle.unwrap().at_most.min(millis(800));
            Ok(Arc::new(ResendRecord {
                tests_waited: (hold >= millis(timeout)).then_some(hold),
                ..ResendRecord::default()
            }))
        };
        let measured = tests_timeout::measure(&mut run_again, SimTime(0)).unwrap();
        assert_eq!(measured, expected, "{timeout}");
    }
}
