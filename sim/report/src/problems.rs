//! Lists the reasons, other than failed runs, for which a sweep does not pass, and its coverage gaps.

use crate::{
    CommandLine, Sweep,
    coverage::{
        GoalKind,
        assessment::{Assessment, Standing},
    },
    plain::count,
    thresholds::SEEDS_FOR_SOMETIMES,
};
use squall_collections::DynSort;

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
    /// * `untested`: no run tested what a scenario exists for, or a property that it requests.
    /// * `coverage-gap`: a scenario did not test something that it was meant to test.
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

    /// Returns every reason for a nonzero exit code except the failed runs. Coverage gaps count
    /// only in a strict sweep.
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
        if self.context.strict || (self.enforces_claims() && self.runs() > 0) {
            for name in self.ordinary_scenarios().filter(|it| self.runs_of(it) == 0) {
                let message =
                    "the sweep stopped before this scenario ran. Raise `--budget`, or leave the \
                               scenario out"
                        .to_string();
                all.push(problem(Some(name), "not-run", message));
            }
        }
        if self.context.strict {
            for (scenario, message) in self.strict_gaps() {
                all.push(problem(scenario, "coverage-gap", message));
            }
        }
        let nothing_ran = (self.runs() == 0).then(|| "no run was completed".to_string());
        let missing = self.context.incomplete.clone().or(nothing_ran);
        all.extend(missing.map(|message| problem(None, "incomplete", message)));
        all
    }

    /// Returns a problem for each scenario that has only empty runs, and for each claim that a scenario
    /// requires but that no run has tested.
    pub fn untested_scenarios(&self) -> Vec<Problem> {
        let describe = |it: Assessment<'_>| {
            let example = self.tally(it.scenario).empty_example.as_ref();
            let example = example.filter(|_| it.goal == GoalKind::Evidence);
            Problem {
                command: example.and_then(|run| self.rerun_command(&run.result)),
                ..problem(Some(it.scenario), "untested", it.message)
            }
        };
        self.standing(Standing::Untested).map(describe).collect()
    }

    fn standing(&self, standing: Standing) -> impl Iterator<Item = Assessment<'_>> {
        let all = self.goals().into_iter();
        all.filter(move |it| it.standing == standing && it.goal != GoalKind::Assertion)
    }

    /// Returns the gaps that fail a strict sweep, each with its scenario if it has one.
    pub(crate) fn strict_gaps(&self) -> impl Iterator<Item = (Option<&str>, String)> {
        let assertions = self.assertion_gaps().into_iter().map(|gap| (None, gap));
        let gaps = self.standing(Standing::Gap);
        gaps.map(|it| (Some(it.scenario), it.message))
            .chain(assertions)
    }

    /// Returns what the scenarios were meant to test but did not, as (scenario, message). It omits
    /// what [`Sweep::problems`] lists.
    pub(crate) fn coverage_gaps(&self) -> Vec<(&str, String)> {
        let strict = self
            .standing(Standing::Gap)
            .filter(|_| !self.context.strict);
        let single = strict.chain(self.standing(Standing::Advisory));
        let mut gaps = Vec::from_iter(single.map(|it| (it.scenario, it.message)));
        let mut grouped = Vec::from_iter(self.standing(Standing::ByChance));
        grouped.dyn_sort_by_key(|it| it.scenario);
        grouped.extend(self.standing(Standing::Pending));
        for group in grouped.chunk_by(|a, b| (a.scenario, a.standing) == (b.scenario, b.standing)) {
            let names = Vec::from_iter(group.iter().map(|it| it.name)).join("`, `");
            let runs = count(self.runs_of(group[0].scenario) as u64, "run");
            let message = if group[0].standing == Standing::ByChance {
                format!("`{names}` did not occur in {runs} of the swarm, possibly by chance")
            } else {
                format!(
                    "`{names}` did not happen in {runs} (`sometimes` is enforced only with at \
                     least {SEEDS_FOR_SOMETIMES} runs)"
                )
            };
            gaps.push((group[0].scenario, message));
        }
        gaps
    }
}
