//! `squall verify`: reports whether the bug of a failing plan is fixed.

use crate::{
    budget,
    groups::{Junit, KnownArgs},
    system_file::SystemOptions,
    terminal::Progress,
};
use squall_engine::{
    Allowance, Error, Exit, Systems, interrupt,
    result_formats::{verify_json, verify_junit},
    verify::{VerifyOptions, verify},
};
use squall_scenario::ATTEMPTS_MAX;
use std::path::PathBuf;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The plan that failed: a regression, a plan file, an exported zip, or a saved run's directory
    /// (uses the regression that `keep` made of it, or else plan.min.yaml, or else plan.yaml)
    pub(crate) plan: PathBuf,
    /// The number of timing seeds to run [default: 20, or 60 with --budget, and more for a rare failure]
    #[arg(long, value_name = "N")]
    #[arg(value_parser = clap::value_parser!(u64).range(1..=ATTEMPTS_MAX))]
    count: Option<u64>,
    /// The CPU time or the work after which no more runs are started; a bare number is seconds
    /// [default: as much as the conclusion needs, up to 12M-units, about 20m]
    #[arg(long, value_name = "TIME", value_parser = budget::parse)]
    budget: Option<Allowance>,
    /// Number of parallel runs
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u64).range(1..=64))]
    jobs: u64,
    /// Directory in which to save the plan of a timing that fails
    #[arg(long, default_value = "reports")]
    reports: PathBuf,
    /// Test a program even if one of its sources has changed since it was built
    #[arg(long)]
    allow_stale: bool,
    /// Print the result as one JSON object
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    junit: Junit,
    #[command(flatten)]
    known: KnownArgs,
}

pub(crate) fn run(args: &Args, system: &SystemOptions, systems: &Systems) -> Result<Exit, Error> {
    let mut options = VerifyOptions::default();
    options.timings = args.count;
    let allowance = budget::or_usual(args.budget, options.budget.as_secs());
    let systems = &systems.with_work_budget(allowance);
    options.budget = allowance.time;
    if args.budget.is_none() {
        options.make_budget_flexible();
    }
    options.jobs = args.jobs as usize;
    options.reports.clone_from(&args.reports);
    options.known = args.known.sources();
    if !args.allow_stale
        && let Some(problem) = system.stale_program()
    {
        options.reject(format!("{problem}, or pass --allow-stale"));
    }
    args.junit.guard("verification", || {
        let progress = Progress::new();
        let verification = verify(&args.plan, &options, systems, interrupt::flag(), &|event| {
            progress.update(|| event.to_string())
        })?;
        drop(progress);
        for warning in verification.warnings() {
            eprintln!("warning: {warning}");
        }
        if args.json {
            println!("{}", verify_json(&verification))
        } else {
            println!("{verification}")
        }
        args.junit.write(|| verify_junit(&verification))?;
        Ok(verification.exit())
    })
}
