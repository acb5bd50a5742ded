//! The `never` checker: the events that a scenario lists under `never` do not occur, or do not
//! occur more often than it allows in a period of the run. The events that its steps require occur in
//! time. A graceful restart drops no request, if the system file guarantees that.

use crate::{Checker, Verdict, Witness, dropped_requests, sink::Sink};
use squall_history::{
    CheckStage, EntryKind, Event, EventKind, EventLimit, Miss, NodeId, Notice, OpId, Party,
    SimTime, StepCheck, View,
};
use std::{collections::BTreeMap, sync::Mutex};

/// The name of the checker of forbidden and required events.
pub const NEVER: &str = "never";

/// The start of the kind of violation of a required event. The event's name follows.
pub const MISSED_PREFIX: &str = "missed-";

pub(crate) const CHECKER: Checker = Checker {
    name: NEVER,
    client_side: false,
    prefix: true,
    about: "the events listed under `never` do not occur, and those that steps require do",
    applies: &applies,
    check: &check,
};

/// The event recorded if `never` lists an event of leadership, but no node has reported that it leads.
pub const LEADER_UNSEEN: Event = Event::custom(&EventKind {
    name: "leader-unseen",
    subject: None,
    about: "no node reported that it leads, so no change of leader could be seen",
});

const NO_LEADER: &str = "no node reported that it leads, so no change of leader could be seen. \
    Check that `leadership.leader` matches the line of the first leader";

/// The number of allowed occurrences that a witness lists.
const LISTED_MAX: usize = 10;

/// The time of an event, and the node that it concerns.
type Occurrence = (SimTime, Option<NodeId>);

/// A limit that is in force, and the occurrences that it has allowed so far.
struct Rule<'h> {
    limit: EventLimit,
    /// The id of the step that has set it, unless the `never` section has.
    step: Option<&'h str>,
    earlier: Vec<Occurrence>,
}

impl<'h> Rule<'h> {
    fn new(limit: EventLimit, step: Option<&'h str>) -> Rule<'h> {
        let earlier = Vec::new();
        Rule {
            limit,
            step,
            earlier,
        }
    }
}

/// A run that has left an assertion of a step untested can still be invalid, but not valid.
fn applies(view: &View<'_>) -> bool {
    let mut has_rules = false;
    for (_, entry) in view.entries() {
        match &entry.what {
            EntryKind::Never(_) => has_rules = true,
            EntryKind::Notice(notice) => match &**notice {
                Notice::Step(_) => has_rules = true,
                Notice::Unchecked { checker, .. } if checker == NEVER => {
                    // The caller's sink must not get the findings twice.
                    let found = check_events(view, &Sink::default());
                    return matches!(found, Verdict::Invalid(_))
                        || matches!(dropped_requests::check(view), Verdict::Invalid(_));
                }
                _ => {}
            },
            _ => {}
        }
    }
    has_rules || dropped_requests::applies(view)
}

fn check(view: &View<'_>) -> Verdict {
    match check_events(view, &Sink::of(view)) {
        found @ Verdict::Invalid(_) => found,
        own => match dropped_requests::check(view) {
            Verdict::Valid => own,
            verdict => verdict,
        },
    }
}

fn check_events(view: &View<'_>, sink: &Sink) -> Verdict {
    let mut rules: Vec<Rule<'_>> = Vec::new();
    // The events of an operation directly follow its end.
    let mut ended = None;
    // The time of each invocation during the `never` of a step.
    let mut invoked = BTreeMap::new();
    let mut is_blind = false;
    for (_, entry) in view.entries() {
        let mut found = Vec::new();
        match &entry.what {
            EntryKind::Invoke { op, .. } if rules.iter().any(|rule| rule.step.is_some()) => {
                invoked.insert(*op, entry.t);
            }
            EntryKind::Ok { op, .. } | EntryKind::Info { op, .. } => ended = Some(*op),
            EntryKind::Never(limit) => rules.push(Rule::new(*limit, None)),
            EntryKind::Notice(notice) => {
                if let Notice::Step(check) = &**notice {
                    found.extend(follow_step(view, check, entry.t, &mut rules));
                }
            }
            EntryKind::Event { event, .. } if *event == LEADER_UNSEEN => is_blind = true,
            EntryKind::Event { event, node } => {
                let applies =
                    |rule: &&mut Rule<'_>| rule.limit.event == *event && rule.limit.covers(entry.t);
                for rule in rules.iter_mut().filter(applies) {
                    let is_result = rule.step.is_some() && event.is_acknowledgement();
                    // The response to an earlier operation may have been on its way already.
                    let began = ended.and_then(|op| invoked.get(&op));
                    if is_result && began.is_none_or(|at| *at < rule.limit.from) {
                        continue;
                    }
                    if rule.earlier.len() == rule.limit.at_most as usize {
                        let op = ended.filter(|_| is_result || *event == Event::OutcomeUnknown);
                        found.push(violation(view, rule, (entry.t, *node), op));
                    } else {
                        rule.earlier.push((entry.t, *node));
                    }
                }
            }
            _ => {}
        }
        if let Some(verdict) = found.into_iter().find_map(|found| sink.offer(found)) {
            return verdict;
        }
    }
    if is_blind {
        Verdict::Unknown(NO_LEADER.to_string())
    } else {
        Verdict::Valid
    }
}

/// Applies a stage of a step's assertion to the `rules`, and returns the violation if it is a miss.
fn follow_step<'h>(
    view: &View<'_>,
    check: &'h StepCheck,
    at: SimTime,
    rules: &mut Vec<Rule<'h>>,
) -> Option<Verdict> {
    let step = Some(check.step.as_str());
    match &check.stage {
        CheckStage::Met => {}
        CheckStage::Missed(miss) => return Some(missed(view, check, miss, at)),
        CheckStage::Forbidden { at_most } => {
            let limit = EventLimit {
                event: check.event,
                from: at,
                until: None,
                at_most: *at_most,
            };
            rules.push(Rule::new(limit, step));
        }
        CheckStage::Allowed => rules.retain(|rule| rule.step != step),
    }
    None
}

/// Returns the kind of violation of a required event, such as `missed-lock-acquired`. Each
/// is leaked once.
fn kind_of_miss(event: Event) -> &'static str {
    static KINDS: Mutex<BTreeMap<&str, &str>> = Mutex::new(BTreeMap::new());
    let mut kinds = KINDS.lock().expect("this mutex is never poisoned");
    let name = event.base_name();
    kinds
        .entry(name)
        .or_insert_with(|| format!("{MISSED_PREFIX}{name}").leak())
}

fn missed(view: &View<'_>, check: &StepCheck, miss: &Miss, at: SimTime) -> Verdict {
    let (name, step) = (check.event.name(), &check.step);
    let shortfall = match (miss.seen, miss.count) {
        (_, 1) => "did not occur".to_string(),
        (seen, count) => format!("occurred only {seen} of {count} times"),
    };
    let summary = format!(
        "`{name}` {shortfall} between {} and {at}, but the step `{step}` requires it",
        miss.since
    );
    let mut witness = Witness::new(
        kind_of_miss(check.event),
        at,
        miss.attempts.clone(),
        summary,
    );
    witness
        .details
        .push(format!("meanwhile, {}", miss.meanwhile));
    let requests = miss
        .attempts
        .iter()
        .filter_map(|op| dropped_requests::describe(view, *op));
    witness.details.extend(requests.map(|(_, text)| text));
    witness.into()
}

fn describe((at, node): Occurrence) -> String {
    node.map_or(format!("at {at}"), |node| format!("on {node} at {at}"))
}

/// Returns the verdict for the occurrence `last`, which exceeds the limit of `rule`. `op` is the
/// operation that it concerns.
fn violation(view: &View<'_>, rule: &Rule<'_>, last: Occurrence, op: Option<OpId>) -> Verdict {
    let Rule {
        limit,
        step,
        earlier,
    } = rule;
    let request = op.and_then(|op| dropped_requests::describe(view, op));
    let request = request.map_or(String::new(), |(_, text)| format!(": {text}"));
    let source = step.map_or("`never`".to_string(), |step| format!("the step `{step}`"));
    let rule = match limit.at_most {
        0 => "forbids it".to_string(),
        1 => "allows it only once".to_string(),
        count => format!("allows it only {count} times"),
    };
    let period = match (limit.from, limit.until) {
        (SimTime(0), None) => String::new(),
        (from, None) => format!(" from {from} on"),
        (from, Some(until)) => format!(" between {from} and {until}"),
    };
    let (name, again) = (
        limit.event.name(),
        if earlier.is_empty() { "" } else { " again" },
    );
    let listed = &earlier[earlier.len().saturating_sub(LISTED_MAX)..];
    Verdict::Invalid(Box::new(Witness {
        // The event is the kind, so that shrinking and reports keep different events apart.
        kind: step.map_or(name, |_| limit.event.base_name()),
        summary: format!(
            "`{name}` occurred{again} {}, but {source} {rule}{period}{request}",
            describe(last)
        ),
        details: listed
            .iter()
            .map(|occurrence| format!("it had occurred {}", describe(*occurrence)))
            .collect(),
        at: last.0,
        ops: Vec::from_iter(op),
        hosts: last.1.into_iter().map(Party::Node).collect(),
        surviving: vec![],
        blame: None,
    }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::with_listed_nodes;
    use squall_history::{ClientId, Entry, Untyped};

    fn seconds(count: u64) -> SimTime {
        SimTime(count * 1_000_000_000)
    }

    /// Checks a history with elections at 1 s, 3 s and 5 s, and a restart at 4 s.
    fn verdict(event: Event, from: u64, until: Option<u64>, at_most: u32) -> Verdict {
        let limit = EventLimit {
            event,
            from: seconds(from),
            until: until.map(seconds),
            at_most,
        };
        let node = Some(NodeId(2));
        let occurs = |event| EntryKind::Event { event, node };
        let history = [
            (0, EntryKind::Never(limit)),
            (1, occurs(Event::ElectionStarted)),
            (3, occurs(Event::ElectionStarted)),
            (4, occurs(Event::NodeRestarted)),
            (5, occurs(Event::ElectionStarted)),
        ]
        .map(|(at, what)| Entry {
            t: seconds(at),
            what,
        });
        assert!((CHECKER.applies)(&View::new(&history)));
        assert!(!(CHECKER.applies)(&View::new(&history[1..])));
        with_listed_nodes(check(&View::new(&history)))
    }

    #[test]
    fn counts_only_the_event_within_its_period() {
        for (event, from, until, at_most, violated_at) in [
            (Event::ElectionStarted, 0, None, 0, Some(1)),
            (Event::ElectionStarted, 3, None, 0, Some(3)),
            (Event::ElectionStarted, 6, None, 0, None),
            (Event::ElectionStarted, 2, Some(3), 0, None),
            (Event::ElectionStarted, 2, Some(5), 1, None),
            (Event::ElectionStarted, 2, None, 1, Some(5)),
            (Event::ElectionStarted, 0, None, 3, None),
            (Event::NodeRestarted, 0, None, 0, Some(4)),
            (Event::LeaderChanged, 0, None, 0, None),
        ] {
            let found = match verdict(event, from, until, at_most) {
                Verdict::Invalid(witness) => Some(witness.at),
                Verdict::Valid => None,
                Verdict::Unknown(reason) => panic!("{reason}"),
            };
            let case = (event, from, until, at_most);
            assert_eq!(found, violated_at.map(seconds), "{case:?}");
        }
    }

    #[test]
    fn an_unknown_outcome_names_its_request() {
        let (event, op) = (Event::OutcomeUnknown, OpId(1));
        let limit = EventLimit {
            event,
            from: SimTime(0),
            until: None,
            at_most: 0,
        };
        let (client, ask) = (ClientId(2), Untyped("put".into()).into());
        let history = [
            EntryKind::Never(limit),
            EntryKind::Invoke { client, op, ask },
            EntryKind::Info {
                op,
                why: "502".into(),
            },
            EntryKind::Event { event, node: None },
        ]
        .map(|what| Entry {
            t: SimTime(0),
            what,
        });
        let Verdict::Invalid(witness) = with_listed_nodes(check(&View::new(&history))) else {
            panic!("the outcome is unknown");
        };
        assert_eq!(witness.ops, [op]);
        assert!(
            witness.summary.contains("forbids it: c2's op1 "),
            "{witness:?}"
        );
    }

    #[test]
    fn witness_names_the_event_the_node_and_the_limit() {
        let Verdict::Invalid(witness) = verdict(Event::ElectionStarted, 2, None, 1) else {
            panic!("the second election exceeds the limit");
        };
        assert_eq!(witness.kind, "election-started");
        assert_eq!(
            witness.summary,
            "`election-started` occurred again on n2 at 5.000000s, but `never` allows it only \
             once from 2.000000s on"
        );
        assert_eq!(witness.details, ["it had occurred on n2 at 3.000000s"]);
    }
}
