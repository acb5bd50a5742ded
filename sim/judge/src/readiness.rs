//! Checks that every node that should be running at the end of a run is also ready.

use crate::{Verdict, Witness};
use squall_history::{EntryKind, Event, EventKind, EventSubject, NodeId, Notice, SimTime, View};
use std::fmt;

/// The event recorded at the end of a run for a member that has never been ready.
pub const NEVER_READY: Event = Event::custom(&EventKind {
    name: "node-never-ready",
    subject: Some(EventSubject::Node),
    about: "a node never became ready",
});

/// The event recorded at the end of a run for a node that was ready earlier, but no longer is.
pub const NOT_REJOINED: Event = Event::custom(&EventKind {
    name: "node-not-rejoined",
    subject: Some(EventSubject::Node),
    about: "a node did not become ready again",
});

/// The event recorded at the end of a run for a node that has served nothing, if its test failed.
pub const NOT_PROBED: Event = Event::custom(&EventKind {
    name: "node-not-probed",
    subject: Some(EventSubject::Node),
    about: "the client that should test a node returned no outcome",
});

/// The event recorded at the end of a run for a node that ignores clients, but may be a standby.
pub const NEVER_RESPONDED: Event = Event::custom(&EventKind {
    name: "node-never-responded",
    subject: Some(EventSubject::Node),
    about: "a node sent clients no byte, and no failover tested it",
});

/// Returns a violation for nodes that did not rejoin. Nodes that were never ready may only be
/// misconfigured, so they make the verdict `unknown`.
pub(crate) fn check_readiness(view: &View<'_>) -> Verdict {
    if let Some(nodes) = nodes_with(view, NOT_REJOINED) {
        let summary = format!(
            "{nodes} worked earlier, but did not become ready to serve after the faults ended. If recovery \
             is only slow, raise `liveness.overtime`{}",
            nodes.describe_error(view)
        );
        let witness = Witness::new("not-rejoined", nodes.since, vec![], summary);
        return witness.with_nodes(nodes.ids).into();
    }
    if let Some(nodes) = nodes_with(view, NOT_PROBED) {
        return Verdict::Unknown(format!(
            "{nodes} served nothing, and the client that should test this returned no outcome. Make \
             the client end each operation within its timeout"
        ));
    }
    nodes_with(view, NEVER_READY).map_or(Verdict::Valid, |nodes| {
        Verdict::Unknown(format!(
            "{nodes} never became ready to serve, so only part of the cluster was tested. Check the node \
             logs and, in a system file, `ready` and `ports`; a role that serves no requests needs \
             `clients: false`. Leave unused nodes out of the cluster, and use enough keys for \
             every shard. If startup is only slow, raise `liveness.overtime`{}",
            nodes.describe_error(view)
        ))
    })
}

/// The nodes for which an event was recorded.
struct AffectedNodes {
    /// The time of the first such event.
    since: SimTime,
    /// This is never empty.
    ids: Vec<NodeId>,
}

impl AffectedNodes {
    /// Returns a sentence with the first error that one of the nodes has printed, or else nothing.
    fn describe_error(&self, view: &View<'_>) -> String {
        let error = view.entries().find_map(|(_, entry)| {
            let Notice::Logs(summary) = entry.what.notice()? else {
                return None;
            };
            let mut errors = summary.node_errors.iter();
            errors.find(|(node, _)| self.ids.contains(node))
        });
        error.map_or(String::new(), |(node, text)| {
            format!(". {node} printed: {text}")
        })
    }
}

impl fmt::Display for AffectedNodes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, node) in self.ids.iter().enumerate() {
            let separator = match index {
                0 => "",
                _ if index + 1 == self.ids.len() => " and ",
                _ => ", ",
            };
            write!(f, "{separator}{node}")?;
        }
        Ok(())
    }
}

/// Returns the nodes of the event `wanted`, if it occurred.
fn nodes_with(view: &View<'_>, wanted: Event) -> Option<AffectedNodes> {
    let found = view.entries().filter_map(|(_, entry)| match entry.what {
        EntryKind::Event { event, node } if event == wanted => Some((entry.t, node?)),
        _ => None,
    });
    let (times, ids): (Vec<SimTime>, Vec<NodeId>) = found.unzip();
    let since = *times.first()?;
    Some(AffectedNodes { since, ids })
}
