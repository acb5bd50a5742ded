//! The login, the results and the errors of a database's protocol.

use crate::{
    file::{Dialect, SqlOptions},
    template::{Template, Values},
};
use std::fmt;

pub(crate) struct Login {
    pub(crate) user: String,
    pub(crate) password: String,
    pub(crate) database: String,
}

impl Login {
    pub(crate) fn new(dialect: Dialect, options: &SqlOptions, values: &Values) -> Login {
        let (user, database) = match dialect {
            Dialect::Postgresql => ("postgres", "postgres"),
            Dialect::Mysql => ("root", "squall"),
        };
        let or = |given: &Option<Template>, default: &str| {
            given
                .as_ref()
                .map_or(default.into(), |it| it.expand(values))
        };
        Login {
            user: or(&options.user, user),
            password: or(&options.password, ""),
            database: or(&options.database, database),
        }
    }
}

/// The result of a statement.
#[derive(Default)]
pub(super) struct Rows {
    /// The columns of each row that it has returned. A null is `None`.
    pub(super) rows: Vec<Vec<Option<String>>>,
    /// The number of rows that it has returned or matched.
    pub(super) count: u64,
}

/// The reason why a statement has no result.
pub(super) enum Error {
    /// The server's code and message. The connection may still be usable.
    Server(String, String),
    /// The connection has failed, or the response was not in the protocol.
    Lost(String),
    /// The statement has succeeded with a result that it cannot have.
    Malformed(String),
}

impl From<String> for Error {
    fn from(reason: String) -> Error {
        Error::Lost(reason)
    }
}

impl Error {
    /// Returns whether the server has responded with one of `codes`, or of the classes among them.
    pub(super) fn is_among(&self, codes: &[&str]) -> bool {
        let matches = |code: &str, it: &str| code == it || it.len() == 2 && code.starts_with(it);
        matches!(self, Error::Server(code, _) if codes.iter().any(|it| matches(code, it)))
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Error::Server(code, message) => write!(f, "{message} ({code})"),
            Error::Lost(reason) | Error::Malformed(reason) => f.write_str(reason),
        }
    }
}

/// The parts of a dialect that decide where an operation runs, and what its errors mean.
pub(crate) struct Rules {
    /// The query that returns `off` or `0` on a server that accepts writes.
    pub(crate) read_only: &'static str,
    /// True if a server can become read-only without closing a connection or rejecting its writes.
    pub(crate) demotes_silently: bool,
    /// The errors for a missing table.
    pub(crate) missing: &'static [&'static str],
    /// The errors after which a commit has had no effect.
    pub(crate) failures: &'static [&'static str],
    /// Further such errors, unless the server has just lost its cluster.
    pub(crate) conflicts: &'static [&'static str],
}
