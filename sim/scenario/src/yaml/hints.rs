//! Suggestions for misspelt words, and the likely causes of syntax errors.

use super::SourceLocation;

/// Pairs of (another tool's keyword, Squall's equivalent). When a file uses the former, the error
/// suggests the first equivalent that is valid at that place in the file.
const SYNONYMS: &[(&str, &str)] = &[
    ("crash", "kill"),
    ("stop", "pause"),
    ("shutdown", "stop"),
    ("terminate", "stop"),
    ("freeze", "pause"),
    ("hang", "pause"),
    ("suspend", "pause"),
    ("wait", "pause"),
    ("reboot", "restart"),
    ("latency", "delay"),
    ("drop", "loss"),
    ("fill", "disk: { full: ... }"),
    ("split", "partition"),
    ("skew", "clock"),
    ("time", "clock"),
    ("nodes", "cluster: { nodes: ... }"),
    ("nemesis", "faults"),
    ("load", "workloads"),
    ("time", "duration"),
    ("duration", "for"),
    ("for", "restart_after"),
    ("restart", "restart_after"),
    ("description", "about"),
    ("primary", "leader"),
    ("master", "leader"),
    ("any", "one"),
    ("random", "one"),
    ("node", "one"),
    ("node", "target"),
    ("nodes", "target"),
    ("host", "target"),
    ("method", "request"),
    ("sender", "subject"),
    ("half", "minority"),
    ("leader-elected", "leader-changed"),
    ("new-leader", "leader-changed"),
    ("node-started", "node-restarted"),
    ("snapshot-created", "snapshot-built"),
    ("snapshot-taken", "snapshot-built"),
    ("log-compacted", "log-purged"),
    ("member-joined", "member-added"),
    ("learner-added", "member-added"),
    ("learner-promoted", "member-promoted"),
    ("member-left", "member-removed"),
];

/// Keywords for faults and targets that destroy data or affect many nodes. They are suggested only
/// for an obvious typo, never for a merely similar word.
const DRASTIC: &[&str] = &[
    "all",
    "majority",
    "followers",
    "kill",
    "wipe",
    "replace",
    "shrink",
    "truncate",
    "power-loss",
    "power_loss",
    "allow_data_loss",
];

/// Returns the help text for the unrecognized word `text`. It suggests the closest of `words`, or
/// lists all of them if none is close.
pub fn suggest(text: &str, words: &[&str]) -> String {
    meant(text, words).unwrap_or_else(|| format!("use one of {}", quoted(words)))
}

pub(super) fn quoted(words: &[&str]) -> String {
    words
        .iter()
        .map(|word| format!("`{word}`"))
        .collect::<Vec<_>>()
        .join(", ")
}

/// Returns whether two words are equal, ignoring letter case and treating `_` as `-`.
pub(crate) fn is_same_word(a: &str, b: &str) -> bool {
    let fold = |byte: u8| {
        if byte == b'_' {
            b'-'
        } else {
            byte.to_ascii_lowercase()
        }
    };
    a.bytes().map(fold).eq(b.bytes().map(fold))
}

/// Returns the help text for `text`, which is not one of the valid `words`. Returns `None` if
/// neither the mistake nor the intended word can be guessed.
pub(super) fn meant(text: &str, words: &[&str]) -> Option<String> {
    let is_allowed = |ours: &str| {
        ours.split(':')
            .next()
            .is_some_and(|key| words.contains(&key))
    };
    let synonym = || {
        SYNONYMS
            .iter()
            .find(|(theirs, ours)| is_same_word(theirs, text) && is_allowed(ours))
            .map(|(_, ours)| *ours)
    };
    if let Some(word) = words.iter().find(|word| word.eq_ignore_ascii_case(text)) {
        return Some(format!("keys are case-sensitive: write `{word}`"));
    }
    if let Some((key, _)) = text
        .split_once([':', '='])
        .filter(|(key, _)| words.contains(&key.trim_end()))
    {
        return Some(format!(
            "write `{}: ` with a colon and a space before the value",
            key.trim_end()
        ));
    }
    lookalike(text).or_else(|| {
        synonym()
            .or_else(|| closest(text, words))
            .map(|word| format!("did you mean `{word}`?"))
    })
}

/// Returns whether `text` is another tool's keyword for `word`.
pub(super) fn is_synonym(text: &str, word: &str) -> bool {
    SYNONYMS.contains(&(text, word))
}

/// Returns the word of which `text` is most likely a misspelling.
pub(super) fn closest<'w>(text: &str, words: &[&'w str]) -> Option<&'w str> {
    let length = text.chars().count();
    if length > 80 {
        return None;
    }
    let text = text.to_lowercase();
    let candidates = words.iter().map(|word| Candidate {
        distance: strsim::osa_distance(&text, &word.to_lowercase()),
        is_drastic: DRASTIC.contains(word),
        word,
    });
    let best = candidates.min()?;
    let is_close = if best.is_drastic {
        best.distance <= 1 && text.chars().next() == best.word.chars().next()
    } else {
        best.distance <= 1 + length / 4 && !has_another_part(&text, best.word)
    };
    is_close.then_some(best.word)
}

/// A possible correction. The order of the fields ranks candidates, with the best first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Candidate<'w> {
    distance: usize,
    is_drastic: bool,
    word: &'w str,
}

/// Returns whether two compound words differ in a whole part, as `member-demoted` and `member-removed`
/// do. The parts that they share make them look like misspellings of each other.
fn has_another_part(text: &str, word: &str) -> bool {
    let written = Vec::from_iter(text.split(['-', '_']));
    let valid = Vec::from_iter(word.split(['-', '_']));
    let is_typo = |(a, b): (&&str, &&str)| {
        let has_same_start = a.chars().next() == b.chars().next();
        a.starts_with(b)
            || b.starts_with(a)
            || strsim::osa_distance(a, b) <= 1 + usize::from(has_same_start)
    };
    written.len() > 1 && written.len() == valid.len() && !written.iter().zip(&valid).all(is_typo)
}

/// Returns help text for an error if `text` contains an invisible character or a lookalike of an
/// ASCII character, such as a typographic dash.
pub(crate) fn lookalike(text: &str) -> Option<String> {
    text.chars().find_map(|c| {
        let (name, ascii) = match c {
            '\u{201c}'..='\u{201f}' | '\u{ab}' | '\u{bb}' => ("a typographic quote", '"'),
            '\u{2018}'..='\u{201b}' => ("a typographic quote", '\''),
            '\u{2010}'..='\u{2015}' | '\u{2212}' | '\u{2022}' => {
                ("a typographic dash or bullet", '-')
            }
            '\u{ff01}'..='\u{ff5e}' => (
                "a full-width character",
                char::from_u32(u32::from(c) - 0xfee0)?,
            ),
            '\u{1a}' | '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{feff}' => {
                return Some(format!(
                    "remove the invisible character U+{:04X}",
                    u32::from(c)
                ));
            }
            _ => return None,
        };
        Some(format!("`{c}` is {name}: replace it with `{ascii}`"))
    })
}

/// Returns the likely cause of a syntax error. It also examines the previous line, because the
/// parser often notices an error one line late.
pub(super) fn syntax(source: &str, SourceLocation { line, column, .. }: SourceLocation) -> String {
    let mut nearby: Vec<(usize, &str)> = (1..)
        .zip(source.lines())
        .take(line)
        .filter(|(_, text)| !is_blank(text))
        .collect();
    nearby.reverse();
    nearby.truncate(2);
    let cause = |(number, text): &(usize, &str)| {
        let content = text.trim_start();
        let key = content
            .trim_start_matches("- ")
            .trim_start_matches(|c: char| c.is_ascii_alphanumeric() || c == '_' || c == '-');
        let hint = if text[..text.len() - content.len()].contains('\t') {
            "indent with spaces, not tabs".to_string()
        } else if content.starts_with("```") {
            "remove the Markdown code fence".to_string()
        } else if key
            .strip_prefix(':')
            .is_some_and(|value| value.starts_with(|c: char| !c.is_whitespace()))
        {
            "put a space after the colon".to_string()
        } else if content.starts_with("about:") {
            return None;
        } else {
            lookalike(content.split(" #").next()?)?
        };
        Some(if *number == line {
            hint
        } else {
            format!("line {number}: {hint}")
        })
    };
    let text = source
        .lines()
        .nth(line.saturating_sub(1))
        .unwrap_or_default();
    let general = match text.chars().nth(column - 1) {
        Some('*') => {
            return "define the anchor with `&name` above its first use, or quote the text"
                .to_string();
        }
        Some(':') => "check the indentation, and quote text that contains `: `",
        _ => "check the indentation, and that every bracket and quote up to here is closed",
    };
    nearby
        .iter()
        .find_map(cause)
        .unwrap_or_else(|| general.to_string())
}

fn is_blank(line: &str) -> bool {
    line.trim_start()
        .chars()
        .next()
        .is_none_or(|first| first == '#')
}

#[cfg(test)]
mod tests {
    use super::suggest;

    #[test]
    fn typos_and_synonyms_get_a_word_and_other_text_gets_the_list() {
        let words = ["partition", "pause", "kill"];
        assert_eq!(suggest("partiton", &words), "did you mean `partition`?");
        assert_eq!(suggest("kil", &words), "did you mean `kill`?");
        assert_eq!(suggest("crash", &words), "did you mean `kill`?");
        assert_eq!(
            suggest("reboot", &words),
            "use one of `partition`, `pause`, `kill`"
        );
    }

    #[test]
    fn a_shared_part_does_not_make_another_word_a_typo() {
        let words = [
            "member-added",
            "member-removed",
            "snapshot-installed",
            "restart_after",
        ];
        for text in [
            "member-promoted",
            "member-demoted",
            "member-updated",
            "restart_later",
        ] {
            assert!(suggest(text, &words).starts_with("use one of"), "{text}");
        }
        for (text, word) in [
            ("membr-remvoed", "member-removed"),
            ("snapshot-install", "snapshot-installed"),
            ("restart-after", "restart_after"),
            ("memberadded", "member-added"),
            ("member_joined", "member-added"),
        ] {
            assert_eq!(suggest(text, &words), format!("did you mean `{word}`?"));
        }
    }

    #[test]
    fn a_merely_similar_word_never_gets_a_drastic_suggestion() {
        let words = [
            "wipe", "kill", "replace", "shrink", "all", "majority", "minority", "loss", "stop",
        ];
        for text in [
            "write", "pipe", "will", "replay", "replica", "shard", "call", "small",
        ] {
            assert!(
                suggest(text, &words).starts_with("use one of"),
                "{text}: {}",
                suggest(text, &words)
            );
        }
        for (text, word) in [
            ("manority", "minority"),
            ("half", "minority"),
            ("drop", "loss"),
            ("wpie", "wipe"),
        ] {
            assert_eq!(suggest(text, &words), format!("did you mean `{word}`?"));
        }
    }
}
