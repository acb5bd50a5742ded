//! Finds the ids that a service hands out in sequence, such as the keys of a table.
//!
//! They are the same in two executions from the same state, so no difference reveals them. The response
//! to a creation has such a *serial* if it calls it an id, if a URL ends with it, or if its status is
//! 201 and the tests use the number in a path.
//!
//! In a plan that sends such a creation, the fields that show its ids vary if they have the same
//! name, or that of its kind, as `card` and `card_id` have for `POST /cards`.

use super::{
    leaves::{Leaf, field_of, header_leaves, leaves, pattern_of},
    recording::{Recorded, TEST_LENGTH, segments},
    step::Step,
    variables::{Variable, Word},
    varying::CREATED,
};
use std::collections::{BTreeMap, BTreeSet};

/// The number of first letters by which `card` and `cards` are known to be related.
const STEM: usize = 4;

struct Serial {
    variable: Variable,
    /// The endpoint that has handed it out, and its last word.
    endpoint: String,
    kind: String,
    /// True if its field or its place shows that it is an id.
    is_id: bool,
}

/// The serials in all responses so far.
#[derive(Default)]
pub(super) struct Serials {
    by_text: BTreeMap<String, Vec<Serial>>,
    /// For each endpoint that creates something, the fields of any response that show its serials.
    pub(super) fields: BTreeMap<String, BTreeSet<String>>,
}

/// Returns `word` without its ending if it names an id, such as `card` for `cardId`.
fn before_id(word: &str) -> Option<&str> {
    let mut stems = ["_id", "_ids", "Id", "ID"]
        .iter()
        .filter_map(|suffix| word.strip_suffix(suffix));
    stems
        .next()
        .or(["id", "ids", "pk"].contains(&word).then_some(""))
}

fn field(leaf: &Leaf) -> Option<String> {
    field_of(&pattern_of(&leaf.path)).map(String::from)
}

/// Returns the words of `text` with their offsets. They include dashes and underscores.
fn tokens(text: &str) -> Vec<Word<'_>> {
    let all = text.split(|c: char| !c.is_ascii_alphanumeric() && !"-_".contains(c));
    let all = all.filter(|word| !word.is_empty());
    Vec::from_iter(all.map(|word| Word::within(text, word)))
}

impl Serial {
    /// Returns whether `word`, such as `cards` or `card_id`, names its kind.
    fn is_named_by(&self, word: &str) -> bool {
        let word = before_id(word).unwrap_or(word).to_lowercase();
        let names = [self.kind.to_lowercase(), self.variable.path.to_lowercase()];
        word.get(..STEM)
            .is_some_and(|stem| names.iter().any(|name| name.contains(stem)))
    }

    /// Returns whether `leaf`, which has its text, is likely to be it.
    fn is_shown_in(&self, leaf: &Leaf, name: &str) -> bool {
        let own = field_of(&self.variable.path).unwrap_or_default();
        let stem = before_id(name).unwrap_or(name).to_lowercase();
        let is_kind = !stem.is_empty() && self.kind.trim_end_matches('s') == stem;
        self.is_id && (own == name || is_kind || leaf.path.ends_with("/~last"))
    }
}

impl Serials {
    /// Adds the response to the accepted write with this index.
    pub(super) fn add(&mut self, producer: usize, endpoint: &str, request: &Recorded) {
        let is_created = request.status.0 == CREATED;
        let parts = segments(&request.line);
        let mut all = [
            header_leaves(&request.response_headers),
            leaves(&request.response),
        ]
        .concat();
        let is_key = |leaf: &Leaf| field(leaf).is_some_and(|name| before_id(&name) == Some(""));
        // A response with the key in the request's path describes a record that was there before.
        if !is_created
            && all
                .iter()
                .any(|leaf| is_key(leaf) && parts.contains(&&*leaf.value))
        {
            return;
        }
        let has_key = all.iter().any(is_key);
        // If a record has its own key, its other ids refer to other records.
        let is_id = |leaf: &Leaf| match field(leaf) {
            _ if leaf.path.ends_with("/~last") || is_key(leaf) => true,
            name => !has_key && name.is_some_and(|name| before_id(&name).is_some()),
        };
        // The record's own key must come last, because the latest candidate is preferred.
        all.sort_by_key(|leaf| (is_id(leaf), is_key(leaf), !leaf.path.len()));
        let sent = leaves(&request.body);
        let words = segments(endpoint);
        let kind = words.iter().rfind(|word| !["", "*"].contains(word));
        for leaf in all {
            let is_number = leaf.value.parse::<u64>().is_ok();
            let is_echo = if is_number {
                sent.iter().any(|sent_leaf| sent_leaf.path == leaf.path)
            } else {
                [&request.line, &request.body]
                    .iter()
                    .any(|text| text.contains(&leaf.value))
            };
            let is_candidate = is_created && is_number && leaf.path.starts_with('/');
            if (is_id(&leaf) || is_candidate)
                && field(&leaf).is_some()
                && !is_echo
                && leaf.value != "null"
            {
                let is_known_id = is_id(&leaf);
                let Leaf { path, value } = leaf;
                self.by_text.entry(value).or_default().push(Serial {
                    variable: Variable { producer, path },
                    endpoint: endpoint.to_string(),
                    kind: kind.unwrap_or(&"").to_string(),
                    is_id: is_known_id,
                });
            }
        }
    }

    /// Puts variables into the request with this index, and adds them to `needs`.
    pub(super) fn bind(&mut self, index: usize, step: &mut Step, needs: &mut BTreeSet<Variable>) {
        for (text, is_line) in [(&mut step.send.0, true), (&mut step.body.0, false)] {
            let own = text.clone();
            let all = tokens(&own);
            for (place, Word { at, text: word }) in all.iter().enumerate().rev() {
                let before = place
                    .checked_sub(1)
                    .map_or("", |previous| all[previous].text);
                let start = &own[..*at];
                let rest = &own[at + word.len()..];
                let is_segment = is_line
                    && start.ends_with('/')
                    && (rest.is_empty() || rest.starts_with(['/', '?']));
                let serials = self.by_text.get(*word).into_iter().flatten();
                let mut serials = serials.filter(|serial| serial.is_id || is_segment);
                let is_recent = |serial: &&Serial| serial.variable.producer + TEST_LENGTH >= index;
                let named = serials.clone().rfind(|serial| serial.is_named_by(before));
                let is_any_id = is_segment || before_id(before) == Some("");
                let Some(serial) = named.or_else(|| serials.rfind(is_recent).filter(|_| is_any_id))
                else {
                    continue;
                };
                text.replace_range(
                    *at..at + word.len(),
                    &format!("${{{}}}", serial.variable.name()),
                );
                needs.insert(serial.variable.clone());
                let name = field_of(&serial.variable.path).filter(|_| !serial.is_id);
                let fields = self.fields.entry(serial.endpoint.clone()).or_default();
                fields.extend(name.map(String::from));
            }
        }
    }

    /// Notes the fields in which a response shows the serials so far.
    pub(super) fn find_in(&mut self, request: &Recorded) {
        for leaf in leaves(&request.response) {
            let Some((name, serials)) = field(&leaf).zip(self.by_text.get(&leaf.value)) else {
                continue;
            };
            let recent = serials.iter().rev().take(TEST_LENGTH);
            for serial in recent.filter(|serial| serial.is_shown_in(&leaf, &name)) {
                let fields = self.fields.entry(serial.endpoint.clone()).or_default();
                fields.insert(name.clone());
            }
        }
    }
}
