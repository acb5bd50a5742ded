//! Recognises the calls that only remove data, and those that can be repeated without an effect.
//!
//! Two copies of a request may both succeed if they do nothing else, so a doubtful call counts as storing.

use crate::statement::{Sql, Statement};
use std::ops::RangeInclusive;

/// The commands of Redis that only remove data.
const REDIS_REMOVALS: [&str; 6] = ["del", "getdel", "hdel", "srem", "unlink", "zrem"];

/// The commands of Redis whose result does not depend on the old value.
const REDIS_ASSIGNMENTS: &str =
    "expire expireat hmset hset mset pexpire psetex sadd set setex zadd";

/// The commands of Redis that change more whenever they are repeated.
const REDIS_ADDITIONS: &str =
    "append decr decrby hincrby incr incrby incrbyfloat lpush rpush xadd zincrby";

/// The lengths of a current time in milliseconds or microseconds.
const TIME_DIGITS: RangeInclusive<usize> = 13..=16;

/// The first words of the statements that only frame or set up others.
const FRAMING: [&str; 4] = ["begin", "rollback", "set", "start"];

/// The keywords that can precede a parenthesis, and common functions that store nothing.
const HARMLESS: &str = "all and any array as cast coalesce count exists from in join lower max min \
    not now on or select set_config sum upper using values where with";

/// A statement, a command or another call that may store data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Store {
    /// Its first words, such as `insert into refunds`, which are the same in every run.
    pub kind: String,
    /// Its text, if repeating that changes nothing more.
    pub assignment: Option<String>,
    /// False if it may also be a read, or have no lasting effect.
    pub is_certain: bool,
}

impl Store {
    /// Returns the text of an assignment without the values that look like times. A difference in
    /// those may be harmless, or may be a second extension of a deadline or a large amount.
    pub fn assignment_without_times(&self) -> Option<String> {
        self.assignment.as_deref().map(without_times)
    }
}

/// The largest change that a call can make to its dependency.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Footprint {
    /// True if it removes data.
    pub removes: bool,
    /// True if it commits a transaction.
    pub commits: bool,
    /// Its statements that may store data.
    pub stores: Vec<Store>,
}

impl Footprint {
    /// A call that only removes data.
    pub const REMOVAL: Footprint = Footprint {
        removes: true,
        commits: false,
        stores: Vec::new(),
    };

    /// Returns the footprint of a call whose effect is unknown.
    pub fn doubtful(kind: &str) -> Footprint {
        let mut footprint = Footprint::default();
        footprint.add_doubtful(kind);
        footprint
    }

    fn add(&mut self, kind: String, assignment: Option<String>) {
        self.stores.push(Store {
            kind,
            assignment,
            is_certain: true,
        });
    }

    pub(crate) fn add_doubtful(&mut self, kind: &str) {
        self.stores.push(Store {
            kind: kind.to_string(),
            assignment: None,
            is_certain: false,
        });
    }

    /// Classifies a call to another service. Its name is the service's own choice, so only HTTP's methods count.
    pub(crate) fn of_request(name: &str) -> Footprint {
        let mut footprint = Footprint::default();
        let is_id = |part: &str| {
            part.matches(|it: char| it.is_ascii_digit()).count()
                > usize::from(part.starts_with('v'))
        };
        let parts = name.split('/').map(|it| if is_id(it) { "*" } else { it });
        let kind = Vec::from_iter(parts).join("/");
        match name.split_once(' ') {
            Some(("GET" | "HEAD", _)) => {}
            Some(("DELETE", _)) => footprint.add(kind, Some(name.to_string())),
            Some(("POST" | "PATCH", _)) => footprint.add(kind, None),
            _ => footprint.add_doubtful(&kind),
        }
        footprint
    }

    /// Lets the calls with the same `Idempotency-Key` in their `head` count as one change.
    pub(crate) fn note_idempotency_key(&mut self, head: &[u8]) {
        let head = String::from_utf8_lossy(head);
        let lines = head.lines().take_while(|it| !it.is_empty());
        let mut headers = lines.filter_map(|it| it.split_once(':'));
        let key = headers.find(|it| it.0.to_ascii_lowercase().ends_with("idempotency-key"));
        for (store, (_, key)) in self.stores.iter_mut().zip(key) {
            // A call that can be repeated anyway stays so with a new key.
            let keyed = format!("{} key:{}", store.kind, key.trim());
            store.assignment.get_or_insert(keyed);
        }
    }

    /// Classifies the statements or commands of a message. `is_read` gets the first word of each.
    pub(crate) fn of_statements(
        statements: &[Statement],
        is_read: impl Fn(&str) -> bool,
    ) -> Footprint {
        let mut footprint = Footprint::default();
        for statement in statements {
            match statement {
                Statement::Sql(sql) => footprint.add_sql(sql, &is_read),
                Statement::Command(words) => footprint.add_command(words, &is_read),
                Statement::Other(kind) => footprint.add_doubtful(kind),
            }
        }
        footprint
    }

    fn add_sql(&mut self, Sql { whole, code }: &Sql, is_read: &dyn Fn(&str) -> bool) {
        let words = Vec::from_iter(code.split(is_separator).filter(|it| !it.is_empty()));
        let has = |wanted: &[&str]| words.iter().any(|it| wanted.contains(it));
        let Some(&verb) = words.first() else { return };
        match verb {
            "commit" | "end" => self.commits = true,
            "with" | "select" | "delete" if calls_function(code) => self.add_doubtful(verb),
            "with" if has(&["insert", "merge", "update"]) => self.add_doubtful(verb),
            "with" | "delete" => self.removes |= has(&["delete"]),
            _ if is_read(verb) || FRAMING.contains(&verb) => {}
            // A repetition of this may change another row.
            "update" if is_assignment(code) && has(&["select", "limit"]) => self.add_doubtful(verb),
            "insert" | "update" => {
                let start = code.split([' ', '(']).filter(|it| !it.is_empty());
                let kind = Vec::from_iter(start.take(if verb == "insert" { 3 } else { 2 }));
                self.add(kind.join(" "), is_assignment(code).then(|| whole.clone()));
            }
            _ => self.add_doubtful(verb),
        }
    }

    fn add_command(&mut self, words: &[String], is_read: &dyn Fn(&str) -> bool) {
        let Some(verb) = words.first().map(|it| it.to_ascii_lowercase()) else {
            return;
        };
        // The options follow the key, and for `SET` also the value.
        let options = words.iter().skip(if verb == "set" { 3 } else { 2 });
        let is_conditional = options
            .map(|it| it.to_ascii_lowercase())
            .any(|it| it == "nx" || it == "incr");
        match &*verb {
            verb if REDIS_REMOVALS.contains(&verb) => self.removes = true,
            "blmove" => self.add_doubtful(&verb),
            verb if is_read(verb) => {}
            // A repetition of these may change the old value, or may only wait for a lock.
            "set" | "zadd" if is_conditional => self.add_doubtful(&verb),
            _ if lists(REDIS_ASSIGNMENTS, &verb) => self.add(verb, Some(words.join(" "))),
            _ if lists(REDIS_ADDITIONS, &verb) => self.add(verb, None),
            _ => self.add_doubtful(&verb),
        }
    }
}

fn lists(words: &str, word: &str) -> bool {
    words.split(' ').any(|it| it == word)
}

fn is_separator(character: char) -> bool {
    !character.is_ascii_alphanumeric() && character != '_'
}

/// Returns whether a statement calls a function that could make any change.
fn calls_function(statement: &str) -> bool {
    statement.match_indices('(').any(|(index, _)| {
        let before = statement[..index].trim_end().trim_end_matches(['"', '`']);
        let name = before.rsplit(is_separator).next().unwrap_or_default();
        !name.is_empty() && !lists(HARMLESS, name)
    })
}

/// Returns whether the code of a statement is an update or an upsert whose new values do not depend on the old.
fn is_assignment(statement: &str) -> bool {
    let is_update = statement.trim_start().starts_with("update ");
    let start = if is_update {
        " set "
    } else {
        " do update set "
    };
    let Some((_, rest)) = statement.split_once(start) else {
        return false;
    };
    let ends = [" where ", " returning "].map(|it| rest.find(it));
    let values = &rest[..ends.into_iter().flatten().min().unwrap_or(rest.len())];
    let mut words = values.split(is_separator);
    !values.contains(['+', '-', '*', '/', '|', '#', '&', '<', '>', '%', '^', '~'])
        && !words.any(|it| ["case", "not", "select"].contains(&it))
        && !calls_function(values)
}

fn without_times(statement: &str) -> String {
    let is_time = |value: &str| {
        let value = value.trim_matches([':', '{', '}']);
        let digits = value.bytes().take_while(u8::is_ascii_digit).count();
        let is_clock = [4, 2].contains(&digits) && value.matches(':').count() >= 2;
        is_clock || (digits == value.len() && TIME_DIGITS.contains(&digits))
    };
    let parts = statement.split([' ', ',', '(', ')', '\'', '"', '=']);
    Vec::from_iter(parts.filter(|it| !it.is_empty() && !is_time(it))).join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::statement::split_sql;

    /// Classifies statements, whose parameters follow ` with `, or commands.
    fn of_message(text: &str, is_sql: bool, is_read: impl Fn(&str) -> bool) -> Footprint {
        let (sql, parameters) = text.split_at(text.find(" with (").unwrap_or(text.len()));
        let words = |it: &str| Statement::Command(it.split(' ').map(String::from).collect());
        let statements = if is_sql {
            split_sql(sql, parameters)
        } else {
            text.split("; ").map(words).collect()
        };
        Footprint::of_statements(&statements, is_read)
    }

    #[test]
    fn neither_the_length_nor_the_words_of_a_value_change_a_footprint() {
        let long = "a".repeat(5_000);
        let of = |text: String| of_message(&text, true, |verb| verb == "select");
        assert_eq!(
            of(format!("DELETE FROM a WHERE b = '{long}; INSERT f(x)'")),
            Footprint::REMOVAL
        );
        assert_eq!(
            of("SELECT a FROM b WHERE c = $1 with (x; update a)".into()),
            Footprint::default()
        );
        let [one, other] = [1, 2].map(|it| of(format!("UPDATE a SET b = $1 with ({long}{it})")));
        assert!(one.stores.len() == 1 && one.stores[0].is_certain && one != other);
    }

    #[test]
    fn each_statement_that_may_store_counts() {
        let is_read = |verb: &str| ["select", "get", "blmove"].contains(&verb);
        for (text, is_sql, removes, stores) in [
            ("DELETE FROM sessions WHERE id = $1 with (7)", true, true, 0),
            ("DELETE FROM a; INSERT INTO b", true, true, 1),
            (
                "WITH b AS (DELETE FROM a RETURNING last_update) SELECT count(*) FROM b",
                true,
                true,
                0,
            ),
            ("WITH b AS (DELETE FROM a) INSERT INTO c", true, false, 1),
            ("DELETE FROM a RETURNING credit(id)", true, false, 1),
            ("SELECT now() FROM a WHERE id IN (1)", true, false, 0),
            ("SELECT delete_token($1)", true, false, 1),
            ("SELECT \"credit\"(id) FROM users", true, false, 1),
            ("select * from redeem ($1) with (7)", true, false, 1),
            ("CALL delete_token(7)", true, false, 1),
            ("COMMIT", true, false, 0),
            ("BEGIN; INSERT INTO b", true, false, 1),
            ("GET a; DEL a", false, true, 0),
            ("GET a; SET used 1; INCR credits", false, false, 2),
            ("BLMOVE a b LEFT LEFT 0", false, false, 1),
        ] {
            let found = of_message(text, is_sql, is_read);
            assert_eq!(
                (found.removes, found.stores.len()),
                (removes, stores),
                "{text}"
            );
        }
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
            let is_sql = pattern.starts_with(char::is_uppercase);
            let [one, other] = values.map(|it| {
                of_message(&pattern.replace('?', it), is_sql, |_| false)
                    .stores
                    .remove(0)
            });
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
            let is_sql = text.starts_with(char::is_uppercase);
            let store = of_message(text, is_sql, |_| false).stores.remove(0);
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
        .map(|it| {
            let mut footprint = Footprint::of_request("POST /refunds");
            let head = format!("POST /refunds HTTP/1.1\r\n{it}");
            footprint.note_idempotency_key(head.as_bytes());
            footprint.stores.remove(0).assignment
        });
        assert!(one.is_some() && one == same && one != other);
        assert_eq!(in_body, None);
    }

    #[test]
    fn an_idempotency_key_does_not_distinguish_two_deletions() {
        let mut keyed = Footprint::of_request("DELETE /files/7");
        keyed.note_idempotency_key(b"DELETE /files/7 HTTP/1.1\r\nIdempotency-Key: a");
        assert_eq!(keyed, Footprint::of_request("DELETE /files/7"));
    }

    #[test]
    fn the_name_of_a_call_to_a_service_never_makes_it_a_removal() {
        for (name, kind, is_certain) in [
            ("DELETE /tokens/1", "DELETE /tokens/*", true),
            (
                "POST /v1/charges/a7/refunds",
                "POST /v1/charges/*/refunds",
                true,
            ),
            ("/shop.Tokens/Remove", "/shop.Tokens/Remove", false),
        ] {
            let Footprint {
                removes, stores, ..
            } = Footprint::of_request(name);
            assert_eq!(
                (removes, &*stores[0].kind, stores[0].is_certain),
                (false, kind, is_certain)
            );
        }
        assert_eq!(Footprint::of_request("GET /tokens/1"), Footprint::default());
    }
}
