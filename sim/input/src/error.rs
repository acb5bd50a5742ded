//! The reasons why input cannot be read as text.

use crate::lines::position;
use std::io;

/// An error in reading input as text. The message names the cause and the fix, but not the file or
/// the [position](Error::position).
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The file or standard input could not be read.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// A file named `.gz` is truncated, corrupt or not compressed.
    #[error(
        "the name ends in `.gz`, but the data is truncated or is not gzip ({0}); check the file \
         with `gzip -t`, or rename it if it is not compressed"
    )]
    Gzip(io::Error),
    /// The gzip stream expands beyond the caller's limit.
    #[error(
        "the gzip data expands to more than the limit of {}; decompress it with `gunzip` first",
        size(*limit)
    )]
    TooLarge {
        /// The limit, in bytes.
        limit: u64,
    },
    /// The input is not text in a supported form.
    #[error("{flaw}")]
    Text {
        /// What was found.
        flaw: Flaw,
        /// The flaw's line, counted from 1.
        line: usize,
        /// The flaw's column in characters, counted from 1.
        column: usize,
    },
}

/// The encodings that can be read.
const ENCODINGS: &str = "UTF-8, or UTF-16 with a byte order mark";

/// The command that converts any other encoding.
const ICONV: &str = "`iconv -f ENCODING -t UTF-8`";

/// The reason why input cannot be read as text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Flaw {
    /// Bytes that are not valid in the encoding, as in a Latin-1 file.
    #[error("found invalid bytes, but expected {ENCODINGS}; save it as UTF-8, or use {ICONV}")]
    InvalidBytes,
    /// A NUL, as in binary data, UTF-32, or UTF-16 without a byte order mark.
    #[error(
        "found a NUL, but expected text in {ENCODINGS}; convert another encoding with {ICONV}, \
         and pipe gzip data through `zcat` or name the file `.gz`"
    )]
    Nul,
    /// A CR that no LF follows.
    #[error(
        "found a carriage return without a line feed, but lines must end in LF or CRLF; convert \
         the file with `tr '\\r' '\\n'`"
    )]
    LoneCarriageReturn,
}

impl Error {
    /// Creates the error for a flaw at a byte offset of `text`.
    pub(crate) fn at(text: &str, offset: usize, flaw: Flaw) -> Error {
        let (line, column) = position(text, offset);
        Error::Text { flaw, line, column }
    }

    /// Returns the line and column of the error, both counted from 1, if it has a position.
    pub fn position(&self) -> Option<(usize, usize)> {
        match self {
            Error::Text { line, column, .. } => Some((*line, *column)),
            Error::Io(_) | Error::Gzip(_) | Error::TooLarge { .. } => None,
        }
    }

    /// Returns the message, preceded by `line L, column C: ` if the error has a position.
    pub fn with_position(&self) -> String {
        self.position().map_or_else(
            || self.to_string(),
            |(line, column)| format!("line {line}, column {column}: {self}"),
        )
    }
}

pub(crate) fn size(bytes: u64) -> String {
    let unit = [(30, "GiB"), (20, "MiB"), (10, "KiB")]
        .into_iter()
        .find(|(shift, _)| bytes > 0 && bytes.is_multiple_of(1 << shift));
    unit.map_or_else(
        || format!("{bytes} bytes"),
        |(shift, name)| format!("{} {name}", bytes >> shift),
    )
}
