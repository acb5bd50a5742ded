//! The `never` checker: the events that a scenario lists under `never` do not occur, or do not
//! occur more often than it allows in a period of the run. Nor does a graceful restart drop a request,
//! if the system file guarantees that.

use crate::{Checker, Verdict, Witness, dropped_requests, sink::Sink};
use squall_history::{EntryKind, Event, EventKind, EventLimit, NodeId, OpId, Party, SimTime, View};

pub(crate) const CHECKER: Checker = Checker {
    name: "never",
    client_side: false,
    prefix: true,
    about: "the events listed under `never` do not occur",
    // A run records its limits before it starts any client.
    applies: &|view| {
        view.entries()
            .take_while(|(_, entry)| entry.t == SimTime(0))
            .any(|(_, entry)| matches!(entry.what, EntryKind::Never(_)))
            || dropped_requests::applies(view)
    },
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

fn check(view: &View<'_>) -> Verdict {
    let mut limits: Vec<(&EventLimit, Vec<Occurrence>)> = Vec::new();
    // The event `outcome-unknown` directly follows the end of its operation.
    let mut unknown = None;
    let mut is_blind = false;
    for (_, entry) in view.entries() {
        match &entry.what {
            EntryKind::Info { op, .. } => unknown = Some(*op),
            EntryKind::Never(limit) => limits.push((limit, Vec::new())),
            EntryKind::Event { event, .. } if *event == LEADER_UNSEEN => is_blind = true,
            EntryKind::Event { event, node } => {
                for (limit, earlier) in &mut limits {
                    if limit.event != *event || !limit.covers(entry.t) {
                        continue;
                    }
                    if earlier.len() == limit.at_most as usize {
                        let op = unknown.filter(|_| *event == Event::OutcomeUnknown);
                        let found = violation(view, limit, earlier, (entry.t, *node), op);
                        match Sink::of(view).offer(found) {
                            Some(verdict) => return verdict,
                            None => continue,
                        }
                    }
                    earlier.push((entry.t, *node));
                }
            }
            _ => {}
        }
    }
    match dropped_requests::check(view) {
        Verdict::Valid if is_blind => Verdict::Unknown(NO_LEADER.to_string()),
        verdict => verdict,
    }
}

fn describe((at, node): Occurrence) -> String {
    node.map_or(format!("at {at}"), |node| format!("on {node} at {at}"))
}

/// Returns the verdict for the occurrence `last`, which exceeds `limit` after the `earlier` ones.
/// `op` is the operation that it concerns.
fn violation(
    view: &View<'_>,
    limit: &EventLimit,
    earlier: &[Occurrence],
    last: Occurrence,
    op: Option<OpId>,
) -> Verdict {
    let request = op.and_then(|op| dropped_requests::describe(view, op));
    let request = request.map_or(String::new(), |(_, text)| format!(": {text}"));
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
        kind: name,
        summary: format!(
            "`{name}` occurred{again} {}, but `never` {rule}{period}{request}",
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
