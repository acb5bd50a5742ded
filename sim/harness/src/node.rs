//! The handle that a custom service receives when a node boots.

use crate::canonical::to_json;
use serde::Serialize;
use sha2::{Digest, Sha256};
use squall_history::{Observation, Role};
use squall_host::on_machine;
use squall_run::NodeContext;
use std::{
    collections::BTreeMap,
    net::SocketAddr,
    sync::{Arc, Mutex},
};

/// A node of the simulated cluster. The service uses it to find its peers and to report its state.
#[derive(Clone)]
pub struct Node(Arc<Inner>);

struct Inner {
    context: NodeContext,
    /// The state last passed to [`Node::report_state`].
    last_state: Mutex<Option<serde_json::Value>>,
}

impl Node {
    pub(crate) fn new(context: NodeContext) -> Node {
        Node(Arc::new(Inner {
            context,
            last_state: Mutex::default(),
        }))
    }

    /// Returns the node's id, counted from 1. The node with id 1 has the host name `n1`.
    pub fn id(&self) -> u64 {
        self.0.context.id.0.into()
    }

    /// Returns the address on which the node should listen.
    pub fn addr(&self) -> SocketAddr {
        self.0.context.hosts[&self.0.context.id]
    }

    /// Returns the ids and addresses of the cluster's initial members, including this node.
    pub fn members(&self) -> BTreeMap<u64, SocketAddr> {
        self.0
            .context
            .members
            .iter()
            .map(|(id, addr)| (id.0.into(), *addr))
            .collect()
    }

    /// Returns the ids and addresses of the initial members other than this node.
    pub fn peers(&self) -> BTreeMap<u64, SocketAddr> {
        let mut members = self.members();
        members.remove(&self.id());
        members
    }

    /// Records the node's current state, which `replay --until` displays. A state that equals the
    /// previous one is not recorded again.
    pub fn report_state(&self, state: &impl Serialize) {
        let state = to_json(state)
            .unwrap_or_else(|e| format!("the state cannot be serialized: {e}").into());
        let mut shown = self.0.last_state.lock().expect("the mutex is not poisoned");
        if shown.as_ref() != Some(&state) {
            *shown = Some(state.clone());
            on_machine(|| self.0.context.reporter.report(Observation::State { state }));
        }
    }

    /// Reports that this node is the leader in `term`. Faults use this to resolve targets such as
    /// `leader`; see [`Harness::has_leaders`](crate::Harness::has_leaders).
    pub fn report_leader(&self, term: u64) {
        self.report_role(term, Role::Leader);
    }

    /// Reports that this node is a follower in `term`.
    pub fn report_follower(&self, term: u64) {
        self.report_role(term, Role::Follower);
    }

    fn report_role(&self, term: u64, role: Role) {
        on_machine(|| {
            self.0.context.reporter.report(Observation::Role {
                term,
                role,
                leader: None,
            })
        });
    }

    /// Registers a function that returns the index of the last log entry that the node applied, and
    /// the node's state.
    ///
    /// At the end of a run, the `replicas-equal` checker requires that replicas with the same index
    /// have the same state, and the `liveness` checker requires that every replica has reached the
    /// highest index. `replay --until` displays the state at any time.
    ///
    /// The function must only read memory. When states are compared, order is ignored in maps, hash
    /// sets and binary heaps, and matters in other sequences. If the state fails to serialize, the
    /// run ends with an error.
    pub fn state_probe<S: Serialize>(&self, state: impl Fn() -> (u64, S) + Send + 'static) {
        let read = Arc::new(Mutex::new(state));
        let (state, node) = (read.clone(), self.0.context.id);
        self.0.context.on_inspect(move || {
            let (applied, state) = read.lock().expect("the mutex is not poisoned")();
            serde_json::json!({ "applied": applied, "state": to_json(&state).unwrap_or_else(|e| e.to_string().into()) })
        });
        let probe = move || {
            let (applied, state) = state.lock().expect("the mutex is not poisoned")();
            let text = match to_json(&state) {
                Ok(state) => state.to_string(),
                Err(e) => panic!(
                    "the state that {node} passes to `Node::state_probe` cannot be \
                     serialized, so replicas cannot be compared: {e}"
                ),
            };
            let digest = Sha256::digest(text.as_bytes());
            vec![Observation::Final {
                applied,
                hash: u64::from_be_bytes(digest[..8].try_into().expect("eight bytes")),
            }]
        };
        self.0.context.on_probe(probe);
    }
}
