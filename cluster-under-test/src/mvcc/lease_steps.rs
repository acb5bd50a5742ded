//! Applies the steps of the protocol for leases whose keys are in other Raft groups (see
//! [`super::remote_leases`]).

use super::{RequestError, store::Lease, write_batch::WriteBatch};
use crate::pb::{
    etcdserverpb::LeaseRevokeResponse,
    internal::{LeaseStep, lease_step::Step},
};
use std::collections::BTreeSet;

impl WriteBatch<'_> {
    /// Applies an internal command that tracks a lease whose keys are in other Raft groups than the
    /// lease itself.
    pub(super) fn lease_step(
        &mut self,
        step: &LeaseStep,
    ) -> Result<LeaseRevokeResponse, RequestError> {
        let LeaseStep {
            id,
            grant,
            ttl,
            group,
            ..
        } = *step;
        let local_grant = self.store.leases.get(&id).map(|lease| lease.grant);
        match step.step() {
            Step::Note if local_grant == Some(grant) => self.store.remote_leases.note(grant, group),
            Step::Attach if self.attach(id, grant, ttl)? => {}
            Step::Note | Step::Attach => return Err(RequestError::LeaseNotFound),
            Step::End => self.end_grant(id, grant)?,
            Step::Ended => self.store.remote_leases.finish_ending(grant),
        }
        for n in [id as u64, grant, group, step.step as u64] {
            self.store.fold(&n.to_le_bytes());
        }
        Ok(LeaseRevokeResponse::default())
    }

    /// Allows keys in this store to be attached to lease `id`. `grant` distinguishes leases that
    /// reuse the id. Returns false if the lease has already been revoked or has expired.
    pub(super) fn attach(&mut self, id: i64, grant: u64, ttl: i64) -> Result<bool, RequestError> {
        let local_grant = self.store.leases.get(&id).map(|lease| lease.grant);
        if local_grant < Some(grant) && !self.store.remote_leases.has_ended(grant) {
            // A newer grant of the same id implies that the older one has ended.
            local_grant.map_or(Ok(()), |old| self.end_grant(id, old))?;
            self.store.leases.insert(
                id,
                Lease {
                    ttl,
                    grant,
                    keys: BTreeSet::new(),
                },
            );
            return Ok(true);
        }
        Ok(local_grant == Some(grant))
    }

    /// Records that lease `id` with grant number `grant` has been revoked or has expired, and
    /// deletes any keys that it has in this store.
    fn end_grant(&mut self, id: i64, grant: u64) -> Result<(), RequestError> {
        self.store.remote_leases.end(grant);
        match self.store.leases.get(&id) {
            Some(lease) if lease.grant == grant => self.revoke(id).map(drop),
            _ => Ok(()),
        }
    }
}
