//! Names the values of secrets, and finds all of them in one pass over a text.
//!
//! The search is an Aho-Corasick automaton, so its time does not depend on the number of secrets. It is
//! built on first use, because most commands that load a system hide nothing.

use super::{
    automaton::automaton,
    encodings::{ENCODINGS, forms_of},
    search::{Found, url_passwords},
};
use aho_corasick::{AhoCorasick, MatchKind};
use std::{
    collections::{BTreeMap, BTreeSet},
    ops::{Bound, Range},
    sync::OnceLock,
};

/// The length in bytes of the shortest text that is hidden. Shorter ones occur in any output.
const LEN_MIN: usize = 4;

/// The length of the shortest part of a longer secret that is hidden. Test runners abbreviate values.
const PART_LEN: usize = 8;

/// What a pattern of the automaton is. A line and a piece have the name of their secret.
#[derive(Clone)]
enum Role {
    Line(String),
    Piece(String),
    /// The start of some lines, which the end of a text may have cut off.
    Head,
}

#[derive(Clone)]
struct Matcher {
    automaton: AhoCorasick,
    roles: Vec<Role>,
}

/// Finds whole values in the encodings that a variable can name.
#[derive(Clone)]
struct ValueMatcher {
    automaton: AhoCorasick,
    /// The index of the value and the suffix of the encoding, for each pattern.
    variables: Vec<(usize, &'static str)>,
}

/// A place at which a text has a secret.
pub(super) struct Hit<'s> {
    pub(super) range: Range<usize>,
    pub(super) name: &'s str,
    /// True if the range has a whole line of the secret.
    pub(super) is_line: bool,
}

#[derive(Clone, Default)]
pub(super) struct Table {
    /// The whole values. Their names are distinct.
    pub(super) values: Found,
    /// The index in `values` for each name, each further name and each value.
    names: BTreeMap<String, usize>,
    aliases: BTreeMap<String, usize>,
    indexes: BTreeMap<String, usize>,
    /// The last number that a further value of each name has got.
    numbers: BTreeMap<String, usize>,
    /// The lines that are hidden only as a whole, because their parts are often ordinary words.
    pub(super) lines: BTreeMap<Vec<u8>, String>,
    pieces: BTreeMap<Vec<u8>, String>,
    matcher: OnceLock<Matcher>,
    value_matcher: OnceLock<ValueMatcher>,
}

impl Table {
    pub(super) fn is_empty(&self) -> bool {
        self.lines.is_empty() && self.pieces.is_empty()
    }

    /// Returns the value that has this name, or this further name.
    pub(super) fn value_of(&self, name: &str) -> Option<&str> {
        let index = self.names.get(name).or(self.aliases.get(name))?;
        Some(&self.values[*index].1)
    }

    /// Returns the value that is shown as `name`.
    pub(super) fn shown_as(&self, name: &str) -> Option<&str> {
        Some(&self.values[*self.names.get(name)?].1)
    }

    /// Returns the name under which a whole value is known from now on.
    fn add_value(&mut self, name: &str, value: &str, base: &Table) -> String {
        if let Some(index) = base.indexes.get(value) {
            return base.values[*index].0.clone();
        } else if let Some(index) = self.indexes.get(value) {
            self.aliases.entry(name.to_string()).or_insert(*index);
            return self.values[*index].0.clone();
        }
        let mut own = name.to_string();
        while self.names.contains_key(&own) || base.names.contains_key(&own) {
            let number = self.numbers.entry(name.to_string()).or_insert(1);
            *number += 1;
            own = format!("{name}_{number}");
        }
        self.names.insert(own.clone(), self.values.len());
        self.indexes.insert(value.to_string(), self.values.len());
        self.values.push((own.clone(), value.to_string()));
        own
    }

    /// Adds a value. `base` is searched together with this table, and so its names are taken.
    pub(super) fn add(&mut self, name: &str, value: &str, base: &Table) {
        if value.trim().len() < LEN_MIN {
            return;
        }
        (self.matcher, self.value_matcher) = Default::default();
        let name = self.add_value(name, value.trim(), base);
        let lines = value.lines().map(str::trim);
        for form in lines
            .filter(|line| line.len() >= LEN_MIN)
            .flat_map(forms_of)
        {
            if !base.lines.contains_key(form.as_bytes()) {
                let entry = self.lines.entry(form.into_bytes());
                entry.or_insert_with(|| name.clone());
            }
        }
    }

    /// Like [`Table::add`], but longer parts of the value count too, and so does its password if it is
    /// a URL.
    pub(super) fn add_with_parts(&mut self, name: &str, value: &str, base: &Table) {
        self.add(name, value, base);
        let passwords = || url_passwords(value).map(|(_, password)| password);
        passwords().for_each(|password| self.add(name, password, base));
        let parts = value.lines().map(str::trim).chain(passwords());
        for part in parts.filter(|part| part.len() >= LEN_MIN) {
            let forms = [part.to_string(), part.escape_debug().to_string()];
            let pieces = forms
                .iter()
                .flat_map(|form| form.as_bytes().windows(form.len().min(PART_LEN)));
            for piece in pieces.filter(|piece| piece.iter().any(|byte| !b" -=_".contains(byte))) {
                self.pieces.insert(piece.to_vec(), name.to_string());
            }
        }
    }

    fn matcher(&self) -> &Matcher {
        self.matcher.get_or_init(|| {
            let long = self.lines.keys().filter(|line| line.len() > PART_LEN);
            let heads = BTreeSet::from_iter(long.map(|line| &line[..PART_LEN]));
            let lines = (self.lines.iter()).map(|(line, name)| (&**line, Role::Line(name.clone())));
            let pieces =
                (self.pieces.iter()).map(|(piece, name)| (&**piece, Role::Piece(name.clone())));
            let heads = heads.into_iter().map(|head| (head, Role::Head));
            let (patterns, roles): (Vec<_>, _) = lines.chain(pieces).chain(heads).unzip();
            let automaton = automaton(&patterns, MatchKind::Standard);
            Matcher { automaton, roles }
        })
    }

    /// Returns the name of a secret that has a line which starts with `start`.
    fn continuing(&self, start: &[u8]) -> Option<&str> {
        let bounds = (Bound::Included(start), Bound::Unbounded);
        let (line, name) = self.lines.range::<[u8], _>(bounds).next()?;
        line.starts_with(start).then_some(name)
    }

    /// Returns all hits in `bytes`, which may overlap.
    pub(super) fn hits(&self, bytes: &[u8]) -> impl Iterator<Item = Hit<'_>> {
        let matcher = (!self.is_empty()).then(|| self.matcher());
        matcher.into_iter().flat_map(move |matcher| {
            let all = matcher.automaton.find_overlapping_iter(bytes);
            all.filter_map(move |found| {
                let (start, role) = (found.start(), &matcher.roles[found.pattern().as_usize()]);
                let (end, name) = match role {
                    Role::Line(name) | Role::Piece(name) => (found.end(), name.as_str()),
                    Role::Head if bytes.len() - start >= matcher.automaton.max_pattern_len() => {
                        return None;
                    }
                    Role::Head => (bytes.len(), self.continuing(&bytes[start..])?),
                };
                Some(Hit {
                    range: start..end,
                    name,
                    is_line: matches!(role, Role::Line(_)),
                })
            })
        })
    }

    /// Returns the range, the name and the suffix of the encoding of each whole value in `text`. The
    /// ranges are in order, and none overlap.
    pub(super) fn whole_values(
        &self,
        text: &str,
    ) -> impl Iterator<Item = (Range<usize>, &str, &'static str)> {
        let matcher = self.value_matcher.get_or_init(|| {
            let mut forms = BTreeMap::new();
            // If one value is an encoding of another, it keeps its own name.
            for (suffix, encode) in ENCODINGS {
                for (index, (_, value)) in self.values.iter().enumerate() {
                    forms.entry(encode(value)).or_insert((index, suffix));
                }
            }
            let patterns = Vec::from_iter(forms.keys().map(String::as_bytes));
            ValueMatcher {
                automaton: automaton(&patterns, MatchKind::LeftmostLongest),
                variables: forms.values().copied().collect(),
            }
        });
        matcher.automaton.find_iter(text).map(move |found| {
            let (index, suffix) = matcher.variables[found.pattern().as_usize()];
            (found.range(), self.values[index].0.as_str(), suffix)
        })
    }
}
