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
        assert_eq!(values(find_in_file("a.conf", text)), [expected], "{text}");
    }
    let arguments = [
        "mysql",
        "--password",
        "dummy0 dummy1",
        "--auth=admin:dummy2",
        "-pdummy3",
    ];
    let expected = ["dummy3", "dummy0 dummy1", "admin:dummy2"];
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

/// Returns what the rule finds if a setting is written in each form that a text can have.
fn in_each_form(name: &str, value: &str) -> [Vec<String>; 7] {
    let flag = format!("--{}", name.to_lowercase().replace('_', "-"));
    let all = [
        find_in_variable(name, value),
        find_in_setting(name, value),
        find_in_arguments(&["serve", &flag, value]),
        find_in_arguments(&["serve", &format!("{flag}={value}")]),
        find_in_text(&format!("serve {flag} {value} --verbose")),
        find_in_file("a.toml", &format!("{name} = \"{value}\"\n")),
        find_in_file("a.yaml", &format!("a:\n  {name}: {value}\n")),
    ];
    all.map(values)
}

#[test]
fn a_name_counts_by_all_of_its_words_in_every_form() {
    for (name, value) in [
        ("DB_PASSWORD", "letmein"),
        ("DB_PASSWORD_RO", "letmein"),
        ("DB_PASS_RO", "12345678"),
        ("PASSWORD_ADMIN", "dummy-1"),
        ("PASSWORD_DB", "dummy-1"),
        ("PGPASSWORD_REPLICA", "dummy-1"),
        ("GITHUB_TOKEN_CI", "dummy-1"),
        ("API_KEY_STRIPE", "dummy-1"),
        ("SIGNING_KEY_EU", "dummy-dummy-1"),
        ("VAULT_SECRET_ID", "dummy-1"),
    ] {
        assert_eq!(in_each_form(name, value), [[value]; 7], "{name}");
    }
    for (name, value) in [
        ("TOKEN_TTL", "60"),
        ("TOKEN_TTL", "3600000"),
        ("TOKEN_REFRESH", "1h30m0s"),
        ("TOKEN_URL", "http://login:8080/token"),
        ("TOKEN_SERVICE", "login:8080"),
        ("PASSWORD_FILE", "/path/to"),
        ("JWT_SECRET_FILE", "/path/to"),
        ("SECRET_TTL", "86400000"),
        ("PASSWORD_ENCRYPTION", "argon2id"),
        ("KEY_PREFIX", "orders-v2-eu-1"),
        ("KEY_BUFFER_SIZE", "268435456"),
        ("AUTH_DB", "users_v2"),
        ("ROUTING_KEY", "orders"),
        ("AUTHOR", "someone-1"),
    ] {
        assert_eq!(in_each_form(name, value).concat(), [""; 0], "{name}");
    }
}

#[test]
fn commands_and_requests_have_secrets_that_no_setting_names() {
    for text in [
        "redis-cli -h db -a # ping",
        "/usr/bin/mysql -uroot -p# shop",
        "curl -u ann:# http://db/",
        "curl -H 'Authorization: Bearer #' http://db/",
        "curl --oauth2-bearer # http://db/",
        "psql -c \"CREATE USER app PASSWORD '#'\"",
        "ALTER USER app IDENTIFIED BY '#';",
        "AUTH #\r\nINFO\r\n",
        "AUTH ann #\r\n",
        "[serve, --password, #, --verbose]",
    ] {
        let text = text.replace('#', "dummy-1");
        assert_eq!(values(find_in_text(&text)), ["dummy-1"], "{text}");
    }
    let token = "T0kenT0kenT0kenT0kenT0ken";
    for (word, expected) in [
        (format!("sk_test_{token}"), format!("sk_test_{token}")),
        (format!("https://example.org/hooks/{token}"), token.into()),
    ] {
        assert_eq!(values(find_in_arguments(&["notify", &word])), [expected]);
    }
    assert_eq!(
        values(find_in_file("db.password", "letmein\n")),
        ["letmein"]
    );
    let source = "password = 'letmein'\nheaders = {'token': 'dummy-1'}";
    assert_eq!(values(find_in_file("a.py", source)), ["letmein", "dummy-1"]);
}

#[test]
fn code_patterns_and_sentences_are_not_credentials() {
    for (path, text) in [
        ("a.sh", "serve --password \"$DB_PASSWORD\" --token=$token"),
        (
            "a.sh",
            "TOKEN=$(cat token-file); echo \"$API_KEY: missing-1\"",
        ),
        ("a.sh", "python3 -c 'token = headers.get(\"token\")'"),
        (
            "a.py",
            "password = request.password\nTOKEN_KEY = 'access_token'",
        ),
        ("serve", "#!/usr/bin/env python3\ntoken = sha256digest"),
        ("nginx.conf", "proxy_pass backend;\nssl_key server.key;"),
        ("a.yaml", "secretName: tls-cert\nauth: anonymous"),
        ("README", "password protected areas need a login"),
    ] {
        assert_eq!(find_in_file(path, text), [], "{text}");
    }
    for text in [r"issued token=(?<token>\d+)", "token: expired"] {
        assert_eq!(find_in_text(text), [], "{text}");
    }
    for line in [
        "pytest -k token tests/test_login2.py",
        "test -test.run=TestBase64EncodingRoundTrip",
        "serve --no-auth server.conf -p2p-port 80",
        "fetch https://example.org/commit/0123456789abcdef0123456789abcdef01234567",
    ] {
        let words = Vec::from_iter(line.split(' '));
        assert_eq!(find_in_arguments(&words), [], "{line}");
    }
    assert_eq!(find_in_setting("Idempotency-Key", "payment-1"), []);
}

#[test]
fn the_automaton_masks_what_a_search_for_each_form_would() {
    let word = |number: usize, len: usize| {
        String::from_iter((0..len).map(|bit| if (number >> bit) & 1 == 0 { 'a' } else { 'b' }))
    };
    // Two letters make the values overlap and contain each other.
    let all = (0..12).map(|number| ("A".to_string(), word(number * 397, 6 + number % 7)));
    let secrets = Secrets::of_values(&Vec::from_iter(all));
    for number in 0..200 {
        let text = word(number * 2_654_435_761, 36).into_bytes();
        let mut expected = text.clone();
        for ((form, _), start) in secrets
            .forms()
            .flat_map(|it| (0..36).map(move |at| (it, at)))
        {
            let rest = &text[start..];
            if rest.starts_with(form) || (rest.len() >= 8 && form.starts_with(rest)) {
                expected[start..start + form.len().min(rest.len())].fill(b'*');
            }
        }
        assert_eq!(secrets.masked(&text), expected);
    }
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
#[allow(clippy::disallowed_methods, reason = "it prints real times")]
fn full_each_of_many_secrets_is_hidden() {
    let secret = |number: u32| format!("dummy-{:08x}-x", number.wrapping_mul(2_654_435_761));
    let line = |number: u32| {
        let value = if number.is_multiple_of(100) {
            secret(0)
        } else {
            "dummy".into()
        };
        format!("2026-01-01T00:00:00Z INFO request {number} of user {value} served in 3 ms")
    };
    let lines = Vec::from_iter((0..100_000).map(line));
    for count in [1, 100, 10_000] {
        let all = Vec::from_iter((0..count).map(|number| ("A".to_string(), secret(number))));
        let start = std::time::Instant::now();
        let secrets = Secrets::of_values(&all);
        assert_eq!(secrets.hide(&secret(0)), "${A}");
        let built = start.elapsed();
        let hidden = lines.iter().filter(|line| secrets.hide(line) != **line);
        assert_eq!(hidden.count(), 1_000);
        let bytes: usize = lines.iter().map(String::len).sum();
        let searched = start.elapsed() - built;
        println!("{count} secrets: built in {built:?}, {bytes} bytes in {searched:?}");
        assert!(
            all.iter()
                .all(|(_, value)| secrets.are_in(value.as_bytes()))
        );
    }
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
    let after_scheme = find_in_variable("A", &format!("Bearer {token}"));
    assert_eq!(after_scheme, [("A".to_string(), token.to_string())]);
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
