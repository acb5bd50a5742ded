//! Suspends the plan while the service looks stuck, so that a restart cannot hide that.
//!
//! A service looks stuck if no fault is active, the nodes that it needs are running, and yet writes
//! keep failing for longer than a recovery takes. The plan's clock then stops until a write succeeds:
//!
//! ```text
//!   fault │ writes fail │ suspension │ a write succeeds │ the remaining faults, late │ heal
//!   fault │ writes fail │ suspension, for as long as a recovery may take │ heal
//! ```
//!
//! The gate decides no verdict. The heal leaves running nodes alone, so the `liveness` checker finds
//! a service that is really stuck. A run whose plan is never suspended is not affected at all.
//!
//! Faults must still be able to strike at a recovery. After a restart, and in a cluster after any
//! fault but a disk fault, a suspension starts only after one failover time without a success.
//! That is three failover times for a fault with a trigger, and at least `liveness.within` while a
//! node is starting. An unseen restart gets no such time.

mod evidence;

use crate::{
    faults::interpreter::Interpreter,
    recovery::{
        disk_error_restarts::{nodes_needing_restart, restart},
        timeouts::thinned,
    },
    thresholds::{AIMED_FAILOVERS, SUSPENSION_SILENCE_MAX},
};
use evidence::Evidence;
use squall_history::{EntryKind, Event, EventKind, SimTime};
use squall_judge::{FAULTS_ABANDONED, FAULTS_HELD};
use squall_scenario::{
    Heal, Plan, PlannedFault, PlannedStart, Sticky,
    faults::{self, Family},
};
use std::{collections::BTreeSet, time::Duration};

/// The event recorded the first time that a fault cannot wait although the service looks stuck.
const NOT_HELD: Event = Event::custom(&EventKind {
    name: "faults-not-held",
    subject: None,
    about: "a fault could not wait, although writes kept failing while no fault was active",
});

/// The time by which each [`Admission::Suspend`] delays the plan.
pub(crate) const SUSPENSION_STEP: Duration = Duration::from_millis(20);

/// The decision about a fault that is due.
pub(crate) enum Admission {
    Fire,
    /// Delay this fault, all later ones and the heal by [`SUSPENSION_STEP`].
    Suspend,
    /// Fire no more faults, and heal now.
    Abandon,
}

/// A period in which the next fault waits. The history records its start as [`FAULTS_HELD`].
struct Suspension {
    start: SimTime,
    /// The time at which the clients' latest pause ends, or has ended.
    resumed: SimTime,
    is_load_paused: bool,
}

pub(crate) struct ProgressGate<'r> {
    interpreter: &'r Interpreter,
    evidence: Evidence,
    /// False if failing writes mean nothing in this plan, or if its faults must keep their times.
    is_enabled: bool,
    /// The ids of the administrative steps that have yet to fire. The service may be waiting for one.
    steps: BTreeSet<String>,
    /// The longest time that the service has needed to recover during a suspension.
    slowest: Duration,
    suspension: Option<Suspension>,
    /// True once [`NOT_HELD`] has been recorded.
    has_skipped: bool,
}

fn family(fault: &PlannedFault) -> Option<Family> {
    faults::find(fault.fault.kind()).map(|kind| kind.family)
}

/// Returns the ids of the plan's administrative steps, for which the service may wait.
pub fn awaited_steps(plan: &Plan) -> BTreeSet<String> {
    let faults = plan.planned_faults().iter();
    let steps =
        faults.filter(|fault| matches!(family(fault), Some(Family::Admin | Family::Membership)));
    steps.map(|fault| fault.id.clone()).collect()
}

impl<'r> ProgressGate<'r> {
    pub(crate) fn new(interpreter: &'r Interpreter) -> ProgressGate<'r> {
        let plan = &interpreter.context.plan;
        let mut requests = plan.workloads.iter().flat_map(|it| it.asks());
        let counts_reads = !requests.any(|op| op.is_plain_write());
        // The operations of a script are timed to meet its faults.
        let has_script = plan.workloads.iter().any(|it| it.last_at().is_some());
        // A replica may reject all writes by design.
        let is_pinned =
            plan.nodes() > 1 && matches!(plan.client_options.sticky, Some(Sticky::To(_)));
        ProgressGate {
            interpreter,
            evidence: Evidence::new(counts_reads, plan.nodes() > 1, plan.slowest_failover()),
            is_enabled: !has_script && !is_pinned,
            steps: awaited_steps(plan),
            slowest: Duration::ZERO,
            suspension: None,
            has_skipped: false,
        }
    }

    /// Returns whether `fault` should wait. `has_follow_ups` is true if a fault that has started, other
    /// than a change of load, has further effects. Call this or [`admit`](Self::admit) for every fault.
    pub(crate) fn objects(&mut self, fault: &PlannedFault, has_follow_ups: bool) -> bool {
        let is_step = self.steps.remove(&fault.id);
        let context = &self.interpreter.context;
        let (now, is_cut) = context.machine.now_and_cut();
        // In a trial, commands fail by design.
        let is_cut = is_cut || context.trial().cuts.iter().any(|cut| cut.from <= now);
        context.recorder.inspect(|it| self.evidence.read(it));
        let is_quiet = !(has_follow_ups || is_cut || self.evidence.has_active_faults())
            && self.has_needed_hosts();
        self.evidence.account(now, is_quiet);
        let evidence = &self.evidence;
        let looks_stuck = match &self.suspension {
            Some(suspension) => evidence.last_success <= Some(suspension.start),
            None => evidence.is_failing(now) && evidence.quiet >= self.allowance(fault),
        };
        let may_wait = self.is_enabled && !is_step && self.steps.is_empty();
        if looks_stuck && is_quiet && !may_wait && !std::mem::replace(&mut self.has_skipped, true) {
            self.record(NOT_HELD);
        }
        looks_stuck && is_quiet && may_wait
    }

    /// Decides what happens to `fault`, which is due now.
    pub(crate) fn admit(&mut self, fault: &PlannedFault, has_follow_ups: bool) -> Admission {
        let quiet = self.evidence.quiet;
        let objects = self.objects(fault, has_follow_ups);
        assert!(
            !objects || (self.is_enabled && self.steps.is_empty()),
            "{} must keep its time, but would wait (pending steps: {:?})",
            fault.id,
            self.steps
        );
        let now = self.interpreter.context.now();
        match self.suspension.take() {
            Some(suspension) if objects => self.continue_suspension(suspension),
            Some(suspension) => {
                self.slowest = self.slowest.max(quiet);
                self.end_suspension(&suspension, Admission::Fire)
            }
            None if objects => {
                let nodes = nodes_needing_restart(self.interpreter);
                // Such a fault may test the very files that the error has left behind.
                let may_restart = matches!(family(fault), Some(Family::Process | Family::Disk));
                if may_restart && !nodes.is_empty() {
                    return Admission::Fire;
                }
                self.record(FAULTS_HELD);
                self.interpreter.context.work.begin_wait();
                restart(self.interpreter, &nodes);
                self.suspension = Some(Suspension {
                    start: now,
                    resumed: now,
                    is_load_paused: false,
                });
                Admission::Suspend
            }
            None => Admission::Fire,
        }
    }

    /// Returns whether the service can recover while the plan is suspended, without any further fault.
    pub(crate) fn can_recover(&mut self) -> bool {
        let recorder = &self.interpreter.context.recorder;
        recorder.inspect(|it| self.evidence.read(it));
        self.is_enabled
            && self.steps.is_empty()
            && !self.evidence.has_active_faults()
            && self.has_needed_hosts()
    }

    fn continue_suspension(&mut self, mut suspension: Suspension) -> Admission {
        let Interpreter {
            context,
            load_factor,
            ..
        } = self.interpreter;
        let (plan, now, last_failure) = (&context.plan, context.now(), self.evidence.last_failure);
        let waited = now.since(suspension.start);
        // Commands pause for longer and longer while they fail, but they have not stopped.
        let commands = self.interpreter.clients.commands.as_ref();
        let will_retry = commands.is_some_and(|it| it.has_repeated() && it.may_send())
            && load_factor.current().0 > 0
            && (waited < plan.liveness.within + plan.overtime()
                || last_failure > suspension.start + plan.liveness.within);
        if now.since(last_failure.max(suspension.resumed)) > SUSPENSION_SILENCE_MAX
            && !self.evidence.has_pending_writes()
            && !will_retry
        {
            self.evidence.forget(now);
            return self.end_suspension(&suspension, Admission::Fire);
        }
        if waited >= plan.liveness.within + plan.overtime() {
            self.record(FAULTS_ABANDONED);
            return self.end_suspension(&suspension, Admission::Abandon);
        }
        // In the overtime, the clients pause for longer and longer, unless a checker would take that
        // for an outage.
        let overdue = waited.saturating_sub(plan.liveness.within);
        let may_pause = plan.available.is_none() && plan.quorum_writes.is_none();
        if suspension.is_load_paused && now >= suspension.resumed {
            load_factor.remove(0);
            (suspension.is_load_paused, suspension.resumed) = (false, now);
        } else if may_pause && !overdue.is_zero() && last_failure > suspension.resumed {
            load_factor.push(0);
            (suspension.is_load_paused, suspension.resumed) = (true, now + thinned(overdue));
        }
        self.suspension = Some(suspension);
        Admission::Suspend
    }

    fn end_suspension(&self, suspension: &Suspension, admission: Admission) -> Admission {
        self.interpreter.context.work.end_wait();
        if suspension.is_load_paused {
            self.interpreter.load_factor.remove(0);
        }
        admission
    }

    fn record(&self, event: Event) {
        let context = &self.interpreter.context;
        context.record(EntryKind::Event { event, node: None });
    }

    /// Returns the time without progress in which `fault` may be meant to strike at a recovery.
    fn allowance(&self, fault: &PlannedFault) -> Duration {
        let (plan, membership) = (&self.interpreter.context.plan, &self.interpreter.membership);
        if !self.evidence.may_be_recovering() || fault.fault.facts().unseen.is_some() {
            return Duration::ZERO;
        }
        let failovers = match fault.start {
            PlannedStart::At(_) => 1,
            PlannedStart::On(_) => AIMED_FAILOVERS,
        };
        let usual = (plan.slowest_failover() * failovers).max(self.slowest * 2);
        let mut members = membership.members().into_iter();
        if members.any(|id| membership.is_starting(id)) {
            usual.max(plan.liveness.within)
        } else {
            usual
        }
    }

    /// Returns whether all members run, except those that the heal would not bring back either.
    fn has_needed_hosts(&self) -> bool {
        let Interpreter {
            context,
            membership,
            damage,
            ..
        } = self.interpreter;
        let (plan, machine) = (&context.plan, &context.machine);
        let may_leave_down = plan.liveness.heal == Heal::Quorum && !membership.is_changing();
        let mut down = Vec::new();
        membership.members().into_iter().all(|id| {
            let host = machine.node(id);
            if damage.was_damaged(id) {
                return !plan.allow_data_loss;
            } else if machine.is_running(host) {
                return !machine.was_signalled(host);
            }
            let is_spare = may_leave_down && damage.may_stay_dead(id, &down);
            down.push(id);
            is_spare
        })
    }
}
