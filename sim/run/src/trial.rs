//! The changes with which an experiment reruns a plan, to find out why a command failed.

use crate::requests::Control;
use serde::{Deserialize, Serialize};
use squall_history::{Entry, EntryKind, Event, EventKind, NodeId, OpId, SimTime};
use std::{ops::Range, time::Duration};

/// The event with which a freeze of the commands' host begins.
pub const COMMANDS_FROZEN: Event = Event::custom(&EventKind {
    name: "commands-frozen",
    subject: None,
    about: "the commands and their clocks were stopped",
});

/// The event with which a freeze ends. The commands' wall clock is behind until [`CLOCK_RESTORED`].
pub const COMMANDS_THAWED: Event = Event::custom(&EventKind {
    name: "commands-thawed",
    subject: None,
    about: "the commands and their clocks continued",
});

/// The event with which the commands' wall clock catches up, when none of them is running.
pub const CLOCK_RESTORED: Event = Event::custom(&EventKind {
    name: "commands-clock-restored",
    subject: None,
    about: "the commands' wall clock caught up with the time that had passed in a freeze",
});

/// Changes to apply when a plan is run again. The new run is identical to the original until the
/// first change takes effect. All times are those of the history.
///
/// A freeze or a cut that has begun delays the heal until it is over.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Trial {
    /// The time from which no fault starts, apart from changes of the load. The active faults end
    /// then, and the nodes that are down restart.
    pub faults_end: Option<SimTime>,
    /// The freeze of the commands' host.
    pub freeze: Option<Freeze>,
    /// The disruptions of the commands' traffic.
    pub cuts: Vec<Cut>,
    /// The point at which the run stops early.
    pub stop: Option<Stop>,
    /// If true, only one command runs at a time.
    pub is_serial: bool,
    /// If true, the run only tries each command of the load.
    pub is_dry_run: bool,
    /// The time at which the clients stop, even within an operation. The run then has no test of the recovery,
    /// which writes, and ends with final reads that follow the heal after a pause.
    pub load_ends: Option<SimTime>,
    /// If true, the exam pauses between a restart and its reads.
    pub reads_late: bool,
    /// The changes to the plan's `resend` section.
    pub control: Control,
}

/// The time within which a trial's freeze takes over from that of a restart which the trial leaves out.
pub(crate) const HANDOVER: Duration = Duration::from_micros(10);

/// The trial of an ordinary run.
pub(crate) static NO_TRIAL: Trial = Trial {
    faults_end: None,
    freeze: None,
    cuts: Vec::new(),
    stop: None,
    is_serial: false,
    is_dry_run: false,
    load_ends: None,
    reads_late: false,
    control: Control {
        order: None,
        is_patient: false,
        is_shifted: false,
        age: Duration::ZERO,
        time_limit: None,
        idle: None,
    },
};

impl Trial {
    /// Returns a time before which the run is certain to be the same as without the trial, unless it
    /// has stopped.
    pub fn start(&self) -> SimTime {
        let Trial {
            faults_end,
            freeze,
            cuts,
            stop: _,
            is_serial,
            is_dry_run,
            load_ends,
            reads_late,
            control,
        } = self;
        let is_timed = !is_serial
            && !is_dry_run
            && !reads_late
            && load_ends.is_none()
            && *control == Control::default();
        let times = (cuts.iter().map(|cut| cut.from))
            .chain(*faults_end)
            .chain(freeze.map(|freeze| freeze.at));
        match times.min().filter(|_| is_timed) {
            Some(first) => SimTime(first.0.saturating_sub(HANDOVER.as_nanos() as u64)),
            None => SimTime(0),
        }
    }

    pub(crate) fn skips_faults_at(&self, time: SimTime) -> bool {
        self.faults_end.is_some_and(|end| time >= end)
    }
}

/// A period in which the commands, their clocks and their timeouts are stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Freeze {
    /// The start.
    pub at: SimTime,
    /// The end. By default, that is when the faults have ended, and the nodes are ready and have had
    /// time to warm up.
    pub until: Option<SimTime>,
    /// If true, the commands find all their connections closed afterwards.
    pub resets: bool,
}

/// A disruption of the traffic between the commands and the service, which itself has no fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cut {
    /// The only node that is affected, if not all are.
    pub node: Option<NodeId>,
    /// The start.
    pub from: SimTime,
    /// The end.
    pub until: SimTime,
    /// The effect on the traffic.
    pub kind: CutKind,
    /// If true, the whole period is delayed until the node next sends data to the commands, and that
    /// data is affected.
    pub loses_reply: bool,
    /// With `loses_reply`, the commands' port to which that data must be sent.
    pub port: Option<u16>,
}

/// The effect of a [`Cut`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CutKind {
    /// Connections are reset at the start, and new ones are refused.
    Refuse,
    /// Nothing gets through. Connections with undelivered data are reset at the end.
    Silence,
    /// Each response takes this much longer.
    Delay(Duration),
}

/// The point at which a run stops early.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Stop {
    /// The end of this execution.
    After(OpId),
    /// The end of a number of executions.
    AfterExecutions {
        /// The earliest start of an execution that counts.
        from: SimTime,
        /// The number of executions.
        count: u32,
    },
}

/// Returns the periods in which the commands were frozen. One that has not ended lasts until
/// [`SimTime::MAX`].
pub fn frozen_periods(history: &[Entry]) -> Vec<Range<SimTime>> {
    let (mut periods, mut depth) = (Vec::<Range<SimTime>>::new(), 0u32);
    for Entry { t, what } in history {
        match what {
            EntryKind::Event { event, .. } if *event == COMMANDS_FROZEN => {
                periods.extend((depth == 0).then_some(*t..SimTime::MAX));
                depth += 1;
            }
            EntryKind::Event { event, .. } if *event == COMMANDS_THAWED => {
                depth = depth.saturating_sub(1);
                if let (0, Some(last)) = (depth, periods.last_mut()) {
                    last.end = *t;
                }
            }
            _ => {}
        }
    }
    periods
}
