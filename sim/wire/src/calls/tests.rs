//! Tests of the effects and the outcomes of calls, from the bytes of whole dialogues.

use super::{CallEffect::*, *};
use std::collections::BTreeMap;

#[derive(Default)]
struct Dialogue {
    decoder: CallDecoder,
    changes: BTreeMap<StatementId, Change>,
}

impl Dialogue {
    fn postgres() -> Dialogue {
        let mut dialogue = Dialogue::default();
        dialogue.call("", &frame("", b"\0\x03\0\0user\0app\0\0"));
        dialogue.reply("", &[frame("R", &[0; 4]), frame("Z", b"I")].concat());
        dialogue
    }

    fn call(&mut self, name: &str, bytes: &[u8]) -> DecodedCall {
        let call = self.decoder.call(name, bytes);
        self.changes.extend(call.changes.clone());
        call
    }

    /// Delivers the bytes of a database in small pieces.
    fn reply(&mut self, name: &str, bytes: &[u8]) {
        for piece in bytes.chunks(if name.is_empty() { 3 } else { usize::MAX }) {
            self.decoder.reply(name, piece);
        }
    }

    /// Runs lines of the form `SQL => RESULTS`, and returns the effect of each.
    ///
    /// Statements that `|` separates are sent as a pipeline. A result is a tag, a severity with a
    /// code, or the status of the transaction.
    fn run_sql(&mut self, lines: &[&str]) -> Vec<Option<CallEffect>> {
        let prepared = |sql: &str| match sql {
            "SYNC" => frame("S", b""),
            _ => {
                let parse = frame("P", format!("\0{sql}\0\0\0").as_bytes());
                [parse, frame("B", &[0; 8]), frame("E", &[0; 5])].concat()
            }
        };
        let result = |text: &str| match text.split_once(' ') {
            Some((severity @ ("ERROR" | "FATAL"), code)) => {
                frame("E", format!("S{severity}\0C{code}\0\0").as_bytes())
            }
            None if text.len() == 1 => frame("Z", text.as_bytes()),
            None if text.is_empty() => frame("I", b""),
            _ => frame("C", format!("{text}\0").as_bytes()),
        };
        let run = |line: &&str| {
            let (sql, results) = line.split_once(" => ").unwrap();
            let bytes = if sql.contains(" | ") {
                sql.split(" | ").flat_map(prepared).collect()
            } else {
                frame("Q", format!("{sql}\0").as_bytes())
            };
            let effect = self.call("", &bytes).effect;
            self.reply("", &Vec::from_iter(results.split(", ").flat_map(result)));
            effect
        };
        lines.iter().map(run).collect()
    }

    /// Like [`Dialogue::run_sql`], with `; ` between commands and a space for each end of a line.
    fn run_commands(&mut self, lines: &[&str]) -> Vec<Option<CallEffect>> {
        let command = |text: &str| {
            let words = text.split(' ');
            let strings = words
                .clone()
                .map(|word| format!("${}\r\n{word}\r\n", word.len()));
            format!("*{}\r\n{}", words.count(), String::from_iter(strings))
        };
        let run = |line: &&str| {
            let (commands, replies) = line.split_once(" => ").unwrap();
            let bytes = String::from_iter(commands.split("; ").map(command));
            let effect = self.call("", bytes.as_bytes()).effect;
            self.reply("", format!("{replies} ").replace(' ', "\r\n").as_bytes());
            effect
        };
        lines.iter().map(run).collect()
    }

    /// Describes the changes that may have lasted. A doubtful one has a question mark.
    fn lasting(mut self) -> String {
        for (id, outcome) in self.decoder.take_outcomes() {
            match (outcome, self.changes.get_mut(&id)) {
                (Outcome::Void, _) => _ = self.changes.remove(&id),
                (Outcome::Doubtful, Some(Change::Store(store))) => store.is_certain = false,
                (Outcome::Doubtful, _) => {}
            }
        }
        let describe = |change| match change {
            Change::Removal => "removal".to_string(),
            Change::Store(store) => {
                let name = store.kind.rsplit(' ').next().unwrap();
                format!("{name}{}", if store.is_certain { "" } else { "?" })
            }
        };
        Vec::from_iter(self.changes.into_values().map(describe)).join(" ")
    }
}

fn frame(tag: &str, body: &[u8]) -> Vec<u8> {
    [tag.as_bytes(), &(body.len() as u32 + 4).to_be_bytes(), body].concat()
}

#[test]
fn a_write_has_its_effect_wherever_it_stands_in_a_message() {
    for (sql, effect) in [
        ("UPDATE a SET b = 1", Some(Lasting)),
        ("SELECT credit(1, 10)", Some(Lasting)),
        ("BEGIN; UPDATE a SET b = 1; COMMIT", Some(Lasting)),
        (
            "SET LOCAL lock_timeout = '5s'; UPDATE a SET b = 1",
            Some(Lasting),
        ),
        ("SELECT 1; DO $$ BEGIN PERFORM 1; END $$", Some(Lasting)),
        (
            "DISCARD ALL | SYNC | UPDATE a SET b = 1 | SYNC",
            Some(Lasting),
        ),
        ("BEGIN | UPDATE a SET b = 1 | SYNC", Some(Staged)),
        ("BEGIN; SELECT count(*) FROM a; COMMIT", Some(Read)),
        ("DISCARD ALL; SET a = 1", None),
    ] {
        let effects = Dialogue::postgres().run_sql(&[&format!("{sql} => I")]);
        assert_eq!(effects, [effect], "{sql}");
    }
    let pipeline = "GET a; INCR b => $-1 :1";
    assert_eq!(
        Dialogue::default().run_commands(&[pipeline]),
        [Some(Lasting)]
    );
}

#[test]
fn only_the_commit_of_a_transaction_that_has_changed_something_lasts() {
    for (result, effect) in [
        ("UPDATE 1, T", Some(Lasting)),
        ("UPDATE 0, T", None),
        ("ERROR 23505, E", None),
    ] {
        let update = format!("UPDATE a SET b = 1 => {result}");
        let lines = ["BEGIN => BEGIN, T", &update, "COMMIT => COMMIT, I"];
        let effects = Dialogue::postgres().run_sql(&lines);
        assert_eq!(effects, [None, Some(Staged), effect], "{result}");
    }
    let lines = ["MULTI => +OK", "INCR a => +QUEUED", "EXEC => *1 :1"];
    let effects = Dialogue::default().run_commands(&lines);
    assert_eq!(effects, [None, Some(Staged), Some(Lasting)]);
}

#[test]
fn a_write_that_has_once_found_no_row_is_a_poll() {
    let mut dialogue = Dialogue::postgres();
    dialogue.run_sql(&["SET a = 1; SELECT next_job() => SET, SELECT 0, I"]);
    for (sql, is_poll) in [
        ("SELECT next_job()", true),
        ("SET a = 1; SELECT credit()", false),
    ] {
        let call = dialogue.call("", &frame("Q", format!("{sql}\0").as_bytes()));
        assert_eq!(call.is_poll, is_poll, "{sql}");
    }
}

#[test]
fn only_the_statements_that_postgresql_has_committed_last() {
    let begin = "BEGIN; INSERT INTO a => BEGIN, INSERT 0 1, T";
    let nested = "SAVEPOINT s; INSERT INTO b => SAVEPOINT, INSERT 0 1, T";
    let commit = "COMMIT => COMMIT, I";
    let cases: &[(&[&str], &str)] = &[
        (&[begin, commit, "ROLLBACK => ROLLBACK, I"], "a"),
        (&[begin, "ROLLBACK => ROLLBACK, I"], ""),
        (
            &[
                begin,
                "COMMIT => ERROR 23503, I",
                "INSERT INTO b => INSERT 0 1, I",
            ],
            "b",
        ),
        (&[begin, "COMMIT => FATAL 57P01"], "a?"),
        (
            &[
                begin,
                "SELECT credit() => ERROR 40001, E",
                "COMMIT => ROLLBACK, I",
            ],
            "",
        ),
        (
            &[begin, nested, "ROLLBACK TO s => ROLLBACK, T", commit],
            "a",
        ),
        (&[begin, nested, "RELEASE s => RELEASE, T", commit], "a b"),
        (
            &[
                begin,
                nested,
                "SELECT 1 => ERROR 22012, E",
                "ROLLBACK TO s => ROLLBACK, T",
                commit,
            ],
            "a",
        ),
        (
            &[
                begin,
                nested,
                nested,
                "RELEASE s; ROLLBACK TO s => RELEASE, ROLLBACK, T",
                commit,
            ],
            "a",
        ),
        (
            &[
                begin,
                "COMMIT AND CHAIN; INSERT INTO b; ABORT => COMMIT, INSERT 0 1, ROLLBACK, I",
            ],
            "a",
        ),
        (
            &[begin, "PREPARE TRANSACTION 'x' => PREPARE TRANSACTION, I"],
            "a? prepare?",
        ),
        (
            &["INSERT INTO a; INSERT INTO b; INSERT INTO c => INSERT 0 1, ERROR 23505, I"],
            "",
        ),
        (
            &[
                "BEGIN; INSERT INTO a; COMMIT; INSERT INTO b => BEGIN, INSERT 0 1, COMMIT, ERROR 23505, I",
            ],
            "a",
        ),
        (&["INSERT INTO a | SYNC => INSERT 0 1, ERROR 23503, I"], ""),
        (
            &[
                "INSERT INTO a | INSERT INTO b | SYNC | INSERT INTO c | SYNC => ERROR 23505, I, INSERT 0 1, I",
            ],
            "c",
        ),
        (
            &[
                "-- ping => , I",
                "DELETE FROM a; INSERT INTO b => DELETE 0, INSERT 0 1, I",
            ],
            "b",
        ),
        (
            &["DELETE FROM a; INSERT INTO b => DELETE 1, INSERT 0 0, I"],
            "removal",
        ),
        (
            &["UPDATE a SET b = b + 1 WHERE credit(b) => UPDATE 0, I"],
            "a?",
        ),
        (
            &["WITH a AS (INSERT INTO b) DELETE FROM c => DELETE 0, I"],
            "with?",
        ),
        (
            &[
                "SELECT credit() => ERROR 23505, I",
                "CALL pay() => ERROR 23505, I",
            ],
            "call?",
        ),
    ];
    for (lines, expected) in cases {
        let mut dialogue = Dialogue::postgres();
        dialogue.run_sql(lines);
        dialogue.decoder.close();
        assert_eq!(dialogue.lasting(), *expected, "{lines:?}");
    }
}

#[test]
fn a_close_undoes_a_transaction_unless_its_commit_is_on_the_way() {
    for (is_committing, expected) in [(false, ""), (true, "a")] {
        let mut dialogue = Dialogue::postgres();
        dialogue.run_sql(&["BEGIN; INSERT INTO a => BEGIN, INSERT 0 1, T"]);
        if is_committing {
            dialogue.call("", &frame("Q", b"COMMIT\0"));
        }
        dialogue.decoder.close();
        assert_eq!(dialogue.lasting(), expected);
    }
}

#[test]
fn only_the_commands_that_redis_has_run_last() {
    let queue = "WATCH a; MULTI; GET a; DEL a; INCR b => +OK +OK +QUEUED +QUEUED +QUEUED";
    let cases: &[(&[&str], &str)] = &[
        (&[queue, "EXEC => *3 $-1 :1 :0"], "removal incr"),
        (&[queue, "EXEC => *-1", "DECR b => :0"], "decr"),
        (&[queue, "EXEC => _"], ""),
        (&[queue, "DISCARD => +OK"], ""),
        (&[queue, "NO => -ERR", "EXEC => -EXECABORT"], ""),
        (&[queue, "EXEC => *3 _ :1 -WRONGTYPE"], "removal"),
        (&[queue, "EXEC => >2 +invalidate _ *3 $-1 :0 :1"], "incr"),
        (&["DECR b => :1", queue, "DISCARD => +OK"], "decr"),
        (
            &["INCR a; DECR b; EVAL c 0 => -WRONGTYPE :1 -ERR"],
            "decr eval?",
        ),
        (
            &["SET a 1 NX; SETNX a 1 => $-1 :0", "SET a 1 NX GET => $-1"],
            "set?",
        ),
        (&["CLIENT REPLY SKIP; DEL a; INCR b => :0"], "removal incr?"),
        (&["INCR a => ???", "DECR a => -ERR"], "incr? decr?"),
    ];
    for (lines, expected) in cases {
        let mut dialogue = Dialogue::default();
        dialogue.run_commands(lines);
        assert_eq!(dialogue.lasting(), *expected, "{lines:?}");
    }
}

#[test]
fn a_call_that_a_service_rejects_changes_nothing() {
    for (calls, status, expected) in [(1, 409, ""), (1, 500, "/a"), (2, 409, "/a /a")] {
        let mut dialogue = Dialogue::default();
        for _ in 0..calls {
            let call = dialogue.call("POST /a", b"POST /a HTTP/1.1\r\n\r\n");
            assert_eq!((&*call.text, call.effect), ("POST /a", Some(Lasting)));
        }
        dialogue.reply("POST /a", format!("HTTP/1.1 {status} X\r\n\r\n").as_bytes());
        assert_eq!(dialogue.lasting(), expected);
    }
}

#[test]
fn a_message_of_an_unknown_protocol_may_write_unless_it_looks_like_a_read() {
    let mut dialogue = Dialogue::default();
    let long = format!("\x01\0\0\0\x03SELECT {}credit(1)", "name, ".repeat(50));
    for (message, effect) in [
        ("\x11\0\0\0\x03SELECT name FROM users", Some(Read)),
        (&*long, Some(Lasting)),
        ("\x11\0\0\0\x03SET autocommit=1", None),
        ("\x11\0\0\0\x03BEGIN; INSERT INTO users", Some(Staged)),
        ("\x07\0\0\0\x03COMMIT", Some(Lasting)),
        ("\x02find\0users; all\0", Some(Read)),
        ("set key 0 0 1\r\na\r\n", Some(Lasting)),
    ] {
        assert_eq!(
            dialogue.call("", message.as_bytes()).effect,
            effect,
            "{message}"
        );
        dialogue.reply("", b"\x01");
    }
    assert_eq!(dialogue.lasting(), "select? users? set?");
}

#[test]
fn only_a_call_without_a_known_write_is_a_guess() {
    for (sql, expected) in [
        ("select allowed(1)", true),
        ("begin; select allowed(1); commit", true),
        ("update a set b = allowed(1)", false),
        ("begin; select allowed(1); delete from a; commit", false),
    ] {
        let query = frame("Q", format!("{sql}\0").as_bytes());
        let call = Dialogue::postgres().call("", &query);
        assert_eq!(call.effect, Some(CallEffect::Lasting), "{sql}");
        assert_eq!(call.is_guess, expected, "{sql}");
    }
}
