//! Distinguishes the calls that read a dependency from those that change it.
//!
//! The effect of a call only chooses where a request is interrupted. Verdicts depend on its [`Footprint`].

use crate::{
    ConnectionEnd::{self, Client},
    footprint::Footprint,
    protocol::{StreamDecoder, Write},
    statement::{CallResult, split_sql},
};
use std::collections::BTreeSet;

/// The first words of the statements, commands and methods that change nothing.
const READS: [&str; 39] = [
    "aggregate",
    "blmove",
    "blpop",
    "brpop",
    "check",
    "count",
    "describe",
    "exists",
    "explain",
    "fetch",
    "find",
    "get",
    "head",
    "hexists",
    "hget",
    "hgetall",
    "hlen",
    "hmget",
    "keys",
    "list",
    "llen",
    "lookup",
    "lrange",
    "mget",
    "query",
    "range",
    "read",
    "scan",
    "search",
    "select",
    "sismember",
    "smembers",
    "scard",
    "ttl",
    "zcard",
    "zrange",
    "zrangebyscore",
    "zrevrange",
    "zscore",
];

/// The first words of the statements that only set up a connection or a transaction.
const ROUTINE: [&str; 10] = [
    "deallocate",
    "discard",
    "hello",
    "ismaster",
    "listen",
    "ping",
    "release",
    "reset",
    "savepoint",
    "show",
];

/// The number of bytes of an unknown protocol that are shown.
const SHOWN: usize = 200;

/// The number of characters by which a statement is known.
const START_MAX: usize = 40;

/// The effect of a call on its dependency.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallEffect {
    /// It changes nothing.
    Read,
    /// It makes a change within a transaction.
    Staged,
    /// It makes a change that lasts, or commits a transaction that has made one.
    Lasting,
}

/// Returns the first word of a name such as `GetUser`.
fn first_word(method: &str) -> &str {
    let end = method.char_indices().skip(1).find(|it| it.1.is_uppercase());
    &method[..end.map_or(method.len(), |it| it.0)]
}

/// The calls on one connection to a dependency.
#[derive(Default)]
pub struct CallDecoder {
    stream: StreamDecoder,
    /// During a transaction, the starts of the statements that have made its changes.
    transaction: Option<Vec<String>>,
    /// The last statement, if it was a change, until its result arrives.
    change: Option<String>,
    /// The statements outside a transaction that have once changed no row, as a poll for work does.
    polls: BTreeSet<String>,
    /// True if the client has written last.
    is_waiting: bool,
    footprint: Footprint,
    results: Vec<CallResult>,
}

impl CallDecoder {
    /// Describes a message that starts in `bytes`, unless it is routine. `name` is the one that the
    /// [proxy](crate::Proxy) has given it. The effect of a response means nothing.
    pub fn describe(
        &mut self,
        by: ConnectionEnd,
        name: &str,
        bytes: &[u8],
    ) -> Option<(String, CallEffect)> {
        (self.footprint, self.results) = Default::default();
        self.stream.decoded = Some(Default::default());
        let continues = std::mem::replace(&mut self.is_waiting, by == Client) == (by == Client);
        let (mut is_cut, mut is_guess) = (false, false);
        let (text, is_sql) = match name.is_empty().then(|| self.stream.decode(by, bytes)) {
            None if by != Client => {
                let line = status_line(bytes);
                self.results.extend(line.parse().map(CallResult::Status));
                return Some((line, CallEffect::Read));
            }
            None if name.starts_with('/') => {
                self.footprint = Footprint::of_request(name);
                let method = name.rsplit('/').next().unwrap_or_default();
                return Some((
                    name.to_string(),
                    self.effect(first_word(method), false)
                        .unwrap_or(CallEffect::Lasting),
                ));
            }
            None if !continues => (name.to_string(), false),
            Some(Write::Unknown) if !continues => {
                (is_cut, is_guess) = (bytes.len() > SHOWN, true);
                (printable(bytes), true)
            }
            Some(Write::Unknown) if by == Client => {
                self.footprint.add_doubtful("data");
                return None;
            }
            Some(Write::Messages {
                protocol,
                text,
                is_routine,
            }) if !is_routine || text.eq_ignore_ascii_case("begin") => (text, protocol != "Redis"),
            _ => return None,
        };
        let mut decoded = self.stream.decoded.take().unwrap_or_default();
        if is_guess {
            decoded.statements = split_sql(&text, "");
        }
        if by != Client {
            self.results = decoded.results;
            self.note_result(matches!(&self.results[..], [only] if only.is_empty()));
            return Some((text, CallEffect::Read));
        }
        self.footprint = match name {
            "" => Footprint::of_statements(&decoded.statements, |verb| {
                READS.contains(&verb) || ROUTINE.contains(&verb)
            }),
            _ => Footprint::of_request(name),
        };
        if !name.is_empty() {
            self.footprint.note_idempotency_key(bytes);
        }
        // The result that would show its effect is not decoded either.
        for store in &mut self.footprint.stores {
            store.is_certain &= !is_guess;
        }
        if is_cut && self.footprint.removes {
            self.footprint.add_doubtful("data");
        }
        let first = self.transaction.iter().flatten().next().cloned();
        let (effect, start) = (
            self.effect(&text, is_sql)?,
            text.chars().take(START_MAX).collect(),
        );
        self.change = (effect != CallEffect::Read).then_some(start);
        Some(match first.filter(|_| effect == CallEffect::Lasting) {
            Some(statement) => (format!("{text} (of {statement} ...)"), effect),
            None => (text, effect),
        })
    }

    /// Forgets a change that has affected no row.
    fn note_result(&mut self, is_empty: bool) {
        match (
            self.change.take().filter(|_| is_empty),
            &mut self.transaction,
        ) {
            (Some(_), Some(changes)) => _ = changes.pop(),
            (Some(statement), None) => _ = self.polls.insert(statement),
            (None, _) => {}
        }
    }

    /// Returns the footprint of the last write, even if that has no description.
    pub fn footprint(&self) -> &Footprint {
        &self.footprint
    }

    /// Returns the results in the last write.
    pub fn results(&self) -> &[CallResult] {
        &self.results
    }

    /// Returns whether the last call is one that has earlier found nothing to do.
    pub fn is_poll(&self) -> bool {
        self.change
            .as_ref()
            .is_some_and(|it| self.polls.contains(it))
    }

    fn effect(&mut self, text: &str, is_sql: bool) -> Option<CallEffect> {
        let (start, text) = (text.chars().take(START_MAX).collect(), text.to_lowercase());
        let words = text.split(|c: char| !c.is_ascii_alphabetic() && c != '_');
        let mut words = words.filter(|it| it.len() > 2);
        let first = words.next()?;
        let is_change = |word: &str| ["insert", "update", "delete"].contains(&word);
        match first {
            "begin" | "start" if is_sql => self.transaction = Some(vec![]),
            "rollback" if is_sql => self.transaction = None,
            "commit" | "end" if is_sql => {
                return (self.transaction.take().is_none_or(|it| !it.is_empty()))
                    .then_some(CallEffect::Lasting);
            }
            "set" if is_sql => {}
            _ if ROUTINE.contains(&first) => {}
            "with" if !words.any(is_change) => return Some(CallEffect::Read),
            _ if READS.contains(&first) => return Some(CallEffect::Read),
            _ if self.transaction.is_some() => {
                self.transaction.get_or_insert_default().push(start);
                return Some(CallEffect::Staged);
            }
            _ => return Some(CallEffect::Lasting),
        }
        None
    }
}

fn status_line(bytes: &[u8]) -> String {
    let line = bytes.strip_prefix(b"HTTP/1.").and_then(|it| it.get(2..5));
    String::from_utf8_lossy(line.unwrap_or(b"a response")).into_owned()
}

/// Returns the words in a message of an unknown protocol.
fn printable(bytes: &[u8]) -> String {
    let words = bytes[..bytes.len().min(SHOWN)].split(|it| !it.is_ascii_graphic());
    let words = words.filter(|it| it.len() > 1).map(String::from_utf8_lossy);
    match Vec::from_iter(words).join(" ") {
        text if 2 * text.len() < bytes.len().min(SHOWN) / 2 => {
            format!("data ({} bytes)", bytes.len())
        }
        text => text,
    }
}

#[cfg(test)]
mod tests {
    use super::{CallEffect::*, *};

    #[test]
    fn only_a_commit_makes_the_changes_of_a_transaction_last() {
        let mut decoder = CallDecoder::default();
        for (statement, effect) in [
            ("BEGIN", None),
            ("SELECT * FROM t FOR UPDATE", Some(Read)),
            ("COMMIT", None),
            ("set statement_timeout = 5", None),
            ("START TRANSACTION", None),
            ("with a as (select 1) update t set b = 1", Some(Staged)),
            ("COMMIT", Some(Lasting)),
            ("with a as (select 1) select * from a", Some(Read)),
            ("insert into t values (1)", Some(Lasting)),
        ] {
            assert_eq!(decoder.effect(statement, true), effect, "{statement}");
        }
        assert_eq!(decoder.effect("SET key 1", false), Some(Lasting));
    }

    #[test]
    fn a_poll_that_finds_no_work_commits_nothing() {
        let mut decoder = CallDecoder::default();
        for (is_empty, effect) in [(true, None), (false, Some(Lasting))] {
            decoder.effect("BEGIN", true);
            decoder.effect("UPDATE jobs SET taken = true", true);
            decoder.change = Some(String::new());
            decoder.note_result(is_empty);
            assert_eq!(decoder.effect("COMMIT", true), effect);
        }
    }

    #[test]
    fn a_call_in_several_writes_counts_once() {
        let mut decoder = CallDecoder::default();
        let mut send = |by, name, bytes: &[u8]| decoder.describe(by, name, bytes);
        let call = Some(("POST /a".to_string(), Lasting));
        assert_eq!(send(Client, "POST /a", b"POST /a HTTP/1.1"), call);
        assert_eq!(send(Client, "POST /a", b"1\r\na\r\n"), None);
        let response = send(ConnectionEnd::Server, "POST /a", b"HTTP/1.1 201 Created");
        assert_eq!(response.unwrap().0, "201");
        assert_eq!(send(Client, "POST /a", b"POST /a HTTP/1.1"), call);
        assert_eq!(send(Client, "/kv.Kv/Range", b"").unwrap().1, Read);
        assert_eq!(send(Client, "/shop.Cart/Checkout", b"").unwrap().1, Lasting);
    }
}
