//! `squall verify`: reports whether the bug of a failing plan is fixed.

use crate::{sweep_report::KnownArgs, terminal::Progress};
use squall_engine::{
    Error, Exit, Systems,
    internal::experiment::{unfinished_junit, verify_json, verify_junit},
    interrupt,
    verify::{VerifyOptions, verify},
};
use squall_input::atomic;
use squall_scenario::ATTEMPTS_MAX;
use std::{fs, path::PathBuf, time::Duration};

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The plan that failed: a regression, a plan file, an exported zip, or a saved run's directory
    /// (uses the regression that `keep` made of it, or else plan.min.yaml, or else plan.yaml)
    pub(crate) plan: PathBuf,
    /// The number of timing seeds to run [default: 60, more for a rare failure, or 20 if one of
    /// those fails]
    #[arg(long, alias = "timings", value_name = "N")]
    #[arg(value_parser = clap::value_parser!(u64).range(1..=ATTEMPTS_MAX))]
    count: Option<u64>,
    /// The CPU time after which no more runs are started; a bare number is seconds
    #[arg(long, value_name = "TIME", default_value = "120s")]
    #[arg(value_parser = squall_input::units::budget)]
    budget: Duration,
    /// Number of parallel runs
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u64).range(1..=64))]
    jobs: u64,
    /// Directory in which to save the plan of a timing that fails
    #[arg(long, default_value = "reports")]
    reports: PathBuf,
    /// Print the result as one JSON object
    #[arg(long)]
    json: bool,
    /// Also write JUnit XML to this file
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    #[command(flatten)]
    known: KnownArgs,
}

pub(crate) fn run(args: &Args, systems: &Systems) -> Result<Exit, Error> {
    let mut options = VerifyOptions::default();
    options.timings = args.count;
    options.budget = args.budget;
    options.jobs = args.jobs as usize;
    options.reports.clone_from(&args.reports);
    options.known = args.known.sources();
    // The file must not report an earlier result if this process is killed.
    args.write_junit(|| unfinished_junit("the verification did not finish"))?;
    let progress = Progress::new();
    let result = verify(&args.plan, &options, systems, interrupt::flag(), &|event| {
        progress.update(|| event.to_string())
    });
    drop(progress);
    let verification = result
        .inspect_err(|error| _ = args.write_junit(|| unfinished_junit(error.to_string().trim())))?;
    match args.json {
        true => println!("{}", verify_json(&verification)),
        false => println!("{verification}"),
    }
    args.write_junit(|| verify_junit(&verification))?;
    Ok(verification.exit())
}

impl Args {
    /// Writes the `--junit` file, if one was requested.
    fn write_junit(&self, xml: impl FnOnce() -> Result<String, Error>) -> Result<(), Error> {
        let Some(path) = &self.junit else {
            return Ok(());
        };
        let xml = xml()?;
        path.parent()
            .map_or(Ok(()), fs::create_dir_all)
            .and_then(|()| atomic::write(path, xml))
            .map_err(Error::io(path))
    }
}
