//! Detects a `valid` verdict that depends on statics or thread-locals. All simulated nodes share
//! those, and they survive a restart.
//!
//! If the nodes exchange no messages, each node is an independent service. If a service stops
//! completely and never reads its disk again, it restarts from its initial state. A *lifetime* is
//! the period between two such resets of one independent service. The operations of each lifetime
//! must pass the check by themselves. If they pass only together with those of other lifetimes,
//! data moved between lifetimes by a path that the simulation does not model.

use squall_history::{ClientId, Entry, EntryKind, NodeId, Observation, OpId, View};
use squall_judge::{Checker, Verdict, without_minimization};
use squall_run::{CLIENT_SIDE_ROUTING, NO_PEER_MESSAGES, RESTART_WITHOUT_DISK_READ};
use std::collections::{BTreeMap, BTreeSet};

/// A group of nodes that can exchange data: one isolated node, or the whole cluster (`None`).
type Group = Option<NodeId>;

/// Identifies a period during which a group of nodes keeps its state. It consists of the group and
/// the number of times that the group lost all its state before this period.
type Lifetime = (Group, u32);

/// Returns a checker like `checker`, whose verdict is `unknown` instead of `valid` if the operations
/// are valid only because nodes share statics or thread-locals.
pub(crate) fn isolated(checker: &Checker) -> Checker {
    let inner = Checker { ..*checker };
    let check = Box::leak(Box::new(move |view: &View<'_>| check(view, &inner)));
    Checker { check, ..*checker }
}

fn check(view: &View<'_>, checker: &Checker) -> Verdict {
    let verdict = (checker.check)(view);
    if verdict != Verdict::Valid {
        return verdict;
    }
    // The first lifetime of a connected cluster has nothing to inherit from.
    for ((group, resets), entries) in lifetimes(view)
        .into_iter()
        .filter(|(lifetime, _)| *lifetime != (None, 0))
    {
        let part = View::new(&entries);
        if (checker.applies)(&part)
            && let Verdict::Invalid(witness) = without_minimization(|| (checker.check)(&part))
        {
            let target = group.map_or("the service".to_string(), |node| node.to_string());
            let source = match (group, resets) {
                (_, 0) => "from another node, although the nodes exchanged no messages",
                (None, _) => "from before a restart, although it never read its disk",
                (Some(_), _) => {
                    "from another node or from before a restart, although it got no message and \
                     never read its disk"
                }
            };
            return Verdict::Unknown(format!(
                "at {}, {target} returned data {source}. Simulated nodes share statics and \
                 thread-locals, which also survive a restart. Keep each node's state in values \
                 that the service function creates",
                witness.at
            ));
        }
    }
    Verdict::Valid
}

/// Groups the invocations and outcomes of the operations by [`Lifetime`].
/// Returns an empty map if messages and disk reads could have carried data between all nodes and
/// across all restarts.
fn lifetimes(view: &View<'_>) -> BTreeMap<Lifetime, Vec<Entry>> {
    let (mut no_messages, mut routed) = (false, false);
    let (mut restarted, mut never_read) = (BTreeSet::new(), BTreeSet::new());
    for (_, entry) in view.entries() {
        match &entry.what {
            EntryKind::Event { event, .. } if event.name() == NO_PEER_MESSAGES.name => {
                no_messages = true
            }
            EntryKind::Event { event, .. } if event.name() == CLIENT_SIDE_ROUTING.name => {
                routed = true
            }
            EntryKind::Event {
                event,
                node: Some(node),
            } if event.name() == RESTART_WITHOUT_DISK_READ.name => _ = never_read.insert(*node),
            EntryKind::Node {
                node,
                saw:
                    Observation::Booted {
                        incarnation: 2.., ..
                    },
            } => _ = restarted.insert(*node),
            _ => {}
        }
    }
    let isolated = no_messages && !routed;
    if !isolated && never_read.is_empty() {
        return BTreeMap::new();
    }
    let group_of = |node: NodeId| isolated.then_some(node);
    let persistent: BTreeSet<Group> = restarted
        .difference(&never_read)
        .map(|node| group_of(*node))
        .collect();
    let spans = spans(view, &group_of, &persistent);
    let mut lifetimes: BTreeMap<Lifetime, Vec<Entry>> = BTreeMap::new();
    for (_, entry) in view.entries() {
        let (EntryKind::Invoke { op, .. }
        | EntryKind::Ok { op, .. }
        | EntryKind::Fail { op, .. }
        | EntryKind::Info { op, .. }) = &entry.what
        else {
            continue;
        };
        let Some(&(group, first, last)) = spans.get(op) else {
            continue;
        };
        // It took effect in one of these lifetimes, but the history does not show in which.
        if first != last && matches!(entry.what, EntryKind::Ok { .. }) {
            continue;
        }
        for resets in first..=last {
            let entries = lifetimes.entry((group, resets)).or_default();
            entries.push(entry.clone());
        }
    }
    lifetimes
}

/// Returns three values for each operation that ended: the node group that it was last sent to, the
/// number of times that group had lost its state when the operation was sent, and that number when
/// it ended. The `persistent` groups read their disks, so they never lose their state.
fn spans(
    view: &View<'_>,
    group_of: &dyn Fn(NodeId) -> Group,
    persistent: &BTreeSet<Group>,
) -> BTreeMap<OpId, (Group, u32, u32)> {
    let (mut running, mut resets) = (BTreeSet::<NodeId>::new(), BTreeMap::<Group, u32>::new());
    // Each client's target, with its reset count at the client's latest request.
    let mut targets: BTreeMap<ClientId, Lifetime> = BTreeMap::new();
    let (mut clients, mut spans) = (BTreeMap::new(), BTreeMap::new());
    for (_, entry) in view.entries() {
        let count = |group: Group| resets.get(&group).copied().unwrap_or(0);
        match &entry.what {
            EntryKind::Node {
                node,
                saw: Observation::Booted { .. },
            } => _ = running.insert(*node),
            EntryKind::Node {
                node,
                saw:
                    Observation::Stopped | Observation::Refused { .. } | Observation::Panicked { .. },
            } => {
                let group = group_of(*node);
                if running.remove(node)
                    && !persistent.contains(&group)
                    && running.iter().all(|other| group_of(*other) != group)
                {
                    *resets.entry(group).or_default() += 1;
                }
            }
            EntryKind::Asks { client, node } if *node != NodeId::NONE => {
                _ = targets.insert(*client, (group_of(*node), count(group_of(*node))))
            }
            EntryKind::Invoke { client, op, .. } => {
                clients.insert(*op, *client);
                targets
                    .entry(*client)
                    .and_modify(|(group, first)| *first = count(*group));
            }
            EntryKind::Ok { op, .. } | EntryKind::Fail { op, .. } | EntryKind::Info { op, .. } => {
                if let Some(&(group, first)) =
                    clients.remove(op).and_then(|client| targets.get(&client))
                {
                    spans.insert(*op, (group, first, count(group)));
                }
            }
            _ => {}
        }
    }
    spans
}
