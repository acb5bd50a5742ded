//! The `never` checker: the events that a scenario lists under `never` do not occur, or do not
//! occur more often than it allows in a period of the run. The events that its steps require occur in
//! time. A graceful restart drops no request, if the system file guarantees that.
//!
//! Each of those assertions is an [`Expectation`], with its own result. The checker's verdict is the first
//! violation.

use crate::{Checker, Finding, Verdict, Witness, dropped_requests, sink::Sink};
use squall_history::{
    CheckStage, Entry, EntryKind, Event, EventKind, EventLimit, ExamMark, Expectation, Miss, NEVER,
    NodeId, Notice, OpId, Party, SimTime, StepCheck, Subject, View,
};
use std::collections::{BTreeMap, BTreeSet};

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

/// The most violations that are collected besides the first of each assertion. It exceeds the number
/// that a sweep examines.
const REPEATS_MAX: usize = 2_000;

/// The time of an event, and the node that it concerns.
type Occurrence = (SimTime, Option<NodeId>);

/// A limit that is in force, and the occurrences that it has allowed so far.
#[derive(Clone)]
struct Rule<'h> {
    expectation: Expectation,
    limit: EventLimit,
    /// The id of the step that has set it, unless the `never` section has.
    step: Option<&'h str>,
    allowed: u32,
    /// The last of those occurrences.
    earlier: Vec<Occurrence>,
}

impl<'h> Rule<'h> {
    fn new(expectation: Expectation, limit: EventLimit, step: Option<&'h str>) -> Rule<'h> {
        Rule {
            expectation,
            limit,
            step,
            allowed: 0,
            earlier: Vec::new(),
        }
    }
}

/// The way in which an assertion was broken.
enum Cause<'h> {
    /// An occurrence, which concerns this node and this operation, has exceeded the rule.
    Excess(Rule<'h>, Option<NodeId>, Option<OpId>),
    Miss(&'h StepCheck, &'h Miss),
    /// The request of this step has succeeded.
    Success(&'h str),
}

/// A violation whose witness is not built yet, because that searches the history.
struct Breach<'h> {
    expectation: Expectation,
    at: SimTime,
    cause: Cause<'h>,
}

impl Breach<'_> {
    fn finding(&self, view: &View<'_>) -> Finding {
        let (kind, at) = (self.expectation.kind, self.at);
        let witness = match &self.cause {
            Cause::Excess(rule, node, op) => violation(view, rule, (at, *node), *op),
            Cause::Miss(check, miss) => missed(view, check, miss, at),
            Cause::Success(step) => {
                let summary =
                    format!("the request of the step `{step}` succeeded at {at}, but it must fail");
                Witness::new(kind, at, vec![], summary)
            }
        };
        Finding {
            subject: self.expectation.subject.clone().map(Subject::Expectation),
            ..Finding::new(NEVER, witness)
        }
    }
}

/// The violations of a history, each list in the order of its entries.
#[derive(Default)]
struct Breaches<'h> {
    broken: BTreeSet<Expectation>,
    /// The first of each assertion. These are reported first, so that one assertion cannot hide another.
    first: Vec<Breach<'h>>,
    repeats: Vec<Breach<'h>>,
}

impl<'h> Breaches<'h> {
    /// Adds a violation, and returns whether there is room for another of its assertion.
    fn add(&mut self, expectation: Expectation, at: SimTime, cause: Cause<'h>) -> bool {
        let is_first = self.broken.insert(expectation.clone());
        let breach = Breach {
            expectation,
            at,
            cause,
        };
        if is_first {
            self.first.push(breach);
        } else if self.repeats.len() < REPEATS_MAX {
            self.repeats.push(breach);
        }
        self.repeats.len() < REPEATS_MAX
    }

    fn all(&self) -> impl Iterator<Item = &Breach<'h>> {
        self.first.iter().chain(&self.repeats)
    }
}

/// The state of all assertions after some entries of a history.
#[derive(Default)]
struct Review<'h> {
    /// The limits that are in force, by their event.
    rules: BTreeMap<Event, Vec<Rule<'h>>>,
    /// The latest step that has forbidden events, and those events.
    forbidding: (&'h str, Vec<Event>),
    /// The operation that has ended last. The events of an operation directly follow its end.
    ended: Option<OpId>,
    /// The time of each invocation since a step first forbade an event.
    invoked: BTreeMap<OpId, SimTime>,
    /// The assertions that the run has checked, unless they are in `omitted`.
    checked: BTreeSet<Expectation>,
    /// The names of what the run has left out.
    omitted: BTreeSet<&'h str>,
    breaches: Breaches<'h>,
    is_blind: bool,
    /// True once the final reads are over, if an exam follows them.
    has_exam: bool,
    /// True during the parts of that exam, whose own effects break no rule.
    is_in_exam: bool,
}

impl<'h> Review<'h> {
    fn of(view: &'h View<'_>) -> Review<'h> {
        let mut review = Review::default();
        for (_, entry) in view.entries() {
            review.follow(entry);
        }
        review
    }

    fn follow(&mut self, entry: &'h Entry) {
        match &entry.what {
            EntryKind::Invoke { op, .. } if !self.forbidding.1.is_empty() => {
                self.invoked.insert(*op, entry.t);
            }
            EntryKind::Ok { op, .. } | EntryKind::Info { op, .. } => self.ended = Some(*op),
            EntryKind::Never(limit) => {
                self.add_rule(Rule::new(Expectation::of_limit(limit), *limit, None));
            }
            EntryKind::Notice(notice) => match &**notice {
                Notice::Step(check) => self.follow_step(check, entry.t),
                Notice::Unchecked(omission) => _ = self.omitted.insert(&omission.name),
                Notice::Exam(ExamMark::Opened) => self.has_exam = true,
                Notice::Exam(ExamMark::Began(_)) => self.is_in_exam = self.has_exam,
                Notice::Exam(ExamMark::Closed) => self.is_in_exam = false,
                Notice::Exam(ExamMark::Exposed { event, node, at }) => {
                    self.count(*event, (*at, *node));
                }
                _ => {}
            },
            EntryKind::Event { .. } if self.is_in_exam => {}
            EntryKind::Event { event, .. } if *event == LEADER_UNSEEN => self.is_blind = true,
            EntryKind::Event { event, node } => self.count(*event, (entry.t, *node)),
            _ => {}
        }
    }

    fn add_rule(&mut self, rule: Rule<'h>) {
        self.checked.insert(rule.expectation.clone());
        self.rules.entry(rule.limit.event).or_default().push(rule);
    }

    /// Applies a stage of a step's assertion.
    fn follow_step(&mut self, check: &'h StepCheck, at: SimTime) {
        let (step, event) = (check.step.as_str(), check.event);
        match &check.stage {
            CheckStage::Met => _ = self.checked.insert(Expectation::required(step, event)),
            CheckStage::Missed(miss) => {
                let expectation = Expectation::required(step, event);
                self.breaches.add(expectation, at, Cause::Miss(check, miss));
            }
            CheckStage::Forbidden { at_most } => {
                if self.forbidding.0 != step {
                    self.forbidding = (step, Vec::new());
                }
                let expectation = Expectation::forbidden(step, &self.forbidding.1, event);
                self.forbidding.1.push(event);
                let limit = EventLimit {
                    event,
                    from: at,
                    until: None,
                    at_most: *at_most,
                };
                self.add_rule(Rule::new(expectation, limit, Some(step)));
            }
            CheckStage::Allowed => {
                let rules = self.rules.entry(event).or_default();
                rules.retain(|rule| rule.step != Some(step));
            }
            CheckStage::Requested => {}
            CheckStage::RequestFailed => {
                self.checked.insert(Expectation::failing_request(step));
            }
            CheckStage::RequestSucceeded { at } => {
                let expectation = Expectation::failing_request(step);
                self.breaches.add(expectation, *at, Cause::Success(step));
            }
        }
    }

    /// Counts an occurrence of `event` against its limits.
    fn count(&mut self, event: Event, (at, node): Occurrence) {
        let Some(rules) = self.rules.get_mut(&event) else {
            return;
        };
        let began = self.ended.and_then(|op| self.invoked.get(&op));
        rules.retain_mut(|rule| {
            let is_result = rule.step.is_some() && event.is_acknowledgement();
            // The response to an earlier operation may have been on its way already.
            let is_earlier = is_result && began.is_none_or(|began| *began < rule.limit.from);
            if is_earlier || !rule.limit.covers(at) {
                return true;
            }
            if rule.allowed < rule.limit.at_most {
                rule.allowed += 1;
                rule.earlier.push((at, node));
                if rule.earlier.len() > LISTED_MAX {
                    rule.earlier.remove(0);
                }
                return true;
            }
            let op = (self.ended).filter(|_| is_result || event == Event::OutcomeUnknown);
            let cause = Cause::Excess(rule.clone(), node, op);
            self.breaches.add(rule.expectation.clone(), at, cause)
        });
    }

    /// Returns the assertions that were tested and not broken.
    fn held(&self) -> impl Iterator<Item = &Expectation> {
        // Releases up to 9fb6c684 recorded one omission for all assertions.
        let is_any_omitted = self.omitted.contains(NEVER);
        self.checked.iter().filter(move |expectation| {
            !is_any_omitted
                && !self.breaches.broken.contains(expectation)
                && !self.omitted.contains(expectation.to_string().as_str())
        })
    }
}

/// Returns the assertions that a complete `history` has tested, and has not broken.
pub fn held_expectations(history: &[Entry]) -> Vec<Expectation> {
    let view = View::new(history);
    if !view.is_complete() {
        return Vec::new();
    }
    let review = Review::of(&view);
    Vec::from_iter(review.held().cloned())
}

/// Returns each assertion that `history` breaks, with its first violation.
pub fn broken_expectations(history: &[Entry]) -> Vec<(Expectation, Finding)> {
    let view = View::new(history);
    let review = Review::of(&view);
    let first = review.breaches.first.iter();
    Vec::from_iter(first.map(|breach| (breach.expectation.clone(), breach.finding(&view))))
}

/// Returns the subject of the assertion that has this `witness` in `history`.
pub(crate) fn subject(witness: &Witness, history: &[Entry]) -> Option<Subject> {
    let view = View::new(history);
    let review = Review::of(&view);
    let candidates = (review.breaches.all()).filter(|breach| breach.at == witness.at);
    let mut findings = candidates.map(|breach| breach.finding(&view));
    let own = findings.find(|finding| finding.witness.summary == witness.summary);
    own?.subject
}

fn applies(view: &View<'_>) -> bool {
    let review = Review::of(view);
    review.held().next().is_some()
        || !review.breaches.first.is_empty()
        || review.is_blind
        || dropped_requests::applies(view)
}

fn check(view: &View<'_>) -> Verdict {
    let (review, sink) = (Review::of(view), Sink::of(view));
    let mut findings = review.breaches.all().map(|breach| breach.finding(view));
    if let Some(finding) = findings.find(|finding| !sink.push(finding)) {
        return finding.into();
    }
    match dropped_requests::check(view) {
        Verdict::Valid if review.is_blind => Verdict::Unknown(NO_LEADER.to_string()),
        verdict => verdict,
    }
}

fn missed(view: &View<'_>, check: &StepCheck, miss: &Miss, at: SimTime) -> Witness {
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
        Expectation::required(step, check.event).kind,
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
    witness
}

fn describe((at, node): Occurrence) -> String {
    node.map_or(format!("at {at}"), |node| format!("on {node} at {at}"))
}

/// Returns the witness of the occurrence `last`, which exceeds the limit of `rule`. `op` is the
/// operation that it concerns.
fn violation(view: &View<'_>, rule: &Rule<'_>, last: Occurrence, op: Option<OpId>) -> Witness {
    let Rule {
        expectation,
        limit,
        step,
        earlier,
        ..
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
    Witness {
        // The event is the kind, so that shrinking and reports keep different events apart.
        kind: expectation.kind,
        summary: format!(
            "`{name}` occurred{again} {}, but {source} {rule}{period}{request}",
            describe(last)
        ),
        details: earlier
            .iter()
            .map(|occurrence| format!("it had occurred {}", describe(*occurrence)))
            .collect(),
        at: last.0,
        ops: Vec::from_iter(op),
        hosts: last.1.into_iter().map(Party::Node).collect(),
        surviving: vec![],
        blame: None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::with_listed_nodes;
    use squall_history::{ClientId, Untyped};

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
