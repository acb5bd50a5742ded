//! Information about a sweep that is not stored in its run records, such as its command-line
//! options.

use squall_history::claims::RequestAccount;
use std::{collections::BTreeMap, time::Duration};

/// Information about a sweep that is not in its run records: the options needed to reproduce a run,
/// and other conditions that decide whether the sweep passes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct SweepContext {
    /// The planted bugs enabled by `--bug`.
    pub bugs: Vec<String>,
    /// The wall-clock limit of one run, if it is known.
    pub timeout: Option<Duration>,
    /// The memory limit of one run in bytes, if it is known.
    pub memory_limit: Option<u64>,
    /// The sweep's first seed. Canary scenarios, which must find a planted bug, also start at this
    /// seed.
    pub first_seed: u64,
    /// The path of each plan file, keyed by (scenario name, seed). The seed is part of the key
    /// because several plans can have the same scenario name.
    pub plan_files: BTreeMap<(String, String), String>,
    /// The scenarios that have a swarm, each with the fault kinds that only the swarm injects.
    pub swarms: BTreeMap<String, Vec<String>>,
    /// The scenarios that allow feedback, but whose seeds were given.
    pub without_feedback: Vec<String>,
    /// The crash points of each scenario that has them: a description, and the id of the fault for
    /// each disk state.
    pub crash_points: BTreeMap<String, Vec<(String, Vec<String>)>>,
    /// The recorded requests of each scenario that has pairs and cuts.
    pub(crate) requests: BTreeMap<String, RequestAccount>,
    /// Whether what only the runs discover, such as assertions, is an obligation too (`--strict`).
    pub strict: bool,
    /// What the selection of the sweep's files has left out.
    pub omissions: Vec<squall_history::Omission>,
    /// Whether this is one shard of a larger sweep.
    pub is_shard: bool,
    /// The reason why some runs are missing: an interrupt, an internal error, or missing results
    /// from one shard of the sweep. Runs that were skipped because a budget ran out do not set this
    /// field.
    pub incomplete: Option<String>,
    /// The inputs of the runs besides their plans, such as the hashes of unmodified binaries.
    pub environment: BTreeMap<String, String>,
    /// The options with which the sweep's system file was selected, such as `--system` and its
    /// path. They are only for printing commands.
    pub system_options: Vec<(String, String)>,
}

impl SweepContext {
    /// Sets the recorded requests of each scenario that has pairs and cuts.
    pub fn set_requests(&mut self, requests: BTreeMap<String, RequestAccount>) {
        self.requests = requests;
    }
}
