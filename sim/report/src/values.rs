//! Finds the values of operations in text, and shortens text without hiding them.

use crate::plain::{count, one_line};
use squall_collections::DynSort;
use squall_history::{Access, CompletedOp, Output, abbreviate};
use std::collections::BTreeMap;

/// The number of characters by which a long value is recognized.
const PREFIX_MAX: usize = 24;

/// The length, in characters, up to which every report shows the whole text of a response.
const RESPONSE_MAX: usize = 70;

/// The maximum number of elements that the description of a long collection names.
const ELEMENTS_MAX: usize = 2;

fn accesses(op: &CompletedOp) -> impl Iterator<Item = Access<&str>> {
    let keys = op.ask.named_keys().into_iter();
    keys.flat_map(|key| op.ask.accesses_to(key, op.output()))
}

/// Returns the values that an operation writes.
pub(crate) fn written(op: &CompletedOp) -> impl Iterator<Item = &str> {
    accesses(op).filter_map(|access| match access {
        Access::Write(value) => value,
        Access::Add(value) | Access::Enqueue(value) => Some(value),
        _ => None,
    })
}

/// Returns the position at which `text` has `value` as a word, or the start of a long `value`.
pub(crate) fn find(text: &str, value: &str) -> Option<usize> {
    let prefix = &value[..value.floor_char_boundary(PREFIX_MAX)];
    let mut starts = text.match_indices(prefix).map(|(start, _)| start);
    starts.find(|start| {
        let (before, after) = (&text[..*start], &text[start + prefix.len()..]);
        !prefix.is_empty()
            && !before.ends_with(char::is_alphanumeric)
            && (prefix != value || !after.starts_with(char::is_alphanumeric))
    })
}

/// Shortens `text` to `columns` characters, and keeps the first of `values` that it has.
pub(crate) fn shorten(text: &str, values: &[&str], columns: usize) -> String {
    let found = values.iter().find_map(|value| find(text, value));
    match found.filter(|start| text.len() > columns && start + PREFIX_MAX > columns) {
        None => one_line(text, columns),
        Some(start) => {
            let (head, rest) = text.split_at(text.floor_char_boundary(start - start.min(12)));
            let head = one_line(head, columns / 2);
            let left = columns - head.chars().count();
            head + &one_line(rest, left)
        }
    }
}

/// Describes `output`, the response of `op`. If that is a long collection, states what it has of the
/// values that `others` write, and of those that it repeats.
pub(crate) fn response(op: &CompletedOp, output: &Output, others: &[&CompletedOp]) -> String {
    let (text, mut all) = (output.to_string(), accesses(op));
    let (Some(Access::Members(members)), None) = (all.next(), all.next()) else {
        return text;
    };
    if text.chars().count() <= RESPONSE_MAX && members.iter().all(|it| find(&text, it).is_some()) {
        return text;
    }
    let mut copies: BTreeMap<&str, u64> = BTreeMap::new();
    for member in &members {
        *copies.entry(member).or_default() += 1;
    }
    let repeated = copies.iter().filter(|it| *it.1 > 1).map(|it| *it.0);
    let mut notable: Vec<&str> = Vec::new();
    for value in others.iter().flat_map(|it| written(it)).chain(repeated) {
        if !notable.contains(&value) {
            notable.push(value);
        }
    }
    notable.dyn_sort_by_key(|value| copies.get(value) == Some(&1));
    let describe = |value: &&str| match copies.get(value) {
        None => format!("without {}", abbreviate(value)),
        Some(1) => format!("with {}", abbreviate(value)),
        Some(many) => format!("with {many} copies of {}", abbreviate(value)),
    };
    let notes = Vec::from_iter(notable.iter().take(ELEMENTS_MAX).map(describe));
    if notes.is_empty() {
        text
    } else {
        format!(
            "{}, {}",
            count(members.len() as u64, "value"),
            notes.join(", ")
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shortened_text_keeps_the_value() {
        let text = format!(
            "insert into t values ({}'v170', 'v17', 'z')",
            "0, ".repeat(40)
        );
        assert_eq!(
            shorten(&text, &["v1", "v17"], 50),
            "insert into t values (0,…0, 'v170', 'v17', 'z')"
        );
        assert_eq!(shorten(&text, &["v1"], 10), "insert in…");
    }
}
