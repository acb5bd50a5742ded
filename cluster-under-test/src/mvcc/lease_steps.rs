//! The steps of a lease whose keys are in other groups ([`super::spread`]).

use super::{RequestError, change::Change, store::Lease};
use crate::pb::{
    etcdserverpb::LeaseRevokeResponse,
    internal::{LeaseStep, lease_step::Step},
};
use std::collections::BTreeSet;

impl Change<'_> {
    /// One step of a lease that reaches over groups.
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
        let here = self.store.leases.get(&id).map(|lease| lease.grant);
        match step.step() {
            Step::Note if here == Some(grant) => self.store.spread.note(grant, group),
            Step::Attach if self.attach(id, grant, ttl)? => {}
            Step::Note | Step::Attach => return Err(RequestError::LeaseNotFound),
            Step::End => self.end(id, grant)?,
            Step::Ended => self.store.spread.ended(grant),
        }
        for n in [id as u64, grant, group, step.step as u64] {
            self.store.fold(&n.to_le_bytes());
        }
        Ok(LeaseRevokeResponse::default())
    }

    /// A lease may have keys here from now on; `false`: it is over.
    pub(super) fn attach(&mut self, id: i64, grant: u64, ttl: i64) -> Result<bool, RequestError> {
        let here = self.store.leases.get(&id).map(|lease| lease.grant);
        if here < Some(grant) && !self.store.spread.is_over(grant) {
            // An older grant of the id is over, or there would be no newer one.
            here.map_or(Ok(()), |old| self.end(id, old))?;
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
        Ok(here == Some(grant))
    }

    /// A grant is over here, whether it had keys or not.
    fn end(&mut self, id: i64, grant: u64) -> Result<(), RequestError> {
        self.store.spread.end(grant);
        match self.store.leases.get(&id) {
            Some(lease) if lease.grant == grant => self.revoke(id).map(drop),
            _ => Ok(()),
        }
    }
}
