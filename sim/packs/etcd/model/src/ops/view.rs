//! The typed view of a history that this service's checkers use.

use super::{
    CompletedOp, Entry, KeyValue, Op, OpEnd, OpId, Output, SimTime, StreamEvent, expansion, shard,
};
use squall_history::{CommandOp, EntryKind, inherit};
use std::{
    collections::BTreeMap,
    ops::Deref,
    sync::{Arc, OnceLock},
};

type BaseView<'h> = squall_history::View<'h, Op, Output, StreamEvent>;

/// A view of a history, with this service's request and response types. The view omits `Effect`
/// entries.
///
/// It dereferences to [`squall_history::View`] for everything other than operations.
pub struct View<'h> {
    base: BaseView<'h>,
    /// The operations, computed on first use.
    ops: Arc<OnceLock<Operations>>,
    is_shard: bool,
}

impl<'h> Deref for View<'h> {
    type Target = BaseView<'h>;

    fn deref(&self) -> &BaseView<'h> {
        &self.base
    }
}

/// A type-erased history converted to this service's types. It is computed once and shared by all
/// checkers.
struct TypedHistory {
    /// The typed entries, or `None` if the history is from another service.
    entries: Option<Vec<Entry>>,
    ops: Arc<OnceLock<Operations>>,
    /// True if commands ran, whose writes consume revisions as those of other shards do.
    has_commands: bool,
    /// The history of each shard, or `None` if the cluster is not sharded.
    shards: OnceLock<Option<BTreeMap<u64, Shard>>>,
}

struct Shard {
    entries: Vec<Entry>,
    ops: Arc<OnceLock<Operations>>,
}

impl TypedHistory {
    fn of<'v>(view: &'v squall_history::View<'_>) -> &'v TypedHistory {
        view.get_or_init(|| TypedHistory {
            entries: TypedHistory::typed(view),
            ops: Arc::default(),
            has_commands: view.requests().any(|it| it.is_command()),
            shards: OnceLock::new(),
        })
    }

    fn typed(view: &squall_history::View<'_>) -> Option<Vec<Entry>> {
        let is_relevant = |entry: &&squall_history::Entry| {
            !matches!(&entry.what, EntryKind::Node { saw: observation, .. }
                if shard::is_log_observation(observation))
        };
        let entries = || {
            view.entries()
                .map(|(_, entry)| entry)
                .filter(is_relevant)
                .filter(CommandOp::excluded())
        };
        // Count first, because a growing vector needs twice its memory while it is reallocated.
        let mut typed = Vec::with_capacity(entries().count());
        for entry in entries() {
            typed.push(entry.typed()?);
        }
        Some(typed)
    }
}

#[derive(Default)]
struct Operations {
    all: Vec<CompletedOp>,
    historical_reads: Vec<CompletedOp>,
    returned_keys: Vec<ReturnedKeys>,
}

/// The keys that a range delete returned, or that one range of a multi-range read returned.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReturnedKeys {
    /// The operation that returned the keys.
    pub op: OpId,
    /// The time of the response.
    pub at: SimTime,
    /// The store revision at which the keys were read, if known.
    pub seen_at: Option<u64>,
    /// The returned keys and their values, sorted by key.
    pub kvs: Vec<KeyValue>,
}

/// Returns the keys in the response to a range delete or a multi-range read.
fn returned_keys(op: &CompletedOp) -> Vec<ReturnedKeys> {
    let OpEnd::Ok(at, output) = &op.end else {
        return vec![];
    };
    let one = |seen_at: Option<u64>, kvs: &Vec<KeyValue>| ReturnedKeys {
        op: op.id,
        at: *at,
        seen_at,
        kvs: kvs.clone(),
    };
    let before = op.position.map(|revision| revision.saturating_sub(1));
    match (&op.ask, output) {
        (Op::DeleteRange { .. }, Output::Removed { kvs, .. }) => vec![one(before, kvs)],
        (Op::Reads { reads, put, .. }, Output::ReadAll { ranges }) => {
            let now = if put.is_some() { before } else { op.position };
            reads
                .iter()
                .zip(ranges)
                .map(|(read, kvs)| one(read.at.or(now), kvs))
                .collect()
        }
        _ => vec![],
    }
}

impl<'h> View<'h> {
    /// Creates a view of typed entries.
    pub fn new(entries: &'h [Entry]) -> View<'h> {
        View {
            base: BaseView::new(entries),
            ops: Arc::default(),
            is_shard: false,
        }
    }

    /// Calls `f` with the typed form of `view`. Returns `None` if the history is from another
    /// service.
    pub fn with_typed<R>(
        view: &squall_history::View<'_>,
        f: impl FnOnce(&View<'_>) -> R,
    ) -> Option<R> {
        let history = TypedHistory::of(view);
        Some(f(&View {
            base: inherit(view, history.entries.as_deref()?),
            ops: history.ops.clone(),
            is_shard: history.has_commands,
        }))
    }

    /// Calls `f` with each shard's view and shard number, and returns the first `Some` result.
    ///
    /// For an unsharded history, calls `f` once with the whole history and no shard number. The
    /// outer `Option` is `None` if the history is from another service.
    pub fn find_in_shards<R>(
        view: &squall_history::View<'_>,
        mut f: impl FnMut(&View<'_>, Option<u64>) -> Option<R>,
    ) -> Option<Option<R>> {
        let history = TypedHistory::of(view);
        let entries = history.entries.as_deref()?;
        let split = || {
            let shard = |(shard, entries)| {
                (
                    shard,
                    Shard {
                        entries,
                        ops: Arc::default(),
                    },
                )
            };
            shard::split_by_shard(entries).map(|all| all.into_iter().map(shard).collect())
        };
        let Some(shards) = history.shards.get_or_init(split) else {
            return Some(f(
                &View {
                    base: inherit(view, entries),
                    ops: history.ops.clone(),
                    is_shard: history.has_commands,
                },
                None,
            ));
        };
        let view = |shard: &Shard, f: &mut dyn FnMut(&View<'_>) -> Option<R>| {
            f(&View {
                base: inherit(view, &shard.entries),
                ops: shard.ops.clone(),
                is_shard: true,
            })
        };
        Some(
            shards
                .iter()
                .find_map(|(number, shard)| view(shard, &mut |view| f(view, Some(*number)))),
        )
    }

    /// Returns whether this view covers a single shard. If so, writes to other shards also consume
    /// revisions.
    pub fn is_shard(&self) -> bool {
        self.is_shard
    }

    /// Returns every operation with its outcome, in order of invocation.
    ///
    /// Session requests and abandoned requests are unwrapped. A range delete appears as a transaction of gets and deletes.
    /// A transaction of reads appears as a range read or a put, and its other reads are in
    /// [`View::historical_reads`].
    pub fn ops(&self) -> &[CompletedOp] {
        &self.operations().all
    }

    /// Returns the parts of multi-range reads that read a known revision, each as a range read at
    /// that revision. Serializable reads may be stale, so they count as invoked at the start of the
    /// history.
    pub fn historical_reads(&self) -> &[CompletedOp] {
        &self.operations().historical_reads
    }

    /// Returns the keys in the responses to range deletes and multi-range reads, including the
    /// revision metadata that [`View::ops`] can omit.
    pub fn returned_keys(&self) -> &[ReturnedKeys] {
        &self.operations().returned_keys
    }

    fn operations(&self) -> &Operations {
        self.ops.get_or_init(|| {
            let mut all = self.base.to_ops();
            all.iter_mut().for_each(super::op::call::unwrap_abandon);
            all.iter_mut().for_each(expansion::unwrap_session);
            let ranges =
                |op: &CompletedOp| matches!(op.ask, Op::DeleteRange { .. } | Op::Reads { .. });
            if !all.iter().any(ranges) {
                return Operations {
                    all,
                    ..Operations::default()
                };
            }
            let keys = expansion::keys_of(&all);
            let as_of = all.iter().flat_map(expansion::historical_reads).collect();
            let shown = all.iter().flat_map(returned_keys).collect();
            all.iter_mut()
                .for_each(|op| expansion::expand_ranges(op, &keys));
            Operations {
                all,
                historical_reads: as_of,
                returned_keys: shown,
            }
        })
    }
}
