//! Explains why a run had no period in which its quorum had to serve writes.

use squall_history::{FaultRef, format_duration};
use std::{collections::BTreeMap, time::Duration};

/// A state in which no quorum has to serve writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Exemption {
    Degraded,
    Disturbed,
    Drifting,
    FullAndPartitioned,
    PausedClient,
    Messages,
    NoQuorum,
    Overloaded,
    Reconfiguring,
}

impl Exemption {
    fn describe(self) -> &'static str {
        match self {
            Exemption::Degraded => "a link, a disk or a process is degraded",
            Exemption::Disturbed => "a process or a thread is disturbed",
            Exemption::Drifting => "a clock drifts",
            Exemption::FullAndPartitioned => "a disk is full during a partition",
            Exemption::PausedClient => "a client is paused",
            Exemption::Messages => "a possible leader loses messages of its majority",
            Exemption::NoQuorum => "too few nodes are healthy and connected",
            Exemption::Overloaded => "the links or the disks are too slow for the load",
            Exemption::Reconfiguring => "the members are changing",
        }
    }
}

/// An exemption, and the name of the fault that caused it, if one did.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Cause {
    exemption: Exemption,
    fault: Option<String>,
}

/// The exemptions of a run, with their faults and their durations.
#[derive(Default)]
pub(super) struct Exemptions {
    /// The faults that can cause each exemption, in the order in which they began.
    faults: BTreeMap<Exemption, Vec<String>>,
    durations: BTreeMap<Cause, Duration>,
}

impl Exemptions {
    /// Records that `fault` can cause `exemption` from now on.
    pub(super) fn begin(&mut self, exemption: Exemption, fault: &FaultRef) {
        let names = self.faults.entry(exemption).or_default();
        names.push(fault.name().to_string());
    }

    /// Reverses one call of [`Self::begin`].
    pub(super) fn end(&mut self, exemption: Exemption, fault: &FaultRef) {
        let names = self.faults.entry(exemption).or_default();
        if let Some(index) = names.iter().rposition(|name| name == fault.name()) {
            names.remove(index);
        }
    }

    /// Attributes `time` in the state `exemption` to the latest fault that can cause it.
    pub(super) fn add(&mut self, exemption: Exemption, time: Duration) {
        let fault = self.faults.get(&exemption).and_then(|names| names.last());
        let cause = Cause {
            exemption,
            fault: fault.cloned(),
        };
        *self.durations.entry(cause).or_default() += time;
    }

    /// Describes the longest exemption, if there was one, and the next step.
    pub(super) fn explain(&self, within: Duration) -> Option<String> {
        let (cause, time) = self.durations.iter().max_by_key(|(_, time)| **time)?;
        let [within, time] = [within, *time].map(format_duration);
        let state = cause.exemption.describe();
        let (culprit, step) = match &cause.fault {
            Some(fault) => (
                format!("the fault `{fault}` exempted it"),
                "Shorten or remove that fault, or leave more time after it",
            ),
            None => ("it was exempt".to_string(), "Leave more time without that"),
        };
        Some(format!(
            "no quorum was undisturbed for {within}: {culprit} for {time}, since it need not serve \
             writes while {state}. {step}"
        ))
    }
}
