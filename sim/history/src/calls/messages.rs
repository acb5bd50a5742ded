//! Selects requests or responses by their method or path.
//!
//! A message is named after its call: `/package.Service/Method` in gRPC, `PUT /path` in HTTP, and
//! the empty text in other protocols.

use super::pattern::matches_pattern;
use std::fmt;

/// The requests or the responses whose names match any of some patterns.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MessageFilter {
    /// True for what the end that accepted a connection sends.
    pub is_response: bool,
    /// The patterns, as [`matches_method`] reads them.
    pub patterns: Vec<String>,
}

impl MessageFilter {
    /// Returns whether a message is selected.
    pub fn matches(&self, is_response: bool, name: &str) -> bool {
        self.is_response == is_response && self.patterns.iter().any(|it| matches_method(it, name))
    }
}

impl fmt::Display for MessageFilter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.patterns != [ANY_METHOD] {
            write!(f, "{} ", self.patterns.join(" or ").escape_debug())?;
        }
        f.write_str(if self.is_response {
            "responses"
        } else {
            "requests"
        })
    }
}

/// The pattern that matches every message.
pub const ANY_METHOD: &str = "any";

/// Returns `Service/Method` for a gRPC path, and any other name as it is.
pub fn short_method(name: &str) -> &str {
    match name.strip_prefix('/') {
        Some(path) => path.rsplit('.').next().unwrap_or(path),
        None => name,
    }
}

/// Returns whether `pattern` matches the whole name of a message, or a usual abbreviation of it.
pub fn matches_method(pattern: &str, name: &str) -> bool {
    let forms = match name.split_once(' ') {
        Some((method, path)) => vec![name, method, path],
        None => vec![
            name,
            name.trim_start_matches('/'),
            short_method(name),
            name.rsplit('/').next().unwrap_or(name),
        ],
    };
    pattern == ANY_METHOD || forms.iter().any(|form| matches_pattern(pattern, form))
}

/// Returns a phrase such as "a Store/Put response".
pub(super) fn describe_message(is_response: bool, name: &str) -> String {
    let kind = if is_response { "response" } else { "request" };
    match short_method(name) {
        "" => format!("a {kind}"),
        name => format!("a {} {kind}", name.escape_debug()),
    }
}

#[cfg(test)]
mod tests {
    use super::matches_method;

    #[test]
    fn a_pattern_matches_a_whole_method_or_path() {
        for (name, matching, others) in [
            (
                "/a.b.Kv/Put",
                &["Put", "Kv/Put", "Kv/*", "a.b.Kv/Put", "/a.b.Kv/Put"][..],
                &["Pu", "put", "Kv"][..],
            ),
            (
                "PUT /kv/a.b/c",
                &["PUT", "/kv/**", "PUT /kv/*/c", "any"],
                &["/kv/*", "GET /kv/**", "c"],
            ),
            ("", &["any"], &["Put"]),
        ] {
            assert!(matching.iter().all(|it| matches_method(it, name)), "{name}");
            assert!(!others.iter().any(|it| matches_method(it, name)), "{name}");
        }
    }
}
