//! Executes one request on the timeline, and compares the result with the response.

use super::{
    context::{Call, Context},
    range::{self, Contents, Problem},
    sightings::Sightings,
    timeline::{State, Timeline},
};
use crate::ops::{
    OpId,
    kv::{
        Header, KeyRange, KvRequest, KvResponse, KvResult, PutRequest, RangeRequest, Rejection,
        StoredKey,
    },
};
use std::collections::BTreeMap;

/// A difference between a response and the specification.
pub(super) struct Mismatch {
    pub(super) kind: &'static str,
    pub(super) problem: String,
    /// The operations that contradict the response.
    pub(super) others: Vec<OpId>,
}

fn not_rejected(
    reason: Rejection,
    because: String,
    others: impl IntoIterator<Item = OpId>,
) -> Mismatch {
    Mismatch {
        kind: "not-rejected",
        problem: format!(
            "succeeded, although {because}; expected `{}`",
            reason.status()
        ),
        others: others.into_iter().collect(),
    }
}

/// A successful request that is being executed.
pub(super) struct Execution<'e> {
    context: &'e Context<'e>,
    timeline: &'e Timeline,
    sightings: &'e Sightings<'e>,
    call: &'e Call<'e>,
    header: Header,
    /// The store's revision before the request.
    before: i64,
    /// Whether a step has changed a key.
    changed: bool,
    /// The states that the steps so far have written or revealed.
    changes: BTreeMap<String, State>,
    /// The position of the current step in each enclosing transaction, from 1.
    path: Vec<usize>,
}

impl<'e> Execution<'e> {
    /// Checks `response`, and returns the new states of keys at its revision.
    pub(super) fn run(
        context: &'e Context<'e>,
        timeline: &'e Timeline,
        sightings: &'e Sightings<'e>,
        call: &'e Call<'e>,
        response: &KvResponse,
    ) -> Result<BTreeMap<String, State>, Mismatch> {
        if let Some(defect) = call.request.defects().first() {
            return Err(not_rejected(*defect, "it is invalid".to_string(), None));
        }
        let mut execution = Execution {
            context,
            timeline,
            sightings,
            call,
            header: response.header,
            before: response.header.revision - i64::from(response.created_revision(call.request)),
            changed: false,
            changes: BTreeMap::new(),
            path: vec![],
        };
        execution.check_ended_leases()?;
        execution.step(call.request, response)?;
        Ok(execution.changes)
    }

    /// Checks that no key has outlived a lease whose end was confirmed before the request.
    fn check_ended_leases(&self) -> Result<(), Mismatch> {
        if self.call.request.is_serializable() {
            return Ok(());
        }
        for key in self.timeline.keys() {
            if let State::Present(kv) = self.timeline.get(key, self.before)
                && self.context.lease_is_gone(kv.lease, self.call.op)
            {
                return Err(Mismatch {
                    kind: "outlived-lease",
                    problem: format!(
                        "ran at revision {}, after lease {:x} had been revoked, but the store still had {kv}",
                        self.before, kv.lease
                    ),
                    others: self.timeline.source(key, self.before).into_iter().collect(),
                });
            }
        }
        Ok(())
    }

    /// Returns the state of `key`, including the effects of earlier steps.
    fn current(&self, key: &str) -> &State {
        self.changes
            .get(key)
            .unwrap_or_else(|| self.timeline.get(key, self.before))
    }

    /// Checks `keys` with `check`, at `revision` or else in their current states.
    fn inspect(
        &self,
        keys: &KeyRange,
        revision: Option<i64>,
        check: impl FnOnce(&Contents<'_>) -> Result<(), Problem>,
    ) -> Result<(), Mismatch> {
        let state = |key| {
            (
                key,
                revision.map_or_else(|| self.current(key), |at| self.timeline.get(key, at)),
            )
        };
        let contents: Vec<(&str, &State)> =
            self.timeline.keys_in(keys).into_iter().map(state).collect();
        check(&contents).map_err(|problem| {
            // If one of the keys is wrong, only its last write is relevant.
            let at = revision.unwrap_or(self.before);
            let named = contents
                .iter()
                .find(|(key, _)| problem.key.as_deref() == Some(*key));
            let relevant = named.map_or(&contents[..], std::slice::from_ref);
            let others = relevant
                .iter()
                .filter_map(|(key, _)| self.timeline.source(key, at))
                .collect();
            Mismatch {
                others,
                ..self.wrong(&problem.text)
            }
        })
    }

    fn wrong(&self, problem: &str) -> Mismatch {
        let path: Vec<String> = self.path.iter().map(usize::to_string).collect();
        let step = if path.is_empty() {
            String::new()
        } else {
            format!(" in step {}", path.join("."))
        };
        Mismatch {
            kind: "wrong-field",
            problem: format!(
                "got a wrong response at revision {}{step}: {problem}",
                self.header.revision
            ),
            others: vec![],
        }
    }

    fn step(&mut self, request: &KvRequest, response: &KvResponse) -> Result<(), Mismatch> {
        match (request, &response.result) {
            (KvRequest::Range(range), KvResult::Range { kvs, more, count }) => {
                self.range(range, (kvs, *more, *count))
            }
            (KvRequest::Put(put), KvResult::Put { prev_kv }) => self.put(put, prev_kv.as_ref()),
            (KvRequest::Delete(delete), KvResult::Delete { deleted, prev_kvs }) => {
                self.inspect(&delete.keys, None, |contents| {
                    range::check_count("deleted", *deleted, contents)?;
                    if delete.prev_kv {
                        if prev_kvs.len() as i64 != *deleted {
                            Err(format!(
                                "`prev_kvs` has {} keys, but `deleted` is {deleted}",
                                prev_kvs.len()
                            )
                            .into())
                        } else {
                            range::check_all_keys("prev_kvs", prev_kvs, contents)
                        }
                    } else if prev_kvs.is_empty() {
                        Ok(())
                    } else {
                        Err("`prev_kvs` is set, but was not requested"
                            .to_string()
                            .into())
                    }
                })?;
                self.changed |= *deleted > 0;
                let keys = self.timeline.keys_in(&delete.keys);
                self.changes
                    .extend(keys.into_iter().map(|key| (key.to_string(), State::Absent)));
                Ok(())
            }
            (
                KvRequest::Txn(txn),
                KvResult::Txn {
                    succeeded,
                    responses,
                },
            ) => {
                if self.timeline.all_hold(&txn.compare, self.before) == Some(!succeeded) {
                    let keys = txn
                        .compare
                        .iter()
                        .flat_map(|c| self.timeline.keys_in(&c.keys));
                    return Err(Mismatch {
                        others: keys
                            .filter_map(|key| self.timeline.source(key, self.before))
                            .collect(),
                        ..self.wrong(&format!(
                            "`succeeded` is {succeeded}, expected {}",
                            !succeeded
                        ))
                    });
                }
                self.branch(txn.branch(*succeeded), responses)
            }
            (KvRequest::Compact { revision, .. }, KvResult::Compact) => {
                self.check_revision(*revision, revision - 1)
            }
            _ => Err(self.wrong(&format!(
                "`{response}` is not a response to a {}",
                request.verb()
            ))),
        }
    }

    fn branch(&mut self, steps: &[KvRequest], responses: &[KvResponse]) -> Result<(), Mismatch> {
        if steps.len() != responses.len() {
            return Err(self.wrong(&format!(
                "it has {} responses for {} steps",
                responses.len(),
                steps.len()
            )));
        }
        for (i, (step, response)) in (1..).zip(steps.iter().zip(responses)) {
            self.path.push(i);
            self.step(step, response)?;
            self.check_step_header(step, response.header)?;
            self.path.pop();
        }
        Ok(())
    }

    /// Checks the header of a step. etcd sets only its revision, and not even that for a nested
    /// transaction.
    fn check_step_header(&self, step: &KvRequest, header: Header) -> Result<(), Mismatch> {
        let revision = self.before + i64::from(self.changed);
        if header.revision != revision
            && !(header.revision == 0 && matches!(step, KvRequest::Txn(_)))
        {
            return Err(self.wrong(&format!(
                "`header.revision` is {}, expected {revision}",
                header.revision
            )));
        }
        for (field, inner, outer) in [
            ("cluster_id", header.cluster_id, self.header.cluster_id),
            ("member_id", header.member_id, self.header.member_id),
            ("raft_term", header.raft_term, self.header.raft_term),
        ] {
            if inner != 0 && inner != outer {
                return Err(self.wrong(&format!(
                    "`header.{field}` is {inner}, expected 0 or {outer}"
                )));
            }
        }
        Ok(())
    }

    /// Checks that the store has reached revision `newest`, and has not compacted revision `oldest`.
    fn check_revision(&self, newest: i64, oldest: i64) -> Result<(), Mismatch> {
        if newest > self.before {
            let because = format!(
                "it names revision {newest} and the store was at revision {}",
                self.before
            );
            return Err(not_rejected(Rejection::FutureRevision, because, None));
        }
        match self.context.compaction_before(self.call.op, self.before) {
            Some((floor, by)) if oldest < floor => {
                let because = format!(
                    "it names revision {newest} and {by} had compacted up to revision {floor}"
                );
                Err(not_rejected(Rejection::Compacted, because, Some(by)))
            }
            _ => Ok(()),
        }
    }

    fn range(
        &mut self,
        request: &RangeRequest,
        result: (&[StoredKey], bool, i64),
    ) -> Result<(), Mismatch> {
        let revision = Some(request.revision).filter(|revision| *revision > 0);
        if let Some(revision) = revision {
            self.check_revision(revision, revision)?;
        }
        self.inspect(&request.keys, revision, |contents| {
            range::check_result(request, result, contents)
        })?;
        // A read that lists every existing key reveals that the other keys are absent.
        let (kvs, _, count) = result;
        if revision.is_none() && kvs.len() as i64 == count {
            for key in self.timeline.keys_in(&request.keys) {
                if *self.current(key) == State::Unknown && kvs.iter().all(|kv| kv.key != key) {
                    self.changes.insert(key.to_string(), State::Absent);
                }
            }
        }
        Ok(())
    }

    fn put(&mut self, put: &PutRequest, prev_kv: Option<&StoredKey>) -> Result<(), Mismatch> {
        if self.context.lease_is_gone(put.lease, self.call.op) {
            let because = format!("lease {:x} did not exist", put.lease);
            return Err(not_rejected(Rejection::LeaseNotFound, because, None));
        }
        self.inspect(&KeyRange::single(&put.key), None, |contents| {
            match (put.prev_kv, prev_kv) {
                (true, _) => range::check_all_keys(
                    "prev_kv",
                    prev_kv.map_or(&[], std::slice::from_ref),
                    contents,
                ),
                (false, Some(_)) => {
                    Err("`prev_kv` is set, but was not requested".to_string().into())
                }
                (false, None) => Ok(()),
            }
        })?;
        let old = if put.prev_kv && prev_kv.is_none() {
            &State::Absent
        } else {
            self.current(&put.key)
        };
        let revision = self.header.revision;
        let new = match old {
            State::Unknown => self
                .sightings
                .written_at(&put.key, revision)
                .filter(|kv| old.can_become(kv, put))
                .cloned(),
            known => Some(known.after(put, revision).ok_or_else(|| {
                let because = format!("{} did not exist", put.key);
                not_rejected(
                    Rejection::KeyNotFound,
                    because,
                    self.timeline.source(&put.key, self.before),
                )
            })?),
        };
        self.changes
            .insert(put.key.clone(), new.map_or(State::Unknown, State::Present));
        self.changed = true;
        Ok(())
    }
}
