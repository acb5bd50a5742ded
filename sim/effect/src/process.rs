//! What is done to processes: signals, and what happens at a seam of their code.

use crate::Errno;
use std::{fmt, time::Duration};

/// What asks a process to end. One that listens for it ends in its own way; any other ends at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Signal {
    /// SIGTERM: what an init system or an orchestrator sends.
    Terminate,
    /// SIGINT: Ctrl-C.
    Interrupt,
}

impl Signal {
    /// All, by the names that people write.
    pub const WORDS: &'static [(&'static str, Signal)] = &[
        ("terminate", Signal::Terminate),
        ("interrupt", Signal::Interrupt),
    ];

    /// Linux's number of it.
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

/// What happens where a failpoint is hit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Strike {
    /// The process dies there.
    Kill,
    /// Its host loses power.
    PowerLoss,
    /// SIGSTOP, for this long.
    Pause(Duration),
    /// What comes next is this much later.
    Delay(Duration),
    /// What comes next fails.
    Error(Errno),
}

impl fmt::Display for Strike {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Strike::Kill => f.write_str("it is killed there"),
            Strike::PowerLoss => f.write_str("it loses power there"),
            Strike::Pause(lasts) => write!(f, "it is paused there for {lasts:?}"),
            Strike::Delay(by) => write!(f, "it is held up there by {by:?}"),
            Strike::Error(errno) => write!(f, "what comes next fails with {}", errno.name()),
        }
    }
}

/// A failpoint that is armed on a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Armed {
    /// Its name.
    pub point: String,
    /// What happens there.
    pub strike: Strike,
    /// How many passes go by before that.
    pub skip: u32,
    /// On how many passes it happens.
    pub times: u32,
    /// How much later a process that died there is started.
    pub restart_after: Option<Duration>,
}
