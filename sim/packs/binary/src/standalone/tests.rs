//! Tests of the values that reach a script.

use super::{python::*, *};

fn secrets(tree: &Json) -> HiddenSecrets {
    let file = SystemFile::parse("s.yaml".as_ref(), "format: 1\nname: s\nbinary: s\n").unwrap();
    HiddenSecrets::find(&file, tree)
}

#[test]
fn a_string_stays_on_one_line_of_ascii() {
    let text = json!("\"\"\"\n\\ \u{2028}é\0");
    let expected = r#""\"\"\"\n\\ \U00002028\U000000e9\u0000""#;
    assert_eq!(literal(&text), expected);
    assert_eq!(quoted_block("a\r# b\n```"), "\n    a # b\n    ```\n");
}

#[test]
fn a_credential_is_hidden_wherever_it_occurs() {
    let mut tree = json!([{
        "args": ["--requirepass", "first-one", "--url=db://me:second-one@db"],
        "env": { "API_TOKEN": "third-one", "SECRET_KEY_BASE": "/a&fifth-one" },
        "send": "GET /?api_key=sixth-one&a=1",
        "files": { "a.conf": "password = \"fourth-one\"\n" },
        "headers": { "Authorization": "Bearer third-one" },
        "body": "first-one",
    }]);
    secrets(&tree.clone()).hide_in(&mut tree);
    assert!(!tree.to_string().contains("-one"), "{tree}");
    assert_eq!(tree[0]["body"], "<secret:REQUIREPASS>");
    assert_eq!(
        tree[0]["headers"]["Authorization"],
        "Bearer <secret:API_TOKEN>"
    );
}

#[test]
fn paths_variables_and_ordinary_words_are_not_credentials() {
    let tree = json!([{
        "executable": "/usr/bin/postgres",
        "args": ["--tls-key=/opt/system/key.pem", "--no-password", "--verbose"],
        "env": { "DB_PASSWORD": "postgres", "PASSWORD": "password", "TOKEN": "test" },
        "headers": { "authorization": "Bearer ${token_1}" },
    }]);
    assert_eq!(secrets(&tree).notes().next(), None);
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
