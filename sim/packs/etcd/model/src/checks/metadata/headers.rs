//! Checks the header of each response, and the status code of each rejection.

use crate::{
    checks::{Witness, facts::Facts},
    ops::{
        ClientId, EntryKind, NodeId, Op, OpId, StreamEvent, View,
        call::{AdminRequest, Body, Call, Header, PrivateRequest, Reply, WatchMessage},
    },
};
use squall_collections::Lookup;

/// The requirements for a response's header.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Freshness {
    /// The header is optional.
    Optional,
    /// The header may come from a node that lags, or from an earlier request.
    Stale,
    /// The header's revision includes every write that completed before the request.
    Current,
}

fn freshness(call: &Call) -> Freshness {
    use {AdminRequest as A, PrivateRequest as P};
    match call {
        Call::Private(call) => match call.request {
            P::OpenSession => Freshness::Optional,
            _ if call.session.is_some() => Freshness::Stale,
            P::KeepAlive { .. } | P::TimeToLive { .. } | P::Leases | P::Await { .. } => {
                Freshness::Stale
            }
            P::Leader { observe: true, .. } => Freshness::Stale,
            _ => Freshness::Current,
        },
        Call::Admin {
            request: A::Alarm { .. } | A::Defragment | A::Snapshot | A::MoveLeader { .. },
            ..
        } => Freshness::Optional,
        Call::Admin { .. } => Freshness::Stale,
        Call::Watch(_) | Call::Abandon { .. } => Freshness::Optional,
    }
}

/// Returns whether the response comes from the node that the history records for the client.
fn is_from_current_node(call: &Call) -> bool {
    match call {
        Call::Private(call) => {
            call.hop == 0 && !matches!(call.request, PrivateRequest::Await { .. })
        }
        Call::Admin { hop, .. } => *hop == 0,
        Call::Watch(stream) => !stream.continues,
        Call::Abandon { .. } => false,
    }
}

/// A request without a response.
struct Pending<'h> {
    client: ClientId,
    request: &'h Op,
    /// The highest revision that a response had reported before the request, and that operation.
    floor: Option<(u64, OpId)>,
}

/// The values observed in earlier headers.
#[derive(Default)]
struct Seen {
    cluster: Option<u64>,
    targets: Lookup<ClientId, NodeId>,
    nodes: Lookup<u64, NodeId>,
    revision: Option<(u64, OpId)>,
}

/// A defect in a response.
struct Problem {
    text: String,
    /// The nodes that `text` names.
    nodes: Vec<NodeId>,
}

impl From<String> for Problem {
    fn from(text: String) -> Problem {
        Problem {
            text,
            nodes: vec![],
        }
    }
}

impl Seen {
    /// Returns the problem with a header, if it has one.
    fn header(
        &mut self,
        facts: &Facts,
        pending: &Pending<'_>,
        call: &Call,
        header: Header,
    ) -> Option<Problem> {
        let Header {
            cluster,
            member,
            term,
            ..
        } = header;
        let known = *self.cluster.get_or_insert(cluster);
        if cluster == 0 || cluster != known {
            return Some(
                format!("cluster id {cluster:x}; expected the same nonzero id in all responses")
                    .into(),
            );
        }
        if member == 0 {
            return Some("member id 0".to_string().into());
        }
        if let Some(node) = self
            .targets
            .get(&pending.client)
            .filter(|_| is_from_current_node(call))
        {
            let owner = *self.nodes.entry(member).or_insert(*node);
            if owner != *node {
                return Some(Problem {
                    text: format!("member id {member:x} from {node}, but {owner} has that id"),
                    nodes: vec![*node, owner],
                });
            }
        }
        // Nodes do not report every term in which they are candidates, but a header has the term
        // of an entry, which had a leader.
        let is_reported = || {
            facts
                .roles
                .iter()
                .any(|(_, _, reported, _)| *reported >= term)
        };
        let is_invented = facts.is_built_in && !facts.is_sharded && term > 1 && !is_reported();
        (is_invented || (term == 0 && freshness(call) == Freshness::Current))
            .then(|| format!("term {term}, in which no node was the leader").into())
    }

    /// Returns the problem with a response, if it has one.
    fn reply(
        &mut self,
        facts: &Facts,
        pending: &Pending<'_>,
        call: &Call,
        reply: &Reply,
    ) -> Option<Problem> {
        if let Body::Rejected { reason, code } = &reply.body {
            let is_queue_service = matches!(call, Call::Private(call) if matches!(
                call.request,
                PrivateRequest::Acquire { .. } | PrivateRequest::Await { .. } | PrivateRequest::Proclaim { .. }
            ));
            let expected = if is_queue_service {
                "unknown"
            } else {
                reason.code()?
            };
            return (code != expected)
                .then(|| format!("the status code `{code}`; expected `{expected}`").into());
        }
        let Some(header) = reply.header else {
            return (freshness(call) != Freshness::Optional)
                .then(|| "no header".to_string().into());
        };
        if let Some((floor, by)) = pending.floor
            && freshness(call) == Freshness::Current
            && header.revision < floor
        {
            let revision = header.revision;
            return Some(
                format!("revision {revision}, but {by} had already received revision {floor}")
                    .into(),
            );
        }
        self.header(facts, pending, call, header)
    }

    fn note_revision(&mut self, facts: &Facts, op: OpId, revision: Option<u64>) {
        // Each shard has its own revisions.
        let revision = revision.filter(|_| !facts.is_sharded);
        self.revision = self.revision.max(revision.map(|revision| (revision, op)));
    }
}

pub(super) fn check(view: &View<'_>, facts: &Facts) -> Option<Witness> {
    let (mut seen, mut requests) = (Seen::default(), Lookup::default());
    for (_, entry) in view.entries() {
        let (op, request, problem) = match &entry.what {
            EntryKind::Asks { client, node } => {
                seen.targets.insert(*client, *node);
                continue;
            }
            EntryKind::Invoke { client, op, ask } => {
                let pending = Pending {
                    client: *client,
                    request: ask.sent(),
                    floor: seen.revision,
                };
                requests.insert(*op, pending);
                continue;
            }
            EntryKind::Ok {
                op,
                output,
                position,
            } => {
                let Some(pending) = requests.remove(op) else {
                    continue;
                };
                let (Some(call), Some(reply)) = (pending.request.call(), output.reply()) else {
                    seen.note_revision(facts, *op, *position);
                    continue;
                };
                seen.note_revision(facts, *op, reply.header.map(|header| header.revision));
                (
                    op,
                    pending.request,
                    seen.reply(facts, &pending, call, reply),
                )
            }
            EntryKind::Heard {
                op,
                heard: StreamEvent::Watching(message),
            } => {
                let (WatchMessage::Received(envelope), Some(pending)) =
                    (&**message, requests.get(op))
                else {
                    continue;
                };
                let Some((call, header)) = pending.request.call().zip(envelope.header) else {
                    continue;
                };
                seen.note_revision(facts, *op, Some(header.revision));
                (
                    op,
                    pending.request,
                    seen.header(facts, pending, call, header),
                )
            }
            _ => continue,
        };
        if let Some(Problem { text, nodes }) = problem {
            let summary = format!("the response to {op} `{request}` has {text}");
            let witness = Witness::new("wrong-header", entry.t, vec![*op], summary);
            return Some(witness.with_nodes(nodes));
        }
    }
    None
}
