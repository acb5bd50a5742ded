//! The options and circumstances of a sweep that its records do not contain.

use std::{collections::BTreeMap, time::Duration};

/// The information that reports need besides a sweep's runs: how to reproduce them, and what else
/// decides the result.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct SweepContext {
    /// The planted bugs enabled by `--bug`.
    pub bugs: Vec<String>,
    /// The wall-clock limit of one run, if it is known.
    pub timeout: Option<Duration>,
    /// The memory limit of one run in bytes, if it is known.
    pub memory_limit: Option<u64>,
    /// The first seed, which is also the first seed of each canary.
    pub first_seed: u64,
    /// The file of each plan, by scenario name and seed. Several plans can share a name.
    pub plan_files: BTreeMap<(String, String), String>,
    /// Whether coverage gaps fail the sweep (`--strict`).
    pub strict: bool,
    /// The reason why runs are missing, unless a budget accounts for them: an interrupt, an
    /// internal error or a lost shard.
    pub incomplete: Option<String>,
}
