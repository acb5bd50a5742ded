//! Leaks strings, because the `Pack` trait requires names and descriptions to be `&'static str`.

/// Copies `text` and leaks the copy. A harness is built once per process, so little is leaked.
pub(crate) fn leak(text: &str) -> &'static str {
    text.to_string().leak()
}
