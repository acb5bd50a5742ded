//! Finds the words that may select a request's code, if the name of its endpoint lacks them.
//!
//! An endpoint gets a name only on evidence, because that name decides which requests are paired. These
//! words only distinguish bugs. A needless one lists a bug twice, whereas a missing one lets a known
//! failure hide a new bug, so a suspicion is enough here.

use super::{
    leaves::{has_digit, pattern_of, sent_leaves},
    recording::Recorded,
};
use squall_input::secrets::suggests_credential;
use std::collections::{BTreeMap, BTreeSet};

/// The names of fields that hold an operation, even if the service logs or returns it.
const OPERATIONS: [&str; 14] = [
    "action",
    "cmd",
    "command",
    "fn",
    "func",
    "function",
    "mutation",
    "op",
    "operation",
    "procedure",
    "query",
    "rpc",
    "soapaction",
    "verb",
];

/// The names of fields that hold an operation, unless their value is data.
const KINDS: [&str; 4] = ["event", "kind", "method", "type"];

/// The most values with which a field of any other name counts. More are probably data.
const VALUES_MAX: usize = 8;

/// The most words of one field that count.
const WORDS_MAX: usize = 8;

/// A request in both executions.
pub(super) struct Sent<'r> {
    /// The method and the pattern of the path.
    pub(super) url: &'r str,
    /// The operation that is part of the name of its endpoint.
    pub(super) name: Option<&'r str>,
    pub(super) both: [&'r Recorded; 2],
}

/// The words of a request that are not data, by the paths of their fields.
type Fields = BTreeMap<String, String>;

/// Returns the last word in the name of the field at `path`, in lower case.
fn last_word(path: &str) -> String {
    let word = path.rsplit(['/', '-', '_', '.']).next();
    word.unwrap_or_default().to_ascii_lowercase()
}

/// A word outside all quotes and parentheses.
struct Word<'t> {
    text: &'t str,
    /// True if it is within braces, and arguments follow it.
    is_called_field: bool,
}

/// Returns the words of `text` without arguments, variables and numbers.
fn words(text: &str) -> Vec<Word<'_>> {
    let is_in_word = |c: char| c.is_ascii_alphanumeric() || "_-.".contains(c);
    let mut all = Vec::new();
    let (mut parentheses, mut braces) = (0_u32, 0_u32);
    let mut rest = text;
    while let Some(first) = rest.chars().next() {
        let length = rest.find(|c| !is_in_word(c)).unwrap_or(rest.len());
        let (word, after) = rest.split_at(length.max(first.len_utf8()));
        rest = after;
        let skip_past = |end: char| after.split_once(end).map_or("", |(_, rest)| rest);
        match first {
            '"' | '\'' => rest = skip_past(first),
            '$' if after.starts_with('{') => rest = skip_past('}'),
            '(' => parentheses += 1,
            ')' => parentheses = parentheses.saturating_sub(1),
            '{' => braces += 1,
            '}' => braces = braces.saturating_sub(1),
            _ if first.is_ascii_alphabetic() && parentheses == 0 && !has_digit(word) => {
                all.push(Word {
                    text: word,
                    is_called_field: braces > 0 && after.trim_start().starts_with('('),
                });
            }
            _ => {}
        }
    }
    all
}

/// Returns the fields of `request`, whose endpoint has the operation `name`.
fn fields(request: &Recorded, name: Option<&str>, data: &BTreeSet<String>) -> Fields {
    let mut all = Fields::new();
    for leaf in sent_leaves(&request.line, &request.headers, &request.body) {
        let path = pattern_of(leaf.path.trim_start_matches("sent/"));
        let (place, field) = path.split_once('/').unwrap_or((&path, &path));
        let is_operation = OPERATIONS.contains(&&*last_word(field));
        let is_candidate = match place {
            "body" | "form" | "query" => is_operation || !data.contains(&leaf.value),
            "header" => is_operation,
            _ => false,
        };
        if !is_candidate || suggests_credential(field) || Some(&*leaf.value) == name {
            continue;
        }
        let mut words = words(&leaf.value);
        // The other words of a GraphQL document only choose the parts of its response.
        if name.is_some() && leaf.value.contains('{') {
            words.retain(|word| word.is_called_field && Some(word.text) != name);
        }
        let is_code = |(index, word): &(usize, &Word<'_>)| {
            (is_operation && *index == 0) || !data.contains(word.text)
        };
        let code = words.iter().enumerate().filter(is_code).take(WORDS_MAX);
        let text = Vec::from_iter(code.map(|(_, word)| word.text)).join("+");
        if !["", "true", "false", "null"].contains(&&*text) {
            all.entry(field.replace(' ', "-")).or_insert(text);
        }
    }
    all
}

/// Returns the field that all of these requests to one URL have, and with the fewest values, if there are
/// a few.
fn varying_field<'f>(requests: &[&'f Fields]) -> Option<&'f String> {
    let counted = requests.first()?.keys().filter_map(|field| {
        let values = requests.iter().map(|fields| fields.get(field));
        let count = Option::<BTreeSet<_>>::from_iter(values)?.len();
        (2..=VALUES_MAX).contains(&count).then_some((count, field))
    });
    counted.min().map(|(_, field)| field)
}

/// Returns the selector of each request, such as `op=refund`. `data` has the values that the service has
/// stored or returned.
pub(super) fn find(requests: &[Sent<'_>], data: &BTreeSet<String>) -> Vec<Option<String>> {
    let constant_fields = |request: &Sent<'_>| {
        if request.both[0].line.starts_with("GET ") {
            return Fields::new();
        }
        let [mut own, twin] = request.both.map(|sent| fields(sent, request.name, data));
        own.retain(|field, words| twin.get(field) == Some(words));
        own
    };
    let all = Vec::from_iter(requests.iter().map(constant_fields));
    let mut by_url = BTreeMap::<&str, Vec<&Fields>>::new();
    for (request, fields) in requests.iter().zip(&all) {
        if request.name.is_none() && request.both[0].status.is_success() {
            by_url.entry(request.url).or_default().push(fields);
        }
    }
    let varying = by_url.iter().map(|(url, all)| (*url, varying_field(all)));
    let varying = BTreeMap::from_iter(varying);
    let selector = |(request, fields): (&Sent<'_>, &Fields)| {
        let is_conventional = |field: &String| {
            let word = last_word(field);
            OPERATIONS.contains(&&*word) || KINDS.contains(&&*word)
        };
        // The name of such a field is enough, so other tests do not change the id of a bug.
        let has_conventional = fields.keys().any(is_conventional);
        let varying = varying.get(request.url).copied().flatten();
        let selects = |(field, _): &(&String, &String)| {
            is_conventional(field) || (!has_conventional && varying == Some(*field))
        };
        let parts = fields.iter().filter(selects);
        let parts = Vec::from_iter(parts.map(|(field, words)| format!("{field}={words}")));
        (!parts.is_empty()).then(|| parts.join(" "))
    };
    requests.iter().zip(&all).map(selector).collect()
}
