//! The record of a thread that a `preempt` fault has stalled.

use crate::format_duration;
use serde::{Deserialize, Serialize};
use std::{fmt, time::Duration};

/// The start of a stall. Only reports use it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Stall {
    /// The thread id that the program sees.
    pub thread: u32,
    /// The length of the stall in nanoseconds.
    pub nanos: u64,
    /// The function's name, or else its file and offset.
    pub function: String,
    /// The position in the function, such as `at server+0x1a2b`.
    pub position: String,
    /// The name of the place, if the fault lists it. The stall then ends early if no other thread
    /// can run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub place: Option<String>,
}

impl Stall {
    /// Creates a record from its fields.
    pub fn new(thread: u32, nanos: u64, function: String, position: String) -> Stall {
        Stall {
            thread,
            nanos,
            function,
            position,
            place: None,
        }
    }
}

impl fmt::Display for Stall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let length = format_duration(Duration::from_micros(self.nanos.div_ceil(1_000)));
        let bound = if self.place.is_some() { "at most " } else { "" };
        write!(
            f,
            "thread {} stalled for {bound}{length} in {} ({})",
            self.thread, self.function, self.position
        )
    }
}
