//! Checks the order of grants, writes and releases in the wait queue of one lock or election.

use crate::{
    checks::Witness,
    ops::{OpId, SimTime},
};
use squall_collections::{DynSort, Lookup};
use squall_judge::Sink;
use std::collections::BTreeMap;

/// An operation or a stream message that used or reported a fencing token.
pub(super) struct TokenUse {
    pub(super) op: OpId,
    pub(super) token: u64,
    pub(super) invoked_at: usize,
    pub(super) returned_at: usize,
    pub(super) at: SimTime,
}

/// The successful operations on one lock or election.
#[derive(Default)]
pub(super) struct LockQueue {
    /// The successful acquisitions, each with its response's revision and the key of the queue
    /// entry.
    pub(super) held: Vec<(TokenUse, Option<u64>, String)>,
    /// For each token, the first fenced write that was rejected. This shows that the token's queue
    /// entry no longer existed.
    pub(super) rejected: Lookup<u64, TokenUse>,
    /// The writes under the lock and the leader's value updates (proclamations) that took effect,
    /// by revision.
    pub(super) work: BTreeMap<u64, TokenUse>,
    /// The first release of each token.
    pub(super) released: Lookup<u64, TokenUse>,
    /// The election leaders that leader queries returned or that observers received.
    pub(super) leaders: Vec<TokenUse>,
}

/// Returns a witness (the evidence for a violation) whose `details` are empty. Never returns
/// `None`.
pub(super) fn violation(
    kind: &'static str,
    at: SimTime,
    ops: &[OpId],
    summary: String,
) -> Option<Witness> {
    Some(Witness::new(kind, at, ops.to_vec(), summary))
}

impl LockQueue {
    /// Returns a witness if this queue violates mutual exclusion.
    pub(super) fn check(&mut self, name: &str, sink: &Sink) -> Option<Witness> {
        for (usage, revision, key) in self.held.extract_if(.., |(usage, ..)| usage.token == 0) {
            let when =
                revision.map_or(String::new(), |revision| format!(" at revision {revision}"));
            let text = format!(
                "{} acquired {name}{when}, but its queue entry {key} did not exist",
                usage.op
            );
            let witness = violation("missing-queue-entry", usage.at, &[usage.op], text)?;
            if !sink.push_witness(&witness) {
                return Some(witness);
            }
            // Writes under this grant belong to the same violation.
            self.work.retain(|_, usage| usage.token != 0);
        }
        self.check_single_holder(name)
            .or_else(|| self.check_work_order(name))
            .or_else(|| self.check_real_time_order(name))
    }

    fn check_work_order(&self, name: &str) -> Option<Witness> {
        // The highest token of any write or grant so far, in revision order.
        let mut highest: Option<(u64, OpId, &str)> = None;
        let grants = self
            .held
            .iter()
            .filter_map(|(usage, revision, _)| Some((((*revision)?, 1), usage, "acquired")));
        // At the same revision, sort the write first, because the grant may have come after it.
        let worked = self
            .work
            .iter()
            .map(|(revision, usage)| ((*revision, 0), usage, "wrote under"));
        let mut steps: Vec<((u64, u8), &TokenUse, &str)> = grants.chain(worked).collect();
        steps.dyn_sort_by_key(|(position, usage, _)| (*position, usage.token));
        for ((revision, is_grant), usage, action) in steps {
            if let Some((token, by, earlier)) = highest.filter(|(token, ..)| usage.token < *token) {
                let text = format!(
                    "{} {action} {name} with stale token {} at revision {revision}, after {by} \
                     {earlier} {name} with token {token}",
                    usage.op, usage.token
                );
                return violation(
                    if is_grant == 1 {
                        "stale-token-granted"
                    } else {
                        "stale-token-write"
                    },
                    usage.at,
                    &[by, usage.op],
                    text,
                );
            }
            if highest.is_none_or(|(token, ..)| usage.token >= token) {
                highest = Some((usage.token, usage.op, action));
            }
        }
        None
    }

    fn check_single_holder(&self, name: &str) -> Option<Witness> {
        let mut keys: Lookup<u64, (&str, OpId)> = Lookup::default();
        for (usage, _, key) in &self.held {
            let (other, by) = *keys.entry(usage.token).or_insert((key, usage.op));
            if other != key {
                let text = format!(
                    "{by} and {} both acquired {name} with token {}, using the different keys \
                     {other} and {key}",
                    usage.op, usage.token
                );
                return violation("two-holders", usage.at, &[by, usage.op], text);
            }
        }
        None
    }

    fn check_real_time_order(&self, name: &str) -> Option<Witness> {
        let work = self.work.values().map(|usage| (usage, "wrote under"));
        let leaders = self
            .leaders
            .iter()
            .map(|usage| (usage, "observed the leader of"));
        let held = self.held.iter().map(|(usage, ..)| (usage, "acquired"));
        for (usage, action) in work.chain(leaders).chain(held) {
            if let Some(released) = self
                .released
                .get(&usage.token)
                .filter(|released| released.returned_at < usage.invoked_at)
            {
                let text = format!(
                    "{} {action} {name} with token {}, although {} had already released that token",
                    usage.op, usage.token, released.op
                );
                return violation("token-reused", usage.at, &[released.op, usage.op], text);
            }
        }
        let work = self.work.values().map(|usage| (usage, "wrote under"));
        let held = self.held.iter().map(|(usage, ..)| (usage, "acquired"));
        let leaders = self
            .leaders
            .iter()
            .map(|usage| (usage, "observed the leader of"));
        for (usage, action) in work.chain(held).chain(leaders) {
            if let Some(rejected) = self
                .rejected
                .get(&usage.token)
                .filter(|rejected| rejected.returned_at < usage.invoked_at)
            {
                let text = format!(
                    "{} {action} {name} with token {}, although {} had already been rejected \
                     because that token was no longer valid",
                    usage.op, usage.token, rejected.op
                );
                return violation("token-reused", usage.at, &[rejected.op, usage.op], text);
            }
        }
        // Once a holder has been observed, no later operation may write or acquire with a lower
        // token.
        let mut grants: Vec<&TokenUse> = self
            .held
            .iter()
            .map(|(usage, ..)| usage)
            .chain(&self.leaders)
            .collect();
        grants.dyn_sort_by_key(|usage| usage.returned_at);
        let works = self
            .work
            .values()
            .map(|usage| (usage, "wrote under"))
            .chain(self.held.iter().map(|(usage, ..)| (usage, "acquired")));
        let mut works: Vec<(&TokenUse, &str)> = works.collect();
        works.dyn_sort_by_key(|(usage, _)| usage.invoked_at);
        let (mut next, mut latest): (usize, Option<&TokenUse>) = (0, None);
        for (work, action) in works {
            while let Some(end) = grants
                .get(next)
                .filter(|end| end.returned_at < work.invoked_at)
            {
                latest = latest.filter(|l| l.token > end.token).or(Some(end));
                next += 1;
            }
            if let Some(latest) = latest.filter(|latest| latest.token > work.token) {
                let text = format!(
                    "{} {action} {name} with stale token {}, although it was invoked after {} \
                     had observed token {}",
                    work.op, work.token, latest.op, latest.token
                );
                return violation("stale-token-write", work.at, &[latest.op, work.op], text);
            }
        }
        // A query must not return an older leader than any grant or query that completed before it.
        let mut ends: Vec<&TokenUse> = self
            .leaders
            .iter()
            .chain(self.held.iter().map(|(usage, ..)| usage))
            .collect();
        ends.dyn_sort_by_key(|usage| usage.returned_at);
        let mut queries: Vec<&TokenUse> = self.leaders.iter().collect();
        queries.dyn_sort_by_key(|usage| usage.invoked_at);
        let (mut next, mut latest): (usize, Option<&TokenUse>) = (0, None);
        for request in queries {
            while let Some(end) = ends
                .get(next)
                .filter(|end| end.returned_at < request.invoked_at)
            {
                latest = latest.filter(|l| l.token > end.token).or(Some(end));
                next += 1;
            }
            if let Some(latest) = latest.filter(|latest| latest.token > request.token) {
                let text = format!(
                    "{} returned an outdated leader of {name} with token {}, although {} had \
                     already observed token {}",
                    request.op, request.token, latest.op, latest.token
                );
                return violation("old-leader", request.at, &[latest.op, request.op], text);
            }
        }
        None
    }
}
