//! Tests that all linearizability algorithms agree on random histories.

use squall_etcd_model::checks::linearizable;
use squall_history::stream;

/// The result of a test in which all algorithms agreed: the number of histories with each verdict.
#[derive(Clone, Copy, Debug, Default)]
pub struct Agreement {
    /// The number of linearizable histories.
    pub valid: u64,
    /// The number of histories that are not linearizable.
    pub invalid: u64,
}

/// A history on which two linearizability algorithms disagree, or for which an algorithm gives
/// incorrect evidence for its verdict.
#[derive(Clone, Debug)]
pub struct Disagreement {
    /// The seed that generates the history.
    pub seed: u64,
    /// The history and each algorithm's verdict.
    pub details: String,
}

/// Compares the linearizability algorithms on two random histories for each of `count` consecutive
/// seeds. One history tests the general-purpose checker, and the other tests the etcd checker.
/// Stops at the first disagreement.
pub fn run(first_seed: u64, count: u64) -> Result<Agreement, Disagreement> {
    let mut agreement = Agreement::default();
    for seed in (0..count).map(|index| first_seed.wrapping_add(index)) {
        let mut rng = stream(seed, "differential");
        let disagreement = |details| Disagreement { seed, details };
        let general = squall_linear::fuzz::round(&mut |n| rng.below(n)).map_err(disagreement)?;
        let etcd = linearizable::differential(&mut rng).map_err(disagreement)?;
        for is_valid in [general.legal, etcd.legal] {
            agreement.valid += u64::from(is_valid);
            agreement.invalid += u64::from(!is_valid);
        }
    }
    Ok(agreement)
}
