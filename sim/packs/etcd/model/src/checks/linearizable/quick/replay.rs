//! The state of a replay: the store, the writes of unknown outcome, and the revisions assigned to
//! those writes so far.

use super::super::log::{Log, NONE};
use crate::checks::out_of_model::OutOfModel;
use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;
use std::{cmp::Reverse, collections::BinaryHeap};

pub(super) type FxMap<K, V> = HashMap<K, V, FxBuildHasher>;

/// A key's current value, and the revision that wrote it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Cell {
    pub(super) value: u32,
    pub(super) written: u64,
}

/// A fact that a response establishes about a key at some revision.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Constraint {
    /// A successful write changes the key at the constraint's revision.
    Written,
    /// The key holds the given value (first field), which was written at the given revision (second
    /// field, 0 if not reported).
    Holds(u32, u64),
    /// The key exists.
    Present,
    /// The key does not hold the given value.
    HoldsNot(u32),
}

/// One attempt to replay the history. Writes are identified by their row in the log.
pub(super) struct Replay<'l> {
    pub(super) log: &'l Log,
    pub(super) cells: Vec<Cell>,
    /// For each key, the range prefixes that match it.
    pub(super) prefixes_of: Vec<Vec<u32>>,
    /// For each prefix, the number of matching keys that currently exist.
    pub(super) key_counts: Vec<u32>,
    /// The constraints (facts known from responses) on each key that a write of unknown outcome may
    /// change, in revision order. The `usize` counts the constraints that the replay has already
    /// passed.
    pub(super) constraints: FxMap<u32, (Vec<(u64, Constraint)>, usize)>,
    pub(super) used: Vec<bool>,
    /// For each key and value, the rows of the writes of unknown outcome that may set the key to
    /// that value, in order of invocation.
    pub(super) writers: FxMap<(u32, u32), Vec<u32>>,
    /// For each key, the indeterminate writes whose values no read returned.
    pub(super) unobserved_by_key: FxMap<u32, Vec<u32>>,
    /// A write that a read requires may be postponed while its deadline is more than this many
    /// revisions away.
    pub(super) slack: u64,
    /// The gaps: revisions that no successful write reports as its own.
    pub(super) gaps: Vec<u64>,
    /// The keys that indeterminate writes may change.
    pub(super) changeable: Vec<u32>,
    /// The puts of unknown outcome whose values no read returned, grouped by key. Each entry holds
    /// the key, the rows of its puts, and the number of those puts that the replay has used.
    pub(super) unseen: Vec<(u32, Vec<u32>, usize)>,
    pub(super) unseen_at: usize,
    /// The compare-and-swaps, deletes and transactions of unknown outcome that no read requires.
    /// Unlike a put, such a write may change no key, or several.
    pub(super) conditional: Vec<u32>,
    /// For each revision that a read reported as a key's mod revision, that key and its value.
    pub(super) pinned: FxMap<u64, (u32, u32)>,
    /// The keys that a write of unknown outcome must change before their next read, each with the
    /// deadline for that write, earliest first.
    pub(super) required: BinaryHeap<Reverse<(u64, u32)>>,
    pub(super) external_budget: usize,
    pub(super) changes: Vec<(u32, u32)>,
    /// Whether the write being tried was chosen in order to satisfy the condition of another write.
    pub(super) chained: bool,
    /// The undo log for backtracking.
    pub(super) journal: Vec<Undo>,
    /// The write assigned to each gap that has been replayed so far.
    pub(super) fills: Vec<Fill>,
    /// The rows of writes that were applied and then taken back when earlier revisions were
    /// reassigned, so they can be used again. No read returned their values.
    pub(super) released: Vec<u32>,
    /// A fixed write for each gap. If set, the replay verifies these assignments instead of
    /// choosing writes. This is used to recheck a replay that reassigned earlier gaps.
    pub(super) given: Option<Vec<Fill>>,
    /// Whether the replay changed the write assigned to an earlier revision. If so, a second replay
    /// must verify the result.
    pub(super) repaired: bool,
    /// The points to which the replay can backtrack.
    pub(super) checkpoints: Vec<Checkpoint>,
}

/// An entry of the undo log, with the state to restore.
pub(super) enum Undo {
    Cell(u32, Cell),
    Used(u32, bool),
    Filled(usize, Fill),
    Head(u32, usize),
    OutOfModel,
}

/// The assignment of a write of unknown outcome to a gap (a revision that no successful write
/// created).
#[derive(Clone, Copy, Debug)]
pub(super) struct Fill {
    pub(super) revision: u64,
    /// The row of the write of unknown outcome, or [`NONE`] if a lease, a wait queue or another
    /// shard consumed the revision.
    pub(super) op: u32,
    /// The latest revision at which the write may happen. It is 0 if no read requires the write,
    /// and `u64::MAX` if the write must not be moved to another gap.
    pub(super) deadline: u64,
}

/// A point to backtrack to: a gap that was filled with a write that could also have filled a later
/// gap.
pub(super) struct Checkpoint {
    pub(super) revision: u64,
    /// The latest revision at which the write that filled the gap may happen.
    pub(super) deadline: u64,
    /// The length of the undo log before the gap was filled.
    pub(super) journal: usize,
}

/// The reason that a replay found no linearization.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in super::super) enum ReplayFailure {
    /// The replay was inconclusive: a different order of the writes of unknown outcome might still
    /// give a linearization.
    Unsure,
    /// The watchdog stopped the replay at the given revision.
    Stopped(u64),
    /// The history is not linearizable.
    Impossible(Box<Impossible>),
}

/// A response that contains a value that no write can have produced.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in super::super) struct Impossible {
    pub(in super::super) row: u32,
    /// The key whose value cannot be explained. According to the response, the key held `value`
    /// ([`NONE`] if absent) at `revision`.
    pub(in super::super) key: u32,
    pub(in super::super) value: u32,
    pub(in super::super) revision: u64,
    /// The last revision at which the key certainly did not hold `value`, or 1 if the key never
    /// existed.
    pub(in super::super) since: u64,
    /// One possible assignment of writes to the gaps before `revision`, if the replay found one.
    pub(in super::super) filled: Option<Filled>,
}

/// A list of gap revisions, each with the row of the write that fills it. The row is [`NONE`] if a
/// lease, a wait queue or another shard consumed the revision.
pub(in super::super) type Filled = Vec<(u64, u32)>;

/// The rows of the log, indexed by revision.
pub(super) struct RevisionIndex<'f> {
    /// For each revision, the row of the successful write that created it, or [`NONE`].
    pub(super) claims: Vec<u32>,
    /// For each revision, the index in `readers` of the first operation that read that revision.
    pub(super) first: Vec<u32>,
    pub(super) readers: Vec<u32>,
    pub(super) out_of_model: &'f OutOfModel,
    pub(super) external_floor: u64,
    pub(super) has_indeterminate: bool,
}

impl<'l> Replay<'l> {
    /// Creates a replay with an empty store, and indexes the indeterminate writes.
    pub(super) fn new(log: &'l Log, indeterminate: &[u32], external_budget: usize) -> Replay<'l> {
        let keys = log.keys.len();
        let mut replay = Replay {
            log,
            cells: vec![
                Cell {
                    value: NONE,
                    written: 0
                };
                keys
            ],
            prefixes_of: vec![vec![]; if log.prefixes.len() > 0 { keys } else { 0 }],
            key_counts: vec![0; log.prefixes.len()],
            constraints: FxMap::default(),
            used: if indeterminate.is_empty() {
                vec![]
            } else {
                vec![false; log.rows.len()]
            },
            writers: FxMap::default(),
            unobserved_by_key: FxMap::default(),
            slack: u64::MAX,
            gaps: vec![],
            changeable: vec![],
            unseen: vec![],
            unseen_at: 0,
            conditional: vec![],
            pinned: FxMap::default(),
            required: BinaryHeap::new(),
            external_budget,
            changes: vec![],
            chained: false,
            journal: vec![],
            fills: vec![],
            released: vec![],
            given: None,
            repaired: false,
            checkpoints: vec![],
        };
        for prefix in 0..log.prefixes.len() as u32 {
            let start = log.prefixes.bytes(prefix);
            for key in (0..keys as u32).filter(|key| log.keys.bytes(*key).starts_with(start)) {
                replay.prefixes_of[key as usize].push(prefix);
            }
        }
        if !indeterminate.is_empty() {
            replay.index_writers(indeterminate);
            replay.collect_constraints();
            replay.classify_indeterminate(indeterminate);
        }
        replay
    }
}
