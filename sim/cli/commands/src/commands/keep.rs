//! `squall keep`: saves a failing plan as a regression test.

use crate::terminal::warn_about_environment;
use squall_engine::{
    Error, Exit, Systems, artifacts,
    keep::{KeepOptions, keep},
};
use std::path::PathBuf;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The failing plan: a plan file, or a saved run's directory (uses plan.min.yaml if present,
    /// otherwise plan.yaml)
    plan: PathBuf,
    /// The name of the regression test [default: the scenario's name and the seed]
    #[arg(long)]
    name: Option<String>,
    /// The directory in which to save the regression test
    #[arg(long, value_name = "DIR", default_value = "scenarios/regressions")]
    into: PathBuf,
}

pub(crate) fn run(args: &Args, systems: &Systems) -> Result<Exit, Error> {
    warn_about_environment(&artifacts::smallest_plan_path(&args.plan)?, systems);
    let options = KeepOptions {
        name: args.name.clone(),
        dir: args.into.clone(),
    };
    let path = keep(&args.plan, &options, systems)?;
    println!(
        "{}: saved as a regression test, which every sweep runs first",
        path.display()
    );
    Ok(Exit::Ok)
}
