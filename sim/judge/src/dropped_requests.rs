//! Checks the guarantee that a graceful restart drops no request.

use crate::{Verdict, Witness, sink::Sink};
use squall_history::{EntryKind, NodeId, Notice, OpId, SimTime, View, abbreviate};

/// The number of further dropped requests that a witness lists.
const LISTED_MAX: usize = 4;

/// Returns the restarts that tested the guarantee, each with its node, its time and the dropped requests.
fn restarts<'v>(view: &'v View<'_>) -> impl Iterator<Item = (NodeId, SimTime, Vec<OpId>)> + 'v {
    view.entries()
        .filter_map(|(_, entry)| match entry.what.notice()? {
            Notice::GracefulRestart {
                node,
                signalled,
                dropped,
            } => Some((*node, *signalled, dropped.clone())),
            _ => None,
        })
}

pub(crate) fn applies(view: &View<'_>) -> bool {
    restarts(view).next().is_some()
}

/// Returns the time at which an unsuccessful operation ended, and a description with its error.
pub(crate) fn describe(view: &View<'_>, id: OpId) -> Option<(SimTime, String)> {
    let mut request = None;
    view.entries().find_map(|(_, entry)| match &entry.what {
        EntryKind::Invoke { client, op, ask } if *op == id => {
            request = Some(format!("{client}'s {id} {}", abbreviate(&ask.to_string())));
            None
        }
        EntryKind::Fail { op, why, .. } | EntryKind::Info { op, why } if *op == id => {
            Some((entry.t, format!("{} ({why})", request.take()?)))
        }
        _ => None,
    })
}

pub(crate) fn check(view: &View<'_>) -> Verdict {
    let violation = |(node, signalled, mut ops): (NodeId, SimTime, Vec<OpId>)| {
        let (at, request) = describe(view, *ops.first()?)?;
        let more = match ops.len() - 1 {
            0 => String::new(),
            count => format!(", and {count} more"),
        };
        let summary =
            format!("the graceful restart of {node} at {signalled} dropped {request}{more}");
        let others = ops.split_off(1).into_iter().take(LISTED_MAX);
        let others = others.filter_map(|op| describe(view, op));
        let witness = Witness {
            details: Vec::from_iter(others.map(|(_, text)| format!("it also dropped {text}"))),
            ..Witness::new("dropped-request", at, ops, summary)
        };
        Sink::of(view).offer(witness.with_nodes([node]).into())
    };
    restarts(view).find_map(violation).unwrap_or(Verdict::Valid)
}
