//! Decides whether tests without a failure pass, and summarizes them.

use super::{
    files::TestFiles,
    runner::Runner,
    unit::{Scope, Unit},
};
use crate::{plural::plural, search::sweep::runner::StopReason};
use squall_report::{CommandLine, Obligation, TestRow, TestVerdict, escape_line};

/// The numbers that decide the result of several tests.
#[derive(Default)]
pub(super) struct Totals {
    verdicts: Vec<TestVerdict>,
    schedules: usize,
    /// The number of tests whose threads or replies have been reordered.
    explored: usize,
    /// The number of sequential tests for whose seeds the budget was too short.
    lacking_seeds: usize,
    has_explored_timers: bool,
    /// True if Go tests, which may each have one goroutine, have been explored in parallel.
    has_parallel_pass: bool,
    has_unexplored_runtime: bool,
    /// An entry for each `unknown` row.
    untested: Vec<Obligation>,
}

/// Returns the obligation of an `unknown` row, which the command may have accepted.
pub(super) fn obligation_of(row: &TestRow, files: &TestFiles) -> Option<Obligation> {
    let is_accepted = files.command.allow_untested.contains(&row.name);
    (row.result == TestVerdict::Unknown)
        .then(|| Obligation::new(&row.name, Some(row.summary.clone()), is_accepted))
}

impl Totals {
    /// Adds a program. Its first `rows` are those of the `units`.
    pub(super) fn add(&mut self, files: &TestFiles, units: &[Unit], rows: &[TestRow]) {
        for (unit, row) in units.iter().zip(rows) {
            self.add_test(unit, row, files.runner == Some(Runner::Go));
        }
        self.untested
            .extend(rows.iter().filter_map(|row| obligation_of(row, files)));
    }

    fn add_test(&mut self, unit: &Unit, row: &TestRow, is_go: bool) {
        let is_done = matches!(row.result, TestVerdict::Pass | TestVerdict::Late);
        self.schedules += row.schedules + row.race_schedules;
        self.has_unexplored_runtime |= unit.places.unexplored_runtime().is_some();
        if unit.scope == Scope::Together {
            self.has_parallel_pass |= is_go && is_done;
        } else {
            self.explored += usize::from(is_done && !unit.is_sequential());
            self.lacking_seeds +=
                usize::from(row.result == TestVerdict::SingleThreaded && unit.lacks_seeds());
            self.has_explored_timers |= unit.has_explored_timers();
            self.verdicts.push(row.result);
        }
    }

    pub(super) fn count(&self, verdict: TestVerdict) -> usize {
        self.verdicts
            .iter()
            .filter(|other| **other == verdict)
            .count()
    }

    pub(super) fn has_open(&self) -> bool {
        self.untested.iter().any(Obligation::is_open)
    }

    /// Returns whether nothing was explored, and nothing is open.
    pub(super) fn is_idle(&self) -> bool {
        let idle = [
            TestVerdict::Skip,
            TestVerdict::SingleThreaded,
            TestVerdict::Unknown,
        ];
        let has_result = self.has_parallel_pass || self.has_explored_timers;
        self.verdicts.iter().all(|verdict| idle.contains(verdict))
            && !has_result
            && !self.has_open()
    }

    /// Returns the reason why these tests do not pass even if none has failed.
    pub(super) fn gap(&self, stop: Option<StopReason>) -> Option<String> {
        let is_unfinished = self.count(TestVerdict::Unfinished) > 0;
        let reason = if stop == Some(StopReason::Cancelled) {
            "interrupted"
        } else if is_unfinished && stop == Some(StopReason::MaxFailures) {
            "the search stopped at --max-fail"
        } else if is_unfinished {
            "the budget ended before every test had run. Raise --budget, or select fewer tests"
        } else if self.has_unexplored_runtime && self.explored == 0 {
            "the threads of this language cannot be explored"
        } else if !self.is_idle() {
            return describe_open(&self.untested);
        } else if self.count(TestVerdict::Skip) == self.verdicts.len() {
            "the program ran no tests. Check the arguments that select them"
        } else if self.count(TestVerdict::Unknown) > 0 {
            "no test was explored. Fix what one of the `unknown` rows reports"
        } else {
            "no test has a second thread, so there is little to explore. To test power losses, add --check"
        };
        Some(reason.to_string())
    }

    pub(super) fn describe(&self) -> String {
        let parts = [
            (TestVerdict::Fail, "failed"),
            (TestVerdict::Pass, "explored"),
            (TestVerdict::Late, "dependent on time"),
            (TestVerdict::SingleThreaded, "with one thread"),
            (TestVerdict::Skip, "skipped"),
            (TestVerdict::Unknown, "without a result"),
            (TestVerdict::Unfinished, "unfinished"),
        ];
        let parts = parts.iter().filter(|(verdict, _)| self.count(*verdict) > 0);
        let parts = String::from_iter(
            parts.map(|(verdict, label)| format!(", {} {label}", self.count(*verdict))),
        );
        let tests = plural(self.verdicts.len(), "test");
        let schedules = plural(self.schedules, "schedule");
        let lacking = match self.lacking_seeds {
            0 => String::new(),
            count => format!("; too few seeds for {count} with one thread"),
        };
        format!("{tests}{parts}; {schedules}{lacking}")
    }
}

/// Returns the next step for the open ones among `obligations`, if there are any.
pub(super) fn describe_open(obligations: &[Obligation]) -> Option<String> {
    let open = Vec::from_iter(obligations.iter().filter(|obligation| obligation.is_open()));
    let name = &open.first()?.name;
    let option = escape_line(&format!("--allow-untested {}", CommandLine::quote(name)));
    Some(match open.len() {
        1 => format!(
            "{} is untested. Fix what its row reports, or add {option}",
            escape_line(name)
        ),
        count => format!(
            "{count} rows are `unknown`. Fix what they report, or accept each, as in {option}"
        ),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn gap(explored: usize, is_accepted: bool) -> Option<String> {
        let mut verdicts = vec![TestVerdict::Pass; explored];
        verdicts.push(TestVerdict::Unknown);
        let totals = Totals {
            verdicts,
            explored,
            untested: vec![Obligation::new(
                "slow",
                Some("too slow".into()),
                is_accepted,
            )],
            ..Totals::default()
        };
        totals.gap(Some(StopReason::TimeBudget))
    }

    #[test]
    fn no_number_of_passes_outweighs_a_test_without_a_result() {
        assert!(gap(100, false).unwrap().ends_with("--allow-untested slow"));
        assert_eq!(gap(1, true), None);
        assert!(gap(0, true).unwrap().starts_with("no test was explored"));
    }
}
