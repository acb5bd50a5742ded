//! Decides whether a run must still see a write succeed after all faults have ended.
//!
//! Reads can work while writes are stuck, so a run whose clients write does not end until one write
//! has succeeded. If the workloads do not generate a write in time, the run performs an extra write
//! that the pack provides.

use crate::service_events::FinalReads;
use squall_history::{ClientId, Op, OpId, SimTime};
use std::collections::BTreeMap;

#[derive(Default)]
pub(crate) struct WriteRecovery {
    /// The clients that have invoked a write and still have operations left. The value is true if
    /// any of the client's writes was a plain write, which neither blocks nor changes the
    /// membership.
    writers: BTreeMap<ClientId, bool>,
    /// The most recently invoked plain (non-blocking, non-membership) write, or `None` if that
    /// write succeeded.
    unacknowledged: Option<OpId>,
    /// The latest time at which a plain (non-blocking, non-membership) write that later succeeded
    /// was invoked.
    acknowledged: Option<SimTime>,
    probes: u64,
    probe_in_flight: bool,
    pack_has_no_probe: bool,
}

impl WriteRecovery {
    pub(crate) fn invoked(&mut self, client: ClientId, id: OpId, op: &Op) {
        if op.may_write() {
            *self.writers.entry(client).or_default() |= op.is_plain_write();
        }
        if op.is_plain_write() {
            self.unacknowledged = Some(id);
        }
    }

    pub(crate) fn succeeded(&mut self, id: OpId, op: &Op, invoked: SimTime) {
        if op.is_plain_write() {
            self.acknowledged = self.acknowledged.max(Some(invoked));
            self.unacknowledged.take_if(|last| *last == id);
        }
    }

    /// Returns whether any write has succeeded.
    pub(crate) fn has_succeeded(&self) -> bool {
        self.acknowledged.is_some()
    }

    /// Records that the client's workload has no more operations.
    pub(crate) fn finished(&mut self, client: ClientId) {
        self.writers.remove(&client);
    }

    /// Returns whether a write must still succeed to show that the service has recovered since
    /// `healed`. No write is needed after a scripted workload whose last write succeeded, because
    /// an extra write could overwrite the state that the script set up.
    pub(crate) fn is_pending(&self, healed: SimTime) -> bool {
        let expected = if self.pack_has_no_probe {
            self.writers.values().any(|plain| *plain)
        } else {
            !self.writers.is_empty() || self.unacknowledged.is_some()
        };
        expected && self.acknowledged.is_none_or(|at| at < healed)
    }

    /// Returns the next extra write that tests whether the service has recovered, or `None` if such
    /// a write is already in flight or the pack does not provide one.
    pub(crate) fn begin_probe(&mut self, pack: &dyn FinalReads) -> Option<Op> {
        if self.probe_in_flight || self.pack_has_no_probe {
            return None;
        }
        self.probes += 1;
        let probe = pack.write_probe(self.probes);
        (self.probe_in_flight, self.pack_has_no_probe) = (probe.is_some(), probe.is_none());
        probe
    }

    pub(crate) fn probe_ended(&mut self) {
        self.probe_in_flight = false;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::service_events::NoOp;
    use squall_history::Untyped;

    const HEAL: SimTime = SimTime(10);

    #[test]
    fn a_write_is_needed_until_one_invoked_after_the_heal_succeeds() {
        let (put, mut writes): (Op, _) = (Untyped("put".into()).into(), WriteRecovery::default());
        assert!(
            !writes.is_pending(HEAL),
            "read-only workloads need no write"
        );
        for (id, invoked, pending) in [(1, 9, true), (2, 10, false)] {
            writes.invoked(ClientId(1), OpId(id), &put);
            writes.succeeded(OpId(id), &put, SimTime(invoked));
            assert_eq!(writes.is_pending(HEAL), pending);
        }
    }

    #[test]
    fn a_finished_script_needs_a_probe_only_if_its_last_write_did_not_succeed() {
        for succeeded in [true, false] {
            let (put, mut writes): (Op, _) =
                (Untyped("put".into()).into(), WriteRecovery::default());
            writes.invoked(ClientId(1), OpId(1), &put);
            if succeeded {
                writes.succeeded(OpId(1), &put, SimTime(1));
            }
            writes.finished(ClientId(1));
            assert_eq!(writes.is_pending(HEAL), !succeeded);
            assert_eq!(writes.begin_probe(&NoOp), None);
            assert!(
                !writes.is_pending(HEAL),
                "without a probe there is nothing to wait for"
            );
        }
    }
}
