//! The interface of a checker.

use crate::Verdict;
use squall_history::View;

/// The name of an optional service-specific checker that tests whether the clients work at all.
///
/// If its verdict is `unknown`, the history is not reliable evidence about the service. Violations
/// that other checkers find, except `no-panic`, then become `unknown` too.
pub const PRECONDITION: &str = "client-setup";

/// A function that returns whether a checker has anything to check in a history.
pub type AppliesFn = dyn Fn(&View<'_>) -> bool + Sync;

/// A function that checks a history.
pub type CheckFn = dyn Fn(&View<'_>) -> Verdict + Sync;

/// A named check of one property of a history.
pub struct Checker {
    /// The name that scenarios use.
    pub name: &'static str,
    /// A one-line description of the property and of the checker's limits.
    pub about: &'static str,
    /// Whether the checker needs only the clients' operations, so that it also applies to
    /// recordings of real clusters.
    pub client_side: bool,
    /// Whether the checker can run on an unfinished history, because a violation in a prefix is
    /// also a violation of the whole history. A `valid` verdict for a prefix proves nothing.
    pub prefix: bool,
    /// Returns whether the history has anything for this checker to check.
    pub applies: &'static AppliesFn,
    /// Checks the history.
    pub check: &'static CheckFn,
}
