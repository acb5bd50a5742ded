//! Compares output with the expected text, in which `...` is a wildcard.

const WILDCARD: &str = "...";

/// Returns the index of the first expected line that cannot be matched, or `expected.len()` if the
/// output has lines left over. Returns `None` if the output matches. Whitespace at the end of a
/// line and blank lines at the end of the output are ignored.
pub fn first_mismatch(expected: &[String], output: &str) -> Option<usize> {
    let lines: Vec<&str> = output.trim_end().lines().map(str::trim_end).collect();
    // The possible numbers of output lines that the expected lines so far have consumed, in
    // ascending order.
    let mut consumed = vec![0];
    for (index, pattern) in expected.iter().enumerate() {
        consumed = if pattern.trim() == WILDCARD {
            (consumed[0]..=lines.len()).collect()
        } else {
            let matches = |at: &usize| {
                lines
                    .get(*at)
                    .is_some_and(|line| line_matches(pattern.trim_end(), line))
            };
            consumed
                .into_iter()
                .filter(matches)
                .map(|at| at + 1)
                .collect()
        };
        if consumed.is_empty() {
            return Some(index);
        }
    }
    (!consumed.contains(&lines.len())).then_some(expected.len())
}

fn line_matches(pattern: &str, line: &str) -> bool {
    let Some((head, rest)) = pattern.split_once(WILDCARD) else {
        return pattern == line;
    };
    let (middle, tail) = rest.rsplit_once(WILDCARD).unwrap_or(("", rest));
    let inner = line
        .strip_prefix(head)
        .and_then(|line| line.strip_suffix(tail));
    inner
        .and_then(|inner| {
            middle.split(WILDCARD).try_fold(inner, |left, part| {
                Some(&left[left.find(part)? + part.len()..])
            })
        })
        .is_some()
}

#[test]
fn wildcards_match_text_and_lines_and_nothing_else_is_skipped() {
    for (expected, output, mismatch) in [
        ("a\nb", "a  \nb\n\n", None),
        ("a\nb", "a\nc\n", Some(1)),
        ("a", "a\nb\n", Some(1)),
        ("b", "a\nb\n", Some(0)),
        ("a", "", Some(0)),
        ("a", " a", Some(0)),
        ("a\n...\nb", "a\nb\n", None),
        ("...\nb\nc\n  ...", "b\nx\nb\nc\nd\n", None),
        ("...\nb\n...\na", "a\nb\n", Some(3)),
        ("ran ... of ... seeds", "ran 3 of 20 seeds", None),
        ("ran ... of ... seeds", "ran 3 in 20 seeds", Some(0)),
        ("ran ... seeds", "ran 3 seeds, 1 failed", Some(0)),
        ("a...b", "a\nb", Some(0)),
        ("ab...bc", "abc", Some(0)),
    ] {
        let lines: Vec<String> = expected.lines().map(str::to_string).collect();
        assert_eq!(
            first_mismatch(&lines, output),
            mismatch,
            "{expected:?} against {output:?}"
        );
    }
}
