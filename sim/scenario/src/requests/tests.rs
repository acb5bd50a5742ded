//! Tests of the pairs and cuts that a recorded suite yields.

use super::{
    Call, CallKind, Cases, Recipient, Recorded, Recording, RequestsSection, Resend, leaves,
    pattern_of, suite::Suite,
};
use crate::{
    language::Value,
    values::{Number, UniqueList},
    yaml::flow,
};
use squall_history::{NodeId, Status};
use std::{collections::BTreeSet, time::Duration};

fn request(line: String, header: String, body: String, response: String) -> Recorded {
    let call = |kind| Call {
        kind,
        text: line.split('/').take(2).collect(),
        is_guess: false,
    };
    let is_read = line.starts_with("GET");
    let kinds = [CallKind::Read, CallKind::Staged, CallKind::Lasting];
    Recorded {
        to: Recipient {
            node: NodeId(1),
            port: 80,
        },
        turn: 0,
        calls: kinds
            .into_iter()
            .take(if is_read { 1 } else { 3 })
            .map(call)
            .collect(),
        line,
        headers: vec![("authorization".to_string(), header)],
        body,
        is_binary: false,
        background: 0,
        status: Status(200),
        response_headers: vec![],
        response,
        start: Duration::ZERO,
        end: Duration::ZERO,
    }
}

/// Returns one execution of a suite with a shared login. Each test has its own endpoints, and all
/// have the same ids.
fn execution(number: usize, tests: usize) -> Vec<Recorded> {
    let token = format!("a/b+c={number}-secret");
    let id = 5 + number;
    let login = format!(r#"{{"token": "{token}"}}"#);
    let mut all = vec![request(
        "POST /login".into(),
        String::new(),
        format!("user{number}abcdef"),
        login,
    )];
    for test in 0..tests {
        let table = String::from_iter(
            format!("{test:04}")
                .bytes()
                .map(|digit| char::from(digit + 49)),
        );
        let name = format!("name{number}x{test:06}");
        let shown = format!(r#"{{"id": {id}, "name": "{name}", "size": 5, "at": "12:0{number}"}}"#);
        let mut send = |line, body| {
            all.push(request(
                line,
                format!("Bearer {token}"),
                body,
                shown.clone(),
            ))
        };
        send(format!("POST /{table}"), format!(r#"{{"name": "{name}"}}"#));
        send(format!("PUT /{table}/{id}"), r#"{"size": 5}"#.to_string());
        send(
            format!("GET /{table}/{id}?key=a%2Fb%2Bc%3D{number}-secret"),
            String::new(),
        );
    }
    all
}

fn cases(tests: usize) -> Vec<Resend> {
    let recording = Recording {
        executions: [0, 1].map(|number| execution(number, tests)),
        ..Recording::default()
    };
    let cases = cases_of(&recording);
    Vec::from_iter((0..cases.total).map(|seed| cases.for_seed(seed).resend(seed).unwrap()))
}

#[test]
fn ids_and_tokens_become_variables_but_equal_constants_and_own_names_do_not() {
    let all = cases(20);
    let is_wanted = |resend: &&Resend| {
        resend.request == resend.with && resend.pair().unwrap()[0].name() == "PUT /aabf/*"
    };
    let copy = all.iter().find(is_wanted).unwrap();
    let text = flow(&copy.write());
    for part in [
        r#"send: "PUT /aabf/${id_47}""#,
        r#"body: "{\"size\": 5}""#,
        r#""authorization: Bearer ${token_1}""#,
        r#""GET /aabf/${id_47}?key=${token_1:url}""#,
        r#"name0x000015\"}", keep: ["id_47 = /id"]"#,
        "varying: [at, id, token]",
    ] {
        assert!(text.contains(part), "{part} is not in {text}");
    }
    let before = Vec::from_iter(copy.before.0.iter().map(|step| &*step.send.0));
    assert_eq!(before, ["POST /login", "POST /aabf"]);
}

/// Returns the suite of these requests, each with its body and the responses of both executions.
/// `ID` stands for the number of the execution.
fn suite(requests: &[(&str, &str, [&str; 2])]) -> Suite {
    Suite::of(&recording(requests), &[])
}

fn recording(requests: &[(&str, &str, [&str; 2])]) -> Recording {
    let execution = |number: usize| {
        let filled = |text: &str| text.replace("ID", &(number + 1).to_string());
        let recorded = |(line, body, responses): &(&str, &str, [&str; 2])| {
            request(
                filled(line),
                String::new(),
                filled(body),
                filled(responses[number]),
            )
        };
        requests.iter().map(recorded).collect()
    };
    Recording {
        executions: [0, 1].map(execution),
        sent: requests
            .iter()
            .map(|request| request.0.to_string())
            .collect(),
        ..Recording::default()
    }
}

fn cases_of(recording: &Recording) -> Cases {
    let section = RequestsSection {
        except: UniqueList(vec![]),
        within: Duration::ZERO,
    };
    let faults = super::UsableFaults {
        may_kill: true,
        may_stall: true,
    };
    Cases::of(recording, &section, faults).cases
}

#[test]
fn a_write_is_paired_with_that_of_a_user_from_another_test() {
    let cases = cases_of(&recording(&[
        (
            "POST /users",
            r#"{"name": "annIDxyz"}"#,
            [r#"{"id": 1ID}"#; 2],
        ),
        ("GET /users/1ID", "", ["{}"; 2]),
        (
            "POST /users",
            r#"{"name": "bobIDxyz"}"#,
            [r#"{"id": 2ID}"#; 2],
        ),
        ("POST /coupons", r#"{"code": "saleIDxyz"}"#, ["{}"; 2]),
        ("POST /redeem/saleIDxyz", r#"{"user": 2ID}"#, ["{}"; 2]),
    ]));
    let has_two_users = |resend: &Resend| {
        let [first, second] = resend.pair().unwrap();
        first.send == second.send && first.body != second.body && first.body.0.contains("user")
    };
    let mut all = (0..cases.total).map(|seed| cases.resend(seed).unwrap());
    let pair = all.find(has_two_users).expect("a pair of two users");
    let created = pair
        .before
        .0
        .iter()
        .filter(|step| step.send.0 == "POST /users");
    assert_eq!(created.count(), 2, "{pair:?}");
}

#[test]
fn a_number_that_a_creation_hands_out_is_compared_in_no_read() {
    for (status, is_compared) in [(200, true), (201, false)] {
        let mut recording = recording(&[
            ("POST /orders", "", [r#"{"number": ID}"#; 2]),
            ("GET /latest", "", [r#"{"number": ID}"#; 2]),
        ]);
        for execution in &mut recording.executions {
            execution[0].status = Status(status);
        }
        let varying = Suite::of(&recording, &[]).varying;
        let mut ignored = varying
            .everywhere
            .iter()
            .chain(varying.only_at("GET /latest"));
        assert_eq!(
            ignored.all(|field| field != "number"),
            is_compared,
            "{status}"
        );
    }
}

#[test]
fn a_suite_whose_writes_all_fail_is_not_told_to_add_one() {
    let mut recording = recording(&[("POST /orders", "", ["{}"; 2])]);
    for execution in &mut recording.executions {
        execution[0].status = Status(500);
    }
    let reason = cases_of(&recording).why_none.unwrap();
    assert!(reason.contains("accepted no write of the tests, such as POST /orders"));
}

#[test]
fn no_name_and_no_size_makes_an_amount_a_generated_value() {
    let totals = [
        r#"{"total_paid": 5, "version": 7, "wei": 2000000000, "token": "a1"}"#,
        r#"{"total_paid": 10, "version": 8, "wei": 4000000000, "token": "b2"}"#,
    ];
    let suite = suite(&[
        ("POST /items", "", [r#"{"handle": ID}"#; 2]),
        ("PUT /items/ID", "", ["{}"; 2]),
        (
            "POST /events",
            "",
            [
                r#"{"position": 30, "sum": 5}"#,
                r#"{"position": 31, "sum": 10}"#,
            ],
        ),
        ("GET /totals", "", totals),
    ]);
    let ignored = BTreeSet::from_iter(suite.varying.all().map(String::as_str));
    assert_eq!(Vec::from_iter(ignored), ["handle", "position", "token"]);
}

#[test]
fn operations_at_one_url_are_distinct_but_data_and_passwords_are_none() {
    let suite = suite(&[
        ("POST /rpc", r#"{"method": "tip", "params": []}"#, ["{}"; 2]),
        (
            "POST /graphql",
            r#"{"query": "mutation { pay { ok } }"}"#,
            ["{}"; 2],
        ),
        (
            "POST /api",
            r#"{"action": "open", "owner": "ann"}"#,
            [r#"{"owner": "ann"}"#; 2],
        ),
        (
            "POST /api",
            r#"{"action": "close", "owner": "bob"}"#,
            [r#"{"owner": "bob", "left": 0}"#; 2],
        ),
        ("POST /login", r#"{"password": "first"}"#, ["{}"; 2]),
        (
            "POST /login",
            r#"{"password": "second"}"#,
            [r#"{"is_admin": true}"#; 2],
        ),
    ]);
    let names = Vec::from_iter(suite.requests.iter().map(|request| &*request.endpoint));
    let expected = [
        "POST /rpc#tip",
        "POST /graphql#pay",
        "POST /api#open",
        "POST /api#close",
        "POST /login",
        "POST /login",
    ];
    assert_eq!(names, expected);
}

#[test]
fn the_words_that_may_select_an_operation_are_part_of_its_shape() {
    let shapes = |bodies: &[&str], response: &str| {
        let requests = bodies
            .iter()
            .map(|body| ("POST /api", *body, [response; 2]));
        let requests = suite(&Vec::from_iter(requests)).requests;
        let operations = requests.iter().map(|request| {
            let shape = request.step.shape();
            let words = shape.split(' ').filter(|word| word.contains('='));
            Vec::from_iter(words).join(" ")
        });
        Vec::from_iter(operations).join(", ")
    };
    for (bodies, response, expected) in [
        (
            &[r#"{"op": "pay", "to": "ann"}"#][..],
            r#"{"op": "pay"}"#,
            "op=pay",
        ),
        (
            &[r#"{"query": "pay(to: \"ann\", id: ID)"}"#],
            "{}",
            "query=pay",
        ),
        (
            &[r#"{"command": {"type": "Pay"}}"#],
            "{}",
            "command/type=Pay",
        ),
        (
            &[r#"{"do": "pay"}"#, r#"{"do": "tip"}"#],
            "{}",
            "do=pay, do=tip",
        ),
        (
            &["<pay>ID</pay>", "<tip>ID</tip>"],
            "{}",
            "body=pay+pay, body=tip+tip",
        ),
        (
            &[r#"{"query": "mutation { cards { pay(id: ID) { ok } } }"}"#],
            "{}",
            "query=pay",
        ),
        // The name of the endpoint has the operation.
        (
            &[r#"{"query": "mutation P($n: Int) { pay(n: $n) { ok } }"}"#],
            "{}",
            "",
        ),
        (&[r#"{"method": "pay", "params": []}"#], "{}", ""),
        // These are data.
        (&[r#"{"type": "book"}"#], r#"["book"]"#, ""),
        (
            &[r#"{"name": "ann"}"#, r#"{"name": "bob"}"#],
            r#"["ann", "bob"]"#,
            ", ",
        ),
        (
            &[r#"{"password": "one"}"#, r#"{"password": "two"}"#],
            "{}",
            ", ",
        ),
        (&[r#"{"on": true}"#, r#"{"on": false}"#], "{}", ", "),
    ] {
        assert_eq!(shapes(bodies, response), expected, "{bodies:?}");
    }
}

#[test]
fn the_number_of_requests_to_send_is_linear_in_the_suite() {
    let sent = |tests| {
        cases(tests)
            .iter()
            .map(|resend| resend.steps().count())
            .sum::<usize>()
    };
    let short = sent(20);
    let long = sent(200);
    assert!(
        (8 * short..11 * short).contains(&long),
        "{short} and {long}"
    );
}

#[test]
fn variations_cover_each_nearby_call_of_both_requests() {
    let all = cases(1);
    let pair = all
        .iter()
        .find(|resend| resend.with.is_some() && resend.request != resend.with)
        .unwrap();
    let cut = all.iter().find(|resend| resend.with.is_none()).unwrap();
    for resend in [pair, cut] {
        let texts = (0..24).map(|index| resend.variation(index, true).describe_interruption());
        assert_eq!(BTreeSet::from_iter(texts).len(), 24);
        let late = Resend {
            call: Number(15),
            ..resend.clone()
        };
        let varied =
            (0..24 * (late.least_rounds() + 1)).step_by(if resend.with.is_some() { 4 } else { 3 });
        let calls = BTreeSet::from_iter(varied.map(|index| late.variation(index, true).call.0));
        assert!(
            calls.len() >= 24 && calls.iter().copied().eq(1..=calls.len() as u64),
            "{calls:?}"
        );
    }
}

#[test]
fn generated_keys_and_the_positions_in_lists_are_no_part_of_a_pattern() {
    let patterns = |body| {
        Vec::from_iter(
            leaves(body)
                .iter()
                .map(|leaf| format!("{} {}", pattern_of(&leaf.path), leaf.value)),
        )
    };
    assert_eq!(
        patterns(r#"{"a": [{"b": 1}], "c": {"17": null}}"#),
        ["/a/# 1", "/a/b 1", "/c/# 1", "/c/* null"]
    );
    let page = patterns(r#"<input name="csrf" value="x9/y">"#);
    assert_eq!(page.last().unwrap(), "text/csrf value= x9/y");
}

/// Returns the plans for two executions from the same state, in which nothing differs.
fn fresh_cases(requests: &[(&str, &str, u16, &str)]) -> Vec<String> {
    let recorded =
        |(turn, (line, body, status, response)): (usize, &(&str, &str, u16, &str))| Recorded {
            turn,
            status: Status(*status),
            ..request(
                line.to_string(),
                "ann".into(),
                body.to_string(),
                response.to_string(),
            )
        };
    let all = Vec::from_iter(requests.iter().enumerate().map(recorded));
    let cases = cases_of(&Recording {
        sent: all.iter().map(|request| request.line.clone()).collect(),
        executions: [all.clone(), all],
        is_fresh: true,
        ..Recording::default()
    });
    Vec::from_iter((0..cases.total).map(|seed| flow(&cases.resend(seed).unwrap().write())))
}

#[test]
fn ids_that_do_not_differ_become_variables_but_equal_amounts_do_not() {
    let all = fresh_cases(&[
        (
            "POST /cards",
            r#"{"size": 1}"#,
            201,
            r#"{"id": 1, "size": 1, "stock": 1}"#,
        ),
        (
            "POST /cards/1/notes",
            r#"{"card_id": 1, "size": 1}"#,
            201,
            r#"{"id": 1}"#,
        ),
        (
            "GET /cards/1/notes/1?page=1",
            "",
            200,
            r#"{"id": 1, "card": 1, "likes": 1}"#,
        ),
    ]);
    let is_wanted =
        |text: &&String| text.contains(r#"request: { send: "POST /cards/${id_1}/notes""#);
    let text = all
        .iter()
        .find(is_wanted)
        .unwrap_or_else(|| panic!("{all:#?}"));
    for part in [
        r#"tests: [{ request: POST /cards, keep: ["id_1 = /id"] }, { request: "POST /cards/*/notes" }]"#,
        r#"{\"card_id\": ${id_1}, \"size\": 1}"#,
        "GET /cards/${id_1}/notes/${id_2}?page=1",
        "varying: [id]",
    ] {
        assert!(text.contains(part), "{part} is not in {text}");
    }
}

#[test]
fn the_cases_of_a_live_suite_grow_linearly_and_take_two_passes_through_it() {
    let cases = |tests: usize| {
        let bodies =
            Vec::from_iter((0..tests).map(|test| format!(r#"{{"{}": 5}}"#, "a".repeat(test + 1))));
        let test = |body| {
            [
                ("PATCH /cards/7", body, 200, "{}"),
                ("GET /cards/7", "", 200, "{}"),
            ]
        };
        fresh_cases(&Vec::from_iter(
            bodies.iter().map(String::as_str).flat_map(test),
        ))
    };
    let few = cases(20);
    let many = cases(200);
    assert!(
        many.len() <= 11 * few.len(),
        "{} and {}",
        few.len(),
        many.len()
    );
    let place = |text: &String| {
        let resend: Resend = crate::parse_value("test", text).unwrap();
        let last = resend.takeover().unwrap().clone();
        (last.number.0, last.request.0.starts_with("GET"))
    };
    let places = Vec::from_iter(many.iter().map(place));
    assert_eq!(
        places.windows(2).filter(|pair| pair[0] > pair[1]).count(),
        1
    );
}

#[test]
fn only_the_ids_that_a_script_creates_are_ignored() {
    let card = r#"{"id": "c_1", "owner_id": 1, "list_id": 1}"#;
    let all = fresh_cases(&[
        ("POST /lists", "{}", 201, r#"{"id": 1}"#),
        ("POST /cards", "{}", 201, card),
        ("PATCH /cards/c_1", r#"{"list_id": 1}"#, 200, card),
        ("GET /cards/c_1", "", 200, card),
    ]);
    let varying = |request: &str| {
        let resend = all
            .iter()
            .map(|text| crate::parse_value::<Resend>("test", text).unwrap());
        let mut copies = resend.filter(|resend| resend.request == resend.with);
        let copy = copies.find(|resend| resend.pair().unwrap()[0].send.0 == request);
        flow(&copy.unwrap_or_else(|| panic!("{all:#?}")).varying.write())
    };
    assert_eq!(varying("POST /lists"), "[id, list_id]");
    assert_eq!(varying("POST /cards"), "[id]");
    assert_eq!(varying("PATCH /cards/${id_2}"), "[]");
}

#[test]
fn a_server_of_tests_that_write_to_a_node_is_a_stub_unless_those_writes_are_exempt() {
    let post = |line: &str, node| Recorded {
        to: Recipient {
            node: NodeId(node),
            port: 80,
        },
        ..request(line.into(), String::new(), String::new(), String::new())
    };
    let in_memory = Recorded {
        calls: vec![],
        ..post("POST /stubs", 0)
    };
    let all = vec![in_memory, post("POST /files", 0), post("POST /orders", 1)];
    let recording = Recording {
        executions: [all.clone(), all],
        ..Recording::default()
    };
    let real = recording.clone().without_stubs(&[]);
    let left_out = Vec::from_iter(real.left_out.iter().map(|request| &*request.line));
    assert_eq!(
        (real.needs_fresh_start(), left_out),
        (false, vec!["POST /files"])
    );
    let own = recording.without_stubs(&[crate::model::Prose("POST /orders".into())]);
    assert!(own.needs_fresh_start());
}

#[test]
fn calls_that_may_only_read_do_not_displace_the_cuts_between_known_writes() {
    let executions = [0, 1].map(|number| {
        let mut all = execution(number, 1);
        let call = |index| Call {
            kind: CallKind::Lasting,
            text: "a call".to_string(),
            is_guess: !(8..10).contains(&index),
        };
        all[2].calls = (0..18).map(call).collect();
        all
    });
    let cases = cases_of(&Recording {
        executions,
        ..Recording::default()
    });
    let all = (0..cases.total).map(|seed| cases.for_seed(seed).resend(seed).unwrap());
    let points = Vec::from_iter(all.map(|resend| (resend.interrupt, resend.call.0)));
    use super::resend::Interruption::{HoldCall, LoseCall};
    for point in [
        (Some(HoldCall), 9),
        (Some(LoseCall), 10),
        (Some(LoseCall), 18),
    ] {
        assert!(points.contains(&point), "{point:?} is not in {points:?}");
    }
}
