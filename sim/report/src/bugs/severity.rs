//! Ranks missed writes by their harm, so that a known failure does not cover a worse one.

use serde::{Deserialize, Serialize};

/// The harm that a missed write is shown to do, from the least to the most.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Severity {
    /// A read missed a write, and nothing shows that the write is gone.
    StaleRead,
    /// A write is gone that a client had read, but that was never acknowledged.
    UndoneWrite,
    /// An acknowledged write is gone.
    LostWrite,
}

impl Severity {
    /// Returns the name in a list of known failures, such as `stale-read`.
    pub fn name(self) -> &'static str {
        match self {
            Severity::StaleRead => "stale-read",
            Severity::UndoneWrite => "undone-write",
            Severity::LostWrite => "lost-write",
        }
    }

    /// Returns the severity with this [name](Severity::name).
    pub fn named(name: &str) -> Option<Severity> {
        let all = [
            Severity::StaleRead,
            Severity::UndoneWrite,
            Severity::LostWrite,
        ];
        all.into_iter().find(|severity| severity.name() == name)
    }
}
