//! What goes wrong at one end of HTTP/2 connections.

use std::{fmt, time::Duration};

/// What happens to the HTTP/2 connections of a host, at its own end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Http2Change {
    /// The connections that it accepted this long ago take no new call (GOAWAY).
    Drain {
        /// How old they are, at the least.
        age: Duration,
    },
    /// The connections that it accepts from now on may have so many streams at a time (SETTINGS); those that stand are drained.
    Limit {
        /// How many.
        streams: u32,
    },
    /// Takes that back.
    Unlimit {
        /// How many they were.
        streams: u32,
    },
    /// It drops the calls that it has made (RST_STREAM).
    Cancel,
    /// It reads no answers, once more than before: the other end may send until the window is full.
    StopReading,
    /// Takes that back.
    ReadOn,
}

impl fmt::Display for Http2Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Http2Change::Drain { age } if age.is_zero() => {
                f.write_str("drains the connections that it accepted")
            }
            Http2Change::Drain { age } => write!(
                f,
                "drains the connections that it accepted {age:?} ago or earlier"
            ),
            Http2Change::Limit { streams } | Http2Change::Unlimit { streams } => {
                write!(f, "takes {streams} calls at a time on a connection")
            }
            Http2Change::Cancel => f.write_str("drops the calls that it has made"),
            Http2Change::StopReading | Http2Change::ReadOn => f.write_str("leaves answers unread"),
        }
    }
}
