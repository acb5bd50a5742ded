//! Signals and failpoint actions.

use crate::Errno;
use std::{fmt, time::Duration};

/// A signal that requests a shutdown. A process that does not handle it exits immediately.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Signal {
    /// SIGTERM, which init systems and orchestrators send.
    Terminate,
    /// SIGINT, which Ctrl-C sends.
    Interrupt,
}

impl Signal {
    /// Every variant, with its keyword in scenarios.
    pub const WORDS: &'static [(&'static str, Signal)] = &[
        ("terminate", Signal::Terminate),
        ("interrupt", Signal::Interrupt),
    ];

    /// Returns the signal's number on Linux.
    pub fn number(self) -> i32 {
        match self {
            Signal::Terminate => 15,
            Signal::Interrupt => 2,
        }
    }
}

impl fmt::Display for Signal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Signal::Terminate => "SIGTERM",
            Signal::Interrupt => "SIGINT",
        })
    }
}

/// The failure to inject when a failpoint is hit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailpointAction {
    /// Kills the process.
    Kill,
    /// Cuts the host's power.
    PowerLoss,
    /// Suspends the process for this long, as SIGSTOP does.
    Pause(Duration),
    /// Makes the process wait this long at the failpoint before it performs the next operation.
    Delay(Duration),
    /// Makes the operation that follows the failpoint fail with this error.
    Error(Errno),
}

impl fmt::Display for FailpointAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FailpointAction::Kill => f.write_str("kill the process"),
            FailpointAction::PowerLoss => f.write_str("cut the power"),
            FailpointAction::Pause(lasts) => write!(f, "pause for {lasts:?}"),
            FailpointAction::Delay(by) => write!(f, "delay by {by:?}"),
            FailpointAction::Error(errno) => {
                write!(f, "fail with {}", errno.name())
            }
        }
    }
}

/// A request to inject a failure when a node reaches a failpoint, which is a named place in its
/// code.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ArmedFailpoint {
    /// The failpoint's name.
    pub point: String,
    /// The failure to inject.
    pub strike: FailpointAction,
    /// The number of times that the node passes the failpoint before the failure is first injected.
    pub skip: u32,
    /// The number of times to inject the failure.
    pub times: u32,
    /// The delay before a process that died at the failpoint restarts.
    pub restart_after: Option<Duration>,
}
