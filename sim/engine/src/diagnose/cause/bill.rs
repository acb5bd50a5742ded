//! The costs that one job has not yet passed to its sweep's ledger.

use crate::lab::{
    account::{Account, Purpose},
    work::Cost,
};
use std::collections::BTreeMap;

/// Other jobs do not see these costs, so their decisions do not depend on how far this one has got.
#[derive(Clone, Default)]
pub(crate) struct Bill {
    pub(crate) account: Account,
    /// The part for the causes of each manifestation.
    pub(super) manifestations: BTreeMap<String, Cost>,
    /// The part of that for failures which may only repeat a bug.
    pub(super) repeats: Cost,
}

impl Bill {
    pub(super) fn charge_cause(&mut self, manifestation: &str, cost: Cost) {
        self.account.charge(Purpose::Causes, cost);
        *self.manifestations.entry(manifestation.into()).or_default() += cost;
    }

    pub(super) fn of(&self, manifestation: &str) -> Cost {
        let cost = self.manifestations.get(manifestation);
        cost.copied().unwrap_or_default()
    }

    pub(crate) fn add(&mut self, other: Bill) {
        self.account += other.account;
        self.repeats += other.repeats;
        for (manifestation, cost) in other.manifestations {
            *self.manifestations.entry(manifestation).or_default() += cost;
        }
    }
}
