//! Lists the reasons, other than failed runs, for which a sweep does not pass.

use crate::{CommandLine, Obligation, Sweep, plain::count, result::claims::describe_gap};
use std::collections::BTreeMap;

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
    /// * `rate-jump`: a known failure is much more frequent than it used to be.
    /// * `not-run`: a scenario has no runs.
    /// * `untested`: an obligation is open.
    /// * `incomplete`: some or all of the sweep's runs are missing.
    pub kind: &'static str,
    /// A description that does not repeat the scenario's name. It may contain untrusted text.
    pub message: String,
    /// A command that reproduces the problem, if there is one.
    pub command: Option<CommandLine>,
}

impl Problem {
    /// Returns `FAIL` if the problem shows a bug, and otherwise `UNKNOWN`.
    pub(crate) fn word(&self) -> &'static str {
        match self.kind {
            "mute-canary" | "rate-jump" => "FAIL",
            _ => "UNKNOWN",
        }
    }
}

fn problem(scenario: Option<&str>, kind: &'static str, message: String) -> Problem {
    Problem {
        scenario: scenario.map(str::to_string),
        kind,
        message,
        command: None,
    }
}

impl Sweep {
    /// Returns whether the sweep's exit code is 0.
    pub fn passed(&self) -> bool {
        self.failures().is_empty() && self.problems().is_empty()
    }

    /// Returns every reason for a nonzero exit code except the failed runs.
    pub fn problems(&self) -> Vec<Problem> {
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
        all.extend(self.rate_jumps().into_iter().map(|jump| Problem {
            command: jump.command,
            ..problem(Some(jump.scenario), "rate-jump", jump.message)
        }));
        if self.enforces_obligations() && self.runs() > 0 {
            for name in self
                .ordinary_scenarios()
                .filter(|name| self.runs_of(name) == 0)
            {
                let message = "the sweep stopped before this scenario ran. Raise `--budget`, or \
                    leave the scenario out";
                all.push(problem(Some(name), "not-run", message.to_string()));
            }
        }
        let nothing_ran = (self.runs() == 0).then(|| "no run was completed".to_string());
        let missing = self.context.incomplete.clone().or(nothing_ran);
        all.extend(missing.map(|message| problem(None, "incomplete", message)));
        all
    }

    /// Returns a problem for each scenario that has only empty runs, and for the open obligations. Those
    /// of one scenario that have the same reason share a problem.
    pub fn untested_scenarios(&self) -> Vec<Problem> {
        let is_enforced = self.enforces_obligations();
        let mut all = Vec::new();
        for selected in self
            .selected
            .iter()
            .filter(|selected| selected.canary.is_none())
        {
            let scenario = selected.scenario.as_str();
            if let Some(message) = self.why_all_empty(scenario) {
                let example = self.tally(scenario).empty_example.as_ref();
                all.push(Problem {
                    command: example.and_then(|run| self.rerun_command(&run.result)),
                    ..problem(Some(scenario), "untested", message)
                });
            } else if is_enforced {
                let messages = describe_open(self.obligations(selected), self.runs_of(scenario));
                all.extend(messages.map(|message| problem(Some(scenario), "untested", message)));
            }
        }
        if is_enforced {
            let messages = describe_open(self.common_obligations(), self.runs());
            all.extend(messages.map(|message| problem(None, "untested", message)));
        }
        all
    }
}

/// Describes the open ones among `obligations`, with one message for each reason.
fn describe_open(obligations: Vec<Obligation>, runs: usize) -> impl Iterator<Item = String> {
    let mut names = BTreeMap::<String, Vec<String>>::new();
    for obligation in obligations.into_iter().filter(Obligation::is_open) {
        let same = names.entry(obligation.reason).or_default();
        same.push(obligation.name);
    }
    let runs = count(runs as u64, "run");
    let groups = names.into_iter();
    groups.map(move |(reason, names)| describe_gap(&names, &runs, &reason))
}
