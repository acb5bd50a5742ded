//! Tests of the rows, and of the steps for adding a rule.

use super::{rule::finding, *};
use squall_history::{
    ClientId, EntryKind, NodeId, Notice, Observation, Party, SimTime, Subject, named_incident,
};

fn history(entries: impl IntoIterator<Item = EntryKind>) -> Vec<Entry> {
    let all = entries.into_iter().chain([EntryKind::End]);
    all.map(|what| Entry {
        t: SimTime(1),
        what,
    })
    .collect()
}

fn observed(saw: Observation) -> EntryKind {
    let node = NodeId(1);
    EntryKind::Node { node, saw }
}

fn incident(kind: IncidentKind) -> EntryKind {
    let incident = named_incident(kind, Subject::Command("x".into()), "m".into(), vec![]);
    let host = Party::Client(ClientId(2));
    Notice::Incident { host, incident }.into()
}

/// Describes the checker's verdict and the rows.
fn table(rules: &[Rule], history: &[Entry]) -> String {
    let view = View::new(history);
    let whole = check(rules, &view);
    let rows = split(rules, &whole, &view);
    let describe = |(name, verdict): (&str, Verdict)| match verdict {
        Verdict::Invalid(witness) => format!("{name} {}", witness.kind),
        _ => format!("{name} {}", verdict.as_str()),
    };
    Vec::from_iter([("all", whole)].into_iter().chain(rows).map(describe)).join(", ")
}

#[test]
fn each_rule_that_applies_has_a_row_of_its_own() {
    use IncidentKind::*;
    let panic = || {
        observed(Observation::Panicked {
            message: "m".into(),
        })
    };
    let passed = || EntryKind::Event {
        event: crate::TEST_PASSED,
        node: None,
    };
    let summary = Notice::Assertions(Default::default()).into();
    for (entries, expected) in [
        (vec![], "all valid, crashes valid"),
        (
            vec![passed(), summary],
            "all valid, tests valid, assertions valid, crashes valid",
        ),
        (
            vec![passed(), incident(Unfinished)],
            "all valid, crashes valid",
        ),
        (
            vec![incident(FailedTest)],
            "all failed-test, tests failed-test, crashes valid",
        ),
        (
            vec![incident(UnclearFailure)],
            "all unknown, tests unknown, crashes valid",
        ),
        (
            vec![panic(), incident(InvalidMessage)],
            "all panic, assertions unknown, crashes panic",
        ),
        (
            vec![incident(DataRace), incident(FailedTest)],
            "all data-race, tests failed-test, crashes data-race",
        ),
        (
            vec![panic(), incident(Assertion)],
            "all assertion, assertions assertion, crashes panic",
        ),
    ] {
        assert_eq!(table(RULES, &history(entries)), expected);
    }
    assert_eq!(
        table(
            RULES,
            &[Entry {
                t: SimTime(1),
                what: incident(HungTest)
            }]
        ),
        "all hung-test, tests hung-test, crashes unknown"
    );
}

#[test]
fn a_registered_rule_gets_a_verdict_and_a_row() {
    const LEAKS: Rule = Rule {
        row: "leaks",
        kinds: &[("leak", "A node must not leak.")],
        undecided_after: None,
        applies: |_| true,
        find: |evidence, found| {
            for (index, entry) in evidence.view.entries() {
                if let EntryKind::Node {
                    node,
                    saw: Observation::Reached { place },
                } = &entry.what
                {
                    let witness = Witness::new("leak", entry.t, vec![], format!("{node} leaked"));
                    let identity = Identity::error(place.clone(), None, None);
                    found.push((index, finding(Party::Node(*node), identity, witness, place)));
                }
            }
        },
    };
    let history = history([observed(Observation::Reached {
        place: "pool".into(),
    })]);
    assert_eq!(
        table(&[crashes::RULE, LEAKS], &history),
        "all leak, crashes valid, leaks leak"
    );
}
