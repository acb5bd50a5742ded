//! A compact columnar form of a key-value history with revisions, for fast replay.
//!
//! Keys and values are interned as numbers. The only timing information is each operation's
//! *floor*: the highest revision that any client had observed before the operation was invoked.
//! Revision order respects real time if and only if every read's revision is at least its floor,
//! and every write's revision is above its floor.

use crate::ops::{CompletedOp, Op, OpEnd, Output, TxnStep};
use hashbrown::{HashTable, hash_table::Entry};
use rustc_hash::FxHasher;
use squall_collections::DynSort;
use std::hash::Hasher;

use super::store::modified;

/// The id that means "no value", such as the value of an absent key.
pub(super) const NONE: u32 = u32::MAX;

/// A string interner.
#[derive(Default)]
pub struct Strings {
    bytes: Vec<u8>,
    ends: Vec<u32>,
    ids: HashTable<u32>,
}

impl Strings {
    fn span(ends: &[u32], id: u32) -> std::ops::Range<usize> {
        let from = if id == 0 { 0 } else { ends[id as usize - 1] };
        from as usize..ends[id as usize] as usize
    }

    pub(super) fn bytes(&self, id: u32) -> &[u8] {
        &self.bytes[Self::span(&self.ends, id)]
    }

    pub(super) fn text(&self, id: u32) -> String {
        String::from_utf8_lossy(self.bytes(id)).into_owned()
    }

    pub(super) fn len(&self) -> usize {
        self.ends.len()
    }

    /// Interns `text` and returns its id, or `None` if the total size would exceed `u32::MAX`
    /// bytes.
    pub(super) fn id(&mut self, text: &[u8]) -> Option<u32> {
        let hash = |text: &[u8]| {
            let mut hasher = FxHasher::default();
            hasher.write(text);
            hasher.finish()
        };
        let (bytes, ends) = (&mut self.bytes, &mut self.ends);
        let known = self.ids.entry(
            hash(text),
            |id| bytes[Self::span(ends, *id)] == *text,
            |id| hash(&bytes[Self::span(ends, *id)]),
        );
        match known {
            Entry::Occupied(id) => Some(*id.get()),
            Entry::Vacant(slot) => {
                let end = u32::try_from(bytes.len() + text.len()).ok()?;
                let id = ends.len() as u32;
                bytes.extend_from_slice(text);
                ends.push(end);
                slot.insert(id);
                Some(id)
            }
        }
    }
}

/// The type of an operation, which determines the meaning of the fields of its [`Row`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// A get. The row's `value` is the value that was returned.
    Get,
    /// A put. The row's `value` is the value to write.
    Put,
    /// A compare-and-swap. The row's `extra` is the expected value, and its `value` is the new
    /// value.
    Swap,
    Delete,
    /// A range read. The row's `key` is the id of the prefix, and its `extra` is an index into
    /// `Log::ranges`.
    Range,
    /// A transaction. The row's `extra` is an index into `Log::txns`.
    Txn,
}

/// One operation. Reads without a response are omitted from the log.
#[derive(Clone, Copy, Debug)]
pub(super) struct Row {
    /// The revision in the response, or 0 if there was no response.
    pub(super) revision: u64,
    pub(super) floor: u64,
    pub(super) key: u32,
    pub(super) value: u32,
    pub(super) extra: u32,
    pub(super) kind: Kind,
    /// For a compare-and-swap or a transaction, whether its condition held. For a delete, whether
    /// the key existed.
    pub(super) succeeded: bool,
    /// Whether the response reports a change to the store.
    pub(super) changed: bool,
}

/// A key that a range read returned.
#[derive(Clone, Copy, Debug)]
pub(super) struct RangeItem {
    pub(super) key: u32,
    pub(super) value: u32,
    /// The revision that wrote the value, or 0 if it was not reported.
    pub(super) written: u64,
}

/// A range read: the revision that it requested, and the indices in `Log::range_items` of the keys
/// that it returned.
#[derive(Clone, Debug)]
pub(super) struct RangeRead {
    pub(super) at: Option<u64>,
    pub(super) items: std::ops::Range<u32>,
}

/// A step of a transaction. `result` is the value that a get returned, or the count that a delete
/// returned.
#[derive(Clone, Copy, Debug)]
pub(super) struct Step {
    pub(super) kind: Kind,
    pub(super) key: u32,
    pub(super) value: u32,
    pub(super) result: u32,
}

/// A transaction's comparisons and its two branches, with keys and values as interned ids.
#[derive(Clone, Debug)]
pub(super) struct Txn {
    pub(super) compare: Vec<(u32, u32)>,
    pub(super) then: Vec<Step>,
    pub(super) otherwise: Vec<Step>,
}

/// A whole history in columnar form.
#[derive(Default)]
pub struct Log {
    pub(super) keys: Strings,
    pub(super) values: Strings,
    pub(super) prefixes: Strings,
    pub(super) rows: Vec<Row>,
    /// For each row, the index of its operation in the input of [`Log::of`]. Empty if the log was
    /// read from a file.
    pub(super) op_indices: Vec<u32>,
    pub(super) ranges: Vec<RangeRead>,
    pub(super) range_items: Vec<RangeItem>,
    pub(super) txns: Vec<Txn>,
    /// The highest revision in any response.
    pub(super) last: u64,
}

/// The error for a history that the columnar form cannot represent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DoesNotFit;

impl Log {
    pub(super) fn value(&mut self, held: Option<&str>) -> Result<u32, DoesNotFit> {
        held.map_or(Ok(NONE), |held| {
            self.values.id(held.as_bytes()).ok_or(DoesNotFit)
        })
    }

    pub(super) fn key(&mut self, key: &str) -> Result<u32, DoesNotFit> {
        self.keys.id(key.as_bytes()).ok_or(DoesNotFit)
    }

    /// Builds the log from key-value operations, which must be in order of invocation. Every
    /// response must have a revision.
    pub(super) fn of(ops: &[CompletedOp]) -> Result<Log, DoesNotFit> {
        let mut log = Log::default();
        let mut ends: Vec<(usize, u64)> = ops
            .iter()
            .filter_map(|op| Some((op.ended_at, op.position?)))
            .collect();
        ends.dyn_sort();
        let (mut next, mut floor) = (0, 0);
        for (index, op) in ops.iter().enumerate() {
            while let Some((_, revision)) = ends.get(next).filter(|(end, _)| *end < op.invoked_at) {
                floor = floor.max(*revision);
                next += 1;
            }
            let rows = log.rows.len();
            log.push(&op.ask, &op.end, op.position, floor)?;
            if log.rows.len() > rows {
                log.op_indices.push(index as u32);
            }
        }
        Ok(log)
    }

    /// Appends an operation, unless it failed or is a read without a response.
    pub(super) fn push(
        &mut self,
        request: &Op,
        end: &OpEnd,
        revision: Option<u64>,
        floor: u64,
    ) -> Result<(), DoesNotFit> {
        let output = match (end, revision) {
            (OpEnd::Fail(_), _) => return Ok(()),
            (OpEnd::Open, _) if !request.may_write() => return Ok(()),
            (OpEnd::Open, _) => None,
            (OpEnd::Ok(_, output), Some(revision)) if revision > 0 => Some((output, revision)),
            (OpEnd::Ok(..), _) => return Err(DoesNotFit),
        };
        let revision = output.map_or(0, |(_, revision)| revision);
        let response = output.map(|(output, _)| output);
        let changed = response.is_some_and(|response| modified(request, response));
        let mut row = Row {
            revision,
            floor,
            key: 0,
            value: NONE,
            extra: NONE,
            kind: Kind::Get,
            succeeded: true,
            changed,
        };
        match (request, response) {
            (Op::Get { key }, Some(Output::Got { value })) => {
                (row.key, row.value) = (self.key(key)?, self.value(value.as_deref())?)
            }
            (Op::Put { key, value }, Some(Output::Done) | None) => {
                (row.kind, row.key, row.value) =
                    (Kind::Put, self.key(key)?, self.value(Some(value))?);
            }
            (Op::Cas { key, expect, value }, Some(Output::Swapped { .. }) | None) => {
                (row.kind, row.key, row.value) =
                    (Kind::Swap, self.key(key)?, self.value(Some(value))?);
                row.extra = self.value(expect.as_deref())?;
                row.succeeded = matches!(response, Some(Output::Swapped { yes: true }));
            }
            (Op::Delete { key }, Some(Output::Deleted { count: 0 | 1 }) | None) => {
                (row.kind, row.key) = (Kind::Delete, self.key(key)?);
                row.succeeded = matches!(response, Some(Output::Deleted { count: 1 }));
            }
            (Op::Range { prefix, at }, Some(Output::Ranged { kvs })) => {
                let from = self.range_items.len() as u32;
                for kv in kvs {
                    let (key, value) = (self.key(&kv.key)?, self.value(Some(&kv.value))?);
                    self.range_items.push(RangeItem {
                        key,
                        value,
                        written: kv.revision.unwrap_or(0),
                    });
                }
                row.kind = Kind::Range;
                row.key = self.prefixes.id(prefix.as_bytes()).ok_or(DoesNotFit)?;
                row.extra = self.ranges.len() as u32;
                self.ranges.push(RangeRead {
                    at: *at,
                    items: from..u32::try_from(self.range_items.len()).map_err(|_| DoesNotFit)?,
                });
            }
            (
                Op::Txn {
                    compare,
                    then,
                    otherwise,
                },
                response,
            ) => {
                let (yes, results) = match response {
                    None => (true, &[][..]),
                    Some(Output::Txn { succeeded, results }) => (*succeeded, &results[..]),
                    Some(_) => return Err(DoesNotFit),
                };
                let compare = compare
                    .iter()
                    .map(|c| Ok((self.key(&c.key)?, self.value(c.equals.as_deref())?)))
                    .collect::<Result<_, _>>()?;
                let then = self.steps(
                    then,
                    if yes { results } else { &[] },
                    response.is_some() && yes,
                )?;
                let otherwise = self.steps(
                    otherwise,
                    if yes { &[] } else { results },
                    response.is_some() && !yes,
                )?;
                (row.kind, row.succeeded, row.extra) = (Kind::Txn, yes, self.txns.len() as u32);
                self.txns.push(Txn {
                    compare,
                    then,
                    otherwise,
                });
            }
            _ => return Err(DoesNotFit),
        }
        self.last = self.last.max(revision);
        self.rows.push(row);
        Ok(())
    }

    fn steps(
        &mut self,
        acts: &[TxnStep],
        results: &[Output],
        has_results: bool,
    ) -> Result<Vec<Step>, DoesNotFit> {
        if has_results && results.len() != acts.len() {
            return Err(DoesNotFit);
        }
        let mut steps = Vec::with_capacity(acts.len());
        for (i, act) in acts.iter().enumerate() {
            let key = self.key(act.key())?;
            let step = match (act, results.get(i)) {
                (TxnStep::Get { .. }, Some(Output::Got { value })) => Step {
                    kind: Kind::Get,
                    key,
                    value: NONE,
                    result: self.value(value.as_deref())?,
                },
                (TxnStep::Get { .. }, None) => Step {
                    kind: Kind::Get,
                    key,
                    value: NONE,
                    result: NONE,
                },
                (TxnStep::Put { value, .. }, Some(Output::Done) | None) => Step {
                    kind: Kind::Put,
                    key,
                    value: self.value(Some(value))?,
                    result: NONE,
                },
                (TxnStep::Delete { .. }, Some(Output::Deleted { count })) => Step {
                    kind: Kind::Delete,
                    key,
                    value: NONE,
                    result: u32::try_from(*count).map_err(|_| DoesNotFit)?,
                },
                (TxnStep::Delete { .. }, None) => Step {
                    kind: Kind::Delete,
                    key,
                    value: NONE,
                    result: NONE,
                },
                _ => return Err(DoesNotFit),
            };
            steps.push(step);
        }
        Ok(steps)
    }
}
