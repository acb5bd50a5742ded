//! Decides when and where the setup steps, actions and checks of a system file run, and records
//! their results. The nodes run them.

mod containers;

use crate::{
    clients::command_failure::CommandFailure,
    context::RunContext,
    membership::Membership,
    record::assertions::invalid_message,
    thresholds::{FAILED_STARTS_MAX, SCRIPT_SETUP_TIME, SDK_SETUP_TIME},
};
use squall_collections::DynSort;
use squall_effect::Party;
use squall_history::{
    EffectChange, EffectResult, EntryKind, FaultRef, Incident, IncidentKind, NodeId, Notice,
    Observation, SimTime, Subject, exit_details, named_incident,
};
use squall_machine::AbortKind;
use squall_scenario::{CommandPhase, CommandSpec, Placement, Precondition, format_duration};
use std::{collections::BTreeSet, sync::Arc, time::Duration};

/// The interval at which a wait tests its condition.
const POLL: Duration = Duration::from_millis(10);

/// The time between two attempts at a setup step that a fault may have disturbed.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// The number of unready nodes above which an error describes only one of each role.
const UNREADY_SHOWN: usize = 9;

/// Runs the setup steps, and waits until all nodes are ready. Aborts the run if that fails.
pub(crate) async fn run_setup(context: &Arc<RunContext>, membership: &Membership) {
    Commands {
        context,
        membership,
    }
    .set_up()
    .await;
}

/// Runs the setup of a plan with `setup: during-faults`. Does nothing for any other plan.
pub(crate) async fn run_setup_during_faults(context: &Arc<RunContext>, membership: &Membership) {
    if context.plan.setup_wait().is_some() && !context.plan.has_setup_phase() {
        let _running = membership.commands.clone();
        run_setup(context, membership).await;
    }
}

/// Waits for the setup, the actions and the changes of members that are still running. Each has a timeout.
pub(crate) async fn await_commands(context: &RunContext, membership: &Membership) {
    while Arc::strong_count(&membership.commands) > 1 || membership.has_open_change() {
        context.sleep(POLL).await;
    }
}

/// Runs the health checks and the checks, and records those that fail or cannot run.
pub(crate) async fn run_checks(context: &RunContext, membership: &Membership, has_recovered: bool) {
    let commands = Commands {
        context,
        membership,
    };
    containers::note_volumes(context, membership);
    if has_recovered {
        containers::check_health(context, membership).await;
    }
    let all = context.plan.commands().iter();
    for check in all.filter(|it| it.phase == CommandPhase::Check) {
        let mut ready = membership.members();
        ready.retain(|node| commands.is_ready(*node));
        let nodes = commands.select(check.on, ready);
        if !has_recovered {
            commands.record_unfinished(
                NodeId(1),
                format!("{check} did not run, because the service did not recover"),
            );
        } else if nodes.is_empty() {
            commands.record_unfinished(
                NodeId(1),
                format!("{check} did not run, because no ready node matches its `on`"),
            );
        } else {
            commands.check(check, nodes).await;
        }
    }
}

/// Starts the action `name` on `node`, and records its result when it ends.
pub(crate) fn start_action(
    context: &Arc<RunContext>,
    membership: &Membership,
    fault: &FaultRef,
    name: &str,
    node: NodeId,
) {
    let mut all = context.plan.commands().iter();
    let action = all.find(|it| it.phase == CommandPhase::Action && it.name == name);
    let action = action.expect("a plan names only the actions of its system file");
    let (own, fault, ask) = (context.clone(), fault.clone(), format!("run the {action}"));
    let record = move |result, said| {
        let change = EffectChange::Admin {
            ask: ask.clone(),
            said,
        };
        own.record_effect(&fault, vec![Party::Node(node)], change, result);
    };
    let has_completed = membership.state(node).has_completed;
    let Some((process, handler)) = membership.command_handler(node).filter(|_| !has_completed)
    else {
        return record(EffectResult::NoTarget, Some("the node is down".to_string()));
    };
    record(EffectResult::Asked, None);
    let (running, command) = (membership.commands.clone(), handler(action));
    drop(process.spawn(async move {
        match command.await {
            Ok(()) => record(EffectResult::Applied, None),
            Err(failure) => record(EffectResult::Refused, Some(failure.summary())),
        }
        drop(running);
    }));
}

/// The node at which the setup failed, and the error message.
type SetupError = (NodeId, String);

#[derive(Clone, Copy)]
struct Commands<'r> {
    context: &'r RunContext,
    membership: &'r Membership,
}

impl Commands<'_> {
    fn has_started(self, node: NodeId) -> bool {
        self.membership.command_handler(node).is_some()
    }

    fn is_ready(self, node: NodeId) -> bool {
        let has_completed = self.membership.state(node).has_completed;
        has_completed || (self.has_started(node) && !self.membership.is_starting(node))
    }

    /// Returns the `nodes` that match `on`.
    fn select(self, on: Placement, mut nodes: Vec<NodeId>) -> Vec<NodeId> {
        let plan = &self.context.plan;
        let jobs = plan.jobs(plan.nodes());
        nodes.retain(|it| !jobs.contains(it) && !self.membership.state(*it).has_completed);
        match on {
            Placement::One => nodes.truncate(1),
            Placement::Leader => nodes.retain(|it| Some(*it) == self.context.recorder.leader()),
            Placement::Node(node) => nodes.retain(|it| *it == node),
            Placement::Role(role) => {
                nodes.retain(|it| self.membership.nodes_of_role(role).contains(it))
            }
            _ => {}
        }
        nodes
    }

    async fn run(self, command: &CommandSpec, node: NodeId) -> Result<(), CommandFailure> {
        let result = match self.membership.command_handler(node) {
            Some((process, handler)) => process.spawn(handler(command)).await.ok(),
            None => None,
        };
        let interrupted = || format!("was interrupted: {}", self.describe_exit(node));
        result.unwrap_or_else(|| Err(CommandFailure::new(interrupted())))
    }

    fn record(self, node: NodeId, incident: Incident) {
        let host = Party::Node(node);
        self.context
            .record(Notice::Incident { host, incident }.into());
    }

    fn record_unfinished(self, node: NodeId, message: String) {
        self.record(
            node,
            Incident::new(IncidentKind::Unfinished, message, vec![]),
        );
    }

    async fn check(self, check: &CommandSpec, nodes: Vec<NodeId>) {
        for node in nodes {
            match self.run(check, node).await {
                Ok(()) if self.context.plan.workloads.is_empty() => {
                    let (event, node) = (squall_judge::CHECK_PASSED, Some(node));
                    self.context.record(EntryKind::Event { event, node });
                }
                Ok(()) => {}
                Err(failure) if failure.is_conclusive => {
                    let message = format!("{} {}", check.name, failure.summary());
                    let output = [failure.output, failure.notes].concat();
                    let subject = Subject::Check(check.name.to_string());
                    let incident =
                        named_incident(IncidentKind::FailedCheck, subject, message, output);
                    return self.record(node, incident);
                }
                Err(failure) => {
                    self.record_unfinished(node, format!("{check} on {node} {failure}"))
                }
            }
        }
    }

    async fn set_up(self) {
        let Err((node, message)) = self.run_steps().await else {
            return;
        };
        // An error would hide any violation that the faults have caused.
        if self.context.recorder.has_had_faults() {
            return self.record_unfinished(node, message);
        }
        if !self.is_ready(node) {
            self.context.note_failed_start(node);
        }
        self.context.machine.abort_run(AbortKind::Startup, message);
        // The run ends once this poll returns.
        self.context.sleep(POLL).await;
    }

    async fn run_steps(self) -> Result<(), SetupError> {
        let all = self.membership.founders();
        for step in self.context.plan.commands() {
            if let CommandPhase::SetupMessage(timeout) = step.phase {
                self.require_setup_message(step, timeout).await?;
            }
            let CommandPhase::Setup(after) = step.phase else {
                continue;
            };
            if after == Precondition::AllReady {
                self.await_nodes(&all, Self::is_ready).await?;
            }
            let nodes = || self.select(step.on, all.clone());
            if !self.wait(|| !nodes().is_empty()).await {
                let message = format!("{step} needs a leader, but no output matched `leadership`");
                return Err((NodeId(1), message));
            }
            for node in nodes() {
                self.run_step(step, after, node).await?;
            }
        }
        self.await_nodes(&all, Self::is_ready).await?;
        if self
            .context
            .plan
            .profile()
            .binary
            .iter()
            .any(|it| it.expects_setup_message)
        {
            self.allow_setup_message().await;
        }
        Ok(())
    }

    /// Gives the service time to send the setup message, in case it has one.
    async fn allow_setup_message(self) {
        let recorder = &self.context.recorder;
        let limit = || {
            if recorder.with_assertions(|it| it.is_sdk_in_use) {
                SDK_SETUP_TIME
            } else {
                SCRIPT_SETUP_TIME
            }
        };
        self.await_setup_message(|waited| waited >= limit()).await;
        recorder.with_assertions(|it| it.is_setup_overdue = true);
    }

    /// Waits until a program has sent the setup message, or a node stays down. Returns whether the
    /// message has arrived.
    async fn await_setup_message(self, is_late: impl Fn(Duration) -> bool) -> bool {
        let has_arrived = || {
            self.context
                .recorder
                .with_assertions(|it| it.is_setup_complete)
        };
        let (nodes, mut waited) = (self.membership.founders(), Duration::ZERO);
        while !has_arrived() && !is_late(waited) && !nodes.iter().any(|it| self.stays_down(*it)) {
            self.context.sleep(POLL).await;
            waited += POLL;
        }
        has_arrived()
    }

    async fn require_setup_message(
        self,
        step: &CommandSpec,
        timeout: Duration,
    ) -> Result<(), SetupError> {
        if self
            .await_setup_message(|waited| waited >= timeout && !self.is_before_recovery())
            .await
        {
            return Ok(());
        }
        // This fails if a node has exited.
        self.await_nodes(&self.membership.founders(), |_, _| true)
            .await?;
        let advice = self
            .context
            .recorder
            .inspect(invalid_message)
            .unwrap_or_else(|| {
                "Call the SDK's `setup_complete` in a node or an earlier step, or raise `timeout`"
                    .to_string()
            });
        let limit = format_duration(timeout);
        Err((
            NodeId(1),
            format!(
                "{step} waited {limit} for the setup message, but no program sent it. {advice}"
            ),
        ))
    }

    async fn run_step(
        self,
        step: &CommandSpec,
        after: Precondition,
        mut node: NodeId,
    ) -> Result<(), SetupError> {
        let context = self.context;
        loop {
            match after {
                Precondition::Started => self.await_nodes(&[node], Self::has_started).await?,
                _ => self.await_nodes(&[node], Self::is_ready).await?,
            }
            let may_be_disturbed = self.is_before_recovery();
            match self.run(step, node).await {
                Ok(()) => return Ok(()),
                Err(_) if may_be_disturbed && context.recorder.has_had_faults() => {}
                Err(failure) => {
                    let error = self.describe_printed_error(node);
                    return Err((node, format!("{step} on {node} {failure}{error}")));
                }
            }
            context.sleep(RETRY_DELAY).await;
            if step.on == Placement::Leader {
                node = context.recorder.leader().unwrap_or(node);
            }
        }
    }

    /// Returns a sentence with the error that `node` has printed, or else another running node. It is empty
    /// if there is none.
    fn describe_printed_error(self, node: NodeId) -> String {
        let mut nodes = self.membership.founders();
        nodes.retain(|id| !self.stays_down(*id));
        nodes.dyn_sort_by_key(|id| *id != node);
        let describe = |id| {
            let error = self.membership.state(id).printed_error()?;
            Some(format!(". {id} printed: {error}"))
        };
        nodes.into_iter().find_map(describe).unwrap_or_default()
    }

    /// Returns whether the setup runs during faults, and the service may still suffer from them.
    fn is_before_recovery(self) -> bool {
        let plan = &self.context.plan;
        !plan.has_setup_phase()
            && self.context.now() < SimTime(0) + plan.duration + plan.liveness.within
    }

    fn wait_limit(self) -> Duration {
        self.context.plan.setup_wait().unwrap_or_default()
    }

    /// Waits until `is_done` returns true. Returns false after a timeout.
    async fn wait(self, is_done: impl Fn() -> bool) -> bool {
        let mut waited = Duration::ZERO;
        while !is_done() {
            if waited >= self.wait_limit() && !self.is_before_recovery() {
                return false;
            }
            self.context.sleep(POLL).await;
            waited += POLL;
        }
        true
    }

    /// Waits until `is_done` is true of all `nodes` at once.
    async fn await_nodes(
        self,
        nodes: &[NodeId],
        is_done: fn(Self, NodeId) -> bool,
    ) -> Result<(), SetupError> {
        let is_pending = |node: &NodeId| !is_done(self, *node);
        let is_hopeless = |node: &NodeId| {
            self.stays_down(*node) || (is_pending(node) && self.keeps_failing(*node))
        };
        self.wait(|| !nodes.iter().any(is_pending) || nodes.iter().any(is_hopeless))
            .await;
        let problem = if nodes.iter().any(is_hopeless) {
            "the setup cannot finish".to_string()
        } else if nodes.iter().any(is_pending) {
            format!("the setup waited {}", format_duration(self.wait_limit()))
        } else {
            return Ok(());
        };
        // The awaited nodes may in turn wait for any other.
        let mut broken = self.membership.founders();
        broken.retain(|it| self.stays_down(*it) || !self.is_ready(*it));
        broken.dyn_sort_by_key(|node| {
            let state = self.membership.state(*node);
            let exits = (state.isolated_failed_starts == 0, state.failed_starts == 0);
            let is_waiting = state.launches.is_none();
            drop(state);
            (
                !self.stays_down(*node),
                exits,
                is_waiting,
                !nodes.contains(node),
            )
        });
        if broken.len() > UNREADY_SHOWN {
            let (plan, mut seen) = (&self.context.plan, BTreeSet::new());
            let roles = plan.roles(plan.nodes());
            broken.retain(|node| {
                seen.insert(roles.iter().position(|group| group.nodes.contains(node)))
            });
        }
        let reasons = Vec::from_iter(broken.iter().map(|it| self.describe_unready(*it)));
        let reasons = reasons.join(" | Also not ready: ");
        let first = broken.first().unwrap_or(&nodes[0]);
        Err((*first, format!("{problem}: {reasons}")))
    }

    /// Returns whether the node exits at every start, for a reason that no other node can remove.
    fn keeps_failing(self, node: NodeId) -> bool {
        self.membership.state(node).isolated_failed_starts >= FAILED_STARTS_MAX
            && !self.is_before_recovery()
    }

    fn describe_unready(self, node: NodeId) -> String {
        let (diagnosis, exits) = {
            let state = self.membership.state(node);
            (state.starting.as_ref().map(|it| it()), state.failed_starts)
        };
        match (diagnosis.filter(|_| !self.stays_down(node)), exits) {
            (None, _) => self.describe_exit(node),
            (Some(reason), 0) => format!("{node}: {reason}"),
            (Some(reason), 1) => format!("{node} exited once: {reason}"),
            (Some(reason), _) => format!("{node} exited {exits} times: {reason}"),
        }
    }

    fn stays_down(self, node: NodeId) -> bool {
        let machine = &self.context.machine;
        !machine.is_running(machine.node(node))
            && !self.membership.state(node).awaits_restart
            && !self.is_before_recovery()
    }

    fn describe_exit(self, id: NodeId) -> String {
        let cause = |what: &EntryKind| match what {
            EntryKind::Node { node, saw } if *node == id => match saw {
                Observation::Panicked { message } => Some(format!("{id} panicked: {message}")),
                Observation::Refused { why } => Some(format!("{id} exited: {why}")),
                _ => None,
            },
            _ => None,
        };
        let last = self.context.recorder.inspect(|history| {
            let mut latest = history.iter().rev();
            let (at, text) = latest.find_map(|it| Some((it.t, cause(&it.what)?)))?;
            let notes = exit_details(history, id, at)
                .into_iter()
                .flat_map(|it| it.notes);
            Some(text + &String::from_iter(notes.map(|note| format!(" [{note}]"))))
        });
        last.unwrap_or_else(|| format!("{id} stopped"))
    }
}
