//! Faults that one endpoint of an HTTP/2 connection causes, such as sending GOAWAY or RST_STREAM.

use std::{fmt, time::Duration};

/// A change that a host makes to the local end of its HTTP/2 connections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Http2Change {
    /// Sends GOAWAY on incoming connections, so that they accept no new calls.
    Drain {
        /// The minimum age of the connections to drain.
        age: Duration,
    },
    /// Limits the number of concurrent streams on each new incoming connection, through a SETTINGS
    /// frame. Existing incoming connections are drained.
    Limit {
        /// The maximum number of concurrent streams.
        streams: u32,
    },
    /// Undoes a [`Limit`](Http2Change::Limit).
    Unlimit {
        /// The maximum number of concurrent streams that was set by the `Limit` being undone.
        streams: u32,
    },
    /// Cancels the host's outgoing calls with RST_STREAM.
    Cancel,
    /// Stops reading responses, so that the peer can send only until the flow-control window is
    /// full. Reading resumes after one [`ReadOn`](Http2Change::ReadOn) for each `StopReading`.
    StopReading,
    /// Undoes one [`StopReading`](Http2Change::StopReading).
    ReadOn,
}

impl fmt::Display for Http2Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Http2Change::Drain { age } if age.is_zero() => {
                f.write_str("drains incoming connections")
            }
            Http2Change::Drain { age } => {
                write!(f, "drains incoming connections at least {age:?} old")
            }
            Http2Change::Limit { streams } | Http2Change::Unlimit { streams } => {
                write!(f, "limits concurrent streams to {streams} per connection")
            }
            Http2Change::Cancel => f.write_str("cancels its outgoing calls"),
            Http2Change::StopReading | Http2Change::ReadOn => {
                f.write_str("delays reading responses")
            }
        }
    }
}
