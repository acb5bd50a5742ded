//! Points a random fault at the target of a sequence in an aimed swarm.

use super::fault::Fault;
use crate::{Failpoint, Profile, Service, language::Part, target::Target, values::Span};
use squall_history::SeededStream;
use std::time::Duration;

/// A fault of a sequence.
pub(crate) struct Strike {
    pub(crate) fault: Box<dyn Fault>,
    /// The fault's target, unless its kind has none.
    pub(crate) target: Option<Target>,
}

impl Strike {
    pub(super) fn new(fault: Box<dyn Fault>, target: Option<&Target>) -> Strike {
        let target = target.cloned();
        Strike { fault, target }
    }
}

/// The system and the swarm that one seed's sequences are drawn for.
pub(crate) struct AimContext<'p> {
    pub(crate) service: &'p Service,
    pub(crate) profile: &'p Profile,
    pub(crate) has_leaders: bool,
    pub(crate) has_learners: bool,
    pub(crate) nodes: u32,
    /// The longest time that the cluster normally needs to replace its leader.
    pub(crate) failover: Duration,
    /// The names of the swarm's fault kinds.
    pub(crate) kinds: Vec<&'static str>,
    /// The failpoints that may be armed.
    pub(crate) failpoints: Vec<Failpoint>,
}

impl AimContext<'_> {
    /// Replaces the target and the durations of a random fault. Returns `None` if it is unsuitable
    /// for a sequence.
    pub(super) fn retarget(
        &self,
        mut fault: impl Fault,
        rng: &mut SeededStream,
        target: &Target,
    ) -> Option<Strike> {
        let mut has_duration = false;
        fault.parts(&mut |key, _| has_duration |= key == "for");
        // If the fault has its own duration, keep the restart delay short.
        let outage = self.outage(rng, *target != Target::All);
        let downtime = if has_duration {
            self.outage(rng, false)
        } else {
            outage
        };
        let mut aimed = None;
        let once = rng.ratio(3, 4);
        fault.parts(&mut |key, part| match (key, part) {
            (_, Part::Target(old)) if aimed.is_none() => {
                aimed = Some(std::mem::replace(old, target.clone()))
            }
            (_, Part::Target(other)) if !self.has_leaders => *other = Target::One,
            ("for", Part::Span(span)) => *span = outage,
            ("restart_after", Part::Span(span)) => *span = downtime,
            ("once", Part::Flag(flag)) => *flag = once,
            _ => {}
        });
        let was_for_clients = aimed.as_ref().is_some_and(Target::includes_clients);
        (!fault.facts().stays_down && !was_for_clients && fault.is_sound())
            .then(|| Strike::new(fault.boxed(), aimed.and(Some(target))))
    }

    /// Draws the range for the length of an outage. It is shorter than a failover unless
    /// `may_be_long` is true, in which case it usually outlasts one.
    pub(super) fn outage(&self, rng: &mut SeededStream, may_be_long: bool) -> Span {
        let failover = self.failover;
        let between = |min, max| Span { min, max };
        let long = u64::from(may_be_long);
        let choices = [
            (between(failover / 200, failover / 10), 3),
            (between(failover / 10, failover / 2), 2),
            (between(failover / 2, failover), 2 * long),
            (between(failover, failover * 2), 7 * long),
            (between(failover * 2, failover * 4), long),
        ];
        *pick_weighted(rng, &choices)
    }
}

/// Draws one of `choices` with a probability proportional to its weight.
pub(crate) fn pick_weighted<'c, T>(rng: &mut SeededStream, choices: &'c [(T, u64)]) -> &'c T {
    let mut left = rng.below(choices.iter().map(|(_, weight)| weight).sum());
    for (choice, weight) in choices {
        match left.checked_sub(*weight) {
            Some(rest) => left = rest,
            None => return choice,
        }
    }
    unreachable!("a number below the total weight must select a choice")
}
