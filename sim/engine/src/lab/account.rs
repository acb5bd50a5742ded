//! The cost of a sweep, by its purpose.

use super::work::Cost;
use std::{fmt, ops::AddAssign};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// The first execution of a seed.
    Search,
    Calibration,
    Regressions,
    /// The executions that check determinism.
    Rechecks,
    /// The executions that save a failure, or test whether it is known.
    Confirmations,
    Causes,
}

/// The name of each [`Purpose`], in the order of the variants.
const NAMES: [&str; 6] = [
    "search",
    "calibration",
    "regressions",
    "rechecks",
    "confirmations",
    "causes",
];

/// The cost of each purpose. It displays as `80 CPU-s: 75% search, 25% causes`.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Account([Cost; NAMES.len()]);

impl Account {
    pub(crate) fn charge(&mut self, purpose: Purpose, cost: Cost) {
        self.0[purpose as usize] += cost;
    }

    pub(crate) fn of(&self, purpose: Purpose) -> Cost {
        self.0[purpose as usize]
    }

    pub(crate) fn total(&self) -> Cost {
        self.0.iter().fold(Cost::default(), |sum, cost| sum + *cost)
    }
}

impl AddAssign for Account {
    fn add_assign(&mut self, other: Account) {
        for (own, cost) in self.0.iter_mut().zip(other.0) {
            *own += cost;
        }
    }
}

impl fmt::Display for Account {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let total_s = self.total().cpu_s;
        write!(f, "{total_s:.0} CPU-s")?;
        let shares = self
            .0
            .iter()
            .map(|cost| 100.0 * cost.cpu_s / total_s)
            .zip(NAMES);
        for (index, (percent, name)) in shares.filter(|(percent, _)| *percent >= 1.0).enumerate() {
            write!(
                f,
                "{} {percent:.0}% {name}",
                if index == 0 { ':' } else { ',' }
            )?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_purposes_that_took_time_are_shown() {
        let mut account = Account::default();
        let cost = |cpu_s| Cost { cpu_s, work: 0 };
        assert_eq!(account.to_string(), "0 CPU-s");
        account.charge(Purpose::Causes, cost(20.0));
        account.charge(Purpose::Search, cost(60.0));
        assert_eq!(account.to_string(), "80 CPU-s: 75% search, 25% causes");
    }
}
