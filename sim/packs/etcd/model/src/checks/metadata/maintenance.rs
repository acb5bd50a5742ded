//! Checks the responses of etcd's Maintenance service.

use crate::{
    checks::{Witness, facts::Facts, witness},
    ops::{
        CompletedOp, OpEnd, Role, SimTime,
        call::{AdminRequest, Body, Call, Header, NodeStatus, Rejection},
    },
};
use std::collections::BTreeMap;

/// The size of the SHA-256 hash that ends a snapshot, in bytes.
const CHECKSUM_BYTES: u64 = 32;

/// The responses so far.
#[derive(Default)]
struct Seen<'v> {
    /// The hash of the keys, by compaction revision and revision.
    hashes: BTreeMap<(i64, u64), (u32, &'v CompletedOp)>,
    /// The store's revision at each applied index.
    revisions: BTreeMap<u64, (u64, &'v CompletedOp)>,
    /// The last status of each member.
    statuses: BTreeMap<u64, (&'v NodeStatus, &'v CompletedOp)>,
}

/// Returns the time of an operation's response.
fn returned(op: &CompletedOp) -> SimTime {
    match op.end {
        OpEnd::Ok(at, _) => at,
        _ => op.invoked,
    }
}

pub(super) fn check(ops: &[CompletedOp], facts: &Facts) -> Option<Witness> {
    let mut seen = Seen::default();
    ops.iter().find_map(|op| {
        let (Call::Admin { request, .. }, reply) = (op.ask.call()?, op.output()?.reply()?) else {
            return None;
        };
        let header = reply.header.unwrap_or_default();
        let (kind, problem) = match (request, &reply.body) {
            (_, Body::Status(status)) => ("wrong-status", seen.status(facts, op, header, status)?),
            (AdminRequest::HashKv { revision }, body) => {
                ("wrong-hash", seen.hash(facts, op, *revision, header, body)?)
            }
            (_, Body::Alarms { alarms }) if facts.is_built_in && !alarms.is_empty() => {
                ("wrong-status", "this cluster raises no alarms".to_string())
            }
            (
                _,
                Body::Snapshot {
                    chunks,
                    checksum_matches,
                },
            ) => (
                "wrong-snapshot",
                snapshot(chunks, *checksum_matches)?.to_string(),
            ),
            (AdminRequest::MoveLeader { target }, Body::Done) => {
                let has_led = facts
                    .roles
                    .iter()
                    .any(|it| (it.1, it.3) == (target.0, Role::Leader));
                if !facts.is_built_in || has_led {
                    return None;
                }
                (
                    "wrong-status",
                    "that member has never been the leader".to_string(),
                )
            }
            _ => return None,
        };
        let summary = format!("{} `{request}` returned `{reply}`, but {problem}", op.id);
        Some(witness(kind, &[op], summary))
    })
}

/// Returns the problem with a snapshot, given each chunk's size and the bytes that remain after it.
fn snapshot(chunks: &[(u64, u64)], checksum_matches: bool) -> Option<&'static str> {
    let Some((&(CHECKSUM_BYTES, 0), data)) = chunks.split_last().filter(|_| checksum_matches)
    else {
        return Some("it does not end with its checksum");
    };
    let counts_down = data
        .windows(2)
        .all(|pair| pair[0].1 == pair[1].0 + pair[1].1);
    (!counts_down || data.last().is_none_or(|(_, remaining)| *remaining != 0))
        .then_some("the numbers of remaining bytes do not match the chunks")
}

impl<'v> Seen<'v> {
    /// Returns the problem with a node's status, if it has one.
    fn status(
        &mut self,
        facts: &Facts,
        op: &'v CompletedOp,
        header: Header,
        status: &'v NodeStatus,
    ) -> Option<String> {
        let NodeStatus {
            leader,
            term,
            applied,
            ..
        } = *status;
        let member = header.member;
        if status.version.is_empty() || !(1..=status.db_size).contains(&status.db_size_in_use) {
            return Some("it has no version, or impossible sizes".to_string());
        }
        // etcd reads the other fields at different times, and reports the term of the last applied
        // entry, which may be older than that of its leader.
        if !facts.is_built_in {
            return None;
        }
        if (leader == 0) == status.errors.is_empty() {
            return Some("it must report an error exactly if it has no leader".to_string());
        }
        let mut leaders = facts
            .roles
            .iter()
            .filter(|it| (it.2, it.3) == (term, Role::Leader));
        if let Some((_, actual, ..)) = leaders.find(|it| leader != 0 && it.1 != leader) {
            return Some(format!("member {actual:x} was the leader of term {term}"));
        }
        if status.learner && !facts.learners.contains(&member) {
            return Some(format!(
                "member {member:x} reports that it is a learner, and never was one"
            ));
        }
        let (revision, by) = *self
            .revisions
            .entry(applied)
            .or_insert((header.revision, op));
        if revision != header.revision {
            return Some(format!(
                "it has revision {}, and {} had revision {revision} at that applied index",
                header.revision, by.id
            ));
        }
        let (earlier, by) = self.statuses.insert(member, (status, op))?;
        let is_later =
            by.ended_at < op.invoked_at && !facts.stopped_between(member, by.invoked, returned(op));
        // A log can be truncated, but only after its applied entries.
        let goes_back = term < earlier.term
            || applied < earlier.applied
            || status.index < earlier.applied.min(earlier.index);
        (is_later && goes_back).then(|| {
            format!(
                "the same process had reported term {} and applied index {} to {}",
                earlier.term, earlier.applied, by.id
            )
        })
    }

    /// Returns the problem with the response to a request for the hash at `requested`.
    fn hash(
        &mut self,
        facts: &Facts,
        op: &'v CompletedOp,
        requested: u64,
        header: Header,
        body: &Body,
    ) -> Option<String> {
        let (hash, compacted) = match body {
            Body::Hash { hash, compacted } => (*hash, *compacted),
            Body::Rejected {
                reason: Rejection::Compacted,
                ..
            } if facts.is_built_in && requested > facts.compacted => {
                return Some(format!(
                    "no node has compacted beyond revision {}",
                    facts.compacted
                ));
            }
            _ => return None,
        };
        let revision = if requested == 0 {
            header.revision
        } else {
            requested
        };
        if revision > header.revision || (revision as i64) < compacted {
            return Some(format!(
                "the node, at revision {}, does not have it",
                header.revision
            ));
        }
        if facts.is_built_in && compacted > facts.compacted as i64 {
            return Some(format!(
                "no node has compacted beyond revision {}",
                facts.compacted
            ));
        }
        let (known, by) = *self
            .hashes
            .entry((compacted, revision))
            .or_insert((hash, op));
        if known != hash {
            return Some(format!(
                "{} returned hash {known:08x} for the same revisions",
                by.id
            ));
        }
        // Every revision after the compaction adds a version, so it changes the hash.
        let mut others = self.hashes.range((compacted, 0)..=(compacted, u64::MAX));
        let ((_, other), (_, by)) = others.find(|(key, it)| key.1 != revision && it.0 == hash)?;
        Some(format!(
            "{} returned the same hash for revision {other}",
            by.id
        ))
    }
}
