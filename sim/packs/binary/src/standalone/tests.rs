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
