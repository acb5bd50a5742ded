//! The operations of a history in their typed form, grouped for the checkers.

use crate::{
    request::Request,
    response::Response,
    spec::{Guarantee, OpSpec, WorkloadSpec},
};
use squall_collections::Collect;
use squall_history::{CompletedOp, EntryKind, NodeId, OpEnd, SimTime, View};
use squall_judge::{Verdict, Witness};
use std::{collections::BTreeMap, fmt};

/// One operation.
#[derive(Clone, Copy)]
pub(crate) struct Call<'v> {
    pub(crate) op: &'v CompletedOp,
    pub(crate) request: &'v Request,
    /// The response, if the operation succeeded and its result is well-formed.
    pub(crate) response: Option<&'v Response>,
    /// The response, if it is [malformed](Response::Malformed). The outcome then counts as unknown.
    pub(crate) malformed: Option<&'v Response>,
    /// True if the operation was invoked after the load had stopped.
    pub(crate) is_final: bool,
    /// The node that served the operation, if it succeeded and its client reports nodes.
    pub(crate) served_by: Option<NodeId>,
    /// True if the client reports nodes, but the one that served this operation is not known.
    pub(crate) is_unattributed: bool,
}

impl<'v> Call<'v> {
    pub(crate) fn is_unknown(&self) -> bool {
        self.op.end == OpEnd::Open || self.malformed.is_some()
    }

    /// Returns whether the client has certainly understood a response, even if that is malformed.
    pub(crate) fn was_understood(&self) -> bool {
        match self.malformed {
            Some(Response::Malformed { may_be_misread, .. }) => !may_be_misread,
            _ => self.response.is_some(),
        }
    }

    /// Returns whether the operation may have changed its object.
    pub(crate) fn may_have_applied(&self) -> bool {
        self.is_unknown()
            || self
                .response
                .is_some_and(|r| *r != Response::Applied(false))
    }

    /// Returns whether the service confirmed that the operation changed its object.
    pub(crate) fn is_acknowledged(&self) -> bool {
        self.response.is_some_and(|response| {
            !matches!(response, Response::Applied(false) | Response::Absent)
        })
    }

    /// Returns the time of the outcome, or of the invocation if the outcome is unknown.
    pub(crate) fn ended(&self) -> SimTime {
        match self.op.end {
            OpEnd::Ok(at, _) | OpEnd::Fail(at) => at,
            OpEnd::Open => self.op.invoked,
        }
    }

    /// Returns the node that served the operation, if the request was for a particular replica.
    fn replica(&self) -> Option<NodeId> {
        self.request.replica.and(self.served_by)
    }

    /// Returns the steps of a transaction, or else the operation itself.
    pub(crate) fn accesses(self) -> impl Iterator<Item = Access<'v>> {
        let steps = self.request.accesses().enumerate();
        steps.map(move |(step, (op, key, value))| Access {
            call: self,
            op,
            key,
            value,
            observed: self.response.map_or(&[], |response| response.values(step)),
        })
    }
}

impl fmt::Display for Call<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}'s {} ({}", self.op.client, self.op.id, self.request)?;
        match self.replica() {
            Some(node) => write!(f, " on {node})"),
            None => write!(f, ")"),
        }
    }
}

/// The part of an operation that concerns one key.
#[derive(Clone, Copy)]
pub(crate) struct Access<'v> {
    pub(crate) call: Call<'v>,
    pub(crate) op: &'static OpSpec,
    pub(crate) key: &'v str,
    /// The value that is stored. It is empty if there is none.
    pub(crate) value: &'v str,
    /// The values that a read or a dequeue returned.
    pub(crate) observed: &'v [String],
}

/// One key, with its accesses in order of invocation.
pub(crate) struct Object<'v> {
    pub(crate) workload: &'static WorkloadSpec,
    pub(crate) key: &'v str,
    /// The weakest guarantee among the key's requests.
    pub(crate) guarantee: Guarantee,
    pub(crate) accesses: Vec<Access<'v>>,
}

impl<'v> Object<'v> {
    pub(crate) fn writes(&self) -> impl Iterator<Item = &Access<'v>> {
        self.accesses.iter().filter(|access| !access.op.observes())
    }

    pub(crate) fn acknowledged(&self) -> Vec<&Access<'v>> {
        self.writes()
            .filter(|write| write.call.is_acknowledged())
            .collect()
    }

    pub(crate) fn calls(&self) -> impl Iterator<Item = Call<'v>> {
        self.accesses.iter().map(|access| access.call)
    }

    /// Returns the reads and dequeues that succeeded.
    pub(crate) fn reads(&self) -> impl Iterator<Item = &Access<'v>> {
        let accesses = self.accesses.iter();
        accesses.filter(|access| access.op.observes() && access.call.response.is_some())
    }

    /// Returns, for each node, the last successful read among those that compare replicas.
    pub(crate) fn replica_reads(&self) -> Vec<&Access<'v>> {
        let by_node = self
            .reads()
            .filter_map(|read| Some((read.call.request.replica?, read)));
        by_node.into_iter().collect_map().into_values().collect()
    }
}

/// Returns the operations of a history, in order of invocation.
pub(crate) fn calls<'v>(view: &'v View<'_>) -> Vec<Call<'v>> {
    let mut entries = view.entries();
    let marker = entries.find(|(_, entry)| matches!(entry.what, EntryKind::FinalReads));
    let mut targets: BTreeMap<_, Vec<(usize, NodeId)>> = BTreeMap::new();
    for (index, entry) in view.entries() {
        if let EntryKind::Asks { client, node } = entry.what {
            targets.entry(client).or_default().push((index, node));
        }
    }
    let served_by = |op: &CompletedOp| {
        let changes = op.output().and(targets.get(&op.client))?;
        let before = changes.partition_point(|(index, _)| *index < op.ended_at);
        changes[..before].last().map(|(_, node)| *node)
    };
    let call = |op: &'v CompletedOp| {
        let response = op.output().and_then(|output| output.get::<Response>());
        Some(Call {
            op,
            request: op.ask.get()?,
            response: response.filter(|it| it.problem().is_none()),
            malformed: response.filter(|it| it.problem().is_some()),
            is_final: marker.is_some_and(|(index, _)| op.invoked_at > index),
            served_by: served_by(op).filter(|node| *node != NodeId::NONE),
            is_unattributed: served_by(op) == Some(NodeId::NONE),
        })
    };
    view.ops().iter().filter_map(call).collect()
}

/// Groups operations by key.
pub(crate) fn objects<'v>(calls: &[Call<'v>]) -> Vec<Object<'v>> {
    let mut objects: BTreeMap<(usize, &str), Object<'v>> = BTreeMap::new();
    for access in calls.iter().flat_map(|call| call.accesses()) {
        let (request, key) = (access.call.request, access.key);
        let workload = request.spec();
        let object = objects.entry((workload.index(), key)).or_insert(Object {
            workload,
            key,
            guarantee: request.guarantee,
            accesses: Vec::new(),
        });
        object.guarantee = object.guarantee.min(request.guarantee);
        object.accesses.push(access);
    }
    objects.into_values().collect()
}

/// Returns whether any request of a history satisfies `predicate`.
pub(crate) fn any_request(view: &View<'_>, predicate: impl Fn(&Request) -> bool) -> bool {
    view.requests().any(|op| op.get().is_some_and(&predicate))
}

/// Returns the first violation among `verdicts`, or else the first unknown verdict.
pub(crate) fn worst(verdicts: impl IntoIterator<Item = Verdict>) -> Verdict {
    let mut worst = Verdict::Valid;
    for verdict in verdicts {
        match verdict {
            Verdict::Invalid(_) => return verdict,
            Verdict::Unknown(_) if worst == Verdict::Valid => worst = verdict,
            _ => {}
        }
    }
    worst
}

/// Returns a violation that `calls` demonstrate. It becomes certain when the last of them ends.
pub(crate) fn violation(kind: &'static str, summary: String, calls: &[Call<'_>]) -> Verdict {
    let at = calls.iter().map(Call::ended).max().unwrap_or(SimTime(0));
    let ids = calls.iter().map(|call| call.op.id).collect();
    let replicas = calls.iter().filter_map(Call::replica);
    Witness::new(kind, at, ids, summary)
        .with_nodes(replicas)
        .into()
}
