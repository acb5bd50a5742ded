//! Tests of finding and hiding secrets.

use super::*;
use base64::{Engine as _, engine::general_purpose::STANDARD};

fn values(found: Vec<(String, String)>) -> Vec<String> {
    found.into_iter().map(|it| it.1).collect()
}

#[test]
fn a_credential_is_found_as_a_whole() {
    for (text, expected) in [
        ("password = \"ab;dummy9\"", "ab;dummy9"),
        ("token = 'first6&dummyA' # the token", "first6&dummyA"),
        ("<a><password>dummy B</password></a>", "dummy B"),
        ("  db.passphrase: two words # why", "two words"),
        ("requirepass dummy;C", "dummy;C"),
        (r#"{"a": 1, "jwtKey": "x\"dummyD", "b": 2}"#, r#"x\"dummyD"#),
        ("GET /?api_key=dummyE&a=1", "dummyE"),
        ("password=dummyF&user=ann", "dummyF"),
        ("url: db://me:p@ss:dummyG@db/x", "p@ss:dummyG"),
        ("sh -c 'serve --password dummyH --verbose'", "dummyH"),
    ] {
        assert_eq!(values(find_in_text(text)), [expected], "{text}");
    }
    let arguments = [
        "--password",
        "dummy0 dummy1",
        "--auth=admin:dummy2",
        "-pdummy3",
    ];
    let expected = ["dummy0 dummy1", "admin:dummy2", "dummy3"];
    assert_eq!(values(find_in_arguments(&arguments)), expected);
    for name in [
        "KEY_PASSPHRASE",
        "NEO4J_AUTH",
        "SERVICE_CREDENTIALS",
        "API_KEYS",
        "jwtKey",
        "DB_PWD",
        "DB_PASSWORD_PROD",
        "API_KEY_2",
    ] {
        assert_eq!(
            values(find_in_variable(name, "a/dummy")),
            ["a/dummy"],
            "{name}"
        );
    }
    let header = find_in_setting("Authorization", "Basic ann:dummy:4");
    assert_eq!(values(header), ["dummy:4"]);
}

#[test]
fn settings_and_data_are_not_credentials() {
    let arguments = [
        "--auth=scram-sha-256",
        "--max-keys",
        "1000000",
        "-p8080:80",
        "-peer-urls",
        "--key",
        "user-17",
    ];
    assert_eq!(find_in_arguments(&arguments), []);
    let text = "{\"key\": \"user-17\", \"author\": \"someone\"}\nkey_file = my-key.pem\n# the token expires soon";
    assert_eq!(find_in_text(text), []);
    for (name, value) in [
        ("PWD", "/home/app"),
        ("TLS_KEY", "certs/server.pem"),
        ("MAX_KEYS", "1000000"),
        ("SORT_KEY", "created_at"),
        ("POSTGRES_PASSWORD", "postgres"),
        ("REGION", "eu-central-1"),
        ("HOST", "localhost"),
        ("URL", "http://registry:8080/@scope/package"),
        ("DSN", "host=db user=someone sslmode=require"),
        ("IMAGE", "registry/app:stable@sha256:0a1b"),
        ("SENDER", "mailto:someone@example.org"),
        ("CODEC", "org.example.Http2ConnectionHandlerFactory"),
    ] {
        assert_eq!(find_in_variable(name, value), [], "{name}");
    }
}

#[test]
fn only_the_credentials_inside_a_value_are_hidden() {
    for template in [
        "host=db password=# dbname=app",
        "password=# host=db",
        "host=db password = '#' user=app",
        "postgres://app:#@db:5432/app?sslmode=disable",
        "redis://:#@cache",
        "https://x-access-token:#@example.org/repository",
        "amqp://app@one,amqp://app:#@two",
        "jdbc:postgresql://db/app?user=app&password=#&ssl=true",
        "jdbc:sqlserver://db;user=app;password=#;encrypt=true",
        "jdbc:oracle:thin:app/#@db:1521:app",
        "app:#@tcp(db:3306)/app",
        "Server=db;Password=#;User Id=app",
        "Driver={SQL};UID=app;PWD={#};",
        "Pwd=#;Uid=app",
        "AccountName=app;AccountKey=#;EndpointSuffix=example.org",
        "https://example.org/?key=#&sig=#",
        "-Ddb.password=# -ea",
        "-Xmx1g -Ddb.password=# -ea",
        "--user app --password # --verbose",
        r##"{"user": "app", "password": "#"}"##,
        "tenant=one,Authorization=Bearer #,region=two",
    ] {
        for secret in ["dummy-1", "du/mmy+2==", "only%21letters"] {
            let value = template.replace('#', secret);
            let found = find_in_variable("SETTING", &value);
            let mut hidden = Secrets::of_values(&found).masked(value.as_bytes()).to_vec();
            hidden.dedup_by(|next, last| *next == b'*' && *last == b'*');
            let hidden = String::from_utf8(hidden).unwrap();
            assert_eq!(hidden, template.replace('#', "*"), "{value}");
        }
    }
}

#[test]
fn a_value_is_found_in_each_form_that_a_program_may_read() {
    let token = "T0kenT0kenT0kenT0kenT0ken";
    for (value, expected) in [
        ("db://app:dummy%2F1@db", &["dummy%2F1", "dummy/1"][..]),
        ("Server=db;Password=a b c d;Uid=app", &["a b c d"]),
        ("/?password=dummy1&ssl", &["dummy1&ssl", "dummy1"]),
        ("/?password=dummy'1&a=1", &["dummy'1"]),
        ("nats://dummy-123@queue", &["dummy-123"]),
        ("sk_dummy1dummy2", &["sk_dummy1dummy2"]),
        (&format!("https://example.org/hooks/{token}"), &[token]),
    ] {
        assert_eq!(values(find_in_variable("A", value)), expected, "{value}");
    }
    assert_eq!(
        values(find_in_variable("DB_PASS", "12345678")),
        ["12345678"]
    );
    let whole = values(find_in_variable("AUTH", "Bearer dummy-1"));
    assert_eq!(whole, ["Bearer dummy-1", "dummy-1"]);
    assert_eq!(
        values(find_in_private_variable("A", "any text")),
        ["any text"]
    );
}

#[test]
fn a_value_has_all_its_names_and_a_name_one_value() {
    let all = [("DSN", "dummy-1"), ("A", "dummy-1"), ("DSN", "dummy-2")];
    let secrets = Secrets::of_values(&all.map(|it| (it.0.to_string(), it.1.to_string())));
    assert_eq!(secrets.from_variables("${env.A}"), Ok("dummy-1".into()));
    let shown = secrets.hide("dummy-1 dummy-2 ${B}");
    assert_eq!(shown, "${DSN} ${DSN_2} ${B}");
    assert_eq!(secrets.reveal(&shown), "dummy-1 dummy-2 ${B}");
}

#[test]
fn a_secret_is_hidden_in_each_encoding() {
    let value = "s3cr/et+\"4711";
    let secrets = Secrets::of_values(&[("TOKEN".to_string(), value.to_string())]);
    for user in ["", "a", "ab", "ann:"] {
        let header = format!("Basic {}", STANDARD.encode(format!("{user}{value}")));
        let hidden = secrets.hide(&header);
        assert!(hidden.contains("${TOKEN}") && hidden.len() < 24, "{hidden}");
    }
    assert_eq!(
        secrets.hide(&format!("/?t={}&a", url_encoded(value))),
        "/?t=${TOKEN}&a"
    );
    assert!(secrets.are_in(format!("{value:?}").as_bytes()) && !secrets.are_in(b"s3cr"));
}

#[test]
fn variables_restore_the_text_with_the_present_values() {
    let of = |value: &str| Secrets::of_values(&[("A".to_string(), value.to_string())]);
    let text = |value: &str| {
        format!(
            "{value} {} {value:?} {} ${{id_1}}",
            url_encoded(value),
            STANDARD.encode(value)
        )
    };
    let stored = of("a/b\"cdefg").to_variables(&text("a/b\"cdefg"));
    assert_eq!(
        stored,
        "${env.A} ${env.A:url} \"${env.A:json}\" ${env.A:base64} ${id_1}"
    );
    assert_eq!(
        of("new/\"value").from_variables(&stored),
        Ok(text("new/\"value"))
    );
    assert_eq!(
        Secrets::default().from_variables(&stored),
        Err("A".to_string())
    );
}

#[test]
fn each_usual_encoding_becomes_a_variable_and_other_text_survives() {
    let secrets = Secrets::of_values(&[("A".to_string(), "wört/1 2+".to_string())]);
    for form in [
        "w%C3%B6rt/1%202%2B",
        "w%C3%B6rt%2F1+2%2B",
        r"w\u00f6rt/1 2+",
    ] {
        let text = format!("${{env.HOME}} {form}");
        let stored = secrets.to_variables(&text);
        assert!(stored.contains(" ${env.A:"), "{stored}");
        assert_eq!(secrets.hide(form), "${A}");
        assert_eq!(secrets.from_variables(&stored), Ok(text));
    }
}
