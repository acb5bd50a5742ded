//! Keeps the hashes of system files equal to those that earlier releases stored.

use serde_yaml::Value as Yaml;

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
