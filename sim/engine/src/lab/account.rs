//! The CPU time of a sweep, by its purpose.

use std::fmt;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// The first execution of a seed.
    Search,
    Calibration,
    Regressions,
    /// The executions that save a failure, test whether it is known, or check determinism.
    Rechecks,
    Causes,
}

/// The name of each [`Purpose`], in the order of the variants.
const NAMES: [&str; 5] = ["search", "calibration", "regressions", "rechecks", "causes"];

/// CPU-seconds for each purpose. It displays as `80 CPU-s: 75% search, 25% causes`.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Account([f64; NAMES.len()]);

impl Account {
    pub(crate) fn charge(&mut self, purpose: Purpose, cpu_s: f64) {
        self.0[purpose as usize] += cpu_s;
    }

    pub(crate) fn of(&self, purpose: Purpose) -> f64 {
        self.0[purpose as usize]
    }

    pub(crate) fn total_s(&self) -> f64 {
        self.0.iter().sum()
    }
}

impl fmt::Display for Account {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:.0} CPU-s", self.total_s())?;
        let shares = self
            .0
            .iter()
            .map(|it| 100.0 * it / self.total_s())
            .zip(NAMES);
        for (index, (percent, name)) in shares.filter(|it| it.0 >= 1.0).enumerate() {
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
        assert_eq!(account.to_string(), "0 CPU-s");
        account.charge(Purpose::Causes, 20.0);
        account.charge(Purpose::Search, 60.0);
        assert_eq!(account.to_string(), "80 CPU-s: 75% search, 25% causes");
    }
}
