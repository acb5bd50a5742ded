//! Serializes the overrides of a run, for a worker process.

use serde::{Deserialize, Serialize};
use squall_history::{Party, SimTime};
use squall_run::{Exemption, Overrides};

#[derive(Serialize, Deserialize)]
#[serde(remote = "Overrides")]
pub(crate) struct OverridesDef {
    drawn_anew: Option<(SimTime, u64)>,
    #[serde(with = "spared")]
    spared: Option<Exemption>,
    clients_leave: Option<SimTime>,
}

/// Serializes an exemption as one host, or as the two ends of a link.
mod spared {
    use super::{Deserialize, Exemption, Party, Serialize};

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
