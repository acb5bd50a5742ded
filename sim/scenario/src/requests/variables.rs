//! Finds the values that a suite takes from responses and sends back.
//!
//! Such a value differs between two executions, and in each it equals the same part of an earlier
//! response. A differing value that no response has is a name that the tests have generated.

use super::{
    leaves::{Leaf, header_leaves, leaves},
    recording::Recorded,
    step::Step,
};
use squall_input::secrets::url_encoded;
use std::collections::{BTreeMap, BTreeSet};

/// The length from which a value is unlikely to occur by chance.
const LONG: usize = 8;

/// The length from which a generated word is a name.
const NAME_MIN: usize = 6;

/// A value in the response to the request with the index `producer`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Variable {
    pub(super) producer: usize,
    pub(super) path: String,
}

impl Variable {
    pub(super) fn is_cookie(&self) -> bool {
        self.path.starts_with("cookie/")
    }

    /// Returns a name such as `owner_id_12`.
    pub(super) fn name(&self) -> String {
        let words = Vec::from_iter(words(&self.path).map(|word| word.text));
        let stem = Some(words.join("_")).filter(|stem| !stem.is_empty());
        format!(
            "{}_{}",
            stem.as_deref().unwrap_or("body"),
            self.producer + 1
        )
    }
}

/// A word of a longer text.
pub(super) struct Word<'t> {
    /// Its offset in that text, in bytes.
    pub(super) at: usize,
    pub(super) text: &'t str,
}

impl<'t> Word<'t> {
    /// Locates `text`, which must be a slice of `whole`.
    pub(super) fn within(whole: &str, text: &'t str) -> Word<'t> {
        let at = text.as_ptr() as usize - whole.as_ptr() as usize;
        Word { at, text }
    }
}

/// Returns the runs of letters and digits in `text`.
fn words(text: &str) -> impl Iterator<Item = Word<'_>> {
    let all = text.split(|c: char| !c.is_ascii_alphanumeric());
    all.filter(|word| !word.is_empty())
        .map(|word| Word::within(text, word))
}

/// A variable that has a short value.
struct Short {
    variable: Variable,
    /// The endpoint and the path, which suggest what the value means.
    meaning: String,
}

/// A long value as a request would have it in each execution.
struct Spelling {
    texts: [String; 2],
    variable: Variable,
    suffix: &'static str,
}

/// The values of all responses so far that differ between the executions.
#[derive(Default)]
pub(super) struct Values {
    /// The long ones, by their text in the first execution.
    long: BTreeMap<Vec<u8>, Vec<Spelling>>,
    /// The lengths of those texts, by their first bytes.
    lengths: BTreeMap<Vec<u8>, BTreeSet<usize>>,
    /// The cookies that have replaced one with the same name.
    renewed: BTreeSet<Variable>,
    /// The short ones, by their texts in both executions.
    short: BTreeMap<[String; 2], Vec<Short>>,
    /// The names that the tests have generated in either execution.
    names: BTreeSet<String>,
}

/// The parts of a request that differ between the executions.
#[derive(Default)]
pub(super) struct Mentions {
    pub(super) variables: BTreeSet<Variable>,
    /// The generated words, as in the first execution.
    pub(super) names: BTreeSet<String>,
}

impl Values {
    /// Returns whether `value` has a part that the tests have generated.
    pub(super) fn has_name(&self, value: &str) -> bool {
        words(value).any(|word| self.names.contains(word.text))
    }

    /// Puts variables into the request `step`, whose form in the second execution is `twin`.
    pub(super) fn bind(&mut self, step: &mut Step, twin: &mut Step) -> Mentions {
        let mut mentions = Mentions::default();
        for (text, other) in step.texts().zip(twin.texts()) {
            self.bind_long([text, other], &mut mentions);
            self.bind_short(text, other, &mut mentions);
        }
        mentions
    }

    fn bind_long(&self, [text, other]: [&mut String; 2], mentions: &mut Mentions) {
        let mut at = 0;
        while let Some(start) = text.as_bytes().get(at..at + LONG) {
            let lengths = self.lengths.get(start).into_iter().flatten().rev();
            let all = lengths.filter_map(|len| self.long.get(text.as_bytes().get(at..at + len)?));
            if let Some(found) = all
                .flatten()
                .find(|candidate| other.contains(&candidate.texts[1]))
            {
                let name = format!("${{{}{}}}", found.variable.name(), found.suffix);
                text.replace_range(at..at + found.texts[0].len(), &name);
                *other = other.replacen(&found.texts[1], &name, 1);
                mentions.variables.insert(found.variable.clone());
                at += name.len() - 1;
            }
            at += 1;
        }
    }

    fn bind_short(&mut self, text: &mut String, other: &str, mentions: &mut Mentions) {
        let own = text.clone();
        let [mine, theirs] = [&own, other].map(|text| Vec::from_iter(words(text)));
        if mine.len() != theirs.len() {
            let [mine, theirs] =
                [mine, theirs].map(|all| BTreeSet::from_iter(all.iter().map(|word| word.text)));
            let names = mine
                .symmetric_difference(&theirs)
                .filter(|name| name.len() >= NAME_MIN);
            for name in names {
                mentions
                    .names
                    .extend(mine.contains(name).then(|| name.to_string()));
                self.names.insert(name.to_string());
            }
            return;
        }
        for (index, (Word { at, text: word }, Word { text: twin, .. })) in
            mine.iter().zip(&theirs).enumerate().rev()
        {
            let pair = [word, twin].map(|text| text.to_string());
            if let Some(all) = self.short.get(&pair) {
                // Two tables can have the same ids, but then a word such as `users` precedes this one.
                let hints = mine[index.saturating_sub(2)..index].iter();
                let hints = Vec::from_iter(hints.filter_map(|hint| hint.text.get(..4)));
                let is_meant =
                    |short: &&Short| hints.iter().any(|hint| short.meaning.contains(hint));
                let Short { variable, .. } =
                    all.iter().rfind(is_meant).unwrap_or(&all[all.len() - 1]);
                text.replace_range(*at..at + word.len(), &format!("${{{}}}", variable.name()));
                mentions.variables.insert(variable.clone());
            } else if word != twin {
                // A counter is short, so it names something only together with the word before it.
                let before = mine[..index].last().filter(|_| word.len() < NAME_MIN);
                mentions
                    .names
                    .insert(format!("{}{word}", before.map_or("", |before| before.text)));
                self.names
                    .extend(pair.into_iter().filter(|name| name.len() >= NAME_MIN));
            }
        }
    }

    /// Adds the responses to the request with this index, which has `sent` some variables.
    pub(super) fn add(
        &mut self,
        producer: usize,
        endpoint: &str,
        both: [&Recorded; 2],
        is_write: bool,
        sent: &BTreeSet<Variable>,
    ) {
        let [own, twin] = both.map(|request| {
            [
                leaves(&request.response),
                header_leaves(&request.response_headers),
            ]
            .concat()
        });
        // A variable takes the first value with its path.
        let mut twin = BTreeMap::from_iter(twin.iter().rev().map(|leaf| (&leaf.path, &leaf.value)));
        for Leaf { path, value } in &own {
            let Some(other) = twin.remove(path).filter(|other| *other != value) else {
                continue;
            };
            let texts = [value.clone(), other.clone()];
            let path = path.clone();
            let is_own_id = is_write && path.matches('/').count() <= 2 && path.ends_with("/id");
            let meaning = format!("{endpoint} {path}");
            let is_length = path.ends_with('#');
            let mut variable = Variable { producer, path };
            // A cookie that every response renews stays one variable, or each request would need all
            // earlier ones. Its first renewal may be a login.
            match sent
                .iter()
                .find(|earlier| earlier.is_cookie() && earlier.path == variable.path)
            {
                Some(old) if self.renewed.contains(old) => variable = old.clone(),
                Some(_) if is_write => _ = self.renewed.insert(variable.clone()),
                Some(old) => variable = old.clone(),
                None => {}
            }
            if value.len() >= LONG && !self.has_name(value) {
                self.add_long(texts, variable);
            } else if value.len() < LONG && !is_length {
                let was_sent = words(&both[0].line).any(|word| word.text == value);
                let all = self.short.entry(texts).or_default();
                all.extend(
                    (all.is_empty() || (is_own_id && !was_sent))
                        .then_some(Short { variable, meaning }),
                );
            }
        }
    }

    fn add_long(&mut self, texts: [String; 2], variable: Variable) {
        let encoded = texts.each_ref().map(|text| url_encoded(text));
        for (texts, suffix) in [(texts, ""), (encoded, ":url")] {
            let bytes = texts[0].as_bytes();
            self.lengths
                .entry(bytes[..LONG].into())
                .or_default()
                .insert(bytes.len());
            let all = self.long.entry(bytes.into()).or_default();
            if all.iter().all(|known| known.texts != texts) {
                let variable = variable.clone();
                all.push(Spelling {
                    texts,
                    variable,
                    suffix,
                });
            }
        }
    }
}
