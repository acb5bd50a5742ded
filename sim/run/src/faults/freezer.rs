//! Freezes and thaws the commands' host, and performs the steps of a trial.

use crate::{
    context::RunContext,
    membership::Membership,
    trial::{COMMANDS_FROZEN, COMMANDS_THAWED, Cut, CutKind, Freeze, Trial},
};
use futures_util::future::{join_all, join3};
use squall_history::{ClientId, EntryKind, Event, EventKind, Party, SimTime};
use squall_machine::{CutOff, CutOffKind, HostId};
use std::{sync::atomic::Ordering::Relaxed, time::Duration};

/// The event with which a trial ends the active faults. It is not recorded.
pub(crate) const END_FAULTS: Event = Event::custom(&EventKind {
    name: "end-faults",
    subject: None,
    about: "an experiment ended the faults",
});

/// The interval at which a freeze checks whether the nodes are ready.
pub(crate) const READY_POLL: Duration = Duration::from_millis(50);

/// The interval at which a cut checks whether it has lost its response.
const RESPONSE_POLL: Duration = Duration::from_micros(200);

pub(crate) fn thaw(context: &RunContext, host: HostId) {
    context.machine.thaw_host(host);
    context.is_command_clock_behind.store(true, Relaxed);
    let event = COMMANDS_THAWED;
    context.record(EntryKind::Event { event, node: None });
}

/// Returns the time at which a freeze stops waiting for nodes that started at `start` to be ready.
pub(crate) fn ready_deadline(context: &RunContext, start: SimTime) -> SimTime {
    let within = context.plan.liveness.within;
    let least = (within * 3).max(Duration::from_secs(60));
    start + least.max(within + context.plan.overtime())
}

/// Performs the run's trial, which a clone may replace until it starts.
pub(crate) async fn perform_trial(context: &RunContext, membership: &Membership) {
    let Some(host) = context.command_host() else {
        return;
    };
    let start = || (*context.trial() != Trial::default()).then(|| context.trial().start());
    context.approach(start).await;
    let trial = context.trial();
    let end_faults = async {
        if let Some(at) = trial.faults_end {
            context.machine.sleep_until(at).await;
            // No fault waits for this event, so its subject does not matter.
            (context.recorder).announce(at, END_FAULTS, Party::Client(ClientId(1)));
        }
    };
    let freezes = trial
        .freeze
        .iter()
        .map(|it| freeze(context, membership, host, it));
    let cuts = trial.cuts.iter().enumerate();
    let cuts = cuts.map(|(id, it)| cut(context, host, id, it));
    join3(end_faults, join_all(freezes), join_all(cuts)).await;
}

async fn freeze(context: &RunContext, membership: &Membership, host: HostId, freeze: &Freeze) {
    let machine = &context.machine;
    machine.sleep_until(freeze.at).await;
    let _active = context.trial_steps.clone();
    machine.freeze_host(host);
    let event = COMMANDS_FROZEN;
    context.record(EntryKind::Event { event, node: None });
    match freeze.until {
        Some(time) => machine.sleep_until(time).await,
        None => await_recovery(context, membership).await,
    }
    if freeze.resets {
        machine.close_connections(host, |_| true);
    }
    thaw(context, host);
}

async fn await_recovery(context: &RunContext, membership: &Membership) {
    let (machine, end) = (&context.machine, context.trial().faults_end);
    // An unseen restart may still extend the period of faults.
    while context.now() < end.unwrap_or(SimTime::MAX).min(context.faults_end()) {
        context.sleep(READY_POLL).await;
    }
    context.sleep(READY_POLL).await;
    let deadline = ready_deadline(context, context.now());
    // A node that is down by now has exited, or has been left down by the heal.
    let is_awaited = |node| {
        membership.is_starting(node)
            || (!machine.is_running(machine.node(node)) && membership.state(node).awaits_restart)
    };
    while membership.members().into_iter().any(is_awaited) && context.now() < deadline {
        context.sleep(READY_POLL).await;
    }
    context.sleep(context.plan.liveness.within).await;
}

async fn cut(context: &RunContext, host: HostId, id: usize, cut: &Cut) {
    let (machine, length) = (&context.machine, cut.until.since(cut.from));
    machine.sleep_until(cut.from).await;
    let _active = context.trial_steps.clone();
    let cut_off = CutOff {
        host,
        peer: cut.node.map(|it| machine.node(it)),
        kind: match cut.kind {
            CutKind::Refuse => CutOffKind::Refuse,
            CutKind::Silence => CutOffKind::Silence,
            CutKind::Delay(time) => CutOffKind::Delay(time),
        },
        awaits_data: cut.loses_reply,
        port: cut.port,
    };
    machine.cut_off(id, cut_off);
    let deadline = cut.until + context.plan.liveness.within;
    while machine.is_cut_off_pending(id) && context.now() < deadline {
        context.sleep(RESPONSE_POLL).await;
    }
    if !machine.is_cut_off_pending(id) {
        context.sleep(length).await;
    }
    machine.end_cut_off(id);
}
