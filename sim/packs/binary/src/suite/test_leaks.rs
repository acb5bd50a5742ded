//! Notices a test that would check for leaks outside the simulation.

use squall_supervisor::{ProcessEvent, Program, has_leak_sanitizer, host};

/// Follows the programs that a test starts.
#[derive(Default)]
pub(super) struct LeakCheck {
    /// False if the test's variables turn the check off.
    is_wanted: bool,
    /// True once a program with LeakSanitizer has started, and the check was wanted.
    pub(super) is_lost: bool,
}

impl LeakCheck {
    pub(super) fn of(program: &Program) -> LeakCheck {
        let setting = |variable: &str| {
            let (_, options) = program.env.iter().rfind(|(name, _)| name == variable)?;
            let (_, rest) = options.rsplit_once("detect_leaks=")?;
            rest.split([':', ',', ' ']).next()
        };
        let chosen = setting("LSAN_OPTIONS").or_else(|| setting("ASAN_OPTIONS"));
        let is_wanted = !matches!(chosen, Some("0" | "false" | "no"));
        let is_built_in =
            host::open(&program.executable).is_ok_and(|file| has_leak_sanitizer(&file));
        LeakCheck {
            is_wanted,
            is_lost: is_wanted && is_built_in,
        }
    }

    pub(super) fn observe(&mut self, event: ProcessEvent<'_>) {
        if let ProcessEvent::Executed { file, .. } = event {
            self.is_lost |= self.is_wanted && has_leak_sanitizer(file);
        }
    }
}
