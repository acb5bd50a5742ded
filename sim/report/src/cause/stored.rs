//! Keeps the causes of reworded errors equal to those that earlier releases stored.

use super::constant_words;

/// The reworded phrases in fatal errors of the built-in cluster, as lines of `CURRENT => ORIGINAL`.
/// A stored cause is a hash, which cannot be translated, so causes keep the original wording.
const REWORDED: &str = include_str!("reworded.txt");

/// The first words of those errors. Another service's use of a phrase must not change its cause.
const REWORDED_STARTS: &[&str] = &[
    "cannot access the data directory",
    "member is a voter",
    "raft ",
    "the data directory",
    "the log cannot be read",
    "the log is corrupt",
    "the snapshot cannot be read",
];

/// Gives the `words` of a fatal error of the built-in cluster their original wording.
pub(super) fn with_original_wording(words: String) -> String {
    if !REWORDED_STARTS.iter().any(|start| words.starts_with(start)) {
        return words;
    }
    let phrases = REWORDED.lines().filter_map(|line| line.split_once(" => "));
    phrases.fold(words, |words, (current, original)| {
        let [current, original] = [current, original].map(constant_words);
        // A stored history has the original, which may contain the current phrase.
        if words.contains(&original) && original.contains(&current) {
            words
        } else {
            words.replace(&current, &original)
        }
    })
}
