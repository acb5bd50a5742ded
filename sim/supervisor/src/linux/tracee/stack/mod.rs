//! Captures call stacks. Unwinding needs the stopped process, while names and lines can be looked up
//! after it has ended.

mod errors;
mod go_locks;
mod goroutines;
mod looping;
mod python;
mod reporting;
mod resolve;
mod unwind;

pub(crate) use go_locks::{Blocked, GoExit, GoLock};
pub(crate) use resolve::{Sample, resolve};
pub(crate) use unwind::{Backtrace, Unwinder};
