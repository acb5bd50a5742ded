//! Adds and removes nodes with the `membership` commands of a system file, as an operator would.
//!
//! Changes are made one at a time, in the order of their faults. A command that fails is repeated,
//! because it may have left its change half done, until `liveness.within` after the faults. A change
//! that has not begun when the faults end is dropped.
//!
//! The service does not report its members, so the run records a membership when a command succeeds.

use crate::{context::RunContext, membership::Membership};
use squall_effect::{Admin, Party};
use squall_history::{
    EffectChange, EffectResult, EntryKind, FaultRef, NodeId, Observation, SimTime,
};
use squall_machine::Standing;
use squall_scenario::{CommandPhase, CommandSpec, JoinMoment, Placement};
use std::{
    collections::VecDeque,
    sync::{
        Arc, Mutex, MutexGuard,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};
use tokio::sync::Notify;

/// The interval at which a change tests whether its nodes are ready.
const POLL: Duration = Duration::from_millis(50);

/// The first pause after a failed command, which doubles, and the longest.
const PAUSE_MIN: Duration = Duration::from_millis(500);
const PAUSE_MAX: Duration = Duration::from_secs(4);

/// The time for which a new node stays down after the faults, before it is started again.
const RESTART_DELAY: Duration = Duration::from_secs(1);

/// A change that a fault has requested.
struct Request {
    fault: FaultRef,
    /// The node to remove, or `None` to add one.
    leaving: Option<NodeId>,
    /// A clone of [`Membership::changes`].
    _token: Arc<()>,
}

/// The changes of one run.
pub(crate) struct MemberCommands {
    context: Arc<RunContext>,
    membership: Arc<Membership>,
    waiting: Mutex<VecDeque<Request>>,
    has_request: Notify,
    /// The number of memberships that have been recorded.
    reports: AtomicU64,
}

impl MemberCommands {
    /// Returns `None` if the system has no such commands.
    pub(crate) fn new(context: &Arc<RunContext>, membership: &Arc<Membership>) -> Option<Self> {
        let commands = MemberCommands {
            context: context.clone(),
            membership: membership.clone(),
            waiting: Mutex::default(),
            has_request: Notify::new(),
            reports: AtomicU64::new(0),
        };
        context
            .plan
            .profile()
            .has_member_commands()
            .then_some(commands)
    }

    /// Requests a new node.
    pub(crate) fn grow(&self, fault: &FaultRef) {
        self.enqueue(fault, None);
    }

    /// Requests the removal of `node`, which clients stop using at once.
    pub(crate) fn shrink(&self, fault: &FaultRef, node: NodeId) {
        let mut staying = self.changeable_nodes();
        let obstacle = if !staying.contains(&node) {
            Some("it does not have the role in `membership`")
        } else {
            staying.retain(|id| self.standing(*id) == Standing::Member);
            match staying[..] {
                _ if !staying.contains(&node) => Some("it is not a member, or is being removed"),
                [_] => Some("it is the last member"),
                _ => None,
            }
        };
        if let Some(obstacle) = obstacle {
            let ask = Admin::RemoveMember { node }.to_string();
            return self.give_up(fault, ask, Some(obstacle.into()));
        }
        self.membership.set_leaving(node, true);
        self.set_standing(node, Standing::Leaving);
        self.enqueue(fault, Some(node));
    }

    /// Makes the requested changes, until this future is dropped.
    pub(crate) async fn serve(&self) {
        loop {
            let next = self.waiting().pop_front();
            match next {
                None => self.has_request.notified().await,
                Some(request) if self.context.now() >= self.context.faults_end() => {
                    self.abandon(&request)
                }
                Some(request) => {
                    if self.reports.load(Relaxed) == 0 {
                        self.report_members(NodeId(1));
                    }
                    match request.leaving {
                        Some(node) => self.remove(&request.fault, node).await,
                        None => self.add(&request.fault).await,
                    }
                }
            }
        }
    }

    fn waiting(&self) -> MutexGuard<'_, VecDeque<Request>> {
        self.waiting.lock().expect("this mutex is never poisoned")
    }

    fn enqueue(&self, fault: &FaultRef, leaving: Option<NodeId>) {
        self.waiting().push_back(Request {
            fault: fault.clone(),
            leaving,
            _token: self.membership.changes.clone(),
        });
        self.has_request.notify_one();
    }

    fn abandon(&self, request: &Request) {
        let ask = match request.leaving {
            Some(node) => {
                self.membership.set_leaving(node, false);
                self.set_standing(node, Standing::Member);
                Admin::RemoveMember { node }.to_string()
            }
            None => "add a member".to_string(),
        };
        let reason = "the faults ended before an earlier change was complete".to_string();
        self.give_up(&request.fault, ask, Some(reason));
    }

    /// Records that a change will not be made. `obstacle` is the reason why no command has run.
    fn give_up(&self, fault: &FaultRef, ask: String, obstacle: Option<String>) {
        if obstacle.is_some() {
            self.record(fault, None, ask.clone(), EffectResult::NoTarget, obstacle);
        }
        self.record(fault, None, ask, EffectResult::Abandoned, None);
    }

    async fn add(&self, fault: &FaultRef) {
        let Some(node) = self.membership.next_reserve(fault) else {
            return;
        };
        let command = self.command(node, |phase| matches!(phase, CommandPhase::AddMember(_)));
        let starts_first = command.phase != CommandPhase::AddMember(JoinMoment::BeforeStart);
        if starts_first {
            // The cluster may depend on the node before the command has confirmed that.
            self.membership.state(node).may_return = true;
            self.membership.start_reserve(fault, node);
        }
        let Some(runner) = self.run(fault, Admin::AddMember { node }, &command).await else {
            return;
        };
        self.membership.state(node).may_return = false;
        self.set_standing(node, Standing::Member);
        if !starts_first {
            self.membership.start_reserve(fault, node);
        } else if self.context.now() >= self.context.faults_end() {
            self.membership.boot(node);
        }
        self.report_members(runner);
    }

    async fn remove(&self, fault: &FaultRef, node: NodeId) {
        let command = self.command(node, |phase| phase == CommandPhase::RemoveMember);
        let Some(runner) = self
            .run(fault, Admin::RemoveMember { node }, &command)
            .await
        else {
            return;
        };
        self.set_standing(node, Standing::Outside);
        self.report_members(runner);
        let (machine, has_returned) = (
            &self.context.machine,
            self.membership.state(node).may_return,
        );
        if !has_returned && machine.end(machine.node(node), None) {
            let on = vec![Party::Node(node)];
            (self.context).record_effect(fault, on, EffectChange::Kill, EffectResult::Applied);
        }
    }

    /// Returns the system file's command whose phase is wanted, for an execution about `member`.
    fn command(&self, member: NodeId, is_wanted: fn(CommandPhase) -> bool) -> CommandSpec {
        let mut all = self.context.plan.commands().iter();
        let found = all.find(|command| is_wanted(command.phase)).cloned();
        let mut command = found.expect("a plan has only the faults that its system file supports");
        command.member = Some(member);
        command
    }

    /// Runs `command` until it has succeeded on all its nodes. Returns the last of them, or `None` if
    /// the time is up.
    async fn run(&self, fault: &FaultRef, request: Admin, command: &CommandSpec) -> Option<NodeId> {
        let record =
            |node, result, said| self.record(fault, node, request.to_string(), result, said);
        let member = command.member.expect("a change concerns a node");
        let (mut done, mut pause, mut failures) = (Vec::new(), PAUSE_MIN, 0);
        loop {
            let mut candidates = self.candidates(command.on, member);
            candidates.retain(|id| !done.contains(id));
            let needs_all = matches!(command.on, Placement::All | Placement::Role(_));
            if let Some(&node) = done.last().filter(|_| !needs_all || candidates.is_empty()) {
                record(Some(node), EffectResult::Applied, None);
                self.membership
                    .last_change
                    .store(self.context.now().0, Relaxed);
                return Some(node);
            }
            if self.context.now() >= self.deadline() {
                break;
            }
            self.restart_newcomer(member, command);
            candidates.retain(|id| self.can_run(*id, member, command));
            if candidates.is_empty() || !self.is_due(member, command) {
                self.context.sleep(POLL).await;
                continue;
            }
            // A node may be cut off from the others, so each attempt tries the next.
            let node = candidates[failures % candidates.len()];
            let (process, handler) = self.membership.command_handler(node)?;
            record(Some(node), EffectResult::Asked, None);
            let problem = match process.spawn(handler(command)).await {
                Ok(Ok(())) => {
                    done.push(node);
                    continue;
                }
                Ok(Err(failure)) => failure.summary(),
                Err(_) => "the node stopped".to_string(),
            };
            record(Some(node), EffectResult::Refused, Some(problem));
            self.context.sleep(pause).await;
            (pause, failures) = (PAUSE_MAX.min(pause * 2), failures + 1);
        }
        let obstacle = if self.is_due(member, command) {
            "no node in `on` was ready".to_string()
        } else {
            format!("{member} did not reach the state in `when`")
        };
        self.give_up(
            fault,
            request.to_string(),
            (failures == 0).then_some(obstacle),
        );
        None
    }

    /// Returns the time from which no command starts.
    fn deadline(&self) -> SimTime {
        self.context.faults_end() + self.context.plan.liveness.within
    }

    /// Starts a node that is being added if it is down after the faults. The heal treats only members.
    fn restart_newcomer(&self, node: NodeId, command: &CommandSpec) {
        let (now, has_started) = (
            self.context.now(),
            self.membership.started().contains(&node),
        );
        let booted_at = self.membership.state(node).booted_at;
        if matches!(command.phase, CommandPhase::AddMember(_))
            && has_started
            && now > self.context.faults_end()
            && now >= booted_at + RESTART_DELAY
        {
            self.membership.boot(node);
        }
    }

    /// Returns whether `member` is in the state that `command` waits for.
    fn is_due(&self, member: NodeId, command: &CommandSpec) -> bool {
        match command.phase {
            CommandPhase::AddMember(JoinMoment::Ready) => self.is_ready(member),
            CommandPhase::AddMember(JoinMoment::Started) => self.has_started(member),
            _ => true,
        }
    }

    fn has_started(&self, node: NodeId) -> bool {
        self.membership.command_handler(node).is_some()
    }

    fn is_ready(&self, node: NodeId) -> bool {
        self.has_started(node) && !self.membership.is_starting(node)
    }

    /// A node may need the command that adds it in order to become ready.
    fn can_run(&self, node: NodeId, member: NodeId, command: &CommandSpec) -> bool {
        let adds_itself = node == member && matches!(command.phase, CommandPhase::AddMember(_));
        self.is_ready(node) || (adds_itself && self.has_started(node))
    }

    /// Returns the nodes that `on` selects for a command about `member`, whether or not they run.
    fn candidates(&self, on: Placement, member: NodeId) -> Vec<NodeId> {
        let mut nodes = match on {
            Placement::Member => return vec![member],
            Placement::Node(node) => return vec![node],
            Placement::Leader => return Vec::from_iter(self.context.recorder.leader()),
            Placement::Role(role) => self.membership.nodes_of_role(role),
            Placement::All => self.membership.started(),
            _ => self.changeable_nodes(),
        };
        let jobs = self.context.plan.jobs(self.context.plan.nodes());
        nodes.retain(|id| {
            *id != member && !jobs.contains(id) && self.standing(*id) == Standing::Member
        });
        nodes
    }

    /// Returns the started nodes of the role that the commands change, or all if there are no roles.
    fn changeable_nodes(&self) -> Vec<NodeId> {
        match self.membership.member_role() {
            Some(role) => self.membership.nodes_of_role(role),
            None => self.membership.started(),
        }
    }

    fn standing(&self, node: NodeId) -> Standing {
        let machine = &self.context.machine;
        machine.standing(machine.node(node))
    }

    fn set_standing(&self, node: NodeId, standing: Standing) {
        let machine = &self.context.machine;
        machine.set_standing(machine.node(node), standing);
    }

    /// Records the current members, as a report of `node`.
    fn report_members(&self, node: NodeId) {
        let mut voters = self.membership.started();
        voters.retain(|id| self.standing(*id) != Standing::Outside);
        let saw = Observation::Members {
            index: self.reports.fetch_add(1, Relaxed),
            voters: voters.into(),
            learners: Box::default(),
        };
        self.context.record(EntryKind::Node { node, saw });
    }

    fn record(
        &self,
        fault: &FaultRef,
        node: Option<NodeId>,
        ask: String,
        result: EffectResult,
        said: Option<String>,
    ) {
        let (on, change) = (
            Vec::from_iter(node.map(Party::Node)),
            EffectChange::Admin { ask, said },
        );
        self.context.record_effect(fault, on, change, result);
    }
}
