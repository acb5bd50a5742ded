//! The results of a test command, and the parts of their text.

use crate::{Exit, Systems, artifacts::SavedRun};
use squall_report::{Bug, Sweep, TestRow};

/// The result of testing one program.
#[non_exhaustive]
pub struct TestOutcome {
    /// The exit code.
    pub exit: Exit,
    /// True if the result is inconclusive only because the program has no tests or no threads.
    pub is_idle: bool,
    /// The report for a terminal. Its last line states the result.
    pub text: String,
    /// The runs, for other formats.
    pub sweep: Sweep,
}

/// The result of one program, with those of its tests.
pub struct ProgramOutcome {
    /// The program's name, with control characters escaped.
    pub label: String,
    /// The word that states the result, such as `PASS`.
    pub word: &'static str,
    /// The tests. There are none with `--check`, which tests the whole program.
    pub tests: Vec<TestRow>,
    /// The exit code and the reports.
    pub outcome: TestOutcome,
}

/// The result of a whole command.
pub struct SuiteOutcome {
    /// The exit code.
    pub exit: Exit,
    /// The results of the programs.
    pub programs: Vec<ProgramOutcome>,
    /// The line that states the result, unless that of a program does.
    pub last_line: Option<String>,
}

/// Returns the exit code of several programs, if there are any.
pub(super) fn combined_exit(exits: impl Iterator<Item = Exit>) -> Option<Exit> {
    exits.max_by_key(|exit| (*exit == Exit::Violation, *exit as u8))
}

pub(super) fn describe_failure(sweep: &Sweep, bug: &Bug<'_>, systems: &Systems) -> String {
    let load = |dir: &String| {
        let saved = SavedRun::new(dir);
        let plan = saved.load_plan(systems).ok()?;
        let history = saved.load_history(&*systems.get(&plan.system).ok()?).ok()?;
        // A later round of a crash extends its id.
        let is_planned = |id: &String| {
            let mut planned = plan.faults.iter().filter_map(|fault| fault.id.as_ref());
            planned.any(|other| other == id || other.starts_with(&format!("{id}-")))
        };
        let point = sweep.context.crash_points.get(&plan.name).and_then(|all| {
            let index = all.iter().position(|(_, ids)| ids.iter().any(is_planned))?;
            Some(format!("point {} of {}", index + 1, all.len()))
        });
        Some((history, point))
    };
    let dirs = [bug.cause_dir(), bug.example.kept.clone()];
    let (history, point) = dirs.iter().flatten().find_map(load).unwrap_or_default();
    sweep.describe_test_bug(bug, &history, point.as_deref())
}
