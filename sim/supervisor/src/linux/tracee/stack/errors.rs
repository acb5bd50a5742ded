//! Decides from the stack of a thread that has an error whether anything will catch that error.

use super::unwind::{Backtrace, Code};

/// The most frames that lead to the outermost handler of a Rust thread, in a debug build.
const START_FRAMES_MAX: usize = 12;

impl Code {
    fn is_runtime(&self) -> bool {
        matches!(self, Code::File(file, _) if file.is_runtime)
    }

    pub(super) fn symbol(&self) -> Option<&str> {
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
    /// Returns whether the Rust panic that starts with this stack ends a spawned thread, or `None` if
    /// the stack does not lead to a handler.
    pub(crate) fn is_fatal_panic(&self) -> Option<bool> {
        let start = &self.frames[self.frames.iter().position(Code::catches)?..];
        // The outermost handler passes the panic to `join`, unless other code has started the thread.
        let mut symbols = start.iter().filter(|it| !it.is_runtime()).map(Code::symbol);
        let is_rust_thread = symbols.any(|symbol| match symbol {
            Some(name) => name.contains("thread_start"),
            None => start.len() <= START_FRAMES_MAX,
        });
        Some(is_rust_thread && !self.is_truncated && !start[1..].iter().any(Code::catches))
    }

    /// Returns whether a comparison, an index or arithmetic has raised this Rust panic.
    pub(crate) fn is_failed_check(&self) -> bool {
        const CHECKS: [&str; 3] = ["assert_failed", "panic_bounds_check", "panic_const"];
        let mut symbols = self.frames.iter().filter_map(Code::symbol);
        symbols.any(|name| name.contains("panicking") && CHECKS.iter().any(|it| name.contains(it)))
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
