//! Classifies statements in SQL.
//!
//! This needs only their verbs and their calls of functions. A full parser would reject the syntax
//! that it does not know, and could not read the fragments in an unknown protocol.

mod functions;
mod tokens;

use super::{Change, Outcome, Role, Statement, lists};
use functions::{IDEMPOTENT, calls_other_than, calls_unknown};
use std::collections::BTreeMap;
use tokens::{Sql, Token, split, tokens};

/// The verbs that only set up a connection or a transaction.
const ROUTINE: &str = "close deallocate discard listen move reset set show unlisten";

const READS: &str = "select table values";
const WRITES: &str = "delete insert merge update";

/// The state of one connection.
#[derive(Default)]
pub(crate) struct Session {
    /// The statements that `PREPARE` has named.
    prepared: BTreeMap<String, Sql>,
}

impl Session {
    /// Classifies each statement in `text`. `parameters` has the values of their placeholders.
    pub(crate) fn classify(&mut self, text: &str, parameters: &str) -> Vec<Statement> {
        let classify = |sql: Sql| {
            let whole = format!("{}{parameters}", sql.whole);
            self.statement(&sql.code, &whole).with_text(&sql.whole)
        };
        split(text).into_iter().map(classify).collect()
    }

    fn statement(&mut self, code: &str, whole: &str) -> Statement {
        let tokens = tokens(code);
        let words = Vec::from_iter(tokens.iter().map(|token| token.text));
        let name = |word: &str| word.trim_matches(['"', '`']).to_string();
        let last = || name(words.last().unwrap_or(&""));
        // The query within a statement such as `EXPLAIN`.
        let inner = || {
            let is_verb =
                |word: &&str| lists(READS, word) || lists(WRITES, word) || *word == "with";
            Some(&tokens[words.iter().position(is_verb)?..])
        };
        let role = match words[..] {
            ["begin", ..] | ["start", "transaction", ..] => Role::Begin,
            [verb @ ("commit" | "rollback"), "prepared", ..] => return Statement::unknown(verb),
            ["rollback", ..] if words.contains(&"to") => Role::RollbackTo(last()),
            [verb @ ("commit" | "end" | "rollback" | "abort"), ..] => Role::End {
                commits: verb == "commit" || verb == "end",
                chains: words.ends_with(&["and", "chain"]),
            },
            ["savepoint", ..] => Role::Savepoint(last()),
            ["release", ..] => Role::Release(last()),
            ["prepare", prepared, ..] if let Some(query) = inner() => {
                let (whole, code) = (whole.to_string(), query[0].rest.to_string());
                self.prepared.insert(name(prepared), Sql { whole, code });
                Role::Routine
            }
            ["execute", prepared, ..] => {
                let arguments = tokens.get(3..).unwrap_or_default();
                return match self.prepared.get(&name(prepared)) {
                    Some(sql) if !calls_unknown(arguments) => {
                        query(&self::tokens(&sql.code), &format!("{} {whole}", sql.whole))
                    }
                    _ => Statement::unknown("execute"),
                };
            }
            ["fetch", ..] => Role::Read,
            ["explain", ..] if !words.iter().any(|word| lists("analyse analyze", word)) => {
                Role::Read
            }
            ["copy", table, ..] if table != "(" => {
                if words.contains(&"from") {
                    return Statement::unknown("copy");
                }
                Role::Read
            }
            [verb @ ("copy" | "declare" | "explain"), ..] => {
                if inner().is_none_or(|inner| query(inner, whole).change.is_some()) {
                    return Statement::unknown(verb);
                }
                Role::Read
            }
            [verb, ..] if lists(ROUTINE, verb) => Role::Routine,
            _ => {
                let start = words.iter().take_while(|word| **word == "(").count();
                return query(&tokens[start..], whole);
            }
        };
        Statement::new(role)
    }
}

/// Classifies a statement that may read or write rows.
fn query(tokens: &[Token<'_>], whole: &str) -> Statement {
    let Some(first) = tokens.first() else {
        return Statement::unknown("statement");
    };
    let is_main = |token: &Token<'_>| {
        token.depth <= first.depth && (lists(READS, token.text) || lists(WRITES, token.text))
    };
    let main = match first.text {
        "with" => tokens.iter().position(is_main),
        _ => is_main(first).then_some(0),
    };
    let Some(main) = main.map(|index| &tokens[index..]) else {
        return Statement::unknown(first.text);
    };
    let has = |word: &str| tokens.iter().any(|token| token.text == word);
    // A write in a common table expression follows a parenthesis, as the main verb of one may.
    let nested = tokens.windows(2).filter(|pair| {
        let is_main = pair[1].rest.len() == main[0].rest.len();
        lists("( )", pair[0].text) && lists(WRITES, pair[1].text) && !is_main
    });
    let nested = Vec::from_iter(nested.map(|pair| pair[1].text));
    let is_opaque = calls_unknown(tokens);
    // The result counts only the rows of the main verb.
    let if_empty = Some(if is_opaque || !nested.is_empty() {
        Outcome::Doubtful
    } else {
        Outcome::Void
    });
    let only_removes = !is_opaque && nested.iter().all(|verb| *verb == "delete");
    let change = match main[0].text {
        verb if lists(READS, verb) && only_removes && !has("into") => {
            if nested.is_empty() {
                return Statement::new(Role::Read);
            }
            Change::Removal
        }
        "delete" if only_removes => Change::Removal,
        // A repetition of this may change another row.
        "update" if is_assignment(main) && (has("select") || has("limit")) => {
            Change::doubtful(first.text)
        }
        verb @ ("insert" | "update") if nested.is_empty() => {
            let words = main[0]
                .rest
                .split([' ', '('])
                .filter(|word| !word.is_empty());
            let kind = Vec::from_iter(words.take(if verb == "insert" { 3 } else { 2 }));
            let assignment = is_assignment(main).then(|| whole.to_string());
            Change::certain(kind.join(" "), assignment)
        }
        _ => Change::doubtful(first.text),
    };
    Statement {
        is_guess: lists(READS, main[0].text) && nested.is_empty() && !has("into"),
        ..Statement::write(change, if_empty)
    }
}

/// Returns whether an `UPDATE` or an `INSERT` assigns values that do not depend on the old ones.
fn is_assignment(tokens: &[Token<'_>]) -> bool {
    let is_start = |pair: &[Token<'_>]| {
        pair[1].text == "set" && [tokens[0].text, pair[0].text].contains(&"update")
    };
    let Some(before) = tokens.windows(2).position(is_start) else {
        return false;
    };
    let is_value = |token: &&Token<'_>| !lists("returning where", token.text);
    let values = Vec::from_iter(tokens[before + 1..].iter().take_while(is_value).copied());
    let is_operator =
        |token: &Token<'_>| lists("+ - * / | # & < > % ^ ~ case not select", token.text);
    !values.iter().any(is_operator) && !calls_other_than(&values, &[IDEMPOTENT])
}
