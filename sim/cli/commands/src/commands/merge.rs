//! `squall merge`: combines the shards of a sweep into one result.

use crate::sweep_report::{Output, warn_damaged_summary};
use squall_engine::{
    Error, Exit,
    merge::{MergeOptions, merge},
    sweep::SweepEvent,
};
use std::path::PathBuf;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Sweep directories, or directories and .zip files that contain them
    #[arg(required = true)]
    parts: Vec<PathBuf>,
    /// Directory for the merged result
    #[arg(long, value_name = "DIR", default_value = "reports")]
    reports: PathBuf,
    /// Accept shards from different builds if they ran at the same commit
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
    let on_event = |event: SweepEvent<'_>| {
        if let SweepEvent::DamagedSummary { path, reason } = event {
            warn_damaged_summary(path, &reason);
        }
    };
    args.output
        .with_junit_guard(|| args.output.finish(merge(&args.parts, &options, &on_event)?))
}
