//! Finds the numbers that a service hands out in sequence, such as the keys of a table.
//!
//! They are the same in two executions from the same state, so no difference reveals them. A write's
//! response has such a number if it calls it an id, if a URL ends with it, or if it describes a new
//! object and the tests use the number in a path.

use super::{
    leaves::{Leaf, field_of, header_leaves, leaves, pattern_of},
    recording::Recorded,
    step::Step,
    suite::{TEST_LENGTH, segments},
    variables::{Variable, words},
    varying::CREATED,
};
use std::collections::{BTreeMap, BTreeSet};

/// The number of first letters by which `card` and `cards` are known to be related.
const STEM: usize = 4;

struct Serial {
    variable: Variable,
    /// The last word of the endpoint, and the path of the value.
    meaning: String,
    is_id: bool,
}

/// The numbers in all responses to writes so far.
#[derive(Default)]
pub(super) struct Serials {
    by_text: BTreeMap<String, Vec<Serial>>,
    variables: BTreeSet<Variable>,
}

fn is_id_word(word: &str) -> bool {
    ["id", "ids", "pk"].contains(&word) || ["_id", "Id", "ID"].iter().any(|it| word.ends_with(it))
}

fn is_id(leaf: &Leaf) -> bool {
    leaf.path.ends_with("/~last") || field_of(&pattern_of(&leaf.path)).is_some_and(is_id_word)
}

impl Serials {
    /// Adds the response to the write with this index.
    pub(super) fn add(&mut self, producer: usize, endpoint: &str, request: &Recorded) {
        let parts = segments(endpoint);
        let noun = parts.iter().rfind(|it| **it != "*").unwrap_or(&"");
        let sent = leaves(&request.body);
        let is_echo = |leaf: &Leaf| sent.iter().any(|it| it.path == leaf.path);
        let mut all = [
            header_leaves(&request.response_headers),
            leaves(&request.response),
        ]
        .concat();
        // The object's own id must come last, because the latest candidate is preferred.
        all.sort_by_key(|it| (is_id(it), it.path.ends_with("/id"), !it.path.len()));
        for leaf in all {
            let is_new = request.status.0 == CREATED
                || segments(&request.line).iter().all(|it| *it != leaf.value);
            let is_candidate = is_id(&leaf)
                || (request.status.0 == CREATED
                    && leaf.path.starts_with('/')
                    && !leaf.path.ends_with('#'));
            if leaf.value.parse::<u64>().is_ok() && is_candidate && is_new && !is_echo(&leaf) {
                let (is_id, Leaf { path, value }) = (is_id(&leaf), leaf);
                let meaning = format!("{noun} {path}").to_lowercase();
                let variable = Variable { producer, path };
                self.variables.insert(variable.clone());
                self.by_text.entry(value).or_default().push(Serial {
                    variable,
                    meaning,
                    is_id,
                });
            }
        }
    }

    /// Puts variables into the request with this index, and adds them to `needs`.
    pub(super) fn bind(&self, index: usize, step: &mut Step, needs: &mut BTreeSet<Variable>) {
        for (text, is_line) in [(&mut step.send.0, true), (&mut step.body.0, false)] {
            let own = text.clone();
            let all = Vec::from_iter(words(&own));
            for (place, (at, word)) in all.iter().enumerate().rev() {
                let before = &all[place.saturating_sub(2)..place];
                let (start, rest) = (&own[..*at], &own[at + word.len()..]);
                let is_in_variable = start.rfind("${") > start.rfind('}');
                let is_segment = is_line
                    && start.ends_with('/')
                    && (rest.is_empty() || rest.starts_with(['/', '?']));
                let is_id = is_segment || before.last().is_some_and(|it| is_id_word(it.1));
                let hints = before
                    .iter()
                    .rev()
                    .filter(|it| !["id", "ids"].contains(&it.1));
                let hint = hints.map(|it| it.1.to_lowercase()).next();
                if let Some(serial) = self
                    .find(
                        word,
                        hint.as_deref().and_then(|it| it.get(..STEM)),
                        is_id.then_some(index),
                    )
                    .filter(|it| !is_in_variable && (it.is_id || is_segment))
                {
                    let name = format!("${{{}}}", serial.variable.name());
                    text.replace_range(*at..at + word.len(), &name);
                    needs.insert(serial.variable.clone());
                }
            }
        }
    }

    /// Returns the latest serial with this text whose meaning has `hint`. A request that has the text
    /// as an id gives its `index`, and then any recent one will do.
    fn find(&self, text: &str, hint: Option<&str>, index: Option<usize>) -> Option<&Serial> {
        let mut all = self.by_text.get(text)?.iter();
        let is_meant = |it: &&Serial| hint.is_some_and(|hint| it.meaning.contains(hint));
        let is_recent =
            |it: &&Serial| index.is_some_and(|index| it.variable.producer + TEST_LENGTH >= index);
        all.clone().rfind(is_meant).or_else(|| all.rfind(is_recent))
    }

    /// Returns whether `variable` is such a number.
    pub(super) fn has(&self, variable: &Variable) -> bool {
        self.variables.contains(variable)
    }

    /// Returns the fields in which a response has such a number as an id, or under the name of its kind.
    pub(super) fn fields(&self, request: &Recorded) -> Vec<String> {
        let all = leaves(&request.response).into_iter();
        let numbered = |leaf: Leaf| {
            let field = field_of(&pattern_of(&leaf.path))?.to_string();
            let mut serials = self.by_text.get(&leaf.value)?.iter();
            let is_kind = |it: &Serial| {
                it.is_id
                    && it
                        .meaning
                        .starts_with(&format!("{}s ", field.to_lowercase()))
            };
            (is_id(&leaf) || serials.any(is_kind)).then_some(field)
        };
        Vec::from_iter(all.filter_map(numbered))
    }
}
