//! `squall export`: writes a saved run as one file for another machine, or as a script.

#[cfg(feature = "binary")]
mod portable;
#[cfg(feature = "binary")]
mod standalone;

use crate::system_file::SystemOptions;
use squall_engine::{Error, Exit, Systems, artifacts::SavedRun, bundle};
use squall_report::CommandLine;
use std::path::PathBuf;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The directory of a saved run, such as reports/latest/NAME/SEED
    plan: PathBuf,
    /// The file to write [default: NAME-SEED.zip]
    #[arg(long)]
    out: Option<PathBuf>,
    /// Add the system file and every file of this computer that the run reads, so that it replays
    /// where the service is not installed
    #[cfg(feature = "binary")]
    #[arg(long, help_heading = "Binaries")]
    portable: bool,
    /// With --portable, only list these files and their sizes
    #[cfg(feature = "binary")]
    #[arg(long, requires = "portable", help_heading = "Binaries")]
    dry_run: bool,
    /// Instead, write a Python script that tries the failure on a real kernel without Squall, and a
    /// draft bug report, to this new directory. RUN can then be a plan too
    #[cfg(feature = "binary")]
    #[arg(long, value_name = "DIR", conflicts_with_all = ["out", "portable"])]
    standalone: Option<PathBuf>,
}

#[cfg_attr(not(feature = "binary"), expect(unused_variables))]
pub(crate) fn run(args: &Args, options: &SystemOptions, systems: &Systems) -> Result<Exit, Error> {
    #[cfg(feature = "binary")]
    if let Some(dir) = &args.standalone {
        return standalone::run(&args.plan, dir, options, systems);
    } else if args.portable {
        return portable::run(args, options, systems);
    } else if !options.as_arguments().is_empty() {
        return Err(Error::Usage(format!(
            "`{}` has no effect here: add `--portable` to export its programs, or `--standalone`",
            options.as_arguments()[0].0
        )));
    }
    let archive = bundle::export(&SavedRun::new(&args.plan), args.out.as_deref())?;
    let mut replay = CommandLine::replay(&archive.path);
    if needs_system_file(&args.plan.join("plan.yaml")) {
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
