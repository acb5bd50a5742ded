//! `squall keep`: saves a failing plan as a regression test.

use crate::{
    budget,
    terminal::{Progress, warn_about_environment},
};
use squall_engine::{
    Allowance, Error, Exit, Systems, artifacts,
    bundle::{self, RunInput},
    interrupt,
    keep::{KeepOptions, MeasureOptions, keep_measured},
    result_formats::keep_json,
};
use std::path::PathBuf;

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
    /// The CPU time or the work to spend on measuring how often the plan fails; a bare number is
    /// seconds [default: 1.2M-units, about 120s]
    #[arg(long, value_name = "TIME", value_parser = budget::parse)]
    budget: Option<Allowance>,
    /// The CPU time or the work that the regression may take in each sweep [default: 600k-units,
    /// about 60s]
    #[arg(long, value_name = "TIME", value_parser = budget::parse)]
    max_cost: Option<Allowance>,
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
    let (allowance, max_cost) = (
        budget::or_usual(args.budget, 120),
        budget::or_usual(args.max_cost, 60),
    );
    let systems = &systems.with_work_budget(allowance);
    limits.budget = allowance.time;
    (limits.max_cost, limits.max_work) = (max_cost.time, max_cost.work);
    limits.exact = args.exact;
    limits.jobs = args.jobs as usize;
    let (progress, cancel) = (Progress::new(), interrupt::flag());
    let report = keep_measured(&args.plan, &options, &limits, systems, cancel, &|event| {
        progress.update(|| event.to_string())
    })?;
    drop(progress);
    if args.json {
        println!("{}", keep_json(&report))
    } else {
        println!("{report}")
    }
    if let Some(warning) = report.warning() {
        eprintln!("warning: {warning}");
    }
    Ok(report.exit())
}
