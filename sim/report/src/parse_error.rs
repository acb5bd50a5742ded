//! The error for stored summaries and nightly histories that cannot be read.

use std::fmt;

/// The reason why a failure summary or a nightly history cannot be read.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ParseError {
    /// The text is not valid JSON of the expected shape. Holds the JSON parser's message.
    Malformed(String),
    /// A newer version of Squall wrote the data.
    NewerFormat {
        /// The line that has the newer format, counted from 1.
        line: usize,
        /// The format version on that line.
        found: u64,
        /// The newest format version that this build reads.
        supported: u64,
    },
    /// The file is not a nightly history.
    NotANightlyHistory {
        /// The first line that is not an entry of a nightly history, counted from 1.
        line: usize,
    },
}

impl fmt::Display for ParseError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ParseError::Malformed(message) => f.write_str(message),
            ParseError::NewerFormat {
                line,
                found,
                supported,
            } => write!(
                f,
                "line {line} has format {found}, but this build reads only formats up to \
                 {supported}: use a newer version of Squall"
            ),
            ParseError::NotANightlyHistory { line } => write!(
                f,
                "the file is not a history of nightly runs: line {line} is neither a `night` nor \
                 a `known` entry"
            ),
        }
    }
}

impl std::error::Error for ParseError {}
