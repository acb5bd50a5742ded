//! Restarts that the commands do not see. They happen one at a time:
//!
//! ```text
//!   wait for responses │ freeze │ finish exchanges │ close, restart │ ready │ warm up │ thaw
//! ```
//!
//! The freeze begins when a response has arrived but has not been read. The responses to other
//! clients' requests still reach their sockets, so no request is in flight at the restart.
//!
//! If the service is not serving yet, the later faults and the heal wait for the responses too.
//!
//! That wait ends after `liveness.within` and the overtime, and the restart is then skipped. So is
//! one that still waits when the faults end, unless it is the run's first.

use crate::{
    context::RunContext,
    faults::freezer::{self, READY_POLL},
    membership::Membership,
    thresholds::RESPONSE_DRAIN_MAX,
    trial::{COMMANDS_FROZEN, HANDOVER},
};
use squall_effect::{Effect, Party};
use squall_history::{
    ClientId, EffectChange as Change, EffectResult, EntryKind, Event, EventKind, FaultRef, SimTime,
};
use squall_machine::HostId;
use squall_scenario::Unseen;
use std::{collections::VecDeque, time::Duration};

/// The event with which the machine reports the freeze to the scheduler. It is not recorded.
pub(crate) const RESPONSES_ARRIVED: Event = Event::custom(&EventKind {
    name: "responses-arrived",
    subject: None,
    about: "the commands have received the responses that a restart waits for",
});

/// The interval at which a restart checks whether the responses in flight have arrived.
const DRAIN_POLL: Duration = Duration::from_millis(2);

/// A restart whose time has come.
pub(crate) struct UnseenRestart {
    pub(crate) fault: FaultRef,
    pub(crate) settings: Unseen,
    pub(crate) targets: Vec<Party>,
    pub(crate) effects: Vec<Effect>,
}

#[derive(Clone, Copy)]
enum Stage {
    AwaitingResponses,
    /// The commands have been frozen since this time.
    Draining(SimTime),
    /// The nodes have started, after a freeze that began at this time.
    Starting(SimTime),
    WarmingUp,
    /// The restart is left out.
    Skipped,
}

/// The scheduler's part of one step.
#[derive(Default)]
pub(crate) struct Step {
    /// The effects to apply now.
    pub(crate) effects: Option<(FaultRef, Vec<Effect>)>,
    /// The time until the next step, for which the commands stay frozen.
    pub(crate) wait: Option<Duration>,
}

impl Step {
    fn wait(time: Duration) -> Step {
        Step {
            effects: None,
            wait: Some(time),
        }
    }
}

/// The unseen restarts that are due. The first is in progress.
pub(crate) struct UnseenRestarts<'r> {
    context: &'r RunContext,
    host: HostId,
    queue: VecDeque<UnseenRestart>,
    stage: Stage,
    /// The number of restarts that have frozen the commands.
    count: usize,
    /// The time since which the plan has been waiting for the responses of the first restart.
    waits_since: Option<SimTime>,
}

impl<'r> UnseenRestarts<'r> {
    /// Returns `None` if the run has no commands.
    pub(crate) fn new(context: &'r RunContext) -> Option<Self> {
        Some(UnseenRestarts {
            context,
            host: context.command_host()?,
            queue: VecDeque::new(),
            stage: Stage::AwaitingResponses,
            count: 0,
            waits_since: None,
        })
    }

    pub(crate) fn push(&mut self, restart: UnseenRestart) {
        self.queue.push_back(restart);
        if self.queue.len() == 1 {
            self.await_responses();
        }
    }

    fn await_responses(&mut self) {
        self.stage = Stage::AwaitingResponses;
        let has_next = !self.queue.is_empty();
        self.waits_since = self
            .waits_since
            .filter(|_| has_next)
            .map(|_| self.context.now());
        let Some(next) = self.queue.front() else {
            return;
        };
        let recorder = self.context.recorder.clone();
        // No fault waits for this event, so its time and subject do not matter.
        let notify =
            move || recorder.announce(SimTime(0), RESPONSES_ARRIVED, Party::Client(ClientId(1)));
        let count = next.settings.after_responses;
        (self.context.machine).freeze_after_responses(self.host, count, notify);
    }

    /// Returns whether the plan has already waited for the restarts that are due.
    pub(crate) fn has_waited(&self) -> bool {
        self.waits_since.is_some()
    }

    /// Returns whether the plan may wait longer for the responses. If a recovery would have ended by
    /// now, this skips the restarts, which could hide a service that is stuck.
    pub(crate) fn keep_waiting(&mut self) -> bool {
        let (plan, now) = (&self.context.plan, self.context.now());
        let deadline =
            *self.waits_since.get_or_insert(now) + plan.liveness.within + plan.overtime();
        if now < deadline || !self.context.machine.cancel_freeze() {
            return true;
        }
        self.skip_from(0);
        self.waits_since = None;
        false
    }

    /// Handles the end of the period of faults. Returns true if the commands are now frozen for a
    /// last restart, because the run would otherwise have had none.
    pub(crate) fn finish(&mut self) -> bool {
        if self.queue.is_empty() {
            return false;
        }
        let machine = &self.context.machine;
        let is_waiting = machine.cancel_freeze();
        let continues = !is_waiting || self.count == 0;
        if is_waiting && continues {
            machine.freeze_host(self.host);
        }
        self.skip_from(usize::from(continues));
        continues
    }

    fn skip_from(&mut self, index: usize) {
        for UnseenRestart { fault, .. } in self.queue.split_off(index) {
            if !self.context.trial().skips_faults_at(self.context.now()) {
                let text = format!(
                    "{}: skipped, the faults ended before the commands had received its `after_responses`",
                    fault.kind
                );
                let (change, result) = (Change::Said { text }, EffectResult::NoTarget);
                self.context.record_effect(&fault, vec![], change, result);
            }
        }
    }

    /// Drops the remaining restarts, because the faults have ended early.
    pub(crate) fn cancel(&mut self) {
        if !self.queue.is_empty() && !self.context.machine.cancel_freeze() {
            freezer::thaw(self.context, self.host);
        }
        self.queue.clear();
    }

    /// Returns whether the first restart has not reacted to a freeze yet.
    pub(crate) fn is_awaiting_responses(&self) -> bool {
        !self.queue.is_empty() && matches!(self.stage, Stage::AwaitingResponses)
    }

    /// Advances the restart for which the commands are frozen. `are_faults_stopped` is true if a
    /// command has requested a period without faults.
    pub(crate) fn step(&mut self, membership: &Membership, are_faults_stopped: bool) -> Step {
        let (context, now) = (self.context, self.context.now());
        match self.stage {
            Stage::AwaitingResponses => self.begin(are_faults_stopped),
            Stage::Draining(since)
                if now < since + RESPONSE_DRAIN_MAX
                    && context.machine.awaits_response(self.host) =>
            {
                Step::wait(DRAIN_POLL)
            }
            Stage::Draining(since) => self.restart(since),
            Stage::Starting(since)
                if now < freezer::ready_deadline(context, since)
                    && (membership.members().into_iter()).any(|it| membership.is_starting(it)) =>
            {
                Step::wait(READY_POLL)
            }
            Stage::Starting(_) => {
                self.stage = Stage::WarmingUp;
                let warm_up = self.queue[0].settings.warm_up;
                Step::wait(warm_up.unwrap_or(context.plan.liveness.within))
            }
            Stage::Skipped => {
                context.machine.thaw_host(self.host);
                self.next()
            }
            Stage::WarmingUp => {
                self.describe("thaw the commands", EffectResult::Stopped);
                freezer::thaw(context, self.host);
                self.next()
            }
        }
    }

    fn begin(&mut self, are_faults_stopped: bool) -> Step {
        let context = self.context;
        if are_faults_stopped {
            let fault = &self.queue[0].fault;
            context.record_effect(fault, vec![], Change::Nothing, EffectResult::Spared);
        }
        if are_faults_stopped
            || context
                .trial()
                .skips_faults_at(context.now() + HANDOVER / 2)
        {
            self.stage = Stage::Skipped;
            return Step::wait(HANDOVER);
        }
        self.count += 1;
        self.stage = Stage::Draining(context.now());
        let targets = Vec::from_iter(self.queue[0].targets.iter().map(Party::to_string)).join(" ");
        let text = format!("unseen restart of {targets}: freeze the commands and their clocks");
        self.describe(&text, EffectResult::Started);
        let event = COMMANDS_FROZEN;
        context.record(EntryKind::Event { event, node: None });
        Step::wait(DRAIN_POLL)
    }

    fn restart(&mut self, since: SimTime) -> Step {
        let (context, restart) = (self.context, &self.queue[0]);
        let targets = Vec::from_iter(restart.targets.iter().map(|it| context.host(*it)));
        (context.machine).close_connections(self.host, |peer| targets.contains(&peer));
        self.stage = Stage::Starting(since);
        Step {
            effects: Some((restart.fault.clone(), restart.effects.clone())),
            wait: Some(READY_POLL),
        }
    }

    fn next(&mut self) -> Step {
        self.queue.pop_front();
        self.await_responses();
        Step::default()
    }

    fn describe(&self, text: &str, result: EffectResult) {
        let (fault, text) = (&self.queue[0].fault, text.to_string());
        (self.context).record_effect(fault, vec![], Change::Said { text }, result);
    }
}
