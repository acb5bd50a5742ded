//! Detects changes to the keys of Compose files that a system file with a `checksum` repeats.

use crate::read::{Project, Value};
use std::collections::BTreeSet;

/// The keys of a service that are copied into its role.
const COPIED: &str = "configs container_name depends_on deploy.replicas deploy.restart_policy expose \
    group_add healthcheck.disable healthcheck.interval healthcheck.retries healthcheck.start_interval \
    healthcheck.start_period healthcheck.timeout hostname image init links networks ports profiles \
    read_only restart scale secrets stop_grace_period stop_signal tmpfs user volumes working_dir x-squall";

/// Adds a line for each part of `value`, as it is written.
fn outline(value: &Value, path: &str, lines: &mut BTreeSet<String>) {
    if let Some(text) = value.written.as_deref().or(value.as_text()) {
        lines.insert(format!("{path}={text}\n"));
    } else if let Ok(entries) = value.entries() {
        lines.insert(format!("{path}\n"));
        for entry in entries {
            outline(entry, &format!("{path}.{}", entry.key), lines);
        }
    } else {
        value.items().iter().for_each(|it| outline(it, path, lines));
    }
}

/// Returns whether any part of `value` is written with a substitution.
fn has_variable(value: &Value) -> bool {
    match (&value.written, value.entries()) {
        (Some(text), _) => text.replace("$$", "").contains('$'),
        (None, Ok(entries)) => entries.iter().any(has_variable),
        (None, Err(_)) => value.as_text().is_none() && value.items().iter().any(has_variable),
    }
}

impl Project {
    /// Returns whether the value of a service's `key` depends on a variable, which the checksum misses.
    pub fn depends_on_variable(&self, service: &str, key: &str) -> bool {
        let own = self
            .declared("services", service)
            .ok()
            .and_then(|it| it.get(key));
        let files = self
            .root
            .get(key)
            .filter(|_| ["configs", "secrets"].contains(&key));
        own.is_some_and(|it| has_variable(it) || files.is_some_and(has_variable))
    }

    /// Returns a checksum of the services' names and copied keys. It ignores their order, and the values
    /// of variables unless they are part of a name or a mount point.
    pub fn checksum(&self) -> String {
        let mut lines = BTreeSet::new();
        for service in self.root.entries_at("services").unwrap_or_default() {
            lines.insert(format!("{}\n", service.key));
            for key in COPIED.split_whitespace() {
                if let Some(value) = key.split('.').try_fold(service, |it, key| it.get(key)) {
                    outline(value, &format!("{}.{key}", service.key), &mut lines);
                }
            }
        }
        for section in ["configs", "secrets"] {
            for entry in self.root.entries_at(section).unwrap_or_default() {
                if let Some(file) = entry.get("file") {
                    outline(file, &format!("{section} {}", entry.key), &mut lines);
                }
            }
        }
        format!(
            "{:08x}",
            crc32c::crc32c(String::from_iter(lines).as_bytes())
        )
    }
}
