//! Overrides that vary a run, to find out what its failure depends on.

use squall_effect::Exemption;
use squall_history::SimTime;

/// Changes to apply to a run of a plan. The run is identical until the first override takes effect.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Overrides {
    /// An optional time at which the machine's random streams are reseeded, and the timing seed to
    /// use from then on.
    pub drawn_anew: Option<(SimTime, u64)>,
    /// The host or link to exempt from faults, if any.
    pub spared: Option<Exemption>,
    /// The time at which all clients are killed permanently. Their operations in flight end as
    /// unknown.
    pub clients_leave: Option<SimTime>,
}
