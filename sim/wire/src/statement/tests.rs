//! Tests of the classification of single statements.

use super::*;

/// Classifies SQL, whose parameters follow ` with `, or commands in lower case.
fn classify(text: &str) -> Vec<Statement> {
    if text.starts_with(char::is_lowercase) {
        let words = |command: &str| Vec::from_iter(command.split(' ').map(String::from));
        let all = text.split("; ").map(words);
        return all.map(|words| commands::classify(&words)).collect();
    }
    let (sql, parameters) = text.split_at(text.find(" with (").unwrap_or(text.len()));
    sql::Session::default().classify(sql, parameters)
}

fn only(text: &str) -> Statement {
    let [statement] = classify(text).try_into().expect(text);
    statement
}

fn store(statement: Statement) -> Store {
    match statement.change {
        Some(Change::Store(store)) => store,
        other => panic!("`{}` stores nothing: {other:?}", statement.start),
    }
}

/// Describes the changes. A doubtful one has a question mark.
fn summary(statements: Vec<Statement>) -> String {
    let describe = |statement: Statement| {
        assert_eq!(statement.role == Role::Write, statement.change.is_some());
        Some(match statement.change? {
            Change::Removal => "removal".to_string(),
            Change::Store(store) if store.is_certain => store.kind,
            Change::Store(store) => format!("{}?", store.kind),
        })
    };
    Vec::from_iter(statements.into_iter().filter_map(describe)).join(", ")
}

#[test]
fn each_statement_that_may_store_counts() {
    for (text, expected) in [
        ("DELETE FROM sessions WHERE id = $1 with (7)", "removal"),
        ("DELETE FROM a; INSERT INTO b(c)", "removal, insert into b"),
        (
            "BEGIN; INSERT INTO s.b (c) VALUES (1); COMMIT",
            "insert into s.b",
        ),
        ("SET LOCAL a = '5s'; UPDATE b SET c = c + 1", "update b"),
        ("DISCARD ALL; UPDATE b SET c = c + 1", "update b"),
        ("/* SELECT /* a */ ; */ UPDATE b SET c = c + 1", "update b"),
        ("SELECT 'a\\'; UPDATE b SET c = c + 1", "update b"),
        (
            "WITH b AS (DELETE FROM a RETURNING last_update) SELECT count(*) FROM b",
            "removal",
        ),
        ("WITH b AS (DELETE FROM a) INSERT INTO c", "with?"),
        ("WITH b AS (UPDATE a SET c = 1) SELECT 1", "with?"),
        (
            "WITH b AS (WITH c AS (SELECT 1) INSERT INTO a TABLE c) SELECT 1",
            "with?",
        ),
        (
            "WITH b (c) AS (SELECT 1) INSERT INTO a TABLE b",
            "insert into a",
        ),
        ("DELETE FROM a RETURNING credit(id)", "delete?"),
        ("SELECT delete_token($1)", "select?"),
        ("SELECT \"credit\"(id) FROM users", "select?"),
        ("SELECT bank.round(id) FROM users", "select?"),
        ("SELECT DISTINCT ON (a) credit(a) FROM b", "select?"),
        (
            "SELECT * FROM a, redeem ($1) AS (b int) with (7)",
            "select?",
        ),
        ("(VALUES (coalesce(credit(1), 0)))", "values?"),
        ("SELECT * INTO b FROM a", "select?"),
        ("CALL delete_token(7)", "call?"),
        ("DO $a1$ BEGIN UPDATE b SET c = 1; END $a1$", "do?"),
        ("EXPLAIN (ANALYZE) UPDATE b SET c = 1", "explain?"),
        ("DECLARE a CURSOR FOR SELECT credit(1)", "declare?"),
        (
            "COPY a (b) FROM STDIN; COPY (DELETE FROM a) TO STDOUT",
            "copy?, copy?",
        ),
        (
            "PREPARE a (int) AS INSERT INTO b VALUES ($1); EXECUTE a(1)",
            "insert into b",
        ),
        (
            "PREPARE a AS SELECT $1; EXECUTE a(credit(1)); EXECUTE b",
            "execute?, execute?",
        ),
        ("get a; del a", "removal"),
        ("multi; get a; set used 1; incr credits; exec", "set, incr"),
        ("evalsha 1f 0; bf.add a b", "evalsha?, bf.add?"),
    ] {
        assert_eq!(summary(classify(text)), expected, "{text}");
    }
}

#[test]
fn known_reads_change_nothing() {
    for text in [
        "SELECT now(), pg_catalog.lower(a), b::numeric(9, 2) FROM c WHERE id IN (1) FOR UPDATE",
        "SELECT json_agg(a) FILTER (WHERE (b)) OVER (ORDER BY c) FROM unnest($1) AS d(e)",
        "WITH a AS (SELECT 1 FOR UPDATE), b (c) AS (VALUES (1)) SELECT \"update\" FROM a",
        "SELECT 'a'';DELETE', E'\\'; f(x)', $q$; f(x)$q$ -- ; DELETE",
        "SELECT a FROM b WHERE c = $1 with (x; update a)",
        "(SELECT 1) UNION (SELECT 2)",
        "EXPLAIN DELETE FROM a",
        "COPY a (b) TO STDOUT WITH (FORMAT csv)",
        "DECLARE a CURSOR WITH HOLD FOR SELECT 1",
        "watch a",
        "xrange a - +",
    ] {
        let statement = only(text);
        assert_eq!(
            (statement.role, statement.change),
            (Role::Read, None),
            "{text}"
        );
    }
}

#[test]
fn neither_the_length_nor_the_words_of_a_value_change_a_classification() {
    let long = "a".repeat(5_000);
    let removal = only(&format!("DELETE FROM a WHERE b = '{long}; INSERT f(x)'"));
    assert_eq!(removal.change, Some(Change::Removal));
    let [one, other] =
        [1, 2].map(|last| store(only(&format!("UPDATE a SET b = $1 with ({long}{last})"))));
    assert!(one.is_certain && one != other);
}

#[test]
fn no_text_makes_the_classification_panic() {
    let mut rng = squall_history::stream(11, "mutations");
    let words = "select|with|update|insert|set|do|prepare|execute|copy|explain|as|to|a|é|e'|'|\"|`|\\|$|$a$|(|)|.|:|;|/*|*/|--|\n| | ";
    let words = Vec::from_iter(words.split('|'));
    let mut count = 0;
    for _ in 0..5_000 {
        let text = String::from_iter((0..rng.below(12)).map(|_| *rng.pick(&words)));
        count += sql::Session::default().classify(&text, "").len();
    }
    assert!(count > 4_000, "{count}");
}

#[test]
fn only_an_assignment_of_the_same_values_can_be_repeated() {
    for (pattern, values, is_repeatable) in [
        ("UPDATE a SET gone = ? WHERE id = 'b-1'", ["true"; 2], true),
        ("UPDATE a SET gone = now(), b = ?", ["'c-1'"; 2], true),
        (
            "UPDATE a SET gone = '2027-01-01 10:00:0?'",
            ["1", "2"],
            true,
        ),
        (
            "UPDATE a SET b = $1 with (2027-01-01T10:00:0?Z)",
            ["1", "2"],
            true,
        ),
        (
            "UPDATE a SET b = $1 with (85000000000000?)",
            ["1", "2"],
            true,
        ),
        (
            "INSERT INTO a (b) VALUES (?) ON CONFLICT (b) DO UPDATE SET c = 1",
            ["1"; 2],
            true,
        ),
        ("UPDATE a SET balance = ?", ["110", "120"], false),
        ("UPDATE a SET name = ?", ["'b'", "'B'"], false),
        ("UPDATE a SET balance = balance + ?", ["10"; 2], false),
        ("UPDATE a SET b = array_append(b, ?)", ["1"; 2], false),
        ("UPDATE a SET b = NOT ?", ["b"; 2], false),
        ("INSERT INTO refunds VALUES (?)", ["10"; 2], false),
        (
            "INSERT INTO a VALUES (?) ON CONFLICT (b) DO UPDATE SET c = a.c + 1",
            ["1"; 2],
            false,
        ),
        (r#"set a {"at":180000000000?}"#, ["1", "2"], true),
        ("hset a gone ?", ["1"; 2], true),
        ("incrby a ?", ["10"; 2], false),
    ] {
        let [one, other] = values.map(|it| store(only(&pattern.replace('?', it))));
        assert!(one.is_certain && one.kind == other.kind, "{pattern}");
        assert!(one.assignment.is_none() || (one == other) == (values[0] == values[1]));
        let [one, other] = [one, other].map(|it| it.assignment_without_times());
        assert_eq!(one.is_some() && one == other, is_repeatable, "{pattern}");
    }
}

#[test]
fn an_assignment_that_chooses_its_rows_or_takes_a_lock_is_doubtful() {
    for text in [
        "UPDATE a SET b = true WHERE id = (SELECT id FROM a WHERE NOT b LIMIT 1)",
        "zadd a INCR 10 b",
        "set lock 7 NX PX 500",
    ] {
        let store = store(only(text));
        assert_eq!(
            (store.is_certain, store.assignment),
            (false, None),
            "{text}"
        );
    }
}

#[test]
fn only_calls_with_the_same_idempotency_key_are_one_change() {
    let [one, same, other, in_body] = [
        "Idempotency-Key: a",
        "idempotency-key: a",
        "idempotency-key: b",
        "\r\nidempotency-key: a",
    ]
    .map(|header| {
        let head = format!("POST /refunds HTTP/1.1\r\n{header}");
        store(services::classify("POST /refunds", head.as_bytes())).assignment
    });
    assert!(one.is_some() && one == same && one != other);
    assert_eq!(in_body, None);
}

#[test]
fn an_idempotency_key_does_not_distinguish_two_deletions() {
    let head = b"DELETE /files/7 HTTP/1.1\r\nIdempotency-Key: a";
    let [keyed, plain] = [&head[..], b""].map(|head| services::classify("DELETE /files/7", head));
    assert_eq!(keyed, plain);
}

#[test]
fn the_name_of_a_call_to_a_service_never_makes_it_a_removal() {
    for (name, expected) in [
        ("DELETE /tokens/1", "DELETE /tokens/*"),
        ("POST /v1/charges/a7/refunds", "POST /v1/charges/*/refunds"),
        ("/shop.Tokens/Remove", "/shop.Tokens/Remove?"),
        ("/shop.Cart/Checkout", "/shop.Cart/Checkout?"),
        ("GET /tokens/1", ""),
    ] {
        assert_eq!(summary(vec![services::classify(name, b"")]), expected);
    }
    let read = services::classify("/kv.Kv/Range", b"");
    assert_eq!(read.role, Role::Read);
    assert!(!store(read).is_certain);
}
