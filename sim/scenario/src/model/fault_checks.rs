//! Validates faults against the run's duration, its nodes and clients, and the other faults that
//! they refer to.

use super::{
    entry::FaultEntry,
    growth::Growth,
    limits::FAULTS_MAX,
    names::Located,
    schedule::ScheduledFault,
    when::{Trigger, When},
};
use crate::{
    Decoder,
    effect::Party,
    faults,
    target::{PlannedTarget, Target},
    values::format_duration,
    yaml::{Diagnostic, SourceLocation},
};
use squall_history::EventSubject;
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// The limits that a fault must stay within. A limit is `None` if it is not known.
#[derive(Clone, Copy)]
pub(crate) struct RunBounds {
    /// The number of clients.
    pub(crate) clients: Option<u32>,
    /// The time at which faults end.
    pub(crate) end: Option<Duration>,
}

impl ScheduledFault {
    /// Returns an error message if the fault does not fit a run with these limits.
    pub(crate) fn bounds_error(&self, bounds: RunBounds) -> Option<String> {
        self.bad_time(bounds.end)
            .or_else(|| self.bad_clients(bounds.clients?))
            .or_else(|| self.bad_subject())
    }

    fn bad_time(&self, end: Option<Duration>) -> Option<String> {
        let end = end?;
        let text = format_duration;
        let earliest = self.when.earliest();
        if earliest >= end {
            return Some(format!(
                "this fault never fires: it starts at {} or later, but faults end at {}",
                text(earliest),
                text(end)
            ));
        }
        match self.when {
            When::Between(span) | When::On(Trigger { after: span, .. }) if span.max > end => {
                Some(format!(
                    "this fault may never fire: it starts as late as {}, but faults end at {}",
                    text(span.max),
                    text(end)
                ))
            }
            When::Every {
                within: Some(within),
                ..
            } if within.min < within.max && earliest >= within.max => Some(format!(
                "this fault never fires: it starts at {} or later, but `within` ends at {}",
                text(earliest),
                text(within.max)
            )),
            When::Every { gap, repeat, .. } => {
                let most = (end.as_nanos() / gap.min.as_nanos().max(1))
                    .min(u128::from(repeat.unwrap_or(u32::MAX)));
                (most > FAULTS_MAX as u128).then(|| {
                    format!(
                        "this fault can fire {most} times, but a plan can have at most \
                         {FAULTS_MAX} faults"
                    )
                })
            }
            _ => None,
        }
    }

    fn bad_clients(&self, clients: u32) -> Option<String> {
        let too_many = faults::targets(&*self.fault)
            .into_iter()
            .find_map(|target| match target {
                Target::SomeClients(n) if n > clients => Some(format!(
                    "this fault needs {n} clients, but the workloads have only {clients}"
                )),
                _ => None,
            });
        let unknown = faults::named(&*self.fault)
            .into_iter()
            .find(|party| matches!(party, Party::Client(id) if id.0 > clients));
        too_many.or(unknown
            .map(|party| format!("this fault names {party}, but the last client is c{clients}")))
    }

    fn bad_subject(&self) -> Option<String> {
        if !faults::targets(&*self.fault).contains(&Target::SUBJECT) {
            return None;
        }
        let When::On(Trigger { event, .. }) = self.when else {
            return Some(
                "`target: subject` requires the fault to have a `when` trigger".to_string(),
            );
        };
        match (event.subject(), self.fault.takes_clients()) {
            (Some(EventSubject::Node), _) | (Some(EventSubject::Client), true) => None,
            (Some(EventSubject::Client), false) => Some(format!(
                "the event `{}` is about a client, so `subject` means that client, but this fault \
                 applies only to nodes",
                event.name()
            )),
            (None, _) => Some(format!(
                "`subject` cannot be a target: the event `{}` is not about a node or a client",
                event.name()
            )),
        }
    }

    /// Returns whether the fault's `within` period is empty or extends beyond `end`.
    pub(super) fn bad_within(&self, end: Option<Duration>) -> bool {
        let (When::Every { within, .. } | When::On(Trigger { within, .. })) = self.when else {
            return false;
        };
        within
            .zip(end)
            .is_some_and(|(within, end)| within.min == within.max || within.max > end)
    }
}

/// Reports an error for each fault that exceeds `bounds`, such as one that starts too late or names
/// a missing client.
pub(crate) fn check(d: &mut Decoder, faults: &[Located<FaultEntry>], bounds: RunBounds) {
    if let Some(first_extra) = faults.get(FAULTS_MAX) {
        let text = format!("a plan can have at most {FAULTS_MAX} faults");
        let error = Diagnostic::new(first_extra.place, text);
        return (d.mistakes).push(error.help("move the later ones to another scenario"));
    }
    for Located {
        place,
        value: entry,
    } in faults
    {
        if entry.bad_within(bounds.end) {
            let error = Diagnostic::new(
                *place,
                "`within` must be a range such as 5s..10s, and must not outlast the run or phase",
            );
            d.mistakes.push(
                error.help("both times in the range count from the start of the run or phase"),
            );
        }
        if let Some(text) = entry.bounds_error(bounds) {
            d.mistakes.push(Diagnostic::new(*place, text));
        }
    }
}

/// Reports each fault that needs nodes that the run does not have. The start times of the faults in
/// `all` must count from the start of the run.
pub(crate) fn check_nodes(
    d: &mut Decoder,
    all: &[(SourceLocation, ScheduledFault)],
    initial: u32,
    end: Duration,
    is_plan: bool,
) {
    let growth = Growth::new(initial, all.iter().map(|(_, fault)| fault), end);
    for (place, fault) in all {
        if let Some(shortage) = growth.missing(fault, is_plan) {
            d.mistakes
                .push(Diagnostic::new(*place, shortage.text).help(shortage.help));
        }
    }
}

/// Reports duplicate fault ids, and `{ as: NAME }` targets for which no fault has `as: NAME`.
/// `of_steps` has the names that steps give.
///
/// In a scenario, it is also an error to use a name before the fault that defines it can start. A
/// plan may do so, because its times were drawn at random.
pub(crate) fn check_names(
    d: &mut Decoder,
    all: &[(SourceLocation, ScheduledFault)],
    of_steps: &[&str],
    is_plan: bool,
) {
    let of_steps = BTreeSet::from_iter(of_steps.iter().copied());
    let mut seen = BTreeSet::new();
    // For each name, the earliest start of a fault that binds it.
    let mut bound_from: BTreeMap<&str, Duration> = BTreeMap::new();
    for (place, fault) in all {
        if let Some(name) = &fault.bind {
            let first = bound_from.entry(name).or_insert(Duration::MAX);
            *first = fault.when.earliest().min(*first);
        }
        if let Some(id) = &fault.id
            && !seen.insert(id)
        {
            d.mistakes.push(Diagnostic::new(
                *place,
                format!("two faults have the id `{id}`"),
            ));
        }
    }
    for (place, fault) in all {
        for target in faults::targets(&*fault.fault) {
            let Target::Chosen(PlannedTarget::Bound(name)) = target else {
                continue;
            };
            if of_steps.contains(name.as_str()) {
                continue;
            }
            // A fault may use the name that it binds itself, to mean its previous targets.
            let Some(&first) = bound_from.get(name.as_str()) else {
                let error = Diagnostic::new(*place, format!("no fault has `as: {name}`"));
                d.mistakes.push(error.help(
                    "to reuse an earlier fault's targets, name them with `as` on that fault",
                ));
                continue;
            };
            if let Some(last) = fault.when.latest()
                && last < first
                && !is_plan
            {
                let latest = format_duration(last);
                let earliest = format_duration(first);
                let text = format!(
                    "this fault starts at {latest} or earlier, but the fault with `as: {name}` \
                     does not start before {earliest}"
                );
                d.mistakes.push(
                    Diagnostic::new(*place, text)
                        .help("schedule this fault after the fault whose targets it reuses"),
                );
            }
        }
    }
}
