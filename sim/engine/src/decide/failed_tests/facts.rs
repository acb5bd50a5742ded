//! The facts about the original run that the experiments need.

use crate::decide::fault_periods::service_faults;
use squall_history::{
    ClientId, CommandOp, Entry, EntryKind, ExecutionRecord, ExecutionStatus, Observation, SimTime,
    executions,
};
use squall_run::{CLOCK_RESTORED, frozen_periods};
use squall_scenario::Plan;
use std::{ops::Range, time::Duration};

#[cfg_attr(test, derive(Clone, Default))]
pub(super) struct Facts {
    /// The executions after time 0, in the order of their ends.
    pub(super) executions: Vec<ExecutionRecord>,
    /// The periods in which unseen restarts froze the commands.
    pub(super) frozen: Vec<Range<SimTime>>,
    /// The times at which the commands' wall clock caught up after those.
    pub(super) clock_restored: Vec<SimTime>,
    /// The times at which nodes stopped, unless the service guarantees that its data survives that.
    pub(super) data_losses: Vec<SimTime>,
    pub(super) first_fault: Option<SimTime>,
    pub(super) healed: Option<SimTime>,
    /// The periods in which a node was down, or a fault did more than slow the clients' links.
    pub(super) service_faults: Vec<Range<SimTime>>,
    /// True if some command still met an outage when the time for the recovery had passed.
    pub(super) is_unserved: bool,
    /// The time that a slow recovery may take beyond `liveness.within`.
    pub(super) overtime: Duration,
    /// The host of the commands.
    pub(super) host: Option<ClientId>,
}

impl Facts {
    pub(super) fn of(plan: &Plan, history: &[Entry]) -> Facts {
        let all = executions(history).filter(|execution| !execution.command.phase.is_initial());
        let mut facts = Facts {
            executions: all.collect(),
            frozen: frozen_periods(history),
            clock_restored: Vec::new(),
            data_losses: Vec::new(),
            first_fault: None,
            healed: None,
            service_faults: service_faults(history),
            is_unserved: false,
            overtime: plan.overtime(),
            host: plan.command_host(),
        };
        for Entry { t, what } in history {
            match what {
                EntryKind::Node {
                    saw: Observation::Stopped,
                    ..
                } if !plan.profile().guarantees.durable => facts.data_losses.push(*t),
                EntryKind::Event { event, .. } if *event == CLOCK_RESTORED => {
                    facts.clock_restored.push(*t);
                }
                EntryKind::Healed { .. } => facts.healed = Some(*t),
                EntryKind::Fail { code, .. } => {
                    facts.is_unserved |= **code == *CommandOp::NOT_SERVED;
                }
                _ => {}
            }
        }
        let disturbed = |execution: &ExecutionRecord| {
            if execution.starts_disturbed {
                Some(execution.start)
            } else {
                execution.faults.first().copied()
            }
        };
        facts.first_fault = facts.executions.iter().filter_map(disturbed).min();
        facts
    }

    /// Returns the executions that need a conclusion.
    pub(super) fn undecided(&self) -> impl Iterator<Item = &ExecutionRecord> {
        let all = self.executions.iter();
        all.filter(|execution| execution.status == ExecutionStatus::Undecided)
    }

    /// Returns all executions of the command of `execution`, including itself.
    pub(super) fn alike<'f>(
        &'f self,
        execution: &'f ExecutionRecord,
    ) -> impl DoubleEndedIterator<Item = &'f ExecutionRecord> {
        (self.executions.iter()).filter(|other| other.command == execution.command)
    }

    /// Returns the start of the last execution of the same command that had passed before this one.
    pub(super) fn last_pass(&self, execution: &ExecutionRecord) -> SimTime {
        let all = self.alike(execution);
        let passed = all.filter(|other| {
            other.status == ExecutionStatus::Passed && other.end <= execution.start
        });
        passed.map(|other| other.start).max().unwrap_or(SimTime(0))
    }

    /// Returns whether this was the last execution of a command that never passed after the heal.
    pub(super) fn is_last_chance(&self, execution: &ExecutionRecord) -> bool {
        let is_late = |other: &ExecutionRecord| self.healed.is_some_and(|at| other.start >= at);
        let has_recovered =
            |other: &ExecutionRecord| is_late(other) && other.status == ExecutionStatus::Passed;
        is_late(execution)
            && self.alike(execution).next_back() == Some(execution)
            && !self.alike(execution).any(has_recovered)
    }

    /// Returns whether another execution ran at the same time.
    pub(super) fn has_company(&self, execution: &ExecutionRecord) -> bool {
        let mut all = self.executions.iter();
        all.any(|other| {
            other.op != execution.op && other.start < execution.end && execution.start < other.end
        })
    }

    /// Returns the last time within `period` at which a fault ended or a node started.
    pub(super) fn last_recovery(&self, period: Range<SimTime>) -> Option<SimTime> {
        let ends = self.service_faults.iter().map(|fault| fault.end);
        ends.filter(|at| period.contains(at)).max()
    }

    /// Returns whether no fault has affected the service itself since the command last passed.
    pub(super) fn is_service_spared(&self, execution: &ExecutionRecord) -> bool {
        let since = self.last_pass(execution);
        (self.service_faults.iter()).all(|fault| fault.end < since || fault.start > execution.end)
    }
}
