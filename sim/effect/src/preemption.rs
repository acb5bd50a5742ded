//! The policy by which a node's threads are stalled between their instructions.

use crate::Span;
use squall_history::Hold;
use std::fmt;

/// A kind of place in a program at which a thread can be stalled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum StallPoint {
    /// Calls of lock, unlock and channel functions.
    Locks,
    /// Atomic instructions.
    Atomics,
    /// Stores outside the stack, and calls of functions such as `memcpy`.
    Stores,
    /// The start and the end of system calls.
    Calls,
    /// The coverage callbacks of a program that is instrumented for the Antithesis SDKs.
    Coverage,
    /// Loads outside the stack.
    Loads,
}

impl StallPoint {
    /// Every variant, with its keyword in scenarios.
    pub const WORDS: &'static [(&'static str, StallPoint)] = &[
        ("locks", StallPoint::Locks),
        ("atomics", StallPoint::Atomics),
        ("stores", StallPoint::Stores),
        ("calls", StallPoint::Calls),
        ("coverage", StallPoint::Coverage),
        ("loads", StallPoint::Loads),
    ];
}

/// The places and lengths of stalls.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Preemption {
    /// The kinds of place.
    pub at: Vec<StallPoint>,
    /// The range from which the length of each stall is drawn.
    pub stall: Span,
    /// A regular expression that limits the stalls to the functions whose names contain a match.
    pub functions: Option<String>,
    holds: Option<Vec<Hold>>,
}

impl Preemption {
    /// Creates a policy for all functions.
    pub fn new(at: Vec<StallPoint>, stall: Span) -> Preemption {
        Preemption {
            at,
            stall,
            functions: None,
            holds: None,
        }
    }

    /// Returns the places that replace `at` and `functions`. An empty list requests a profile.
    pub fn holds(&self) -> Option<&[Hold]> {
        self.holds.as_deref()
    }

    /// Sets those places.
    pub fn set_holds(&mut self, holds: Option<Vec<Hold>>) {
        self.holds = holds;
    }
}

/// Describes the places, as in "at locks or atomics". Histories contain this text and few programs
/// have coverage callbacks, so those are named only if they are the sole kind.
impl fmt::Display for Preemption {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(holds) = &self.holds {
            let names = Vec::from_iter(holds.iter().map(|it| it.at.as_str()));
            return if names.is_empty() {
                f.write_str("at any place")
            } else {
                write!(f, "at {}", names.join(", "))
            };
        }
        let used = StallPoint::WORDS
            .iter()
            .filter(|it| self.at.contains(&it.1))
            .filter(|it| it.1 != StallPoint::Coverage || self.at.len() == 1);
        write!(f, "at {}", Vec::from_iter(used.map(|it| it.0)).join(" or "))?;
        match &self.functions {
            Some(pattern) => write!(f, " in functions that match `{pattern}`"),
            None => Ok(()),
        }
    }
}
