//! Finds the messages whose delay or loss is enough, in place of a needed fault on links or a pause.
//!
//! The fault is narrowed to the requests or the responses of one of the most frequent methods, and
//! then to one direction.

use super::{
    bench::Bench,
    faults::{Reduction, id_of},
    jobs::Question,
    signature::{class_of, without},
};
use crate::lab::series::Halt;
use squall_history::{ANY_METHOD, MessageFilter, NodeId, Party, SimTime};
use squall_scenario::{
    Plan, ScheduledFault,
    faults::need::{OUTAGE, RESET},
    on_messages, selects_messages,
};
use std::{collections::BTreeMap, time::Duration};

/// The most kinds of request that are tested.
const NAMES_MAX: usize = 3;
/// The time before the fault from which requests count, because their responses may still be due.
const LEAD: Duration = Duration::from_millis(500);
/// The time for which messages are lost in place of a fault that has no duration.
const BRIEF: Duration = Duration::from_millis(100);

/// Some senders and their receivers.
struct Group {
    from: Vec<Party>,
    to: Vec<Party>,
}

/// Joins the senders that have the same receivers.
fn groups(links: &[(Party, Party)]) -> Vec<Group> {
    let mut receivers = BTreeMap::<_, Vec<_>>::new();
    let mut senders = BTreeMap::<_, Vec<_>>::new();
    for (from, to) in std::collections::BTreeSet::from_iter(links) {
        receivers.entry(*from).or_default().push(*to);
    }
    for (from, to) in receivers {
        senders.entry(to).or_default().push(from);
    }
    senders
        .into_iter()
        .map(|(to, from)| Group { from, to })
        .collect()
}

/// A needed fault that faults on messages may replace.
struct Outage<'i> {
    plan: &'i Plan,
    fault: &'i ScheduledFault,
    duration: Duration,
}

impl Outage<'_> {
    fn drops(&self) -> bool {
        class_of(self.fault) == RESET
    }

    /// Returns whether the plan fails with a fault on only these messages in place of this one.
    fn is_enough(
        &self,
        bench: &mut Bench<'_>,
        groups: &[Group],
        filter: Option<&MessageFilter>,
    ) -> Result<bool, Halt> {
        let Some(rest) = without(self.plan, |other| other.id == self.fault.id) else {
            return Ok(false);
        };
        let mut scenario = rest.into_written();
        scenario.faults.extend(
            groups
                .iter()
                .zip(1..)
                .map(|(group, number)| ScheduledFault {
                    id: Some(format!("{}-messages-{number}", id_of(self.fault))),
                    bind: None,
                    when: self.fault.when,
                    fault: on_messages(
                        group.from.clone(),
                        group.to.clone(),
                        filter,
                        self.duration,
                        self.drops(),
                    ),
                }),
        );
        // The system may have no faults on messages.
        match bench
            .executor
            .systems()
            .parse_plan(&scenario.to_yaml_text())
        {
            Ok(plan) => bench.fails(plan),
            Err(_) => Ok(false),
        }
    }
}

/// Describes the fewest messages that can replace the last needed outage of `reduction`.
pub(super) fn needed(bench: &mut Bench<'_>, reduction: &Reduction) -> Result<Option<String>, Halt> {
    let plan = &reduction.plan;
    let mut faults = reduction.fired();
    let is_needed = |class| reduction.certain_classes().any(|certain| certain == class);
    let fault = faults
        .rfind(|fault| [OUTAGE, RESET].contains(&class_of(fault)) && is_needed(class_of(fault)));
    let fault = fault.filter(|fault| plan.nodes() > 1 && !selects_messages(&*fault.fault));
    let Some((fault, fired)) =
        fault.and_then(|fault| Some((fault, reduction.run.fault(id_of(fault))?)))
    else {
        return Ok(None);
    };
    let nodes = || (1..=plan.nodes()).map(|number| Party::Node(NodeId(number)));
    let of_pause = |host: &Party| {
        Vec::from_iter(
            nodes()
                .filter(|peer| peer != host)
                .map(|peer| (*host, peer)),
        )
    };
    let mut links = fired.links.clone();
    links.extend(fired.paused.iter().flat_map(of_pause));
    if !fired.paused.is_empty() || class_of(fault) == RESET {
        links.extend(links.clone().into_iter().map(|(a, b)| (b, a)));
    }
    links.retain(|link| matches!(link, (Party::Node(_), Party::Node(_))));
    let start = SimTime(fired.at_ns);
    let end = SimTime(0) + plan.duration;
    let length = fired.until_ns.map_or(end, SimTime).max(start).since(start);
    let duration = Duration::from_millis(length.as_millis() as u64).max(BRIEF);
    let outage = Outage {
        plan,
        fault,
        duration,
    };
    let all = groups(&links);
    if all.is_empty() || !outage.is_enough(bench, &all, None)? {
        return Ok(None);
    }
    let window = (
        SimTime(start.0.saturating_sub(LEAD.as_nanos() as u64)),
        start + duration,
    );
    let names = bench.query(plan, Question::Requests { window, links })?;
    let names = names
        .requests
        .iter()
        .take(NAMES_MAX)
        .map(String::as_str)
        .chain([ANY_METHOD]);
    for (name, is_response) in names.flat_map(|name| [(name, false), (name, true)]) {
        let filter = MessageFilter {
            is_response,
            patterns: vec![name.to_string()],
        };
        if !outage.is_enough(bench, &all, Some(&filter))? {
            continue;
        }
        let mut fewest = &all[..];
        for one in all.chunks(1).take(if all.len() == 2 { 2 } else { 0 }) {
            if outage.is_enough(bench, one, Some(&filter))? {
                fewest = one;
                break;
            }
        }
        let list = |hosts: &[Party]| Vec::from_iter(hosts.iter().map(Party::to_string)).join(", ");
        let routes = fewest
            .iter()
            .map(|Group { from, to }| format!("from {} to {}", list(from), list(to)));
        let routes = Vec::from_iter(routes).join(" and ");
        let verb = if outage.drops() { "lose" } else { "hold back" };
        return Ok(Some(format!(
            "it is enough to {verb} the {filter} {routes}"
        )));
    }
    Ok(None)
}
