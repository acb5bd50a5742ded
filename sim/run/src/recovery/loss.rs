//! The last phase of a run, which tests whether the cluster tolerates the loss of nodes again.
//!
//! A trial cuts off as many followers as the cluster may lose, so that a quorum needs all other nodes,
//! and ends with the first successful write. The leader stays, and no connection is reset, because an
//! election or a reconnection could cure a node that has been left out. Nodes that claim to tolerate
//! more than a minority are also tried as a tier, which has no leader.
//!
//! The history has only the steps of each trial. The writes and the nodes' reactions are omitted, so
//! the other checkers are not affected. The engine concludes a stalled trial with further runs.
//!
//! A trial of a tier cuts off up to all but one of its nodes, a leader included, so that each node
//! is needed in turn. A swarm's run chooses at random between that and the trial of a minority. A
//! role is not tried while a fault has left another role short of a node, because a run without
//! faults could not reproduce that. The built-in cluster is tried too: equal final states show that
//! a follower receives the log, but not that the leader counts its acknowledgements.

mod choice;
mod evidence;
mod writer;

use crate::{
    clients::driver::Driver,
    context::RunContext,
    faults::{inferred_leader::InferredLeader, interpreter::Interpreter},
    pack::Pack,
    recovery::timeouts,
    thresholds::CONTROL_OVERTIME_MIN,
    trial::Trial,
};
use squall_history::{EntryKind, Event, EventKind, Loss, LossRun, LossStep, NodeId, Notice};
use squall_machine::SimEnv;
use squall_scenario::Plan;
use std::{sync::Arc, time::Duration};
use writer::Writer;

/// The event recorded if a trial is omitted because of the state of the members.
const SKIPPED_FOR_MEMBERS: Event = Event::custom(&EventKind {
    name: "loss-skipped-for-members",
    subject: None,
    about: "the loss of a node was not tested, because members were changing, missing or behind",
});

/// The event recorded if a trial is omitted because it has nothing to send.
const SKIPPED_FOR_WRITES: Event = Event::custom(&EventKind {
    name: "loss-skipped-for-writes",
    subject: None,
    about: "the loss of a node was not tested, because no write or command could be repeated",
});

/// The shortest pause between two attempts. Later ones grow with the time since the loss.
const PAUSE: Duration = Duration::from_millis(50);

/// Returns whether a run of `plan` may end with trials.
fn applies(plan: &Plan) -> bool {
    plan.nodes() > 1
        && (plan.checkers.is_empty() || plan.checkers.iter().any(|it| it == "liveness"))
        && (!plan.planned_faults().is_empty() || plan.loss_run().is_some())
}

/// Starts to infer the leader that the trials will keep, unless the run knows it anyway.
pub(crate) fn track_leader(context: &RunContext) {
    let plan = &context.plan;
    if applies(plan) && plan.can_infer_leader() && !plan.infers_leader() {
        context.recorder.infer_leader(InferredLeader::silent(plan));
    }
}

fn note(context: &RunContext, event: Event) {
    context.record(EntryKind::Event { event, node: None });
}

/// Records that a run without workloads omits its trials, if it would have any.
pub(crate) fn skip_losses(interpreter: &Interpreter) {
    if applies(&interpreter.context.plan) {
        let choice = choice::choose(interpreter, true);
        if choice.is_incomplete || !choice.losses.is_empty() {
            note(&interpreter.context, SKIPPED_FOR_WRITES);
        }
    }
}

/// Performs the trials of a run whose service has recovered. Nothing else may follow them.
///
/// There are none if `has_stragglers`, since other checks report a node that is unready or behind.
pub(crate) async fn try_losses(
    interpreter: &Interpreter,
    pack: &Arc<dyn Pack>,
    driver: &Driver<SimEnv>,
    has_stragglers: bool,
) {
    let (context, plan) = (&*interpreter.context, &interpreter.context.plan);
    context.past().loss_trials = Some(context.now());
    // A rerun that explains the failure of a command has no verdict of its own.
    if !applies(plan) || !driver.has_recovered() || *context.trial() != Trial::default() {
        return;
    }
    let writes = writer::writes(context, driver);
    let mut choice = choice::choose(interpreter, writes.is_empty());
    let is_control = matches!(plan.loss_run(), Some(LossRun::Control(_)));
    if has_stragglers && !is_control {
        choice.is_incomplete |= !std::mem::take(&mut choice.losses).is_empty();
    }
    if choice.is_incomplete {
        note(context, SKIPPED_FOR_MEMBERS);
    }
    // Only the plans of a swarm repeat early faults. A rerun that cuts them off is there to test all nodes.
    if plan.repeats_early_faults() && !is_control && plan.cut_off().is_none() {
        choice.losses.truncate(1);
    }
    let assertions = context.recorder.with_assertions(std::mem::take);
    context.recorder.set_muted(true);
    let mut lacks_writes = false;
    for loss in choice.losses {
        let is_repeated = |run: &&LossRun| run.long_trial().is_some_and(|long| long.loss == loss);
        let rerun = plan.loss_run().filter(is_repeated);
        let writer = Writer::new(interpreter, pack, driver, &loss, writes.clone());
        let has_survived = trial(interpreter, &loss, writer, rerun).await;
        lacks_writes |= has_survived.is_none();
        if rerun.is_some() || (is_control && has_survived != Some(true)) {
            break;
        }
    }
    context.recorder.set_muted(false);
    context.recorder.with_assertions(|it| *it = assertions);
    if lacks_writes {
        note(context, SKIPPED_FOR_WRITES);
    }
}

/// Cuts off the lost nodes until a write succeeds or the time is over. Does nothing if writes fail
/// even with those nodes, and then returns `None`. Otherwise returns whether a write succeeded.
async fn trial(
    interpreter: &Interpreter,
    loss: &Loss,
    mut writer: Writer<'_>,
    rerun: Option<&LossRun>,
) -> Option<bool> {
    let (context, plan) = (&*interpreter.context, &interpreter.context.plan);
    let is_extended = rerun.is_some();
    if !writer.prepare(is_extended).await {
        return None;
    }
    let record = |step| {
        let loss = loss.clone();
        context.recorder.set_muted(false);
        context.record(Notice::Loss { loss, step }.into());
        context.recorder.set_muted(true);
    };
    let is_control = matches!(plan.loss_run(), Some(LossRun::Control(_)));
    let long_trial = rerun.and_then(LossRun::long_trial);
    let failover_limit = long_trial.map_or(Duration::ZERO, |long| long.failover_limit);
    let mut wait = plan.liveness.within + timeouts::slack(plan);
    if is_control {
        wait += plan.overtime().max(CONTROL_OVERTIME_MIN);
    } else if is_extended {
        wait = failover_limit.max(wait + plan.overtime());
    }
    let start = context.now();
    let elapsed = || context.now().since(start);
    if let Some(LossRun::Postponed(_)) = rerun {
        while elapsed() < wait {
            writer.attempt().await;
            let pause = PAUSE.max(elapsed()).min(wait.saturating_sub(elapsed()));
            context.machine.sleep_until(context.now() + pause).await;
        }
        wait += timeouts::settling(plan).max(failover_limit);
    }
    record(LossStep::Began);
    loss.lost.iter().for_each(|it| cut_off(interpreter, *it));
    // Commands are expensive, and only an extended trial reports the time of its success.
    let (shortest, share) = match (writer.runs_commands(), rerun) {
        (true, None) => (PAUSE * 10, 1),
        (false, Some(LossRun::Extended(_))) => (PAUSE, 16),
        _ => (PAUSE, 4),
    };
    let has_survived = loop {
        let is_last = elapsed() >= wait;
        if writer.attempt().await {
            record(LossStep::Survived(elapsed().as_nanos() as u64));
            break true;
        }
        if is_last {
            context.note_stuck();
            record(LossStep::Stalled(wait.as_nanos() as u64));
            break false;
        }
        let pause = shortest
            .max(elapsed() / share)
            .min(wait.saturating_sub(elapsed()));
        context.machine.sleep_until(context.now() + pause).await;
    };
    context.machine.heal_all_links();
    Some(has_survived)
}

/// Makes all links from and to `node` drop their traffic.
fn cut_off(interpreter: &Interpreter, node: NodeId) {
    let (machine, plan) = (&interpreter.context.machine, &interpreter.context.plan);
    let nodes = interpreter.membership.started().into_iter();
    let clients = (1..=plan.client_hosts()).map(|id| machine.client_host(id));
    for other in nodes.map(|id| machine.node(id)).chain(clients) {
        machine.cut(machine.node(node), other);
        machine.cut(other, machine.node(node));
    }
}
