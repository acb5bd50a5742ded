//! Chooses the kind of Aho-Corasick automaton for a set of patterns.

use aho_corasick::{AhoCorasick, AhoCorasickKind, MatchKind};

/// The most bytes of patterns for which a DFA is built. It is faster, but takes up to 1 KiB for each.
const DFA_BYTES_MAX: usize = 2_048;

/// Returns the automaton that searches for `patterns`.
pub(super) fn automaton(patterns: &[&[u8]], kind: MatchKind) -> AhoCorasick {
    let bytes: usize = patterns.iter().map(|pattern| pattern.len()).sum();
    let preferred = if bytes <= DFA_BYTES_MAX {
        AhoCorasickKind::DFA
    } else {
        AhoCorasickKind::ContiguousNFA
    };
    let build = |layout| {
        let mut builder = AhoCorasick::builder();
        builder.match_kind(kind).kind(Some(layout)).build(patterns)
    };
    build(preferred)
        .or_else(|_| build(AhoCorasickKind::NoncontiguousNFA))
        .expect("the files that have secrets are too small to exhaust the states")
}
