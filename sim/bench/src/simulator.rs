//! Measures the speed and memory use of whole runs, including their checkers.

use crate::Spread;
use squall_engine::{
    Error, Systems,
    process::rss_mb,
    run::{CheckedRun, run_once},
    scenario,
};
use squall_judge::VerdictKind;
use std::{fmt, path::Path};

/// The built-in benchmark scenario, which the performance figures in the manual are based on.
const DEFAULT_SCENARIO: &str = include_str!("simulator.yaml");

/// The number of warm-up runs. Memory growth is measured relative to the memory in use after them.
const WARM_UP_RUNS: u64 = 10;

/// The speed and memory use measured over a series of valid runs. It displays as a short table.
#[derive(Clone, Debug)]
pub struct Summary {
    /// The scenario's name.
    pub scenario: String,
    /// The number of runs.
    pub runs: u64,
    /// Simulated seconds per CPU-second.
    pub speed: Spread,
    /// Successful operations per CPU-second.
    pub throughput: Spread,
    /// The percentage of CPU time spent on checking and reporting.
    pub checking_percent: Spread,
    /// The peak resident memory, in MiB.
    pub peak_mb: f64,
    /// The resident memory after the first ten runs, in MiB.
    pub warm_mb: f64,
    /// The resident memory after the last run, in MiB.
    pub final_mb: f64,
}

/// The result of a simulator benchmark ([`measure`]): either the measurements, or the run that
/// stopped the benchmark.
pub enum Outcome {
    /// All runs were valid.
    Measured(Summary),
    /// The benchmark stopped at this run, because its verdict was not `valid`.
    NotValid(Box<CheckedRun>),
}

/// Measures runs of consecutive seeds in this process, using the scenario at `path` or else the
/// built-in one.
///
/// `on_run` is called after each run. If it returns an error, the benchmark stops with that error.
pub fn measure(
    path: Option<&Path>,
    first_seed: u64,
    runs: u64,
    systems: &Systems,
    on_run: &dyn Fn(&CheckedRun) -> Result<(), Error>,
) -> Result<Outcome, Error> {
    let loaded = match path {
        Some(path) => scenario::load(path, &[], systems)?,
        None => scenario::parse("simulator.yaml", DEFAULT_SCENARIO, systems)?,
    };
    let (mut speeds, mut throughputs, mut checking) = (Vec::new(), Vec::new(), Vec::new());
    let (mut peak_mb, mut warm_mb) = (0f64, 0.0);
    for index in 0..runs {
        let checked = run_once(&loaded.plan(first_seed + index), systems)?;
        let report = &checked.report;
        speeds.push(report.facts.sim_s / report.cpu_s);
        throughputs.push(report.facts.ops.ok as f64 / report.cpu_s);
        checking.push(100.0 * report.checking_s / report.cpu_s);
        peak_mb = peak_mb.max(report.rss_mb);
        if index < WARM_UP_RUNS {
            warm_mb = rss_mb();
        }
        on_run(&checked)?;
        if report.verdict() != VerdictKind::Valid {
            return Ok(Outcome::NotValid(Box::new(checked)));
        }
    }
    Ok(Outcome::Measured(Summary {
        scenario: loaded.scenario.name.clone(),
        runs,
        speed: Spread::of(speeds).unwrap_or_default(),
        throughput: Spread::of(throughputs).unwrap_or_default(),
        checking_percent: Spread::of(checking).unwrap_or_default(),
        peak_mb,
        warm_mb,
        final_mb: rss_mb(),
    }))
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let checking = self.checking_percent;
        writeln!(f, "{} runs of {}", self.runs, self.scenario)?;
        writeln!(f, "simulated seconds per CPU-second    {}", self.speed)?;
        writeln!(f, "completed operations per CPU-second {}", self.throughput)?;
        writeln!(f, "checking and reporting, % of CPU    {checking}")?;
        write!(
            f,
            "memory: peak {:.0} MB; {:.0} MB after the first runs, {:.0} MB after the last",
            self.peak_mb, self.warm_mb, self.final_mb
        )
    }
}
