//! Recognizes files and directories that are named after short hashes, such as `blocks/3f/a0`.
//!
//! One name proves nothing, because `db` and `dead` are hexadecimal too. Words of one length at one
//! place in the paths are hashes if they begin with many different characters, and if both digits and
//! letters are common among them. A word without a digit also must not have an operation that the
//! others lack.

use super::temporary::pattern_of;
use squall_history::calls::{CallRecord, FileCall};
use std::collections::{BTreeMap, BTreeSet};

/// The length from which [`pattern_of`] knows any hexadecimal word as an id.
const ID_LENGTH: usize = 8;

/// The fewest different first characters that hashes have.
const INITIALS_MIN: usize = 5;

/// Among hashes, at least one word in this number has a digit, and likewise a letter.
const COMMON: usize = 5;

/// The word that replaces a hash. [`pattern_of`] turns it into `*`.
const NUMBER: &str = "0";

/// A path, as words and the text between them, with the calls on it.
struct Path<'r> {
    original: &'r str,
    parts: Vec<&'r str>,
    calls: BTreeSet<FileCall>,
}

/// The calls on the paths that have one word, each with the pattern of what follows the word.
type Operations = BTreeSet<(FileCall, String)>;

fn is_short_hex(word: &str) -> bool {
    word.len() < ID_LENGTH && word.bytes().all(|byte| byte.is_ascii_hexdigit())
}

fn has_digit(word: &str) -> bool {
    word.bytes().any(|byte| byte.is_ascii_digit())
}

fn has_letter(word: &str) -> bool {
    word.bytes().any(|byte| byte.is_ascii_alphabetic())
}

fn parts_of(mut path: &str) -> Vec<&str> {
    let mut parts = Vec::new();
    while let Some(first) = path.chars().next() {
        let is_word = first.is_ascii_alphanumeric();
        let end = path.find(|next: char| next.is_ascii_alphanumeric() != is_word);
        let (part, rest) = path.split_at(end.unwrap_or(path.len()));
        parts.push(part);
        path = rest;
    }
    parts
}

/// Returns the pattern of the site of each path in `records`.
pub(super) fn site_patterns(records: &[CallRecord]) -> BTreeMap<&str, String> {
    let mut calls: BTreeMap<&str, BTreeSet<FileCall>> = BTreeMap::new();
    for record in records {
        calls.entry(&record.path).or_default().insert(record.call);
    }
    let mut paths = Vec::from_iter(calls.into_iter().map(|(original, calls)| Path {
        original,
        parts: parts_of(original),
        calls,
    }));
    // From left to right, so that the entries of merged directories are siblings.
    let depth = paths.iter().map(|path| path.parts.len()).max();
    for position in 0..depth.unwrap_or(0) {
        let mut groups: BTreeMap<_, Vec<&mut Path<'_>>> = BTreeMap::new();
        for path in &mut paths {
            if let Some(word) = path.parts.get(position).filter(|word| is_short_hex(word)) {
                let place = (pattern_of(&path.parts[..position].concat()), word.len());
                groups.entry(place).or_default().push(path);
            }
        }
        for mut siblings in groups.into_values() {
            merge_hashes(&mut siblings, position);
        }
    }
    let pattern = |path: Path<'_>| pattern_of(&path.parts.concat());
    BTreeMap::from_iter(paths.into_iter().map(|path| (path.original, pattern(path))))
}

/// Replaces the words at `position` that are hashes.
fn merge_hashes(siblings: &mut [&mut Path<'_>], position: usize) {
    let words = BTreeSet::from_iter(siblings.iter().map(|path| path.parts[position]));
    let initials = BTreeSet::from_iter(words.iter().map(|word| word.as_bytes()[0]));
    let is_common = |has: fn(&str) -> bool| {
        words.iter().filter(|word| has(word)).count() * COMMON >= words.len()
    };
    if initials.len() < INITIALS_MIN || !is_common(has_digit) || !is_common(has_letter) {
        return;
    }
    let mut operations: BTreeMap<&str, Operations> = BTreeMap::new();
    for path in siblings.iter() {
        let rest = path.parts[position + 1..].iter();
        let rest = rest.map(|part| if is_short_hex(part) { NUMBER } else { part });
        let rest = pattern_of(&String::from_iter(rest));
        let of_word = operations.entry(path.parts[position]).or_default();
        of_word.extend(path.calls.iter().map(|call| (*call, rest.clone())));
    }
    let certain = operations.iter().filter(|(word, _)| has_digit(word));
    let usual = Operations::from_iter(certain.flat_map(|(_, own)| own).cloned());
    for path in siblings {
        if operations[path.parts[position]].is_subset(&usual) {
            path.parts[position] = NUMBER;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use FileCall::{Create, Rename, Sync, Write};
    use squall_history::{NodeId, SimTime, calls::matches_pattern, stream};

    /// Returns the sites of the calls, and checks that each matches its path.
    fn sites(calls: impl IntoIterator<Item = (FileCall, String)>) -> Vec<String> {
        let records = Vec::from_iter(calls.into_iter().map(|(call, path)| CallRecord {
            at: SimTime(0),
            node: NodeId(1),
            call,
            path,
            in_recovery: false,
        }));
        let patterns = site_patterns(&records);
        for (path, pattern) in &patterns {
            assert!(matches_pattern(pattern, path), "{pattern}: {path}");
        }
        Vec::from_iter(BTreeSet::from_iter(patterns.into_values()))
    }

    fn hashes() -> impl Iterator<Item = String> {
        let mut rng = stream(0, "hashes");
        (0..300).map(move |_| format!("{:016x}", rng.bits()))
    }

    #[test]
    fn directories_that_are_named_after_hashes_are_one_site() {
        let calls = hashes().flat_map(|hash| {
            let outer = format!("blocks/{}", &hash[..2]);
            let inner = format!("{outer}/{}", &hash[2..4]);
            let (temporary, file) = (format!("{inner}/{hash}.tmp"), format!("{inner}/{hash}"));
            [
                (Create, outer),
                (Create, inner),
                (Write, temporary),
                (Rename, file),
            ]
        });
        let expected = ["blocks/*", "blocks/*/*", "blocks/*/*/*", "blocks/*/*/*.tmp"];
        assert_eq!(sites(calls), expected);
    }

    #[test]
    fn hashes_of_any_length_and_in_any_part_of_a_name_are_one_site() {
        for length in 1..ID_LENGTH {
            let calls = hashes().map(|hash| (Write, format!("db/part_{}.log", &hash[..length])));
            assert_eq!(sites(calls), ["db/part_*.log"], "{length}");
        }
    }

    #[test]
    fn names_with_other_operations_stay_beside_hashes() {
        let hashed = hashes().filter(|hash| !hash.starts_with("db"));
        let hashed = hashed.flat_map(|hash| [2, 4].map(|length| (Write, hash[..length].into())));
        let named = [
            (Write, "db/wal"),
            (Sync, "dead"),
            (Write, "cafe.log"),
            (Write, "wal"),
        ];
        let calls = hashed.chain(named.map(|(call, path)| (call, path.to_string())));
        assert_eq!(sites(calls), ["*", "cafe.log", "db/wal", "dead", "wal"]);
    }

    #[test]
    fn words_and_numbers_are_not_hashes() {
        let words = ["ace", "bad", "cab", "dad", "fed", "db", "dead"].map(String::from);
        let numbers = (10..99).flat_map(|number| [format!("{number}"), format!("db{number}")]);
        let calls = words.into_iter().chain(numbers).map(|path| (Write, path));
        let expected = ["*", "ace", "bad", "cab", "dad", "db", "dead", "fed"];
        assert_eq!(sites(calls), expected);
    }
}
