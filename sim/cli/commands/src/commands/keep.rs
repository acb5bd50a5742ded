//! `squall keep`: saves a failing plan as a regression test.

use crate::terminal::{Progress, warn_about_environment};
use squall_engine::{
    Error, Exit, Systems, artifacts,
    bundle::{self, RunInput},
    internal::experiment::keep_json,
    interrupt,
    keep::{KeepOptions, MeasureOptions, keep_measured},
};
use std::{path::PathBuf, time::Duration};

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The failing plan: a plan file, an exported zip, or a saved run's directory (uses
    /// plan.min.yaml if present, otherwise plan.yaml)
    pub(crate) plan: PathBuf,
    /// The name of the regression test [default: the scenario's name and the seed]
    #[arg(long)]
    name: Option<String>,
    /// The directory in which to save the regression test
    #[arg(long, value_name = "DIR", default_value = "scenarios/regressions")]
    into: PathBuf,
    /// The CPU time to spend on measuring how often the plan fails; a bare number is seconds
    #[arg(long, value_name = "TIME", default_value = "120s")]
    #[arg(value_parser = squall_input::units::budget)]
    budget: Duration,
    /// The CPU time that the regression may take in each sweep
    #[arg(long, value_name = "TIME", default_value = "60s")]
    #[arg(value_parser = squall_input::units::budget)]
    max_cost: Duration,
    /// Keep this plan with its fixed times, even if a similar one fails under more timings
    #[arg(long)]
    exact: bool,
    /// Number of parallel runs
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u64).range(1..=64))]
    jobs: u64,
    /// Print the result as one JSON object
    #[arg(long)]
    json: bool,
}

pub(crate) fn run(args: &Args, systems: &Systems) -> Result<Exit, Error> {
    let unpacked = bundle::is_archive(&args.plan)
        .then(|| RunInput::open(&args.plan))
        .transpose()?;
    let run = unpacked.as_ref().map_or(&args.plan, |it| &it.path);
    warn_about_environment(&artifacts::smallest_plan_path(run)?, systems);
    let options = KeepOptions {
        name: args.name.clone(),
        dir: args.into.clone(),
    };
    let mut limits = MeasureOptions::default();
    limits.budget = args.budget;
    limits.max_cost = args.max_cost;
    limits.exact = args.exact;
    limits.jobs = args.jobs as usize;
    let (progress, cancel) = (Progress::new(), interrupt::flag());
    let report = keep_measured(&args.plan, &options, &limits, systems, cancel, &|event| {
        progress.update(|| event.to_string())
    })?;
    drop(progress);
    match args.json {
        true => println!("{}", keep_json(&report)),
        false => println!("{report}"),
    }
    if let Some(warning) = report.warning() {
        eprintln!("warning: {warning}");
    }
    Ok(report.exit())
}
