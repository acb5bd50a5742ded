//! The balances that a bank's transfers can have left, some of which may have an unknown outcome.

use crate::request::Request;
use std::collections::BTreeMap;

/// The balance of an account that the service has not stored yet.
pub(crate) const INITIAL: i64 = 100;

/// Returns the source and the destination of a transfer, each with the change of its balance.
pub(crate) fn changes(request: &Request) -> Option<[(String, i64); 2]> {
    let [from, to, amount] = ["from", "to", "amount"].map(|name| request.number(name));
    Some([(from?.to_string(), -amount?), (to?.to_string(), amount?)])
}

/// The possible balances of one account.
#[derive(Clone, Copy)]
pub(crate) struct BalanceRange {
    pub(crate) least: i64,
    pub(crate) most: i64,
}

/// A balance that the transfers cannot explain.
pub(crate) struct Unexplained<'r> {
    pub(crate) account: &'r str,
    pub(crate) found: i64,
    pub(crate) range: BalanceRange,
}

/// The range of each account that a transfer has named. Other requests change nothing.
#[derive(Default)]
pub(crate) struct BalanceRanges(BTreeMap<String, BalanceRange>);

impl BalanceRanges {
    /// Adds a transfer whose outcome is not known yet.
    pub(crate) fn add(&mut self, transfer: &Request) {
        for (account, change) in changes(transfer).into_iter().flatten() {
            let range = self.0.entry(account).or_insert(BalanceRange {
                least: INITIAL,
                most: INITIAL,
            });
            range.least += change.min(0);
            range.most += change.max(0);
        }
    }

    /// Narrows the ranges to the outcome of a transfer that was [added](Self::add).
    pub(crate) fn resolve(&mut self, transfer: &Request, was_applied: bool) {
        for (account, change) in changes(transfer).into_iter().flatten() {
            let actual = if was_applied { change } else { 0 };
            self.0.entry(account).and_modify(|range| {
                range.least += actual - change.min(0);
                range.most += actual - change.max(0);
            });
        }
    }

    /// Returns the first of a read's `balances` that is out of its range.
    pub(crate) fn unexplained(&self, balances: &BTreeMap<String, i64>) -> Option<Unexplained<'_>> {
        self.0.iter().find_map(|(account, &range)| {
            let found = balances.get(account).copied().unwrap_or(INITIAL);
            let is_possible = (range.least..=range.most).contains(&found);
            (!is_possible).then_some(Unexplained {
                account,
                found,
                range,
            })
        })
    }
}
