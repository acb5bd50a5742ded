//! The one classification of what a client sends to a dependency, and of the responses.
//!
//! Each statement of a message is classified on its own, and whatever is not known to read may
//! write. The module `transactions` then finds which changes have lasted.

pub(crate) mod commands;
pub(crate) mod services;
pub(crate) mod sql;
#[cfg(test)]
mod tests;

use std::ops::RangeInclusive;

/// The lengths of a current time in milliseconds or microseconds.
const TIME_DIGITS: RangeInclusive<usize> = 13..=16;

/// The number of characters by which a statement is known.
pub(crate) const START_MAX: usize = 40;

/// The change of a call that may store data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Store {
    /// The call's first words, such as `insert into refunds`, which are the same in every run.
    pub kind: String,
    /// Its text, if repeating that changes nothing more.
    pub assignment: Option<String>,
    /// False if it may also be a read, or have no lasting effect.
    pub is_certain: bool,
}

impl Store {
    /// Returns the text of an assignment without the values that look like times. A difference in
    /// those may be harmless, or may be a second extension of a deadline or a large amount.
    pub fn assignment_without_times(&self) -> Option<String> {
        let is_time = |value: &str| {
            let value = value.trim_matches([':', '{', '}']);
            let digits = value.bytes().take_while(u8::is_ascii_digit).count();
            let is_clock = [4, 2].contains(&digits) && value.matches(':').count() >= 2;
            is_clock || (digits == value.len() && TIME_DIGITS.contains(&digits))
        };
        let text = self.assignment.as_ref()?;
        let parts = text.split([' ', ',', '(', ')', '\'', '"', '=']);
        Some(Vec::from_iter(parts.filter(|part| !part.is_empty() && !is_time(part))).join(" "))
    }
}

/// The largest change that a statement can make.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// It only removes data.
    Removal,
    /// It may store data.
    Store(Store),
}

impl Change {
    /// Returns the change of a call whose effect is unknown.
    pub fn doubtful(kind: &str) -> Change {
        Change::Store(Store {
            kind: kind.to_string(),
            assignment: None,
            is_certain: false,
        })
    }

    fn certain(kind: String, assignment: Option<String>) -> Change {
        Change::Store(Store {
            kind,
            assignment,
            is_certain: true,
        })
    }
}

/// The fate of a change that has not simply taken effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// It has changed nothing, or has been undone.
    Void,
    /// It may or may not have lasted.
    Doubtful,
}

/// The part that a statement plays on its connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    /// It only sets up the connection or a transaction.
    Routine,
    Read,
    Write,
    /// More data for the previous write. It gets no response.
    Data,
    Begin,
    /// The end of a transaction. With `chains`, the next one begins at once.
    End {
        commits: bool,
        chains: bool,
    },
    Savepoint(String),
    Release(String),
    RollbackTo(String),
    /// The end of the statements that fail together, whose response is [`Response::Ready`].
    Sync,
    /// After this, responses no longer correspond to statements.
    Unpaired,
}

/// A statement in SQL, a command of Redis, or a request to another service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Statement {
    pub(crate) role: Role,
    /// A read has one if only its name suggests that it reads, or if it mostly waits.
    pub(crate) change: Option<Change>,
    /// True for a write that may just as well be a read, such as a `SELECT` of an unknown function.
    pub(crate) is_guess: bool,
    /// The meaning of an empty result for the change. `None` if that is a value like any other.
    pub(crate) if_empty: Option<Outcome>,
    /// The meaning of an error. A script or a procedure keeps what it has done until then.
    pub(crate) if_failed: Outcome,
    /// The first [`START_MAX`] characters of its text.
    pub(crate) start: String,
}

impl Statement {
    pub(crate) fn new(role: Role) -> Statement {
        Statement {
            role,
            change: None,
            is_guess: false,
            if_empty: None,
            if_failed: Outcome::Void,
            start: String::new(),
        }
    }

    fn write(change: Change, if_empty: Option<Outcome>) -> Statement {
        Statement {
            change: Some(change),
            if_empty,
            ..Statement::new(Role::Write)
        }
    }

    /// Returns a statement that may do anything, even if it fails.
    pub(crate) fn unknown(kind: &str) -> Statement {
        Statement {
            is_guess: true,
            if_failed: Outcome::Doubtful,
            ..Statement::write(Change::doubtful(kind), None)
        }
        .with_text(kind)
    }

    fn with_text(self, text: &str) -> Statement {
        let start = text.chars().take(START_MAX).collect();
        Statement { start, ..self }
    }
}

/// The response to the oldest statement that has none. An empty one has no row, or is nil or 0.
/// For a commit, it means that the transaction was rolled back.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Response {
    /// The statement has succeeded or is queued, and lasts only if its transaction does.
    Provisional { is_empty: bool },
    /// The statement has taken effect. `parts` are the items of a list, which for a commit are the
    /// responses to the queued statements.
    Final {
        is_empty: bool,
        parts: Vec<Response>,
    },
    /// The statement has failed, without an effect on others.
    Rejected,
    /// The statement has failed with its transaction, and the rest up to [`Role::Sync`] is skipped.
    Aborted,
    /// The server has reached [`Role::Sync`].
    Ready { is_in_transaction: bool },
    /// The outcome of all open statements is unknown.
    Unknown,
}

/// Returns whether `word` is one of `words`, which are separated by spaces.
fn lists(words: &str, word: &str) -> bool {
    words.split(' ').any(|listed| listed == word)
}
