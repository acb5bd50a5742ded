//! The fields that distinguish the failures of programs.

use serde::{Deserialize, Serialize};
use std::fmt;

/// The text between an error and its underlying error.
pub(crate) const CAUSE: &str = "; underlying error: ";

/// The text between an error and the function in which it occurred.
pub(crate) const FUNCTION: &str = "; failing function: ";

/// The thing that failed. It is exhaustive, so that a new variant must be given a fingerprint.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Subject {
    /// The entry of a system file's `checks` with this name.
    Check(String),
    /// The entry of a system file's `commands` with this name.
    Command(String),
    /// The assertion with this message.
    Assertion(String),
    /// The entry of a system file's `invariants` with this name.
    Invariant(String),
    /// The requests with this method and pattern of paths.
    Endpoint(String),
    /// The part of their state in which replicas diverge, such as `keys`.
    State(String),
    /// The step or the limits that distinguish an [assertion of a scenario](crate::Expectation).
    Expectation(String),
    /// A program with this error message. Fingerprints hash its words, so any text that Squall
    /// supplies for a silent program is a stored format, and cannot be reworded.
    Error(String),
}

/// The identity of a failure. Its fingerprint depends only on its kind, `subject`, `cause` and `function`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Identity {
    /// The thing that failed.
    #[serde(flatten)]
    pub subject: Subject,
    /// The underlying error that led to the failure.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<String>,
    /// The function that crashed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub function: Option<String>,
    /// The error that began a crash, as the program has printed it, or else the signal.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_error: Option<String>,
    /// The condition that a test program has reported as failed. It is in no fingerprint.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub condition: Option<String>,
    /// The first test of a command that failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub test: Option<String>,
    /// The other identities that release 0c36d01e may have given this failure. Stored files have only
    /// hashes of those, so the run must supply them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub former: Vec<Identity>,
}

impl Identity {
    /// Creates the identity of an error message.
    pub fn error(message: String, cause: Option<String>, function: Option<String>) -> Identity {
        Identity {
            cause,
            function,
            ..Subject::Error(message).into()
        }
    }

    /// Sets [`Identity::former`] to those of `candidates` that differ from this and from each other.
    #[must_use]
    pub fn formerly(mut self, candidates: impl IntoIterator<Item = Identity>) -> Identity {
        let mut former = Vec::new();
        for candidate in candidates {
            if candidate != self && !former.contains(&candidate) {
                former.push(candidate);
            }
        }
        self.former = former;
        self
    }
}

impl From<Subject> for Identity {
    fn from(subject: Subject) -> Identity {
        Identity {
            subject,
            cause: None,
            function: None,
            first_error: None,
            condition: None,
            test: None,
            former: Vec::new(),
        }
    }
}

impl fmt::Display for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Subject::Check(text)
        | Subject::Command(text)
        | Subject::Assertion(text)
        | Subject::Invariant(text)
        | Subject::Endpoint(text)
        | Subject::State(text)
        | Subject::Expectation(text)
        | Subject::Error(text)) = &self.subject;
        f.write_str(text)?;
        for (label, part) in [(CAUSE, &self.cause), (FUNCTION, &self.function)] {
            if let Some(part) = part {
                write!(f, "{label}{part}")?;
            }
        }
        Ok(())
    }
}
