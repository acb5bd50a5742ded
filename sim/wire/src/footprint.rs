//! Recognises the calls that only remove data.
//!
//! Two copies of a request may both succeed if they do nothing else, so a doubtful call counts as storing.

use crate::description::TEXT_MAX;

/// The commands of Redis that only remove data.
const REDIS_REMOVALS: [&str; 6] = ["del", "getdel", "hdel", "srem", "unlink", "zrem"];

/// The first words of the statements that only frame or set up others.
const FRAMING: [&str; 6] = ["begin", "commit", "end", "rollback", "set", "start"];

/// The keywords that can precede a parenthesis, and common functions that store nothing.
const HARMLESS: &str = "all and any array as cast coalesce count exists from in join lower max min \
    not now on or select set_config sum upper using values where with";

/// The largest change that a call can make to its dependency.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Footprint {
    /// True if it removes data.
    pub removes: bool,
    /// The number of its statements that may store data.
    pub stores: usize,
}

impl Footprint {
    /// A call that only removes data.
    pub const REMOVAL: Footprint = Footprint {
        removes: true,
        stores: 0,
    };

    /// A call that may store data.
    pub const STORING: Footprint = Footprint {
        removes: false,
        stores: 1,
    };

    /// Classifies a call to another service. Its name is the service's own choice, so only HTTP's safe methods count.
    pub(crate) fn of_request(name: &str) -> Footprint {
        match name.split_once(' ') {
            Some(("GET" | "HEAD", _)) => Footprint::default(),
            _ => Footprint::STORING,
        }
    }

    /// Classifies all statements or commands in a message to a database. `is_read` gets the first word of each.
    pub(crate) fn of_message(
        text: &str,
        is_sql: bool,
        is_read: impl Fn(&str) -> bool,
    ) -> Footprint {
        let classify = |statement: &str| {
            let words = Vec::from_iter(statement.split(is_separator).filter(|it| !it.is_empty()));
            let has = |wanted: &[&str]| words.iter().any(|it| wanted.contains(it));
            match *words.first()? {
                verb if !is_sql && REDIS_REMOVALS.contains(&verb) => Some(Footprint::REMOVAL),
                "blmove" => Some(Footprint::STORING),
                "with" | "select" | "delete" if is_sql && calls_function(statement) => {
                    Some(Footprint::STORING)
                }
                "with" if is_sql && has(&["insert", "merge", "update"]) => Some(Footprint::STORING),
                "with" | "delete" if is_sql => has(&["delete"]).then_some(Footprint::REMOVAL),
                verb if is_read(verb) || (is_sql && FRAMING.contains(&verb)) => None,
                _ => Some(Footprint::STORING),
            }
        };
        let all = Vec::from_iter(text.to_ascii_lowercase().split(';').filter_map(classify));
        let may_be_cut = text.len() >= TEXT_MAX;
        Footprint {
            removes: all.iter().any(|it| it.removes),
            stores: all.iter().map(|it| it.stores).sum::<usize>() + usize::from(may_be_cut),
        }
    }
}

fn is_separator(character: char) -> bool {
    !character.is_ascii_alphanumeric() && character != '_'
}

/// Returns whether a statement calls a function that could make any change.
fn calls_function(statement: &str) -> bool {
    statement.match_indices('(').any(|(index, _)| {
        let before = statement[..index].trim_end().trim_end_matches(['"', '`']);
        let name = before.rsplit(is_separator).next().unwrap_or_default();
        !name.is_empty() && !HARMLESS.split(' ').any(|it| it == name)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_statement_that_may_store_counts() {
        let is_read = |verb: &str| ["select", "get", "blmove"].contains(&verb);
        let long = format!("DEL {}", "a".repeat(TEXT_MAX));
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
            (&long, false, true, 1),
        ] {
            let found = Footprint::of_message(text, is_sql, is_read);
            assert_eq!(found, Footprint { removes, stores }, "{text}");
        }
    }

    #[test]
    fn the_name_of_a_call_to_a_service_never_makes_it_a_removal() {
        for name in [
            "DELETE /tokens/1",
            "/shop.Tokens/Remove",
            "/shop.Tokens/CheckAndSpend",
        ] {
            assert_eq!(Footprint::of_request(name), Footprint::STORING, "{name}");
        }
        assert_eq!(Footprint::of_request("GET /tokens/1"), Footprint::default());
    }
}
