//! Boots nodes and tracks the cluster's membership: the initial nodes, those that join and those
//! that are removed. Also sends admin requests to nodes.

use crate::{
    context::RunContext,
    deployment::{Contacts, addresses},
    hosting::Hosting,
    lifecycle::{Lifecycle, NodeState, SharedState},
    pack::{CommandHandler, NodeContext, NodeHooks, Pack, Reporter},
    restarts::RestartQueue,
    thresholds::FINAL_QUERY_OVERTIME,
};
use squall_effect::{Admin, AdminError, Party, budget::Voters};
use squall_history::{
    Effect, EffectChange as Change, EffectResult, EntryKind, Event, FaultRef, NodeId, Observation,
    ProbedState, SimTime,
};
use squall_machine::{AbortKind, Process, SimDisk, SimNet};
use squall_scenario::{Plan, PlannedFault, PlannedStart, RoleNodes};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    sync::{
        Arc, Mutex, MutexGuard,
        atomic::{AtomicU32, AtomicU64, Ordering},
    },
    time::Duration,
};

/// The maximum number of nodes that may join during a run. Once that many have been started,
/// further `grow` faults add no node.
const RESERVE_NODES_MAX: u32 = 12;

/// Returns the number of node hosts, including those reserved for nodes that join.
pub(crate) fn node_hosts(plan: &Plan) -> u32 {
    let times = |fault: &PlannedFault| {
        if let PlannedStart::On(wait) = fault.start {
            wait.repeat
        } else {
            1
        }
    };
    let requested = plan.planned_faults().iter().fold(0u32, |sum, f| {
        sum.saturating_add(f.fault.facts().newcomers.saturating_mul(times(f)))
    });
    plan.nodes() + requested.min(RESERVE_NODES_MAX)
}

pub(crate) struct Membership {
    context: Arc<RunContext>,
    pack: Arc<dyn Pack>,
    /// The cluster's initial nodes.
    founders: Vec<NodeId>,
    /// The initial nodes and the reserve nodes, which may join the cluster later.
    hosts: Vec<NodeId>,
    serving: Contacts,
    /// The number of nodes that have been started to join the cluster during the run.
    joined: AtomicU32,
    /// The nodes whose removal has been requested.
    leaving: Mutex<BTreeSet<NodeId>>,
    hooks: BTreeMap<NodeId, Arc<Mutex<NodeHooks>>>,
    states: Arc<BTreeMap<NodeId, SharedState>>,
    restarts: Arc<RestartQueue>,
    /// A token of which each running action, and a setup during faults, holds a clone.
    pub(crate) commands: Arc<()>,
    /// A token of which each change by `membership` commands holds a clone, until it is complete.
    pub(crate) changes: Arc<()>,
    /// The time at which the last such command has succeeded, in nanoseconds.
    pub(crate) last_change: AtomicU64,
}

impl Membership {
    pub(crate) fn new(context: Arc<RunContext>, pack: Arc<dyn Pack>) -> Membership {
        let (machine, size) = (&context.machine, context.plan.nodes());
        let ids = (1..=machine.config().nodes).map(NodeId);
        let hosts = Vec::from_iter(ids.clone());
        let founders = hosts[..size as usize].to_vec();
        let mut serving = Contacts {
            machine: machine.clone(),
            nodes: hosts.clone(),
        };
        let binary = context.plan.profile().binary.as_ref();
        let member_role = binary.and_then(|binary| binary.member_role);
        for (index, RoleNodes { role, nodes }) in context.plan.roles(size).iter().enumerate() {
            let has_role =
                |id: &NodeId| nodes.contains(id) || (id.0 > size && member_role == Some(index));
            serving
                .nodes
                .retain(|id| role.serves_clients || !has_role(id));
        }
        let states = ids.clone().map(|id| (id, SharedState::default())).collect();
        let hooks = ids.map(|id| (id, Arc::default())).collect();
        Membership {
            context,
            pack,
            founders,
            hosts,
            serving,
            joined: AtomicU32::new(0),
            leaving: Mutex::default(),
            hooks,
            states: Arc::new(states),
            restarts: Arc::default(),
            commands: Arc::default(),
            changes: Arc::default(),
            last_change: AtomicU64::new(0),
        }
    }

    pub(crate) fn hosting(&self) -> Hosting {
        Hosting::of(&*self.pack)
    }

    /// Returns the part of a node's state that persists across restarts.
    pub(crate) fn state(&self, node: NodeId) -> MutexGuard<'_, NodeState> {
        self.states[&node].lock()
    }

    /// Returns whether the node is running but has declared that it is not ready.
    pub(crate) fn is_starting(&self, node: NodeId) -> bool {
        let machine = &self.context.machine;
        machine.is_running(machine.node(node)) && self.state(node).starting.is_some()
    }

    /// Adds the first relevant error that the node has printed to the summary of the output.
    pub(crate) fn note_printed_error(&self, node: NodeId) {
        let error = self.state(node).printed_error();
        if let Some(error) = error {
            self.context.recorder.note_node_error(node, error);
        }
    }

    /// Aborts the run if an initial node has never been ready, and faults cannot be the reason:
    /// either the plan has none, or no node at all has been ready although they have ended.
    pub(crate) async fn require_readiness(&self) {
        let machine = &self.context.machine;
        let was_ready = |id: &NodeId| self.state(*id).was_ever_ready;
        if !self.context.plan.planned_faults().is_empty() && self.founders.iter().any(was_ready) {
            return;
        }
        for id in self.founders.iter().filter(|id| !was_ready(id)) {
            let diagnosis = self.state(*id).starting.as_ref().map(|describe| describe());
            if let (Some(text), Some(process)) = (diagnosis, machine.process(machine.node(*id))) {
                self.context.note_failed_start(*id);
                process.abort_run(AbortKind::Startup, &text);
                // The run ends once this poll returns.
                return self.context.sleep(Duration::from_millis(1)).await;
            }
        }
    }

    fn leaving(&self) -> MutexGuard<'_, BTreeSet<NodeId>> {
        self.leaving.lock().expect("this mutex is never poisoned")
    }

    /// Returns the address of every node, including those that may join the cluster later.
    pub(crate) fn hosts(&self) -> BTreeMap<NodeId, SocketAddr> {
        addresses(&self.context.machine, self.hosts.iter().copied())
    }

    /// Returns the cluster's initial nodes.
    pub(crate) fn founders(&self) -> Vec<NodeId> {
        self.founders.clone()
    }

    /// Starts a node, unless it is already running.
    pub(crate) fn boot(&self, id: NodeId) {
        let machine = &self.context.machine;
        let host = machine.node(id);
        if machine.is_running(host) {
            return;
        }
        let hooks = self.hooks[&id].clone();
        *hooks.lock().expect("this mutex is never poisoned") = NodeHooks::default();
        self.state(id).begin_boot(self.context.now());
        self.context.work.forgive();
        machine.boot(host, |process| {
            let node = NodeContext {
                id,
                members: addresses(machine, self.founders()),
                hosts: self.hosts(),
                joins: !self.founders.contains(&id) || machine.was_wiped(host),
                cluster: self.context.plan.cluster.clone(),
                net: SimNet::current(),
                disk: SimDisk::current(),
                reporter: Reporter {
                    context: self.context.clone(),
                    node: id,
                    incarnation: process.incarnation,
                },
                lifecycle: Lifecycle {
                    context: self.context.clone(),
                    node: id,
                    state: self.states[&id].clone(),
                    states: self.states.clone(),
                    restarts: self.restarts.clone(),
                },
                hooks,
            };
            let lifecycle =
                (!Hosting::of(&*self.pack).classifies_exits).then(|| node.lifecycle.clone());
            let main = self.pack.boot(node);
            async move {
                main.await?;
                if let Some(lifecycle) = lifecycle {
                    lifecycle.report_return(&process);
                }
                Ok(())
            }
        });
    }

    /// Performs the restarts that nodes request, until this future is dropped.
    pub(crate) async fn restart_on_request(&self) {
        loop {
            let restart = self.restarts.next().await;
            self.context.machine.sleep_until(restart.at).await;
            let is_current = self.state(restart.node).boots == restart.boot;
            if is_current && self.may_boot(restart.node) {
                self.boot(restart.node);
            }
        }
    }

    /// Returns the nodes that clients may contact, with their addresses.
    pub(crate) fn contacts(&self) -> BTreeMap<NodeId, SocketAddr> {
        self.serving.current()
    }

    /// Returns the nodes whose roles serve clients, including those that are not members.
    pub(crate) fn serving(&self) -> &Contacts {
        &self.serving
    }

    /// Returns every node that has been started.
    pub(crate) fn started(&self) -> Vec<NodeId> {
        let count = self.founders.len() + self.joined.load(Ordering::Relaxed) as usize;
        self.hosts.iter().copied().take(count).collect()
    }

    /// Returns the started nodes that are in the last reported membership, or all of them if none
    /// was reported.
    pub(crate) fn members(&self) -> Vec<NodeId> {
        let reported = self.context.recorder.members();
        self.started()
            .into_iter()
            .filter(|id| reported.as_ref().is_none_or(|members| members.contains(id)))
            .collect()
    }

    /// Returns whether the last reported membership excludes `node`.
    pub(crate) fn has_left(&self, node: NodeId) -> bool {
        self.context
            .recorder
            .members()
            .is_some_and(|members| !members.contains(&node))
    }

    /// Returns whether `node` was a member, but no longer is.
    fn has_been_removed(&self, node: NodeId) -> bool {
        let is_removal = |what: &EntryKind| {
            matches!(what, EntryKind::Event { event: Event::MemberRemoved, node: removed }
                if *removed == Some(node))
        };
        self.has_left(node) && self.context.recorder.has_recorded(is_removal)
    }

    /// Returns whether a fault may start `node`. A removed node stays down, unless a fault has
    /// allowed it to return.
    pub(crate) fn may_boot(&self, node: NodeId) -> bool {
        !self.has_left(node) || self.state(node).may_return
    }

    /// Returns the last reported voters, or the initial nodes if none were reported.
    pub(crate) fn voters(&self) -> BTreeSet<NodeId> {
        let reported = self.context.recorder.voters();
        if reported.is_empty() {
            self.founders.iter().copied().collect()
        } else {
            reported
        }
    }

    /// Returns whether a membership change has ever been requested. If so, the quorums may differ
    /// from those of the last reported membership.
    pub(crate) fn is_changing(&self) -> bool {
        self.joined.load(Ordering::Relaxed) > 0 || !self.leaving().is_empty()
    }

    /// Returns whether `membership` commands are making a change, or are about to.
    pub(crate) fn has_open_change(&self) -> bool {
        Arc::strong_count(&self.changes) > 1
    }

    /// Returns the ids of the nodes whose removal has been requested.
    pub(crate) fn leaving_voters(&self) -> Voters {
        self.leaving().iter().map(|id| u64::from(id.0)).collect()
    }

    /// Starts a new node on the next reserved host, and requests that the cluster add it. `request`
    /// creates that request for the new node.
    pub(crate) fn grow(&self, fault: &FaultRef, request: fn(NodeId) -> Admin) {
        let Some(node) = self.next_reserve(fault) else {
            return;
        };
        let request = request(node);
        self.state(node).stays_learner = matches!(request, Admin::AddLearner { .. });
        self.start_reserve(fault, node);
        self.request_change(fault, node, request);
    }

    /// Returns the next node that can join. If there is none, records that `fault` has no target.
    pub(crate) fn next_reserve(&self, fault: &FaultRef) -> Option<NodeId> {
        let next = self.hosts.get(self.started().len()).copied();
        if next.is_none() {
            self.context
                .record_effect(fault, vec![], Change::Join, EffectResult::NoTarget);
        }
        next
    }

    /// Starts the node that [`Self::next_reserve`] has returned.
    pub(crate) fn start_reserve(&self, fault: &FaultRef, node: NodeId) {
        self.joined.fetch_add(1, Ordering::Relaxed);
        self.boot(node);
        self.context.record_effect(
            fault,
            vec![Party::Node(node)],
            Change::Join,
            EffectResult::Applied,
        );
    }

    /// Requests the promotion of each of `nodes` that is a learner in the last reported membership.
    pub(crate) fn promote(&self, fault: &FaultRef, nodes: &[NodeId]) {
        let (mut learners, voters) = (self.members(), self.voters());
        learners.retain(|node| nodes.contains(node) && !voters.contains(node));
        if learners.is_empty() {
            let change = Change::Admin {
                ask: "promote a learner".to_string(),
                said: Some("no target is a learner".to_string()),
            };
            self.context
                .record_effect(fault, vec![], change, EffectResult::NoTarget);
        }
        for node in learners {
            self.request_change(fault, node, Admin::Promote { node });
        }
    }

    /// Requests that the cluster remove a node.
    pub(crate) fn shrink(&self, fault: &FaultRef, node: NodeId) {
        self.set_leaving(node, true);
        self.request_change(fault, node, Admin::RemoveMember { node });
    }

    /// Notes that the removal of a node has been requested, or that the request was never sent.
    pub(crate) fn set_leaving(&self, node: NodeId, is_leaving: bool) {
        self.leaving().retain(|other| *other != node);
        self.leaving().extend(is_leaving.then_some(node));
        self.state(node).is_leaving = is_leaving;
    }

    /// Returns the position of the role that `membership` commands change, if there are roles.
    pub(crate) fn member_role(&self) -> Option<usize> {
        self.context.plan.profile().binary.as_ref()?.member_role
    }

    /// Returns the started nodes of the role at this position, including those that have joined.
    pub(crate) fn nodes_of_role(&self, role: usize) -> Vec<NodeId> {
        let plan = &self.context.plan;
        let mut nodes = plan.roles(plan.nodes()).swap_remove(role).nodes;
        if self.member_role() == Some(role) {
            nodes.extend(&self.started()[self.founders.len()..]);
        }
        nodes
    }

    /// Sends a membership change for the node `about` to the leader. If there is no leader to send
    /// it to, any other running member receives the request and forwards it.
    fn request_change(&self, fault: &FaultRef, about: NodeId, request: Admin) {
        let machine = &self.context.machine;
        let up = |id: &NodeId| *id != about && machine.is_running(machine.node(*id));
        match self
            .context
            .recorder
            .leader()
            .filter(up)
            .or_else(|| self.members().into_iter().find(up))
        {
            Some(node) => self.administer(fault, node, request),
            None => {
                let change = Change::Admin {
                    ask: request.to_string(),
                    said: Some("no member is running".to_string()),
                };
                self.context
                    .record_effect(fault, vec![], change, EffectResult::NoTarget);
            }
        }
    }

    /// Sends a request to a node's admin handler, and records its outcome once that is known.
    pub(crate) fn administer(&self, fault: &FaultRef, node: NodeId, request: Admin) {
        let process = self
            .context
            .machine
            .process(self.context.machine.node(node));
        let pending =
            (self.hooks(node).administrator.as_ref()).map(|handle| handle(request.clone()));
        let on = vec![Party::Node(node)];
        let ask = request.to_string();
        let change = move |message: Option<&str>| Change::Admin {
            ask: ask.clone(),
            said: message.map(str::to_string),
        };
        match (process, pending) {
            (None, _) => self.context.record_effect(
                fault,
                on,
                change(Some("the node is down")),
                EffectResult::NoTarget,
            ),
            (Some(_), None) => self.context.record_effect(
                fault,
                on,
                change(Some("the node has no admin handler yet")),
                EffectResult::NoTarget,
            ),
            (Some(process), Some(pending)) => {
                self.context
                    .record_effect(fault, on.clone(), change(None), EffectResult::Asked);
                let context = self.context.clone();
                let applied = Effect {
                    fault: fault.clone(),
                    on,
                    change: change(None),
                    result: EffectResult::Applied,
                };
                // A node reports success if there was nothing to do.
                let is_needless =
                    matches!(request, Admin::RemoveMember { node } if self.has_been_removed(node));
                let id = (context.recorder)
                    .with_admin(|open| open.begin(node, &request, applied.clone()));
                drop(process.spawn(async move {
                    let response = pending.await;
                    let is_applied =
                        (context.recorder).with_admin(|open| open.respond(id, response.is_ok()));
                    let (message, result) = match response {
                        Ok(()) if is_needless => {
                            (Some("it is not a member".into()), EffectResult::Refused)
                        }
                        Err(AdminError::Rejected(reason)) if !is_applied => {
                            (Some(reason), EffectResult::Refused)
                        }
                        Err(AdminError::TimedOut) if !is_applied => (None, EffectResult::TimedOut),
                        Ok(()) | Err(_) => (None, EffectResult::Applied),
                    };
                    context.record(EntryKind::Effect(Box::new(Effect {
                        change: change(message.as_deref()),
                        result,
                        ..applied
                    })));
                }));
            }
        }
    }

    /// Returns the node's process and its handler for commands, if its program is running.
    pub(crate) fn command_handler(&self, node: NodeId) -> Option<(Arc<Process>, CommandHandler)> {
        let machine = &self.context.machine;
        machine
            .process(machine.node(node))
            .zip(self.hooks(node).commands.clone())
    }

    fn hooks(&self, node: NodeId) -> MutexGuard<'_, NodeHooks> {
        self.hooks[&node]
            .lock()
            .expect("this mutex is never poisoned")
    }

    /// Returns the current state of every running node, and the unsynced files of every started
    /// one.
    pub(crate) fn holdings(&self) -> ProbedState {
        let machine = &self.context.machine;
        let started = self.started().into_iter();
        let running = started
            .clone()
            .filter(|id| machine.is_running(machine.node(*id)));
        ProbedState {
            services: running
                .filter_map(|id| Some((id, self.hooks(id).inspector.as_ref()?())))
                .collect(),
            not_durable: started
                .map(|id| (id, machine.unsynced_files(machine.node(id))))
                .filter(|(_, files)| !files.is_empty())
                .collect(),
        }
    }

    /// Returns whether any member has registered a query for its final state.
    pub(crate) fn has_queries(&self) -> bool {
        let members = self.members();
        members.iter().any(|id| self.hooks(*id).query.is_some())
    }

    /// Queries the final state of each running member that has registered a query, and stores the
    /// results for [`Self::final_states`]. A member whose query fails keeps its previous result.
    ///
    /// Starts no query after `deadline`, and waits at most [`FINAL_QUERY_OVERTIME`] beyond it.
    pub(crate) async fn query_final_states(&self, deadline: SimTime) {
        let machine = &self.context.machine;
        let start = |id: NodeId| {
            let query = self.hooks(id).query.as_ref().map(|query| query())?;
            Some((id, machine.process(machine.node(id))?.spawn(query)))
        };
        if machine.now() >= deadline {
            return;
        }
        let queries: Vec<_> = self.members().into_iter().filter_map(start).collect();
        for (id, query) in queries {
            tokio::select! {
                biased;
                result = query => if let Ok(Some(state)) = result {
                    self.hooks(id).probe = Some(Box::new(move || state.clone()));
                },
                () = machine.sleep_until(deadline + FINAL_QUERY_OVERTIME) => {}
            }
        }
    }

    /// Returns the final state of each running member, or `None` for a member that has not
    /// registered a probe. An empty state counts only once its node is ready.
    pub(crate) fn final_states(&self) -> Vec<(NodeId, Option<Vec<Observation>>)> {
        let (members, machine) = (self.members(), &self.context.machine);
        let is_up = |id: &NodeId| members.contains(id) && machine.is_running(machine.node(*id));
        let running = self.hooks.keys().copied().filter(is_up);
        let state = |id: NodeId| {
            let state = self.hooks(id).probe.as_ref().map(|probe| probe());
            state.filter(|state| !state.is_empty() || self.state(id).starting.is_none())
        };
        running.map(|id| (id, state(id))).collect()
    }
}
