//! The last phase of a run, which tests whether the cluster tolerates the loss of nodes again.
//!
//! A trial cuts off as many followers as the cluster may lose, so that a quorum needs all other nodes,
//! and ends with the first successful write. The leader stays, and no connection is reset, because an
//! election or a reconnection could cure a node that has been left out. Nodes that claim to tolerate
//! more than a minority are also tried as a tier, which has no leader.
//!
//! The history has only the steps of each trial. The writes and the nodes' reactions are omitted, so
//! the other checkers are not affected. The engine concludes a stalled trial with further runs.

mod choice;
mod evidence;
mod writer;

use crate::{
    context::RunContext, driver::Driver, hosting::Hosting, inferred_leader::InferredLeader,
    interpreter::Interpreter, pack::Pack, timeouts,
};
use squall_history::{
    NodeId,
    internal::{Loss, LossRun, LossStep, Notice},
    stream,
};
use squall_machine::SimEnv;
use squall_scenario::Plan;
use std::{sync::Arc, time::Duration};
use writer::Writer;

/// A generated run has a trial in one of this many seeds if that trial may be expensive.
const SAMPLING: u64 = 4;

/// The shortest pause between two attempts. Later ones grow with the time since the loss.
const PAUSE: Duration = Duration::from_millis(50);

/// Returns whether a run of `plan` may end with trials.
///
/// Squall's own nodes need none, since the checkers compare their logs, commits and final states.
fn applies(plan: &Plan, pack: &dyn Pack) -> bool {
    Hosting::of(pack).needs_probes
        && plan.nodes() > 1
        && (plan.checkers.is_empty() || plan.checkers.iter().any(|it| it == "liveness"))
        && (!plan.planned_faults().is_empty() || plan.loss_run().is_some())
}

/// Starts to infer the leader that the trials will keep, unless the run knows it anyway.
pub(crate) fn track_leader(context: &RunContext, pack: &dyn Pack) {
    let plan = &context.plan;
    if applies(plan, pack) && plan.can_infer_leader() && !plan.infers_leader() {
        context.recorder.infer_leader(InferredLeader::silent(plan));
    }
}

/// Performs the trials of a run whose service has recovered. Nothing else may follow them.
pub(crate) async fn try_losses(
    interpreter: &Interpreter,
    pack: &Arc<dyn Pack>,
    driver: &Driver<SimEnv>,
) {
    let (context, plan) = (&*interpreter.context, &interpreter.context.plan);
    if !applies(plan, &**pack) || !driver.has_recovered() {
        return;
    }
    let mut losses = choice::losses(interpreter);
    if losses.is_empty() {
        return;
    }
    let writes = writer::writes(context, driver);
    // Only the plans of a swarm repeat early faults.
    if plan.repeats_early_faults() && !matches!(plan.loss_run(), Some(LossRun::Control(_))) {
        // A command is expensive, and so is the stalled trial of a cluster that needs all its nodes.
        let is_cheap =
            !writes.is_empty() && context.recorder.inspect(evidence::wrote_without_a_node);
        let label = format!("loss in seed {}", plan.seed.as_deref().unwrap_or_default());
        losses.truncate(usize::from(
            is_cheap || stream(0, &label).ratio(1, SAMPLING),
        ));
    }
    let assertions = context.recorder.with_assertions(std::mem::take);
    context.recorder.set_muted(true);
    for loss in losses {
        let is_extended = matches!(plan.loss_run(), Some(LossRun::Extended(it)) if *it == loss);
        let writer = Writer::new(interpreter, pack, driver, &loss, writes.clone());
        trial(interpreter, &loss, writer, is_extended).await;
        if is_extended {
            break;
        }
    }
    context.recorder.set_muted(false);
    context.recorder.with_assertions(|it| *it = assertions);
}

/// Cuts off the lost nodes until a write succeeds or the time is over. Does nothing if writes fail
/// even with those nodes.
async fn trial(interpreter: &Interpreter, loss: &Loss, mut writer: Writer<'_>, is_extended: bool) {
    let (context, plan) = (&*interpreter.context, &interpreter.context.plan);
    if !writer.prepare(is_extended).await {
        return;
    }
    let record = |step| {
        let loss = loss.clone();
        context.recorder.set_muted(false);
        context.record(Notice::Loss { loss, step }.into_entry());
        context.recorder.set_muted(true);
    };
    let mut wait = plan.liveness.within + timeouts::slack(plan);
    if is_extended {
        wait += plan.overtime();
    }
    record(LossStep::Began);
    loss.lost.iter().for_each(|it| cut_off(interpreter, *it));
    let start = context.now();
    let elapsed = || context.now().since(start);
    loop {
        let is_last = elapsed() >= wait;
        if writer.attempt().await {
            record(LossStep::Survived(elapsed().as_nanos() as u64));
            break;
        }
        if is_last {
            context.note_stuck();
            record(LossStep::Stalled(wait.as_nanos() as u64));
            break;
        }
        let pause = PAUSE.max(elapsed() / 4);
        context
            .sleep(pause.min(wait.saturating_sub(elapsed())))
            .await;
    }
    context.machine.heal_all_links();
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
