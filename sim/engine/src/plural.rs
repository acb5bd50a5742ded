//! Formats counts for messages.

/// Returns the count followed by the noun, with an `s` unless the count is 1.
pub(crate) fn plural(count: usize, noun: &str) -> String {
    let suffix = if count == 1 { "" } else { "s" };
    format!("{count} {noun}{suffix}")
}
