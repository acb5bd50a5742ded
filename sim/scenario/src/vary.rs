//! Draws random values for the settings listed in a scenario's `swarm.vary`.

use crate::{
    model::{Heal, Scenario, Vary},
    values::{Number, SampledSpan, Span},
    workloads,
};
use squall_history::SeededStream;
use std::time::Duration;

impl Vary {
    pub(crate) fn draw(self, plan: &mut Scenario, nodes: &mut u32, rng: &mut SeededStream) {
        let cluster = &mut plan.cluster;
        match self {
            Vary::Size => *nodes = rng.in_range(u64::from((*nodes).min(7))..=7) as u32,
            Vary::Timeouts => {
                let gives = plan.service.gives;
                let (heartbeat, low) =
                    *rng.pick(&[(50, 150), (100, 300), (100, 300), (250, 1_000)]);
                let snapshot_every = *rng.pick(&[40, 200, 500, 5_000]);
                let sync = *rng.pick(&[
                    Span::fixed(Duration::from_micros(200)),
                    Span::millis(1, 3),
                    Span::millis(3, 25),
                ]);
                if gives.tuning {
                    cluster.heartbeat = Duration::from_millis(heartbeat);
                    cluster.election_timeout = SampledSpan(Span::millis(low, 2 * low));
                    cluster.snapshot_every = Number(snapshot_every);
                    if let Some(binary) = &plan.binary {
                        binary.raise_election_timeout(cluster);
                    }
                }
                if gives.durable {
                    cluster.disk.sync = SampledSpan(sync);
                }
            }
            Vary::Latency => {
                let near = Span {
                    min: Duration::from_micros(100),
                    max: Duration::from_millis(1),
                };
                // A round trip must fit into an election timeout several times.
                let far = cluster.election_timeout.0.min / 10;
                cluster.network.latency = SampledSpan(*rng.pick(&[
                    near,
                    Span::millis(1, 10),
                    Span {
                        min: far / 3,
                        max: far,
                    },
                ]));
            }
            Vary::Shards => {
                if cluster.shards.0 > 1 {
                    cluster.shards = Number(rng.in_range(2..=4));
                }
            }
            Vary::Keys | Vary::Clients => {
                let key = if self == Vary::Keys {
                    "keys"
                } else {
                    "clients"
                };
                let most = if self == Vary::Keys { 40 } else { 12 };
                plan.workloads = plan
                    .workloads
                    .iter()
                    .map(|workload| {
                        workloads::with_number(&**workload, key, |n| {
                            (*rng.pick(&[1, n.div_ceil(2), n, 2 * n])).clamp(1, most)
                        })
                    })
                    .collect();
            }
            Vary::Heal => plan.liveness.heal = *rng.pick(&[Heal::All, Heal::Quorum]),
        }
    }
}
