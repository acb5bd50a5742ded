//! The constants of the checkers that can change a verdict.
//!
//! Limits that only affect how a violation is described are defined where they are used.

use std::time::Duration;

/// The maximum number of configurations (partial linearizations) that the linearizability search
/// visits. Reaching this limit takes seconds, or minutes if the model's steps are expensive. The
/// verdict is then unknown.
pub(crate) const SEARCH_VISITS_MAX: u64 = 5_000_000;

/// The number of failed writes that faults must leave unexplained before nearly all writes count as
/// failing. Such a run has tested too little to pass.
pub(crate) const UNEXPLAINED_FAILURES_MIN: usize = 10;

/// Nearly all writes fail if there are this many unexplained failures for each success.
pub(crate) const FAILURES_PER_SUCCESS: usize = 5;

/// The number of consecutive failed writes from which an object that serves reads is unwritable.
pub(crate) const UNWRITABLE_FAILURES_MIN: usize = 3;

/// The time within which a failure must arrive to count as a rejection rather than an outage, if
/// its code implies neither. A rejection does not show that the service cannot write.
pub(crate) const REJECTED_WITHIN: Duration = Duration::from_millis(200);

/// The highest probability with which one comparison of error levels may raise a false alarm. A run
/// makes one for each sampled request, operation and node, and one for all of them.
pub(crate) const FALSE_ALARM_CHANCE: f64 = 1e-6;

/// The number of elections in one group, after leadership is due to settle, that is a violation. A
/// service may transfer leadership once or twice by itself, for example to balance its load.
pub(crate) const LATE_ELECTIONS: usize = 3;

/// The number of early exits in a row that make a restart loop.
pub(crate) const RESTART_LOOP_EXITS: u32 = 5;
