//! Interprets a program's output: its role, its events, its errors and the reason for its exit.

pub(crate) mod assertion;
pub(crate) mod caught_panic;
pub(crate) mod dead_thread;
mod exception;
pub(crate) mod log;
pub(crate) mod quote;
mod root_cause;
pub(crate) mod sanitizer;
pub(crate) mod stored;
pub(crate) mod summary;
pub(crate) mod test_output;
pub(crate) mod test_results;

use crate::{events, file::NodeKind};
use regex_lite::Regex;
use squall_env::Env;
use squall_history::{Observation, Role};
use squall_run::SimEnv;
use std::{sync::LazyLock, time::Duration};

/// The maximum number of characters that errors show of one line.
const LINE_MAX: usize = 400;

/// The text that differs between occurrences of one error: timestamps, addresses and long ids.
static VARIABLE_TEXT: LazyLock<Regex> = LazyLock::new(|| {
    let timestamp = r"\d{4}[-/]\d\d[-/]\d\d[T ]\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:?\d\d)?";
    Regex::new(&format!(
        r"(?<time>{timestamp}\s*)|0x[0-9a-f]+|\b[0-9a-f]{{14,}}\b"
    ))
    .expect("the pattern is valid")
});

/// Returns the time of a line that the current host prints.
pub(crate) fn now() -> Duration {
    Duration::from_nanos(SimEnv::now().0)
}

/// Returns the observations that a line of output reports.
pub(crate) fn observations(kind: &NodeKind, line: &str) -> Vec<Observation> {
    let roles = kind.leadership.iter().flat_map(|roles| {
        [
            (Role::Leader, Some(&roles.leader)),
            (Role::Candidate, roles.candidate.as_ref()),
            (Role::Follower, roles.follower.as_ref()),
        ]
    });
    let role = roles.into_iter().find_map(|(role, pattern)| {
        Some(Observation::Role {
            term: pattern?.term(line)?,
            role,
            leader: None,
        })
    });
    let events = kind.events.iter();
    let matching = events.filter(|(_, pattern)| pattern.0.is_match(line));
    let events = matching.map(|(name, _)| events::observation(name));
    role.into_iter().chain(events).collect()
}

pub(crate) fn shorten(line: &str) -> String {
    let line = line.trim();
    match line.char_indices().nth(LINE_MAX) {
        Some((end, _)) => format!("{}...", &line[..end]),
        None => line.to_string(),
    }
}

/// Removes the text that differs between occurrences of one error.
pub(crate) fn generalize(message: &str) -> String {
    let replacement = |found: &regex_lite::Captures<'_>| match found.name("time") {
        Some(_) => "",
        None => "_",
    };
    shorten(&VARIABLE_TEXT.replace_all(message, replacement))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::file::SystemFile;

    pub(super) fn shipped(name: &str) -> NodeKind {
        let path = format!(
            "{}/../../../systems/{name}.yaml",
            env!("CARGO_MANIFEST_DIR")
        );
        SystemFile::load(path.as_ref())
            .unwrap()
            .document
            .kinds()
            .remove(0)
    }

    #[test]
    fn shipped_patterns_find_roles() {
        for (system, line, term, role) in [
            (
                "etcd",
                "raft2024/01/01 INFO: 8e9e became leader at term 12",
                12,
                Role::Leader,
            ),
            (
                "etcd",
                r#"{"msg":"8e9e became candidate at term 3"}"#,
                3,
                Role::Candidate,
            ),
            (
                "squall-node",
                r#"INFO raft role changed member="1" term=4 role=Follower leader="2""#,
                4,
                Role::Follower,
            ),
        ] {
            let leader = None;
            assert_eq!(
                observations(&shipped(system), line),
                [Observation::Role { term, role, leader }]
            );
        }
        assert_eq!(
            observations(&shipped("etcd"), "8e9e became pre-candidate at term 3"),
            []
        );
    }
}
