//! Makes text safe for one line of a terminal.

/// Replaces control characters with spaces, so that `text` is one line and safe for a terminal.
pub(crate) fn single_line(text: &str) -> String {
    text.replace(char::is_control, " ")
}
