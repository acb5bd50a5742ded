//! Classifies the calls to other services: those of HTTP and gRPC, and by a guess those of an
//! unknown protocol.

use super::{Change, Role, Statement, lists, sql};
use crate::exchanges::headers_of;

/// The first words of the methods and the operations that are meant to read.
const READS: &str = "aggregate check count describe exists fetch find get gets head keys list lookup \
    query range read scan search";

/// The operations that only keep a connection up.
const ROUTINE: &str = "hello ismaster ping";

/// The first words of the messages that are taken for SQL.
const SQL: &str = "begin commit deallocate delete discard end explain insert listen release reset \
    rollback savepoint select set show start update with";

/// The words that can follow `SET` in SQL, if the statement has no `=`.
const SETTINGS: &str = "character local names role session time transaction";

/// Classifies a call of HTTP or gRPC by its name. `head` starts with its headers in HTTP/1.
///
/// A path is the service's own choice, so only HTTP's methods show a change for certain.
pub(crate) fn classify(name: &str, head: &[u8]) -> Statement {
    let is_id = |part: &str| {
        part.matches(|c: char| c.is_ascii_digit()).count() > usize::from(part.starts_with('v'))
    };
    let parts = name.split('/');
    let kind = Vec::from_iter(parts.map(|part| if is_id(part) { "*" } else { part })).join("/");
    let (verb, mut change) = match name.split_once(' ') {
        Some(("GET" | "HEAD" | "OPTIONS", _)) => return Statement::new(Role::Read),
        Some((verb @ "DELETE", _)) => (verb, Change::certain(kind, Some(name.to_string()))),
        Some((verb @ ("POST" | "PATCH"), _)) => (verb, Change::certain(kind, None)),
        Some((verb, _)) => (verb, Change::doubtful(&kind)),
        None => (first_word(name), Change::doubtful(&kind)),
    };
    let mut headers = headers_of(head).into_iter();
    if let Change::Store(store) = &mut change
        && let Some((_, key)) = headers.find(|(name, _)| name.ends_with("idempotency-key"))
    {
        // A call that can be repeated anyway stays so with a new key.
        let keyed = format!("{} key:{key}", store.kind);
        store.assignment.get_or_insert(keyed);
    }
    let mut statement = Statement::write(change, None).with_text(name);
    if lists(READS, &verb.to_ascii_lowercase()) {
        statement.role = Role::Read;
    }
    statement
}

/// Returns the first word of the method in a path such as `/shop.Users/GetUser`.
fn first_word(path: &str) -> &str {
    let method = path.rsplit('/').next().unwrap_or_default();
    let mut later = method.char_indices().skip(1);
    let end = later.find(|(_, letter)| letter.is_uppercase());
    &method[..end.map_or(method.len(), |(end, _)| end)]
}

/// Guesses the statements in a message of an unknown protocol. `shown` is its description.
pub(crate) fn guess(shown: &str, bytes: &[u8]) -> Vec<Statement> {
    // Shorter words are usually binary fields.
    let words = shown.split(|c: char| !c.is_ascii_alphabetic() && c != '_');
    let mut words = words.filter(|word| word.len() > 2);
    let Some(first) = words.next() else {
        return vec![];
    };
    let verb = first.to_ascii_lowercase();
    let second = words.next().unwrap_or_default().to_ascii_lowercase();
    let printable = |byte: &u8| match byte {
        b'\n' | b' '..=b'~' => char::from(*byte),
        _ => ' ',
    };
    let text = String::from_iter(bytes.iter().map(printable));
    match &*verb {
        // A cache has such a command too.
        "set" if !bytes.contains(&b'=') && !lists(SETTINGS, &second) => {
            vec![Statement::unknown(&verb)]
        }
        verb if lists(SQL, verb) => {
            sql::Session::default().classify(&text[text.find(first).unwrap_or(0)..], "")
        }
        verb if lists(READS, verb) => vec![Statement::new(Role::Read)],
        verb if lists(ROUTINE, verb) => vec![],
        verb => vec![Statement::unknown(verb)],
    }
}
