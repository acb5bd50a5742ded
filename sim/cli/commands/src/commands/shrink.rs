//! `squall shrink`: finds the smallest plan that fails in the same way.

use crate::{
    budget,
    terminal::{Progress, warn_about_environment},
};
use squall_engine::{
    Allowance, Error, Exit, Systems, artifacts,
    bundle::{self, RunInput},
    interrupt,
    result_formats::shrink_json,
    shrink::{ShrinkOptions, shrink},
};
use std::path::PathBuf;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The failing run to shrink: a saved run, an exported zip or a plan file
    pub(crate) plan: PathBuf,
    /// The CPU time or the work to spend in total, including the runs that measure how often the
    /// result fails; a bare number is seconds [default: 600k-units, about 60s]
    #[arg(long, value_name = "TIME", value_parser = budget::parse)]
    budget: Option<Allowance>,
    /// Number of parallel runs
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u64).range(1..=64))]
    jobs: u64,
    /// The file to write the shrunk plan to [default: plan.min.yaml in the saved run's directory,
    /// or NAME.min.yaml for NAME.zip]
    #[arg(long)]
    out: Option<PathBuf>,
    /// Print the result as one JSON object
    #[arg(long)]
    json: bool,
}

pub(crate) fn run(args: &Args, systems: &Systems) -> Result<Exit, Error> {
    let unpacked = bundle::is_archive(&args.plan)
        .then(|| RunInput::open(&args.plan))
        .transpose()?;
    let run = unpacked.as_ref().map_or(&args.plan, |it| &it.path);
    warn_about_environment(&artifacts::plan_path(run), systems);
    let allowance = budget::or_usual(args.budget, 60);
    let systems = &systems.with_work_budget(allowance);
    let options = ShrinkOptions {
        budget: allowance.time,
        jobs: args.jobs as usize,
        out: args.out.clone(),
    };
    let progress = Progress::new();
    let report = shrink(&args.plan, &options, systems, interrupt::flag(), &|event| {
        progress.update(|| event.to_string())
    })?;
    drop(progress);
    if args.json {
        println!("{}", shrink_json(&report))
    } else {
        println!("{report}")
    }
    report.into_exit()
}
