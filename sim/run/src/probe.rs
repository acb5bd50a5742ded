//! Finds nodes that are ready but serve nothing, while their peers do.
//!
//! Clients avoid such a node, so no checker would notice it. A service may also let only its primary
//! serve. A node is therefore reported only if two others serve the same reads.

use crate::{context::RunContext, pack::Client};
use squall_env::Env;
use squall_history::{Entry, EntryKind, NodeId, Observation, Op, Outcome, SimTime, target_nodes};
use squall_judge::{NEVER_READY, NOT_REJOINED};
use squall_machine::SimEnv;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};
use tokio::sync::oneshot;

/// The number of changes of the serving node that are more than a few failovers would explain.
const SWITCHES_MIN: usize = 4;

/// The pause between two rounds of reads.
const PAUSE: Duration = Duration::from_millis(500);

/// The nodes that have served operations.
#[derive(Default)]
struct Servers {
    ever: BTreeSet<NodeId>,
    since_boot: BTreeSet<NodeId>,
    /// The number of successful operations that another node served than the previous one.
    switches: usize,
}

impl Servers {
    fn of(history: &[Entry]) -> Servers {
        let (targets, mut servers, mut last) = (target_nodes(history), Servers::default(), None);
        for entry in history {
            if let EntryKind::Node {
                node,
                saw: Observation::Booted { .. },
            } = &entry.what
            {
                servers.since_boot.remove(node);
            } else if let EntryKind::Ok { op, .. } = &entry.what
                && let Some(&node) = targets.get(op)
            {
                servers.ever.insert(node);
                servers.since_boot.insert(node);
                servers.switches += usize::from(last.replace(node).is_some_and(|it| it != node));
            }
        }
        servers
    }
}

/// Sends `reads` to each of `nodes` that has served nothing since its boot, and records those that
/// serve none by `deadline`. `connect` creates a client for one node. The reads are not recorded.
pub(crate) async fn probe_nodes(
    context: &Arc<RunContext>,
    nodes: Vec<NodeId>,
    reads: Vec<Op>,
    connect: impl Fn(NodeId) -> Box<dyn Client> + Send + 'static,
    deadline: SimTime,
) {
    let servers = context.recorder.inspect(Servers::of);
    let mut silent = nodes.clone();
    silent.retain(|node| !servers.since_boot.contains(node));
    if silent.is_empty() || reads.is_empty() || nodes.len() < 3 || servers.switches < SWITCHES_MIN {
        return;
    }
    let (machine, clock) = (&context.machine, context.clone());
    let (host, (sender, receiver)) = (machine.client_host(1), oneshot::channel());
    machine.end_process(host, false);
    machine.boot(host, move |_| async move {
        let clients = nodes
            .into_iter()
            .map(move |node| (node, connect(node)))
            .collect();
        let is_late = || clock.now() >= deadline;
        _ = sender.send(still_silent(silent, clients, &reads, is_late).await);
        Ok(())
    });
    // The timeout covers a client that ignores its own.
    let limit = machine.sleep_until(deadline.max(context.now()) + Duration::from_secs(600));
    let silent = tokio::select! {
        biased;
        silent = receiver => silent.unwrap_or_default(),
        () = limit => vec![],
    };
    for node in silent {
        let event = if servers.ever.contains(&node) {
            NOT_REJOINED
        } else {
            NEVER_READY
        };
        context.record(EntryKind::Event {
            event,
            node: Some(node),
        });
    }
}

/// Returns those of the `silent` nodes that serve no read in time, although two other nodes do.
async fn still_silent(
    mut silent: Vec<NodeId>,
    mut clients: BTreeMap<NodeId, Box<dyn Client>>,
    reads: &[Op],
    is_late: impl Fn() -> bool,
) -> Vec<NodeId> {
    // A node may hold only some of the keys, so each round uses another read.
    for read in reads.iter().cycle() {
        let (is_last, mut served) = (is_late(), 0);
        let others = clients.keys().filter(|node| !silent.contains(node));
        for node in Vec::from_iter(silent.iter().chain(others).copied()) {
            let client = clients.get_mut(&node).expect("every node has a client");
            if !silent.is_empty() && matches!(client.call(read).await, Outcome::Ok(_)) {
                silent.retain(|other| *other != node);
                served += 1;
            }
        }
        if served < 2 {
            silent.clear();
        }
        if silent.is_empty() || is_last {
            break;
        }
        SimEnv::sleep(PAUSE).await;
    }
    silent
}
