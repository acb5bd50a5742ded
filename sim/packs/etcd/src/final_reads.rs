//! The reads that run at the end of an etcd test, after the faults stop. They read every key that
//! was used, and then poll each lease until it has expired or should have expired.

use crate::final_rounds::FinalRounds;
use squall_etcd_model::ops::kv::{KeyRange, KvRequest, RangeRequest};
use squall_etcd_model::ops::{LeaseId, LeaseOp, LeaseOutput, Op, Output, WaitQueueOp, work_key};
use squall_history::OpResponse;
use squall_run::FinalReads;
use std::{collections::BTreeSet, time::Duration};

/// The longest time by which a lease that is not renewed may outlive its TTL.
const LEASE_GRACE: Duration = Duration::from_secs(9);

#[derive(Default)]
pub(crate) struct EtcdFinalReads {
    keys: BTreeSet<String>,
    /// The directories that [`Op::Kv`] requests wrote to, each as its prefix.
    directories: BTreeSet<String>,
    /// The leases that were granted and are not known to have ended.
    leases: BTreeSet<LeaseId>,
    /// The longest TTL of any granted lease, in seconds.
    ttl_max: u64,
    rounds: FinalRounds,
}

impl EtcdFinalReads {
    fn track_lease(&mut self, request: &LeaseOp, output: &LeaseOutput) {
        match output {
            LeaseOutput::Granted { lease, ttl } => {
                self.leases.insert(*lease);
                // A wrong response must not keep the run waiting for days.
                self.ttl_max = self.ttl_max.max(request.possible_ttl(*ttl));
            }
            LeaseOutput::Renewed { ttl: 0 }
            | LeaseOutput::Left { ttl: -1, .. }
            | LeaseOutput::Revoked => {
                _ = request.lease().map(|lease| self.leases.remove(&lease));
            }
            LeaseOutput::Renewed { .. } | LeaseOutput::Left { .. } | LeaseOutput::Attached => {}
        }
    }
}

impl FinalReads for EtcdFinalReads {
    fn asked(&mut self, op: &squall_history::Op) {
        let Some(op) = op.get().map(Op::sent) else {
            return;
        };
        self.rounds.on_request(op);
        if let Op::Kv(request) = op {
            let keys = request.puts().filter(|put| !put.key.is_empty());
            self.directories
                .extend(keys.map(|put| KeyRange::directory_of(&put.key).key));
        }
        // Also read keys that are attached to a lease, to verify that they are deleted with it.
        let attached = if let Op::Lease(LeaseOp::Attach { key, .. }) = op {
            Some(key.as_str())
        } else {
            None
        };
        for key in op.keys().into_iter().chain(attached) {
            if !self.keys.contains(key) {
                self.keys.insert(key.to_string());
            }
        }
        // Writes by a lock holder or an elected leader must still be there at the end.
        if let Op::Line(WaitQueueOp::Work { name, .. }) = op {
            self.keys.insert(work_key(name));
        }
    }

    fn answered(&mut self, op: &squall_history::Op, answer: &OpResponse) {
        let (Some(op), Some(output)) = (op.get().map(Op::sent), answer.output.get()) else {
            return;
        };
        self.rounds.on_response(op, output);
        if let (Op::Lease(request), Output::Lease(output)) = (op, output) {
            self.track_lease(request, output);
        }
    }

    fn reads(&self) -> Vec<squall_history::Op> {
        let keys = self.keys.iter().map(|key| Op::Get { key: key.clone() });
        let directories = self.directories.iter().map(|prefix| {
            Op::from(KvRequest::Range(RangeRequest::of(KeyRange::directory_of(
                prefix,
            ))))
        });
        keys.chain(directories)
            .chain(self.rounds.reads())
            .map(Into::into)
            .collect()
    }

    fn looks(&self) -> Vec<squall_history::Op> {
        self.leases
            .iter()
            .map(|lease| Op::Lease(LeaseOp::TimeLeft { lease: *lease }))
            .chain(self.rounds.polls())
            .map(Into::into)
            .collect()
    }

    fn write_probe(&self, attempt: u64) -> Option<squall_history::Op> {
        Some(
            Op::Put {
                key: "liveness".to_string(),
                value: format!("probe-{attempt}"),
            }
            .into(),
        )
    }

    fn lives(&self) -> Duration {
        let of_rounds = self.rounds.poll_timeout(LEASE_GRACE);
        if self.leases.is_empty() {
            of_rounds
        } else {
            of_rounds.max(Duration::from_secs(self.ttl_max) + LEASE_GRACE)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_wait_for_a_lease_follows_its_response_only_as_far_as_is_plausible() {
        for (requested, ttl, awaited) in [(1, 2, 2), (600, 600, 600), (2, 100_000, 60)] {
            let (mut reads, lease) = (EtcdFinalReads::default(), LeaseId(1));
            let grant = LeaseOp::Grant {
                ttl: requested,
                keep: false,
            };
            reads.track_lease(&grant, &LeaseOutput::Granted { lease, ttl });
            assert_eq!(reads.lives(), Duration::from_secs(awaited) + LEASE_GRACE);
        }
    }
}
