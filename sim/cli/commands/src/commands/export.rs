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
    let mut replay = CommandLine::replay(&archive.path);
    if needs_system_file(&args.dir.join("plan.yaml")) {
        replay = replay.option("--system", "FILE");
    }
    println!(
        "exported {} files; replay them on another machine with:\n{replay}",
        archive.files
    );
    Ok(Exit::Ok)
}

fn needs_system_file(plan: &std::path::Path) -> bool {
    let source = squall_engine::scenario::read_source(plan);
    source.is_ok_and(|source| squall_scenario::top_level_text(&source, "system_file").is_some())
}
