//! Decides from the stack of a thread that reports an error whether anything will catch that error.

use super::unwind::{Backtrace, Code};

impl Code {
    fn symbol(&self) -> Option<&str> {
        match self {
            Code::File(file, address) => file.module.symbol_at(*address),
            Code::Vdso | Code::SdkLibrary | Code::SignalReturn | Code::Unknown(_) => None,
        }
    }

    fn catches(&self) -> bool {
        matches!(self, Code::File(file, address) if file.module.catches_at(*address))
    }
}

impl Backtrace {
    /// Returns whether the thread is in a Rust panic that ends it, or `None` if its stack does not
    /// lead to the start of a Rust thread. Without symbols, `seems_to_panic` decides whether it panics.
    pub(crate) fn is_in_fatal_panic(&self, seems_to_panic: bool) -> Option<bool> {
        let handlers = self.frames.iter().filter(|it| it.catches()).count();
        if handlers == 0 {
            return None;
        }
        let symbols = Vec::from_iter(self.frames.iter().filter_map(Code::symbol));
        let count = |part: &str| symbols.iter().filter(|it| it.contains(part)).count();
        let is_panicking = count("panic_with_hook") > 0 || (count("3std") == 0 && seems_to_panic);
        // The outermost handler passes the panic to `join`. A scope resumes the one that it catches.
        let scopes = symbols.iter().filter(|it| is_scope(it)).count();
        Some(is_panicking && !self.is_truncated && handlers <= 1 + scopes)
    }

    /// Returns whether the Python interpreter prints a traceback after its program has ended.
    pub(crate) fn is_in_final_traceback(&self) -> bool {
        let mut outermost_first = self.frames.iter().rev().filter_map(Code::symbol);
        let found = outermost_first.find_map(|name| match name.trim_start_matches('_') {
            it if it.starts_with("PyEval_EvalFrame") => Some(false),
            it if it.starts_with("PyErr_Display") || it.starts_with("PyErr_Print") => Some(true),
            _ => None,
        });
        found == Some(true)
    }
}

/// Returns whether `symbol` is `std::thread::scope` itself, and not one of its closures.
fn is_scope(symbol: &str) -> bool {
    symbol.contains("6scoped5scope")
        && format!("{:#}", rustc_demangle::demangle(symbol))
            .strip_prefix("std::thread::scoped::scope")
            .is_some_and(|rest| rest.is_empty() || (rest.starts_with("::<") && rest.ends_with('>')))
}
