//! The versions of each key, their readers, and the part of their order that reads reveal.
//!
//! A version is identified by the index of the write that created it. The initial versions of the
//! keys are numbered after all writes.

use super::parse::{NONE, Txns, error};
use crate::{conversion::UnsupportedCall, raw::Value};
use squall_collections::Lookup;

/// A write. Writes are numbered in the order of their transactions and steps.
#[derive(Clone, Copy)]
pub(super) struct Write {
    pub(super) txn: u32,
    pub(super) key: u32,
    step: u32,
    /// The transaction's previous write to this key, or `NONE`.
    pub(super) previous: u32,
    /// The transaction's final write to this key, which may be this one.
    pub(super) last: u32,
}

/// A read of a committed version.
#[derive(Clone, Copy)]
pub(super) struct Read {
    pub(super) txn: u32,
    pub(super) version: u32,
    /// The reading transaction's final write to the same key, if that write comes after this read.
    /// Otherwise `NONE`.
    pub(super) update: u32,
}

/// A map from a key and a value to the index of the write that wrote that value to the key.
pub(super) type WriteIndex<'h> = Lookup<(u32, &'h Value), u32>;

pub(super) struct Versions {
    pub(super) writes: Vec<Write>,
    pub(super) reads: Vec<Read>,
    /// The immediate successor of each version if it is known, or `NONE`. These links form chains.
    pub(super) next: Vec<u32>,
    /// Whether each write is the successor of some version.
    linked: Vec<bool>,
    /// For each transaction, whether it was acknowledged or one of its writes was read. The other
    /// transactions can be assumed to have aborted.
    pub(super) committed: Vec<bool>,
}

impl Versions {
    /// Returns whether a transaction has read `version`, or one that is known to follow it.
    pub(super) fn is_read(&self, version: u32) -> bool {
        let mut is_read = vec![false; self.next.len()];
        (self.reads.iter()).for_each(|it| is_read[it.version as usize] = true);
        let next = |it: &u32| Some(self.next[*it as usize]).filter(|it| *it != NONE);
        let mut chain = std::iter::successors(Some(version), next).take(is_read.len());
        chain.any(|it| is_read[it as usize])
    }

    /// Collects the writes of all transactions. Fails if a value is written to the same key twice,
    /// or if nil is written, because a read could then not identify its write.
    pub(super) fn new<'h>(txns: &Txns<'h>) -> Result<(Versions, WriteIndex<'h>), UnsupportedCall> {
        let mut writes: Vec<Write> =
            Vec::with_capacity(txns.steps.iter().filter(|step| step.writes).count());
        let mut index = WriteIndex::default();
        let mut latest = vec![NONE; txns.keys.len()];
        for txn in 0..txns.len() {
            let first = writes.len();
            for at in txns.range(txn).filter(|at| txns.steps[*at].writes) {
                let (key, value, id) = (
                    txns.steps[at].key,
                    txns.steps[at].value,
                    writes.len() as u32,
                );
                let name = txns.keys[key as usize];
                if *value == Value::Nil {
                    return Err(error(
                        txns.call(txn),
                        format!("writes nil to key {name}, but nil is reserved for an absent key"),
                    ));
                }
                if let Some(other) = index.insert((key, value), id) {
                    let other = txns.id(writes[other as usize].txn);
                    let what = format!(
                        "writes {value} to key {name}, as call {other} does; the values written \
                         to a key must be unique"
                    );
                    return Err(error(txns.call(txn), what));
                }
                let previous = std::mem::replace(&mut latest[key as usize], id);
                let previous = if previous != NONE && previous as usize >= first {
                    previous
                } else {
                    NONE
                };
                writes.push(Write {
                    txn,
                    key,
                    step: at as u32,
                    previous,
                    last: id,
                });
            }
            writes[first..]
                .iter_mut()
                .for_each(|write| write.last = latest[write.key as usize]);
        }
        let (next, linked) = (
            vec![NONE; writes.len() + txns.keys.len()],
            vec![false; writes.len()],
        );
        let committed = (0..txns.len()).map(|txn| txns.is_ok(txn)).collect();
        Ok((
            Versions {
                writes,
                reads: vec![],
                next,
                linked,
                committed,
            },
            index,
        ))
    }

    pub(super) fn initial(&self, key: u32) -> u32 {
        self.writes.len() as u32 + key
    }

    /// Returns the transaction that wrote a version, or `None` for an initial version.
    pub(super) fn writer(&self, version: u32) -> Option<u32> {
        self.writes.get(version as usize).map(|write| write.txn)
    }

    pub(super) fn key(&self, version: u32) -> u32 {
        self.writes
            .get(version as usize)
            .map_or_else(|| version - self.writes.len() as u32, |write| write.key)
    }

    /// Returns the value that was written or appended, or nil for an initial version.
    pub(super) fn value<'h>(&self, txns: &Txns<'h>, version: u32) -> &'h Value {
        self.writes
            .get(version as usize)
            .map_or(&Value::Nil, |write| txns.steps[write.step as usize].value)
    }

    /// Records that `write` immediately follows `version`. Does nothing if `version` already has a
    /// successor or `write` already has a predecessor.
    pub(super) fn link(&mut self, version: u32, write: u32) {
        if self.next[version as usize] == NONE && !self.linked[write as usize] {
            self.next[version as usize] = write;
            self.linked[write as usize] = true;
        }
    }

    /// Returns the first version of every chain that does not start with an initial version.
    pub(super) fn heads(&self) -> impl Iterator<Item = u32> {
        (0..self.writes.len() as u32).filter(|id| {
            let write = &self.writes[*id as usize];
            write.last == *id && !self.linked[*id as usize] && self.committed[write.txn as usize]
        })
    }

    /// Returns the last version of the chain that starts with `head`, which must have no
    /// predecessor.
    pub(super) fn tail(&self, head: u32) -> u32 {
        let mut version = head;
        while self.next[version as usize] != NONE {
            version = self.next[version as usize];
        }
        version
    }
}
