//! Tests of the requests that templates produce, and of the results that are extracted.

use super::{connection::HttpResponse, extract, render::HttpRequest};
use crate::file::{Extractor, Fields, Http};
use serde_json::json;
use squall_generic::Request;
use squall_scenario::parse_value;

/// Returns the text of a write whose key and value need escaping.
fn render(keys: &str) -> String {
    let source = format!(
        "headers: {{ X-Id: '{{request_id}}' }}\n\
         register: {{ read: 'GET /{{key}}', write: {{ method: put, {keys} }} }}"
    );
    let http: Http = parse_value("x", &source).unwrap_or_else(|errors| panic!("{errors}"));
    let write: Request =
        serde_json::from_value(json!({ "workload": "register", "op": "write" })).unwrap();
    let template = http.template(&write).unwrap();
    let fields =
        Fields(json!({ "key": "a/b", "value": "\"1\" &", "node": "n1", "request_id": "id" }));
    let request = HttpRequest::new(&http, template, Some(write.operation()), &fields);
    String::from_utf8(request.encode("10.0.0.1:80".parse().unwrap())).unwrap()
}

#[test]
fn a_long_path_is_not_cut_inside_a_parameter() {
    let request = HttpRequest {
        method: "GET".to_string(),
        path: format!("/kv?token=abc/def={}", "x".repeat(80)),
        headers: vec![],
        body: None,
    };
    assert_eq!(request.to_string(), "GET /kv");
}

#[test]
fn the_value_is_the_default_body() {
    assert_eq!(
        render("path: '/kv/{key}'"),
        "PUT /kv/a%2Fb HTTP/1.1\r\nHost: 10.0.0.1:80\r\nX-Id: id\r\nContent-Type: text/plain\r\n\
         Content-Length: 5\r\n\r\n\"1\" &"
    );
}

#[test]
fn placeholders_are_escaped_for_their_place() {
    for (keys, expected) in [
        (
            "path: '/a b?{key}={value}'",
            "PUT /a%20b?a%2Fb=%221%22%20%26 ",
        ),
        ("path: '/{key}/{value:base64}'", "/a%2Fb/IjEiICY%3D "),
        (
            "path: /, form: { k: '{key}', v: 'x {value}' }",
            "\nk=a%2Fb&v=x%20%221%22%20%26",
        ),
        (
            "path: /, body: '{{key}} {key}={value}'",
            "\n{key} a/b=\"1\" &",
        ),
        (
            r#"path: /, body: '{"a":{"{key}":"{value}"}}'"#,
            r#"{"a":{"a/b":"\"1\" &"}}"#,
        ),
        (
            "path: /, json: { z: [1, '1', true, null], '{key}': '{value}' }",
            r#"{"z":[1,"1",true,null],"a/b":"\"1\" &"}"#,
        ),
        (
            "path: '/{key}', headers: { x-id: '{node}' }",
            "80\r\nx-id: n1\r\nContent-Type",
        ),
    ] {
        let text = render(keys);
        assert!(text.contains(expected), "{keys}: {text}");
    }
}

#[test]
fn results_are_extracted() {
    let parse = |keys: &str| parse_value::<Extractor>("x", &format!("{{ {keys} }}")).unwrap();
    let response = |body: &str| HttpResponse {
        status: 200,
        headers: vec![("ETag".to_string(), " 9".to_string()); 2],
        body: body.to_string(),
        keeps_alive: false,
        is_unframed: false,
    };
    for (keys, body, expected) in [
        ("", "7\n", json!("7")),
        ("", "\"7\"", json!("7")),
        ("", "null", json!(null)),
        ("", "", json!(null)),
        ("header: etag", "7", json!("9")),
        ("pointer: /a~1b/0", r#"{"a/b":[7]}"#, json!("7")),
        ("pointer: /a", "{}", json!(null)),
        (
            "pointer: /*/v, base64: true",
            r#"[{"v":"Nw=="}]"#,
            json!("7"),
        ),
        (r"regex: 'v=(\d+)'", "k=1 v=7", json!("7")),
        (r"regex: '\d+'", "k=1 v=7", json!(["1", "7"])),
        ("pointer: /*", "[7, 7]", json!(["7", "7"])),
    ] {
        let found = extract::single(Some(&parse(keys)), &response(body));
        assert_eq!(found, Ok(expected), "{keys} in {body}");
    }
    for (keys, body, expected) in [
        ("", "[1, \"2\"]", json!([1, "2"])),
        ("", "1,2\n3\n", json!(["1", "2", "3"])),
        (
            "pointer: /rows/*/0",
            r#"{"rows":[[1],[2]]}"#,
            json!(["1", "2"]),
        ),
        (r"regex: '\d+'", "<a>1</a><a>2</a>", json!(["1", "2"])),
    ] {
        let found = extract::list(Some(&parse(keys)), &response(body));
        assert_eq!(found, Ok(expected), "{keys} in {body}");
    }
    let swapped = parse("pointer: /swapped");
    let flag = |body| extract::flag(Some(&swapped), &response(body));
    assert_eq!(
        (flag(r#"{"swapped":1}"#), flag("{}")),
        (Ok(json!(true)), Ok(json!(false)))
    );
    assert!(flag("yes").unwrap_err().contains("needs JSON"));
}
