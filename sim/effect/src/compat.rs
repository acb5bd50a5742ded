//! Deprecated names from earlier releases.

use crate::{
    Probability,
    budget::{Budget, Configuration, Configurations, Tolerance, Voters},
};
use std::collections::BTreeSet;

#[deprecated(note = "renamed to `ArmedFailpoint`")]
#[doc(hidden)]
pub use crate::ArmedFailpoint as Armed;
#[deprecated(note = "renamed to `Exemption`")]
#[doc(hidden)]
pub use crate::Exemption as Spared;
#[deprecated(note = "renamed to `FailpointAction`")]
#[doc(hidden)]
pub use crate::FailpointAction as Strike;

impl Probability {
    #[deprecated(note = "renamed to `exceeds_90_percent`")]
    #[doc(hidden)]
    pub fn is_nearly_always(self) -> bool {
        self.exceeds_90_percent()
    }
}

impl Budget<'_> {
    #[deprecated(note = "use `allows_damage`")]
    #[doc(hidden)]
    pub fn may_destroy(&self, node: u64) -> bool {
        self.allows_damage(node, Tolerance::Minority)
    }

    #[deprecated(note = "use `allows_removal`")]
    #[doc(hidden)]
    pub fn may_shrink(&self, node: u64) -> bool {
        self.allows_removal(node, Tolerance::Minority)
    }

    #[deprecated(note = "use `spare_voters`")]
    #[doc(hidden)]
    pub fn max_dead_voters(&self) -> usize {
        self.spare_voters(Tolerance::Minority)
    }

    #[deprecated(note = "use `spare_voters`")]
    #[doc(hidden)]
    pub fn may_stay_dead(&self) -> usize {
        self.spare_voters(Tolerance::Minority)
    }
}

impl Configurations {
    #[deprecated(note = "renamed to `possible`")]
    #[doc(hidden)]
    pub fn now(&self, initial_voters: &Voters) -> BTreeSet<Configuration> {
        self.possible(initial_voters)
    }
}
