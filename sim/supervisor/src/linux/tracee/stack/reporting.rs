//! Finds the frames with which a program reports its own failure and aborts.
//!
//! A frame *reports* if its function cannot return, and only such functions lie between it and a signal
//! that they raised on purpose. After the process has printed something, two more kinds do:
//!
//! * A function with very many callers that itself calls `abort`. It is a logger with a fatal level.
//! * One that would abort once its callee returned. The crash has then merely interrupted the report.
//!
//! The failure began in the caller of the outermost such function that has several callers. A function
//! with a single caller identifies the failure as well as that caller.

use super::unwind::{Backtrace, Code};
use crate::linux::tracee::code::{CallTarget, Module};

/// The number of callers from which on a function is taken to serve the whole program.
const LOGGER_CALLERS_MIN: usize = 32;

/// Returns an address in the main part of the function at `address`, to which `call` has led. Compilers
/// move the code that aborts into a separate part, which nothing calls.
fn main_part(module: &Module, address: u64, call: Option<CallTarget<'_>>) -> u64 {
    let entry = match call.filter(|_| !module.has_callers(address, 1)) {
        Some(CallTarget::Local(entry)) => Some(entry),
        Some(CallTarget::Imported(name)) => module.export(name),
        None => None,
    };
    entry.unwrap_or(address)
}

impl Backtrace {
    /// Makes [`Backtrace::failing_function`] and the focus of the stack pass over the reporting frames.
    pub(crate) fn skip_reporting_frames(&mut self, has_printed: bool) {
        let first = self.handler_frames;
        let (mut is_on_path, mut is_callee_fatal) = (true, false);
        for (depth, pair) in self.frames.windows(2).enumerate().skip(first) {
            let [Code::File(file, address), Code::File(caller, site)] = pair else {
                continue;
            };
            let (module, address) = (&*file.module, *address);
            let fatal_call = std::mem::take(&mut is_callee_fatal).then_some(address);
            if pair[0].is_in_runtime() {
                continue;
            }
            let is_interrupted = has_printed && depth > first && module.aborts_after(address);
            is_on_path = is_on_path
                && (fatal_call.is_some() || module.ends_on_purpose(address, depth > first));
            if !is_on_path && !is_interrupted {
                continue;
            }
            let call = caller.module.call_target(*site);
            let function = main_part(module, address, call);
            let is_logger = || {
                module.call_target(address) == Some(CallTarget::Imported("abort"))
                    && module.has_callers(function, LOGGER_CALLERS_MIN)
            };
            is_callee_fatal = is_interrupted
                || module.never_returns(function, fatal_call)
                || (has_printed && is_logger());
            is_on_path = is_callee_fatal;
            let is_exported = matches!(call, Some(CallTarget::Imported(_)));
            if is_on_path && (is_exported || module.has_callers(function, 2)) {
                self.reporting_frames = depth + 1;
            }
        }
    }
}
