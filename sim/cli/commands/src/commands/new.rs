//! `squall new`: writes a starter scenario.

use squall_engine::{Error, Exit, Systems, scaffold};
use squall_report::CommandLine;
use std::path::PathBuf;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The file to create, such as scenarios/my-first.yaml. Its stem becomes the scenario's name
    path: PathBuf,
}

pub(crate) fn run(args: &Args, systems: &Systems) -> Result<Exit, Error> {
    scaffold::create_scenario(&args.path, systems)?;
    let [lint, run] = ["lint", "run"].map(|name| CommandLine::new(name).path(&args.path));
    println!(
        "created {}: edit it, then use `{lint}` and `{run}`",
        args.path.display()
    );
    Ok(Exit::Ok)
}
