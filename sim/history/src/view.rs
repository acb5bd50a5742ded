//! The read-only view of a history that checkers receive. The view omits the entries that record
//! what faults did.

use crate::{
    ClientId, Entry, EntryKind, NodeId, Observation, Op, OpId, Output, SimTime, StreamEvent,
    notice::ExitDetails, notices::exit_details,
};
use squall_collections::Lookup;
use std::{
    any::Any,
    cell::OnceCell,
    collections::BTreeSet,
    fmt::{Debug, Formatter},
    sync::Arc,
};

/// The completion of an operation, as its client observed it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OpEnd<A = Output> {
    /// The operation succeeded. The fields are the arrival time of the response, and the response.
    Ok(SimTime, A),
    /// The operation failed at the given time, and certainly had no effect.
    Fail(SimTime),
    /// The outcome is unknown. The operation may take effect at any time after its invocation.
    Open,
}

/// An operation, with its invocation and completion paired up.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CompletedOp<O = Op, A = Output> {
    /// The id of the operation.
    pub id: OpId,
    /// The invoking client.
    pub client: ClientId,
    /// The request.
    pub ask: O,
    /// The time of the invocation.
    pub invoked: SimTime,
    /// The index of the invocation in the history, which breaks ties between entries with the same
    /// timestamp.
    pub invoked_at: usize,
    /// The index of the completion in the history, or `usize::MAX` if the outcome is unknown.
    pub ended_at: usize,
    /// The outcome.
    pub end: OpEnd<A>,
    /// The position in the service's order of changes, if the response has one.
    pub position: Option<u64>,
}

impl<O, A> CompletedOp<O, A> {
    /// Returns the response if the operation succeeded.
    pub fn output(&self) -> Option<&A> {
        if let OpEnd::Ok(_, output) = &self.end {
            Some(output)
        } else {
            None
        }
    }
}

/// A read-only view of a history that hides the effects of faults. This is a checker's only input.
pub struct View<'h, O = Op, A = Output, H = StreamEvent> {
    entries: &'h [Entry<O, A, H>],
    /// The operations, each with its invocation and outcome. The list is computed on first use.
    ops: OnceCell<Vec<CompletedOp<O, A>>>,
    /// The value that [`View::get_or_init`] caches: a service-specific form of the history.
    pack_cache: OnceCell<Box<dyn Any + Send>>,
    /// The value that the caller of a checker has [attached](attach) for that checker.
    attachment: Option<Arc<dyn Any + Send + Sync>>,
}

/// Returns `view` with a value that a checker can read with [`attachment`].
pub fn attach(view: View<'_>, value: Arc<dyn Any + Send + Sync>) -> View<'_> {
    View {
        attachment: Some(value),
        ..view
    }
}

/// Returns the value that was [attached](attach) to `view`, if it has the type `T`.
pub fn attachment<'v, T: Any, O, A, H>(view: &'v View<'_, O, A, H>) -> Option<&'v T> {
    view.attachment.as_ref()?.downcast_ref()
}

/// Returns a view of `entries`, which derive from those of `parent`, with the same attachment.
pub fn inherit<'h, O: Clone, A: Clone + PartialEq, H>(
    parent: &View<'_>,
    entries: &'h [Entry<O, A, H>],
) -> View<'h, O, A, H> {
    View {
        attachment: parent.attachment.clone(),
        ..View::new(entries)
    }
}

/// Like [`exit_details`], for a view.
pub fn exit_details_in(view: &View<'_>, node: NodeId, at: SimTime) -> Option<ExitDetails> {
    exit_details(view.entries, node, at)
}

impl<O: Debug, A: Debug, H: Debug> Debug for View<'_, O, A, H> {
    fn fmt(&self, f: &mut Formatter<'_>) -> std::fmt::Result {
        self.entries.fmt(f)
    }
}

impl View<'_> {
    /// Returns the [stages](crate::exam_stages) of the history, or none if it has no closing exam.
    pub fn stages(&self) -> Vec<crate::ExamStage> {
        if crate::has_stages(self.entries.iter()) {
            crate::exam_stages(self.entries.iter())
        } else {
            Vec::new()
        }
    }

    /// Returns a value that is computed by `make` on the first call and then cached.
    ///
    /// A service's checkers use this to share one typed representation of the history.
    ///
    /// # Panics
    ///
    /// Panics if an earlier call cached a different type, as when the checkers of two services use
    /// one view.
    pub fn get_or_init<T: Send + 'static>(&self, make: impl FnOnce() -> T) -> &T {
        self.pack_cache
            .get_or_init(|| Box::new(make()))
            .downcast_ref()
            .expect("a view caches values of only one type")
    }
}

impl<'h, O: Clone, A: Clone + PartialEq, H> View<'h, O, A, H> {
    /// Creates a view of `entries`.
    pub fn new(entries: &'h [Entry<O, A, H>]) -> View<'h, O, A, H> {
        View {
            entries,
            ops: OnceCell::new(),
            pack_cache: OnceCell::new(),
            attachment: None,
        }
    }

    /// Returns all entries except effects, each with its index in the history.
    pub fn entries(&self) -> impl Iterator<Item = (usize, &'h Entry<O, A, H>)> + use<'h, O, A, H> {
        self.entries
            .iter()
            .enumerate()
            .filter(|(_, e)| !matches!(e.what, EntryKind::Effect(_)))
    }

    /// Returns the observations of all nodes, in order.
    pub fn observations(
        &self,
    ) -> impl Iterator<Item = (SimTime, NodeId, &'h Observation)> + use<'h, O, A, H> {
        self.entries.iter().filter_map(|e| match &e.what {
            EntryKind::Node {
                node,
                saw: observation,
            } => Some((e.t, *node, observation)),
            _ => None,
        })
    }

    /// Returns the numbers of the replica groups that nodes reported. Group 0 is always included.
    pub fn groups(&self) -> BTreeSet<u64> {
        let reported = self.observations().filter_map(|(_, _, observation)| {
            if let Observation::Group { group, .. } = observation {
                Some(*group)
            } else {
                None
            }
        });
        reported.chain([0]).collect()
    }

    /// Returns, in order, the observations that concern the given replica group or a node as a
    /// whole.
    pub fn group_observations(
        &self,
        group: u64,
    ) -> impl Iterator<Item = (SimTime, NodeId, &'h Observation)> + use<'h, O, A, H> {
        self.observations()
            .filter_map(move |(at, node, observation)| {
                Some((at, node, observation.for_group(group)?))
            })
    }

    /// Returns the requests of all operations, in invocation order.
    pub fn requests(&self) -> impl Iterator<Item = &'h O> + use<'h, O, A, H> {
        self.entries.iter().filter_map(|e| {
            if let EntryKind::Invoke { ask, .. } = &e.what {
                Some(ask)
            } else {
                None
            }
        })
    }

    /// Returns the stream events that clients received, in order, as (history index, time,
    /// operation, event).
    pub fn stream_events(
        &self,
    ) -> impl Iterator<Item = (usize, SimTime, OpId, &'h H)> + use<'h, O, A, H> {
        self.entries
            .iter()
            .enumerate()
            .filter_map(|(at, e)| match &e.what {
                EntryKind::Heard { op, heard } => Some((at, e.t, *op, heard)),
                _ => None,
            })
    }

    /// Returns the voters and learners of the latest membership, or `None` if no node reported one.
    pub fn members(&self) -> Option<(&'h [NodeId], &'h [NodeId])> {
        let reported = self
            .observations()
            .filter_map(|(_, _, observation)| match observation {
                Observation::Members {
                    index,
                    voters,
                    learners,
                } => Some((*index, (&voters[..], &learners[..]))),
                _ => None,
            });
        reported
            .max_by_key(|(index, _)| *index)
            .map(|(_, members)| members)
    }

    /// Returns whether the history is complete, meaning that its last entry is [`EntryKind::End`].
    pub fn is_complete(&self) -> bool {
        matches!(
            self.entries.last(),
            Some(Entry {
                what: EntryKind::End,
                ..
            })
        )
    }

    /// Returns all operations with their outcomes, in invocation order.
    pub fn ops(&self) -> &[CompletedOp<O, A>] {
        self.ops.get_or_init(|| self.to_ops())
    }

    /// Returns all operations with their outcomes, in invocation order. Unlike [`View::ops`], this
    /// builds a new vector, which the caller can modify.
    pub fn to_ops(&self) -> Vec<CompletedOp<O, A>> {
        let mut ops: Vec<CompletedOp<O, A>> = Vec::with_capacity(self.requests().count());
        let mut open: Lookup<OpId, usize> = Lookup::default();
        for (at, entry) in self.entries.iter().enumerate() {
            let (id, end, position) = match &entry.what {
                EntryKind::Invoke { client, op, ask } => {
                    open.insert(*op, ops.len());
                    ops.push(CompletedOp {
                        id: *op,
                        client: *client,
                        ask: ask.clone(),
                        invoked: entry.t,
                        invoked_at: at,
                        ended_at: usize::MAX,
                        end: OpEnd::Open,
                        position: None,
                    });
                    continue;
                }
                EntryKind::Ok {
                    op,
                    output,
                    position,
                } => (op, OpEnd::Ok(entry.t, output.clone()), *position),
                EntryKind::Fail { op, .. } => (op, OpEnd::Fail(entry.t), None),
                EntryKind::Info { op, .. } => (op, OpEnd::Open, None),
                EntryKind::Asks { .. }
                | EntryKind::Heard { .. }
                | EntryKind::Available { .. }
                | EntryKind::Never(_)
                | EntryKind::Effect(_)
                | EntryKind::Event { .. }
                | EntryKind::Node { .. }
                | EntryKind::Notice(_)
                | EntryKind::Healed { .. }
                | EntryKind::Calm { .. }
                | EntryKind::FinalReads
                | EntryKind::End => {
                    continue;
                }
            };
            // Only the first completion of an operation counts.
            if let Some(slot) = open.remove(id) {
                if end != OpEnd::Open {
                    ops[slot].ended_at = at;
                }
                ops[slot].end = end;
                ops[slot].position = position;
            }
        }
        ops
    }
}
