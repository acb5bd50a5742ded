//! Deprecated names from earlier releases.

use crate::{
    Probability, budget::Budget, budget::Configuration, budget::Configurations, budget::Voters,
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
    #[deprecated(note = "renamed to `max_dead_voters`")]
    #[doc(hidden)]
    pub fn may_stay_dead(&self) -> usize {
        self.max_dead_voters()
    }
}

impl Configurations {
    #[deprecated(note = "renamed to `possible`")]
    #[doc(hidden)]
    pub fn now(&self, initial_voters: &Voters) -> BTreeSet<Configuration> {
        self.possible(initial_voters)
    }
}
