//! What every writer shows.

use squall_history::{Event, Facts, Ownership, View};
use squall_judge::{Judged, Judgement, Verdict, merge};
use squall_linear::RawHistory;
use squall_wire::Told;

/// What a report says of the plan that was run.
#[derive(Clone, Copy, Debug)]
pub struct Judging<'p> {
    /// The scenario's name.
    pub scenario: &'p str,
    /// The seed that it was planned with.
    pub seed: &'p str,
    /// How many nodes.
    pub nodes: u32,
    /// What must happen sometimes.
    pub sometimes: &'p [Event],
    /// The checker that is expected to fail, if one is.
    pub canary: Option<&'p str>,
}

/// One run, judged: what every writer shows.
#[derive(Clone, Debug)]
pub struct RunReport {
    /// The scenario's name.
    pub scenario: String,
    /// The seed that it was planned with.
    pub seed: String,
    /// How many nodes.
    pub nodes: u32,
    /// Each checker's verdict.
    pub verdicts: Vec<(&'static str, Verdict)>,
    /// The checkers that judged nothing, because the run had nothing of theirs.
    pub not_applicable: Vec<&'static str>,
    /// What its history says besides.
    pub facts: Facts,
    /// The events that the scenario says must happen sometimes.
    pub sometimes: Vec<Event>,
    /// The run's digest.
    pub digest: String,
    /// CPU seconds, checkers included.
    pub cpu_s: f64,
    /// The process' peak memory in MiB.
    pub rss_mb: f64,
    /// The command that runs it again.
    pub replay: Option<String>,
    /// Of the CPU seconds, how many the checkers took.
    pub checking_s: f64,
    /// The checker that the scenario expects to fail, if it does.
    pub canary: Option<String>,
    /// How wide the terminal is that shows it; `None`: it is no terminal.
    pub columns: Option<usize>,
    /// What was said and logged in a part of the run, if somebody listened.
    pub told: Vec<Told>,
    /// Who owned what, and when, as its history tells it.
    pub owners: fn(&View<'_>) -> Vec<Ownership>,
    /// Its operations as calls, if they have that form.
    pub calls: fn(&View<'_>) -> Option<RawHistory>,
}

impl RunReport {
    /// The seed, to be put behind the scenario's name. A plan that was written by hand has none.
    pub(crate) fn comma_seed(&self) -> String {
        if self.seed.is_empty() {
            String::new()
        } else {
            format!(", seed {}", self.seed)
        }
    }

    /// What is shown of a history that was judged so.
    pub fn of(plan: &Judging<'_>, judged: Judged, digest: &str) -> RunReport {
        let Judged {
            verdicts,
            not_applicable,
            facts,
        } = judged;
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

    /// The worst verdict.
    pub fn verdict(&self) -> Judgement {
        merge(self.verdicts.iter().map(|(_, v)| v))
    }

    /// The checkers that found a violation.
    pub fn violated(&self) -> Vec<&'static str> {
        self.verdicts
            .iter()
            .filter(|(_, v)| matches!(v, Verdict::Invalid(_)))
            .map(|(name, _)| *name)
            .collect()
    }
}
