//! The constants that decide whether a sweep has an open obligation, whether a known failure has become
//! more frequent, and whether a finding is resolved.
//!
//! Display limits are defined where they are used.

// Obligations

/// The number of runs from which a shard does not leave it to the merge that all of them are empty.
pub(crate) const RUNS_OF_EMPTY_SHARD: usize = 20;

/// The number of attempts from which a kind of operation that never succeeded is an open obligation.
/// A script may expect a few to fail.
pub(crate) const UNSUCCESSFUL_OPS_MIN: u64 = 20;

/// The number of empty runs, for each run that tested a fault, from which `--strict` rejects them.
/// A sweep tolerates empty runs unless they are typical of their scenario.
pub(crate) const EMPTY_RUNS_PER_TESTED: usize = 9;

// Jumps in the rate of a known failure

/// The significance level: the highest probability that one comparison takes chance for a jump.
pub(crate) const JUMP_SIGNIFICANCE: f64 = 1e-4;

/// The least factor by which a rate must rise. Unrelated changes shift rates by less.
pub(crate) const JUMP_RATIO_MIN: u128 = 2;

/// The least number of failures in a jump, so that rerunning a seed of a rare failure is not one.
pub(crate) const JUMP_FAILED_MIN: u64 = 3;

/// A sweep with feedback chooses one seed in this many without it. So feedback cannot starve a kind
/// of run, or lower the rate of a failure by a larger factor.
pub const UNGUIDED_EVERY: u64 = 5;

// Nightly runs

/// The significance level: a finding counts as resolved once the probability that it is absent by
/// mere chance falls below this value.
pub(crate) const RESOLVED_SIGNIFICANCE: f64 = 0.05;

/// The number of runs that must all have omitted a check before chance no longer explains it. A check
/// that three runs in ten can make is then missed about once in 1,250 sweeps.
pub(crate) const RUNS_OF_TYPICAL_OMISSION: u64 = 20;
