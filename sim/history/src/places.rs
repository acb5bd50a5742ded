//! The places at which the threads of a program can be held.

use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The name of the place just before a process exits.
pub const EXIT_PLACE: &str = "exit";

/// The name of the place at which a timer wakes a thread.
pub const TIMER_PLACE: &str = "timer";

/// The name of the place at which a poll finds the reply on a TCP connection.
pub const REPLY_PLACE: &str = "reply";

/// Returns whether a place is one that needs no second thread.
pub fn is_event_place(name: &str) -> bool {
    [TIMER_PLACE, REPLY_PLACE].contains(&name)
}

/// The default limit on the holds of a test. With a higher one, a test must tolerate a late thread.
pub const USUAL_STALL_MAX: Duration = Duration::from_millis(8);

/// The extent to which other threads use the data of a place.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Sharing {
    /// No other thread was seen to use it.
    #[default]
    Private,
    /// The place synchronizes, or its data was written only before the other threads started.
    Shared,
    /// Several threads use the same address, and one of them writes.
    Contended,
}

/// A place that a run has reached.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReachedPlace {
    /// A function and a number, as in `main.put#3`, or a file and a line of interpreted code.
    pub name: String,
    /// The number of arrivals that were counted.
    pub arrivals: u32,
    /// True if there may have been further arrivals.
    pub is_hot: bool,
    /// True if the place is in a standard library or a common framework.
    pub is_library: bool,
    /// The use of its data by other threads.
    pub sharing: Sharing,
    /// Some of the places at which other threads use that data.
    pub rivals: Vec<String>,
}

/// The places that an undisturbed run has reached.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlaceProfile {
    /// The places, in the order of their first arrivals.
    pub places: Vec<ReachedPlace>,
    /// True if the program's own code had several threads or goroutines.
    pub is_concurrent: bool,
    /// True if an interpreter has reported places.
    pub is_interpreted: bool,
    /// The name of a runtime that had several threads, but whose programs have no places.
    pub unexplored_runtime: Option<String>,
    /// The lines at which goroutines were still blocked in a send after the test had ended.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub leaks: Vec<String>,
    /// True if the exit was delayed for a thread that had not started.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_delayed_exit: bool,
}

/// The request to hold threads at one place, until no other thread can run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hold {
    /// The name of the place.
    pub at: String,
    /// The number of the one arrival to hold, from 1. `None` means all of them.
    pub arrival: Option<u32>,
    /// The time for which the hold continues even if no other thread can run.
    pub wait: Option<Duration>,
    /// True if that time may outlast the test's sleeps and timeouts.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_late: bool,
    /// The places to report if another thread reaches them meanwhile.
    pub rivals: Vec<String>,
}
