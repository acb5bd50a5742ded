//! The strategy of `swarm.addresses`: some of the restarts that the other strategies have drawn give
//! their nodes other addresses.

use super::Strategy;
use crate::{model::Scenario, strategy::Draft};

pub(super) struct NewAddresses;

impl Strategy for NewAddresses {
    fn applies(&self, scenario: &Scenario) -> bool {
        !scenario.swarm_shape.addresses.0.is_empty()
    }

    fn draw_faults(&self, draft: &mut Draft<'_>) {
        let mut rng = draft.stream("addresses");
        // A service that cannot follow a new address would otherwise hide its other bugs.
        if rng.ratio(1, 2) {
            return;
        }
        let choices = &draft.scenario.swarm_shape.addresses.0;
        for occurrence in draft.faults.iter_mut().filter(|it| it.origin.is_none()) {
            let (is_chosen, address) = (rng.ratio(2, 3), *rng.pick(choices));
            if is_chosen {
                let mut fault = occurrence.fault.written();
                fault.set_address(address);
                if let Some(moving) = fault.planned().filter(|_| fault.facts().changes_address) {
                    occurrence.fault = moving;
                }
            }
        }
    }
}
