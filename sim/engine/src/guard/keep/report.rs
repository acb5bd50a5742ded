//! The result of saving a regression.

use super::measure::KeptPlan;
use crate::{
    Exit,
    guard::regression::nearby,
    lab::experiment::{
        SystemName, Tally, describe_runs,
        rate::{CONFIDENCE, percent},
    },
};
use squall_report::CommandLine;
use squall_scenario::{Regression, Reproduction};
use std::{collections::BTreeSet, fmt, path::PathBuf};

/// The result of [`keep_measured`](super::keep_measured). It displays as a short summary.
#[derive(Debug)]
#[non_exhaustive]
pub struct KeepReport {
    /// The regression's file.
    pub path: PathBuf,
    /// The number of attempts and the measured failure rate, as stored in the file.
    pub regression: Regression,
    /// Which plan was kept.
    pub origin: KeptPlan,
    /// The number of timings under which the given plan, or its reduced form, failed, and the number
    /// that were tried.
    pub given_rate: Reproduction,
    /// The fingerprints of the timings that failed without the regression's violation.
    pub other_failures: BTreeSet<String>,
    /// The mean CPU-seconds of one attempt.
    pub attempt_cpu_s: f64,
    /// The number of runs that were made.
    pub runs: usize,
    /// The CPU-seconds that were used.
    pub cpu_s: f64,
    /// True if the measurement was cancelled. The regression was still saved.
    pub cancelled: bool,
    pub(crate) system: SystemName,
    /// The number of stored results that took the place of runs.
    pub(crate) reused: usize,
    /// A description of each trigger that replaced a fixed time.
    pub(crate) triggers: Vec<String>,
    /// The number of variations in each sweep.
    pub(crate) variations: u64,
    /// The errors of experiments.
    pub(crate) warnings: BTreeSet<String>,
}

impl KeepReport {
    /// Returns the probability that the regression detects its bug after an unrelated change. It is
    /// 0 if no other timing is known to fail.
    pub fn detection(&self) -> f64 {
        Tally::of_rate(self.regression.rate).detection(self.regression.attempts)
    }

    /// Returns a warning, with advice, if [`KeepReport::detection`] is below 99%.
    pub fn warning(&self) -> Option<String> {
        let advice = match Tally::of_rate(self.regression.rate).attempts_needed() {
            _ if self.cancelled => {
                "The measurement was interrupted: remove the file and repeat the command".into()
            }
            Some(needed) => format!(
                "That takes {needed} attempts: raise --max-cost to {:.0}s, or raise --budget for a \
                 better estimate",
                (needed as f64 * self.attempt_cpu_s).ceil()
            ),
            None => {
                "Too few other timings failed: raise --budget, or make the scenario aim at the bug"
                    .into()
            }
        };
        (self.detection() < CONFIDENCE).then(|| {
            format!(
                "this regression cannot detect its bug with 99% probability, so it may pass after \
                 an unrelated change. {advice}"
            )
        })
    }

    /// Returns the exit code for this result.
    pub fn exit(&self) -> Exit {
        if self.cancelled {
            Exit::Interrupted
        } else {
            Exit::Ok
        }
    }
}

impl fmt::Display for KeepReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "{}: saved as a regression test on {}",
            self.path.display(),
            self.system
        )?;
        let replacement = match self.origin {
            KeptPlan::Given => None,
            KeptPlan::Reduced => {
                writeln!(f, "plan        reduced to fewer faults or less work")?;
                None
            }
            KeptPlan::Original => Some("a larger one, because the shrunk plan"),
            KeptPlan::Variation => Some("a variation, because the first plan"),
        };
        if let Some(reason) = replacement {
            let Reproduction { failed, timings } = self.given_rate;
            writeln!(
                f,
                "plan        {reason} failed only {failed} of {timings} timings"
            )?;
        }
        for trigger in &self.triggers {
            writeln!(f, "trigger     {trigger}")?;
        }
        let Reproduction { failed, timings } = self.regression.rate.unwrap_or_default();
        writeln!(
            f,
            "measured    {} in {failed} of {timings} other timings ({}, {:.1} CPU-seconds{})",
            self.regression.violation.as_deref().unwrap_or_default(),
            describe_runs(self.runs, self.reused),
            self.cpu_s,
            if self.cancelled { ", interrupted" } else { "" }
        )?;
        for other in &self.other_failures {
            writeln!(f, "also fails  {other}")?;
        }
        for warning in &self.warnings {
            writeln!(f, "warning     {warning}")?;
        }
        let attempts = self.regression.attempts;
        let variations = self.variations;
        let runs = attempts + nearby::COST * self.variations;
        let cost = runs as f64 * self.attempt_cpu_s;
        write!(
            f,
            "attempts    {attempts} in each sweep (about {cost:.1} CPU-seconds with {variations} variations)"
        )?;
        if failed > 0 {
            write!(
                f,
                ", to detect the bug with {} probability",
                percent(self.detection())
            )?;
        }
        write!(
            f,
            "\nverify      {}",
            CommandLine::new("verify").path(&self.path)
        )
    }
}
