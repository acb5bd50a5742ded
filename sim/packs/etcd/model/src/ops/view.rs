//! A history of this service without its effects, as checkers look at it.

use super::{
    CompletedOp, Entry, KeyValue, Op, OpEnd, OpId, Output, SimTime, StreamEvent, shard, spread,
};
use squall_history::EntryKind;
use std::{
    collections::BTreeMap,
    ops::Deref,
    sync::{Arc, OnceLock},
};

type Plain<'h> = squall_history::View<'h, Op, Output, StreamEvent>;

/// A history without its effects. What it tells besides operations is told as [`squall_history::View`] does.
pub struct View<'h> {
    plain: Plain<'h>,
    /// Put together when somebody asks for them first.
    ops: Arc<OnceLock<Operations>>,
    is_shard: bool,
}

impl<'h> Deref for View<'h> {
    type Target = Plain<'h>;

    fn deref(&self) -> &Plain<'h> {
        &self.plain
    }
}

/// A history that everybody carries, as this pack knows it. Made once for all checkers.
struct Known {
    /// `None`: it is another service's.
    entries: Option<Vec<Entry>>,
    ops: Arc<OnceLock<Operations>>,
    /// The same of each shard. `None`: there is but one.
    shards: OnceLock<Option<BTreeMap<u64, Shard>>>,
}

struct Shard {
    entries: Vec<Entry>,
    ops: Arc<OnceLock<Operations>>,
}

impl Known {
    fn of<'v>(view: &'v squall_history::View<'_>) -> &'v Known {
        view.once(|| Known {
            entries: Known::typed(view),
            ops: Arc::default(),
            shards: OnceLock::new(),
        })
    }

    fn typed(view: &squall_history::View<'_>) -> Option<Vec<Entry>> {
        let concerns = |entry: &&squall_history::Entry| !matches!(&entry.what, EntryKind::Node { saw, .. } if shard::is_of_a_log(saw));
        let entries = || view.entries().map(|(_, entry)| entry).filter(concerns);
        // Counted first: what grows is there twice while it is moved.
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
    as_of: Vec<CompletedOp>,
    shown: Vec<Shown>,
}

/// Keys as an answer showed them that is not that of a plain range read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Shown {
    /// Whose answer.
    pub op: OpId,
    /// When it was answered.
    pub at: SimTime,
    /// Of which revision, at the latest.
    pub seen_at: Option<u64>,
    /// The keys, in order.
    pub kvs: Vec<KeyValue>,
}

/// What the answer of a deletion or of reads in a transaction showed.
fn shown(op: &CompletedOp) -> Vec<Shown> {
    let OpEnd::Ok(at, output) = &op.end else {
        return vec![];
    };
    let one = |seen_at: Option<u64>, kvs: &Vec<KeyValue>| Shown {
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
    /// The view of a history.
    pub fn new(entries: &'h [Entry]) -> View<'h> {
        View {
            plain: Plain::new(entries),
            ops: Arc::default(),
            is_shard: false,
        }
    }

    /// What this says of the history that is viewed there; `None` where it is another service's.
    pub fn of<R>(view: &squall_history::View<'_>, say: impl FnOnce(&View<'_>) -> R) -> Option<R> {
        let known = Known::of(view);
        Some(say(&View {
            plain: Plain::new(known.entries.as_deref()?),
            ops: known.ops.clone(),
            is_shard: false,
        }))
    }

    /// What this says of each shard, with its number, until it says something. Where the data is in one place it is asked of all, without
    /// one. `None` where it is another service's.
    pub fn of_shards<R>(
        view: &squall_history::View<'_>,
        mut say: impl FnMut(&View<'_>, Option<u64>) -> Option<R>,
    ) -> Option<Option<R>> {
        let known = Known::of(view);
        let entries = known.entries.as_deref()?;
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
            shard::shards(entries).map(|all| all.into_iter().map(shard).collect())
        };
        let Some(shards) = known.shards.get_or_init(split) else {
            return Some(say(
                &View {
                    plain: Plain::new(entries),
                    ops: known.ops.clone(),
                    is_shard: false,
                },
                None,
            ));
        };
        let view = |shard: &Shard, say: &mut dyn FnMut(&View<'_>) -> Option<R>| {
            say(&View {
                plain: Plain::new(&shard.entries),
                ops: shard.ops.clone(),
                is_shard: true,
            })
        };
        Some(
            shards
                .iter()
                .find_map(|(number, shard)| view(shard, &mut |view| say(view, Some(*number)))),
        )
    }

    /// Whether others' keys take revisions in between.
    pub fn is_shard(&self) -> bool {
        self.is_shard
    }

    /// Every operation with its end, in order of invocation. What was asked in a session is told as if it was not. The deletion of a range is told as a transaction of gets and deletes, reads
    /// in one transaction as a range read or a put; the rest of those is in [`View::as_of`].
    pub fn ops(&self) -> &[CompletedOp] {
        &self.operations().all
    }

    /// Reads of one revision that are a part of an operation, or that may be old: each as a range read of the past. Those that may
    /// be old count as invoked at the beginning.
    pub fn as_of(&self) -> &[CompletedOp] {
        &self.operations().as_of
    }

    /// What answers showed of keys that [`View::ops`] tells without its revisions.
    pub fn shown(&self) -> &[Shown] {
        &self.operations().shown
    }

    fn operations(&self) -> &Operations {
        self.ops.get_or_init(|| {
            let mut all = self.plain.to_ops();
            all.iter_mut().for_each(spread::without_session);
            let ranges =
                |op: &CompletedOp| matches!(op.ask, Op::DeleteRange { .. } | Op::Reads { .. });
            if !all.iter().any(ranges) {
                return Operations {
                    all,
                    ..Operations::default()
                };
            }
            let keys = spread::keys_of(&all);
            let as_of = all.iter().flat_map(spread::as_of).collect();
            let shown = all.iter().flat_map(shown).collect();
            all.iter_mut().for_each(|op| spread::key_by_key(op, &keys));
            Operations { all, as_of, shown }
        })
    }
}
