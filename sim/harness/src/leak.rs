//! Leaked strings, for the `'static` names and descriptions that a pack needs.

/// Copies `text` and leaks the copy. A harness is built once per process, so little is leaked.
pub(crate) fn leak(text: &str) -> &'static str {
    text.to_string().leak()
}
