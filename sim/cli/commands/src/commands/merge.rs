//! `squall merge`: combines the results of a sweep whose seeds were split among several jobs
//! (shards).

use super::sweep::warn_about_listings;
use crate::sweep_report::{Output, warn_damaged_summary};
use squall_engine::{
    Error, Exit,
    merge::{MergeOptions, merge_with_known_failures},
    sweep::SweepEvent,
};
use std::path::PathBuf;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The result directories of the sweeps to merge, or directories and .zip files that contain
    /// them
    #[arg(required = true)]
    parts: Vec<PathBuf>,
    /// Directory for the merged result
    #[arg(long, value_name = "DIR", default_value = "reports")]
    reports: PathBuf,
    /// Merge results from different builds of the program, provided that they ran at the same
    /// commit
    #[arg(long)]
    trust_commit: bool,
    #[command(flatten)]
    output: Output,
}

pub(crate) fn run(args: &Args) -> Result<Exit, Error> {
    let options = MergeOptions {
        reports: args.reports.clone(),
        trust_commit: args.trust_commit,
        strict: args.output.strict,
    };
    let on_event = |event: SweepEvent<'_>| match event {
        SweepEvent::DamagedSummary { path, reason } => warn_damaged_summary(path, &reason),
        SweepEvent::ListingsChanged(lines) => warn_about_listings(lines),
        SweepEvent::InputUncertain(warning) => eprintln!("warning: {warning}"),
        _ => {}
    };
    let sources = args.output.known.sources();
    let merge = || merge_with_known_failures(&args.parts, &options, &sources, &on_event);
    args.output
        .with_junit_guard(|| args.output.finish(merge()?))
}
