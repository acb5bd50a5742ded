//! `squall export`: writes a saved run as one file, for use on another machine.

use squall_engine::{Error, Exit, artifacts::SavedRun, bundle};
use squall_report::CommandLine;
use std::path::PathBuf;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The directory of a saved run, such as reports/latest/NAME/SEED
    dir: PathBuf,
    /// The file to write [default: NAME-SEED.zip]
    #[arg(long)]
    out: Option<PathBuf>,
}

pub(crate) fn run(args: &Args) -> Result<Exit, Error> {
    let archive = bundle::export(&SavedRun::new(&args.dir), args.out.as_deref())?;
    println!(
        "exported {} files; replay them on another machine with:\n{}",
        archive.files,
        CommandLine::replay(&archive.path)
    );
    Ok(Exit::Ok)
}
