//! The state of one running program, which its system calls share.

mod clock;
mod input;
mod output;
mod reply;
mod signals;
mod state;
mod thread;
mod timing;

pub(crate) use clock::{Deadline, NANOS_PER_SECOND};
pub(crate) use output::OutputFn;
pub(crate) use reply::{Args, Reply, Stop, unsupported};
pub(crate) use signals::{Action, signal_bit};
pub(crate) use state::Kernel;
pub(crate) use thread::{Call, FutexWait, OnSignal, Thread, Wait};
