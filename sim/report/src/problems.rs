//! Lists the reasons, other than failed runs, for which a sweep does not pass.

use crate::{CommandLine, Sweep, sweep::SEEDS_FOR_SOMETIMES};

/// A reason, other than a failed run, for which a sweep exits with a nonzero code.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Problem {
    /// The affected scenario, or `None` if the problem concerns the whole sweep.
    pub scenario: Option<String>,
    /// A stable identifier of the kind of problem:
    ///
    /// * `mute-canary`: no seed of a canary scenario found its planted bug.
    /// * `undecided-canary`: a canary has not found its planted bug, but not all its seeds ran.
    /// * `not-run`: a scenario has no runs.
    /// * `untested`: every run of a scenario tested nothing.
    /// * `coverage-gap`: a scenario did not test something that it was meant to test.
    /// * `incomplete`: some or all of the sweep's runs are missing.
    pub kind: &'static str,
    /// A description that does not repeat the scenario's name. It may contain untrusted text.
    pub message: String,
    /// A command that reproduces the problem, if there is one.
    pub command: Option<CommandLine>,
}

impl Sweep {
    /// Returns whether the sweep's exit code is 0.
    pub fn passed(&self) -> bool {
        self.failures().is_empty() && self.problems().is_empty()
    }

    /// Returns every reason for a nonzero exit code except the failed runs. Coverage gaps count
    /// only in a strict sweep.
    pub fn problems(&self) -> Vec<Problem> {
        let problem = |scenario: Option<&str>, kind, message| Problem {
            scenario: scenario.map(str::to_string),
            kind,
            message,
            command: None,
        };
        let mut all = self.untested_scenarios();
        let missed = self.missed_canaries().into_iter();
        for canary in missed.filter(|canary| self.known_miss(canary).is_none()) {
            let checker = canary.canary.as_deref().unwrap_or_default();
            let message = format!(
                "canary not caught: `{checker}` found no violation in {} seeds",
                self.runs_of(&canary.scenario)
            );
            all.push(Problem {
                command: self.canary_command(canary),
                ..problem(Some(&canary.scenario), "mute-canary", message)
            });
        }
        for canary in self.undecided_canaries() {
            let message = format!(
                "canary undecided: only {} of its {} seeds ran, and none found the planted bug",
                self.runs_of(&canary.scenario),
                canary.seeds
            );
            all.push(problem(Some(&canary.scenario), "undecided-canary", message));
        }
        if self.context.strict {
            for selected in self
                .selected
                .iter()
                .filter(|s| s.canary.is_none() && self.runs_of(&s.scenario) == 0)
            {
                all.push(problem(
                    Some(&selected.scenario),
                    "not-run",
                    "the sweep stopped before this scenario ran".to_string(),
                ));
            }
            all.extend(
                self.gap_messages()
                    .into_iter()
                    .map(|(scenario, message)| problem(Some(scenario), "coverage-gap", message)),
            );
            all.extend(
                self.assertion_gaps()
                    .into_iter()
                    .map(|message| problem(None, "coverage-gap", message)),
            );
        }
        let nothing_ran = (self.runs() == 0).then(|| "no run was completed".to_string());
        all.extend(
            self.context
                .incomplete
                .clone()
                .or(nothing_ran)
                .map(|message| problem(None, "incomplete", message)),
        );
        all
    }

    /// Returns each coverage gap that makes [`Sweep::has_full_coverage`] false, as (scenario,
    /// message).
    pub(crate) fn gap_messages(&self) -> Vec<(&str, String)> {
        let mut gaps = self.barely_tested();
        for (scenario, points) in self.crash_coverages() {
            if !points.missed.is_empty() && !self.context.is_shard {
                gaps.push((scenario, "not every crash point was covered".to_string()));
            }
        }
        let events = self.missing_events().into_iter();
        for (scenario, event) in events.filter(|(name, _)| !self.may_miss_event(name)) {
            gaps.push((
                scenario,
                format!("`{event}` is listed under `sometimes` but never happened"),
            ));
        }
        let faults = self.unfired_faults().into_iter();
        for (scenario, fault) in faults.filter(|(name, fault)| !self.may_miss_fault(name, fault)) {
            gaps.push((scenario, format!("the fault `{fault}` never fired")));
        }
        for it in self
            .unreached()
            .filter(|it| !self.context.is_shard && self.runs_of(it.scenario) >= SEEDS_FOR_SOMETIMES)
        {
            let describe = |name| {
                (
                    it.scenario,
                    format!("the command `{name}` never exited with 0"),
                )
            };
            gaps.extend(it.commands.iter().map(describe));
        }
        for (scenario, verb, count) in self.verbs_without_success() {
            gaps.push((
                scenario,
                format!("none of {count} `{verb}` operations succeeded"),
            ));
        }
        for (scenario, checker, runs) in self
            .checkers_without_verdict()
            .into_iter()
            .filter(|(_, _, runs)| *runs >= SEEDS_FOR_SOMETIMES)
        {
            gaps.push((
                scenario,
                format!("`{checker}` had nothing to check in {runs} runs"),
            ));
        }
        gaps
    }
}
