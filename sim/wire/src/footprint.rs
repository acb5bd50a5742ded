//! Recognises the calls that only remove data.
//!
//! Two copies of a request may both succeed if they do nothing else, so a doubtful call counts as storing.

use crate::description::TEXT_MAX;

/// The commands of Redis that only remove data.
const REDIS_REMOVALS: [&str; 6] = ["del", "getdel", "hdel", "srem", "unlink", "zrem"];

/// The first words of the statements that only frame or set up others.
const FRAMING: [&str; 6] = ["begin", "commit", "end", "rollback", "set", "start"];

/// The largest change that a call can make to its dependency.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Footprint {
    /// It reads, or completes other calls.
    #[default]
    Nothing,
    /// It removes data, and stores none.
    Removal,
    /// It may store data.
    Storing,
}

impl Footprint {
    /// Judges a call to another service. Its name is the service's own choice, so only HTTP's safe methods count.
    pub(crate) fn of_request(name: &str) -> Footprint {
        match name.split_once(' ') {
            Some(("GET" | "HEAD", _)) => Footprint::Nothing,
            _ => Footprint::Storing,
        }
    }

    /// Judges all statements or commands in a message to a database. `is_read` gets the first word of each.
    pub(crate) fn of_message(
        text: &str,
        is_sql: bool,
        is_read: impl Fn(&str) -> bool,
    ) -> Footprint {
        if text.len() >= TEXT_MAX {
            return Footprint::Storing;
        }
        let judge = |statement: &str| {
            let words = statement.split(|it: char| !it.is_ascii_alphanumeric() && it != '_');
            let words = Vec::from_iter(words.filter(|it| !it.is_empty()));
            let has = |wanted: &[&str]| words.iter().any(|it| wanted.contains(it));
            match *words.first()? {
                verb if !is_sql && REDIS_REMOVALS.contains(&verb) => Some(Footprint::Removal),
                "with" | "select" if is_sql && calls_function(statement) => {
                    Some(Footprint::Storing)
                }
                "with" if is_sql && has(&["insert", "merge", "update"]) => Some(Footprint::Storing),
                "with" | "delete" if is_sql => has(&["delete"]).then_some(Footprint::Removal),
                verb if is_read(verb) || (is_sql && FRAMING.contains(&verb)) => None,
                _ => Some(Footprint::Storing),
            }
        };
        let text = text.to_ascii_lowercase();
        text.split(';').filter_map(judge).max().unwrap_or_default()
    }
}

/// Returns whether a query gets its rows from a function, which can make any change, instead of from a table.
fn calls_function(query: &str) -> bool {
    let Some((_, source)) = query.rsplit_once(" from ") else {
        return query.contains('(');
    };
    let first = source.split_whitespace().next().unwrap_or_default();
    first.find('(').is_some_and(|index| index > 0)
}

#[cfg(test)]
mod tests {
    use super::{Footprint::*, *};

    #[test]
    fn a_message_is_a_removal_only_if_none_of_its_statements_may_store() {
        let is_read = |verb: &str| ["select", "get"].contains(&verb);
        for (text, is_sql, expected) in [
            ("DELETE FROM sessions", true, Removal),
            ("DELETE FROM a; INSERT INTO b", true, Storing),
            (
                "WITH gone AS (DELETE FROM a RETURNING last_update) SELECT count(*) FROM gone",
                true,
                Removal,
            ),
            ("WITH gone AS (DELETE FROM a) INSERT INTO b", true, Storing),
            ("SELECT count(*) FROM a WHERE id IN (1)", true, Nothing),
            ("SELECT delete_token($1)", true, Storing),
            ("select * from redeem($1) with (7)", true, Storing),
            ("CALL delete_token(7)", true, Storing),
            ("COMMIT", true, Nothing),
            ("BEGIN; INSERT INTO b", true, Storing),
            ("GET a; DEL a", false, Removal),
            ("DEL token; INCR credits", false, Storing),
            ("GET a; SET b 1", false, Storing),
            (&format!("DEL {}", "a".repeat(TEXT_MAX)), false, Storing),
        ] {
            assert_eq!(
                Footprint::of_message(text, is_sql, is_read),
                expected,
                "{text}"
            );
        }
    }

    #[test]
    fn the_name_of_a_call_to_a_service_never_makes_it_a_removal() {
        for name in [
            "DELETE /tokens/1",
            "/shop.Tokens/Remove",
            "/shop.Tokens/CheckAndSpend",
        ] {
            assert_eq!(Footprint::of_request(name), Storing, "{name}");
        }
        assert_eq!(Footprint::of_request("GET /tokens/1"), Nothing);
    }
}
