//! The changes to a run that its plan cannot express.

use serde::{Deserialize, Serialize};
use squall_history::SimTime;
use squall_run::{Branch, Exemption, Overrides, Past, RunOptions, Trial};
use squall_scenario::Plan;

/// The way in which an experiment differs from its plan's own run. The two are identical until the
/// first part of it takes effect.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Change {
    /// The time from which the timing varies, and the seed of that timing.
    pub(crate) reseed: Option<(SimTime, u64)>,
    /// The host or link that has no faults.
    #[serde(with = "spared")]
    pub(crate) spared: Option<Exemption>,
    /// The time at which all clients are killed for good.
    pub(crate) clients_leave: Option<SimTime>,
    /// The changes to the commands, and to the faults around one of their executions.
    pub(crate) trial: Trial,
}

impl Change {
    pub(super) fn of(branch: &Branch) -> Change {
        let Overrides {
            reseed,
            spared,
            clients_leave,
        } = branch.overrides;
        Change {
            reseed,
            spared,
            clients_leave,
            trial: branch.trial.clone(),
        }
    }

    /// Returns the work of a run that is not charged. The many trials of one execution count as if they
    /// had their checkpoint, whether or not they do.
    pub(super) fn free_work(&self, past: &Past) -> u64 {
        past.work_before(self.trial.start())
    }

    pub(crate) fn is_empty(&self) -> bool {
        *self == Change::default()
    }

    pub(crate) fn with_trial(&self, trial: Trial) -> Change {
        Change { trial, ..*self }
    }

    /// Returns the run of `plan` with this change, for a clone.
    pub(super) fn branch(&self, plan: &Plan) -> Branch {
        let mut branch = Branch::new(plan.clone());
        branch.overrides = self.overrides();
        branch.trial = self.trial.clone();
        branch
    }

    /// Returns the options that apply this change to a run from the start.
    pub(crate) fn options(&self) -> RunOptions {
        let mut options = RunOptions::default();
        options.overrides = self.overrides();
        options.set_trial(self.trial.clone());
        options
    }

    fn overrides(&self) -> Overrides {
        Overrides {
            reseed: self.reseed,
            spared: self.spared,
            clients_leave: self.clients_leave,
        }
    }
}

/// Serializes an exemption as one host, or as the two ends of a link.
mod spared {
    use serde::{Deserialize, Serialize};
    use squall_history::Party;
    use squall_run::Exemption;

    pub(super) fn serialize<S: serde::Serializer>(
        spared: &Option<Exemption>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        let hosts = spared.map(|spared| match spared {
            Exemption::Link(a, b) => (a, Some(b)),
            Exemption::Party(host) => (host, None),
        });
        hosts.serialize(serializer)
    }

    pub(super) fn deserialize<'de, D: serde::Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Option<Exemption>, D::Error> {
        let hosts: Option<(Party, Option<Party>)> = Deserialize::deserialize(deserializer)?;
        Ok(hosts.map(|(a, b)| b.map_or(Exemption::Party(a), |b| Exemption::Link(a, b))))
    }
}
