//! The report model for a single run.

use squall_history::{Event, Ownership, RunStats, View};
use squall_judge::{CheckResults, Verdict, VerdictKind, worst_verdict};
use squall_linear::RawHistory;
use squall_wire::TraceEvent;

/// The details of a plan that its report needs.
#[derive(Clone, Copy, Debug)]
pub struct PlanInfo<'p> {
    /// The scenario's name.
    pub scenario: &'p str,
    /// The seed that produced the plan, or an empty string for a handwritten plan.
    pub seed: &'p str,
    /// The number of nodes.
    pub nodes: u32,
    /// The events that the scenario expects in at least one run (its `sometimes` list).
    pub sometimes: &'p [Event],
    /// The checker that is expected to find a planted bug, if the scenario is a canary.
    pub canary: Option<&'p str>,
}

/// The results of one checked run, which every format renders.
#[derive(Clone, Debug)]
pub struct RunReport {
    /// The scenario's name.
    pub scenario: String,
    /// The seed that produced the plan, or an empty string for a handwritten plan.
    pub seed: String,
    /// The number of nodes.
    pub nodes: u32,
    /// Each checker's verdict.
    pub verdicts: Vec<(&'static str, Verdict)>,
    /// The checkers that had nothing to check in this run.
    pub not_applicable: Vec<&'static str>,
    /// The run's statistics.
    pub facts: RunStats,
    /// The events that the scenario expects in at least one run (its `sometimes` list).
    pub sometimes: Vec<Event>,
    /// The hash of the run's history, which is the same whenever the run is reproduced.
    pub digest: String,
    /// The CPU time in seconds, including the checkers.
    pub cpu_s: f64,
    /// The peak memory use of the process, in MiB.
    pub rss_mb: f64,
    /// The command that replays the run.
    pub replay: Option<String>,
    /// The part of `cpu_s` that the checkers took.
    pub checking_s: f64,
    /// The checker that is expected to find a planted bug, if the scenario is a canary.
    pub canary: Option<String>,
    /// The width of the terminal, or `None` if the output is not a terminal.
    pub columns: Option<usize>,
    /// The trace events of the traced part of the run. This is empty without tracing.
    pub told: Vec<TraceEvent>,
    /// A function that finds the periods in a history in which a resource, such as a lock, had one
    /// owner. The pack (the adapter for the service under test) supplies it.
    pub owners: fn(&View<'_>) -> Vec<Ownership>,
    /// A function that converts a history to a service-independent `RawHistory`, or returns `None`
    /// if it cannot. The pack (the adapter for the service under test) supplies it.
    pub calls: fn(&View<'_>) -> Option<RawHistory>,
}

impl RunReport {
    /// Returns `, seed N` to follow the scenario's name, or an empty string for a handwritten plan.
    pub(crate) fn seed_suffix(&self) -> String {
        if self.seed.is_empty() {
            String::new()
        } else {
            format!(", seed {}", self.seed)
        }
    }

    /// Creates the report of a checked run. The fields for CPU time, memory use, trace events and
    /// the replay command are left empty for the caller to fill in.
    pub fn of(plan: &PlanInfo<'_>, results: CheckResults, digest: &str) -> RunReport {
        let CheckResults {
            verdicts,
            not_applicable,
            facts,
        } = results;
        RunReport {
            scenario: plan.scenario.to_string(),
            seed: plan.seed.to_string(),
            nodes: plan.nodes,
            columns: None,
            verdicts,
            not_applicable,
            facts,
            sometimes: plan.sometimes.to_vec(),
            digest: digest.to_string(),
            cpu_s: 0.0,
            rss_mb: 0.0,
            replay: None,
            canary: plan.canary.map(str::to_string),
            checking_s: 0.0,
            told: vec![],
            owners: |_| vec![],
            calls: |_| None,
        }
    }

    /// Returns the worst verdict.
    pub fn verdict(&self) -> VerdictKind {
        worst_verdict(self.verdicts.iter().map(|(_, v)| v))
    }

    /// Returns the names of the checkers that found a violation.
    pub fn violated(&self) -> Vec<&'static str> {
        self.verdicts
            .iter()
            .filter(|(_, v)| matches!(v, Verdict::Invalid(_)))
            .map(|(name, _)| *name)
            .collect()
    }
}
