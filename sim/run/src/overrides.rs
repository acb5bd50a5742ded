//! Overrides that vary a run, to find out what its failure depends on.

use squall_effect::Exemption;
use squall_history::SimTime;

/// Changes to apply when a plan is run again. The new run is identical to the original until the
/// first change takes effect.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Overrides {
    /// If set to `(time, seed)`, the simulated machine's random number generators are reseeded from
    /// `seed` at `time`, so that the timing of the run differs from then on.
    pub reseed: Option<(SimTime, u64)>,
    /// The host or link to exempt from faults, if any.
    pub spared: Option<Exemption>,
    /// The time at which all clients are killed permanently. Their operations in flight end as
    /// unknown.
    pub clients_leave: Option<SimTime>,
}
