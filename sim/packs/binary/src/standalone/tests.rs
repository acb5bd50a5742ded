//! Tests of the values that reach a script.

use super::{python::*, *};

#[test]
fn a_string_stays_on_one_line_of_ascii() {
    let text = json!("\"\"\"\n\\ \u{2028}é\0");
    let expected = r#""\"\"\"\n\\ \U00002028\U000000e9\u0000""#;
    assert_eq!(literal(&text), expected);
    assert_eq!(quoted_block("a\r# b\n```"), "\n    a # b\n    ```\n");
}

#[test]
fn a_secret_of_the_system_or_the_plan_is_marked_wherever_it_occurs() {
    let system = "format: 1\nname: s\nbinary: s\nargs: [--requirepass, first/one]\nenv: { apiToken: second-one }";
    let file = SystemFile::parse("s.yaml".as_ref(), system).unwrap();
    let plan = "resend: { request: { send: 'GET /?api_key=third-one' } }";
    let mut tree = json!([
        "first/one first%2Fone",
        { "Authorization": "Bearer ${env.apiToken}" },
        "third-one ${env.}A}",
    ]);
    HiddenSecrets::new(file.secrets(), plan).hide_in(&mut tree);
    let expected = json!([
        "<secret:REQUIREPASS> <secret:REQUIREPASS:url>",
        { "Authorization": "Bearer <secret:APITOKEN>" },
        "<secret:API_KEY> ${env.A}",
    ]);
    assert_eq!(tree, expected);
}

#[test]
fn a_draft_lists_the_last_requests_and_those_of_a_pair() {
    let request = |path: &str| json!({ "method": "PUT", "path": path, "body": "a\nb" });
    let operation = |number: usize| {
        json!({
            "began": 0.5, "client": "c1", "node": "n2", "succeeded": number < 21,
            "request": request(&format!("/{number}")), "setup": [request("/bucket")],
        })
    };
    let pair = json!({ "requests": [{ "send": "POST /pay", "body": "" }] });
    let data = json!({ "operations": Vec::from_iter((0..22).map(operation)), "pair": pair });
    let text = draft::requests(&data);
    let lines = Vec::from_iter(text.lines().skip(3).map(str::trim));
    assert_eq!(
        [lines[0], lines[1], lines[21], lines[22]],
        [
            r#"first: PUT /bucket "a\nb""#,
            "2 earlier operations, which are in operations.json",
            r#"0.500s c1 to n2: PUT /21 "a\nb" (not acknowledged)"#,
            "together: POST /pay",
        ]
    );
    assert_eq!(draft::requests(&json!({ "operations": [] })), "");
}
