//! The reasons why input cannot be read as text.

use crate::binary::Binary;
use std::io;

/// An error in reading input as text. The message names the cause and the fix, but not the file or
/// the [position](Error::position).
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The file or standard input could not be read.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The gzip stream is truncated or corrupt.
    #[error("the gzip data is truncated or corrupt ({0}); check the file with `gzip -t`")]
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
    /// The input is in a binary format.
    #[error("this is {}, not text; {}", .0.name(), .0.fix())]
    Binary(Binary),
    /// A byte is not part of a valid UTF-8 sequence.
    #[error(
        "byte 0x{byte:02X} is not valid UTF-8; the file may be Latin-1 or Windows-1252, so \
         save it as UTF-8"
    )]
    InvalidUtf8 {
        /// The first invalid byte.
        byte: u8,
        /// The invalid byte's line, counted from 1.
        line: usize,
        /// The invalid byte's column in characters, counted from 1.
        column: usize,
    },
    /// The input starts as UTF-16 or UTF-32, but has an invalid or incomplete character.
    #[error("the file is {encoding}, but has an invalid or incomplete character; save it as UTF-8")]
    InvalidWide {
        /// `UTF-16` or `UTF-32`.
        encoding: &'static str,
        /// The invalid character's line, counted from 1.
        line: usize,
        /// The invalid character's column, counted in characters from 1.
        column: usize,
    },
}

impl Error {
    /// Returns the line and column of the error, both counted from 1, if it has a position.
    pub fn position(&self) -> Option<(usize, usize)> {
        match self {
            Error::InvalidUtf8 { line, column, .. } | Error::InvalidWide { line, column, .. } => {
                Some((*line, *column))
            }
            Error::Io(_) | Error::Gzip(_) | Error::TooLarge { .. } | Error::Binary(_) => None,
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
