//! Captures call stacks. Unwinding needs the stopped process, while names and lines can be looked up
//! after it has ended.

mod errors;
mod goroutines;
mod resolve;
mod unwind;

pub(crate) use resolve::{Sample, resolve};
pub(crate) use unwind::{Backtrace, Unwinder};
