//! The arguments of `squall sweep`.

use super::{part::part, report::Output};
use crate::seed_range;
use squall_input::units;
use std::{ops::Range, path::PathBuf, time::Duration};

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Scenarios, plans, or directories of them
    #[arg(required_unless_present = "resume")]
    pub(super) paths: Vec<PathBuf>,
    /// Run the seeds A..B, excluding B
    #[arg(long, value_name = "A..B", value_parser = seed_range::parse, conflicts_with_all = ["count", "seeds_from"])]
    pub(super) seeds: Option<Range<u64>>,
    /// Number of seeds for each scenario [default: 20]
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..=100_000_000))]
    pub(super) count: Option<u64>,
    /// Derive the first seed from this text, such as a date or a commit hash [default: start at 0]
    #[arg(long, value_name = "TEXT")]
    pub(super) seeds_from: Option<String>,
    /// Number of parallel runs [default: the number of cores]
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..=256))]
    pub(super) jobs: Option<u64>,
    /// Stop after this many failures [default: 20]
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u64).range(1..))]
    pub(super) max_fail: Option<u64>,
    /// Start no new runs after this time, such as 30m. With --resume, a new budget that starts now
    #[arg(long, value_name = "TIME", value_parser = units::time_limit)]
    pub(super) time_budget: Option<Duration>,
    /// Stop after this many consecutive runs with no new event, fault or failure
    #[arg(long, value_name = "RUNS", value_parser = clap::value_parser!(u64).range(1..))]
    pub(super) until_quiet: Option<u64>,
    /// Run shard I of N, such as 1/4. `auto` reads it from Slurm, Kubernetes, GitLab, or SQUALL_SHARD_INDEX and SQUALL_SHARDS
    #[arg(long, value_name = "I/N", value_parser = part)]
    pub(super) shard: Option<(u64, u64)>,
    /// Rerun this share of the seeds to detect nondeterminism [default: 5%]
    #[arg(long, value_name = "PERCENT", value_parser = percent)]
    pub(super) recheck: Option<u64>,
    /// Wall-clock limit for one run [default: 5m]
    #[arg(long, value_name = "TIME", value_parser = units::time_limit)]
    pub(super) timeout: Option<Duration>,
    /// Memory limit for one run [default: 2GiB]
    #[arg(long, value_name = "SIZE", value_parser = memory)]
    pub(super) memory_limit: Option<u64>,
    /// Directory for records and failed runs
    #[arg(long, value_name = "DIR", default_value = "reports")]
    pub(super) reports: PathBuf,
    /// Continue a sweep with its options and the rest of its budget [default: the latest sweep]
    #[arg(long, value_name = "DIR", num_args = 0..=1, default_missing_value = "")]
    pub(super) resume: Option<String>,
    /// Do not run scenarios/regressions
    #[arg(long)]
    pub(super) no_regressions: bool,
    /// Enable a planted bug; can be repeated
    #[arg(long, value_name = "NAME")]
    pub(super) bug: Vec<String>,
    /// Apply each scenario's `bites` section, and require the scenario to fail
    #[arg(long, visible_alias = "expect-detection", conflicts_with = "resume")]
    pub(super) bites: bool,
    #[command(flatten)]
    pub(super) output: Output,
    /// Shrink the cheapest failure of each kind
    #[arg(long)]
    pub(super) shrink: bool,
    /// Validate and list the selected scenarios without running them
    #[arg(long, conflicts_with_all = ["resume", "junit", "json", "format", "wide", "github"])]
    pub(super) dry_run: bool,
}

fn percent(text: &str) -> Result<u64, String> {
    let number = text
        .strip_suffix('%')
        .and_then(|n| n.trim().parse().ok())
        .filter(|n| *n <= 100);
    number.ok_or_else(|| format!("`{text}` is not a whole percentage from 0% to 100%, such as 5%"))
}

fn memory(text: &str) -> Result<u64, String> {
    Some(units::size(text)?)
        .filter(|bytes| *bytes >= 16 << 20)
        .ok_or_else(|| "the limit must be at least 16MiB".to_string())
}
