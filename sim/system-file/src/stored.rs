//! Keeps the meaning and the hashes that earlier releases gave system files.

use regex_lite::Regex;
use serde_yaml::Value as Yaml;
use std::{borrow::Cow, sync::LazyLock};

/// The parts of a pattern that stand for a colour code, or for the carriage return that ends a line.
static CONTROLS: LazyLock<Regex> = LazyLock::new(|| {
    let escape = r"\x1b|\\(?:x|u00)1[bB]|\\[xu]\{0*1[bB]\}";
    let pattern = format!(r"(?:{escape})(?:\\\[[^m]*m|[^m|()]{{1,12}}m)|\\r(?<end>\$?)$");
    Regex::new(&pattern).expect("the pattern is valid")
});

/// Returns `pattern` without those parts. Release 0c36d01e matched lines that still had them.
pub(crate) fn without_controls(pattern: &str) -> Cow<'_, str> {
    CONTROLS.replace_all(pattern, "(?:)$end")
}

/// Restores the former name of `leadership` in a document or a role, so that hashes stay the same.
pub(crate) fn with_original_keys(section: Yaml) -> Yaml {
    let Yaml::Mapping(entries) = section else {
        return section;
    };
    let restore = |(key, value): (Yaml, Yaml)| match (key.as_str(), value) {
        (Some("leadership"), value) => ("roles".into(), value),
        (Some("nodes"), Yaml::Mapping(roles)) => {
            let roles = roles.into_iter().map(|it| (it.0, with_original_keys(it.1)));
            (key, Yaml::Mapping(roles.collect()))
        }
        (_, value) => (key, value),
    };
    Yaml::Mapping(entries.into_iter().map(restore).collect())
}
