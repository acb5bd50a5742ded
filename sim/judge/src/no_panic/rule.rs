//! The interface of a rule about programs, and the evidence that rules read.

use crate::{Witness, finding::Finding, stored::hosts_in};
use squall_collections::DynSort;
use squall_history::{
    ClientId, Comparison, ExecutionStatus, Identity, Incident, IncidentKind, Notice, Party,
    SimTime, View, conclusion_of, identity_of,
};
use std::collections::BTreeMap;

/// The name of the checker that applies the rules.
pub const NO_PANIC: &str = "no-panic";

/// A finding, and the index of the history entry that shows it.
pub(super) type Found = (usize, Finding);

/// A property of programs.
pub(super) struct Rule {
    /// The name of the rule's row in reports.
    pub(super) row: &'static str,
    /// Each kind of finding, with the property that it violates.
    pub(super) kinds: &'static [(&'static str, &'static str)],
    /// The kind of incident after which the rule is undecided.
    pub(super) undecided_after: Option<IncidentKind>,
    /// Returns whether the run has put the rule to the test.
    pub(super) applies: fn(&Evidence<'_>) -> bool,
    /// Adds all findings.
    pub(super) find: fn(&Evidence<'_>, &mut Vec<Found>),
}

impl Rule {
    pub(super) fn statement(&self, kind: &str) -> Option<&'static str> {
        let found = self.kinds.iter().find(|(known, _)| *known == kind);
        found.map(|(_, statement)| *statement)
    }
}

/// An incident that neither the system file nor a fault excuses.
pub(super) struct Unexpected {
    /// The index of its entry in the history.
    pub(super) index: usize,
    pub(super) at: SimTime,
    pub(super) host: Party,
    pub(super) incident: Incident,
}

impl Unexpected {
    fn summary(&self) -> String {
        format!("{} {}", self.host, self.incident)
    }

    pub(super) fn finding(&self) -> Finding {
        let mut witness = Witness::new(self.incident.kind.name(), self.at, vec![], self.summary());
        witness.details.clone_from(&self.incident.output);
        finding(
            self.host,
            identity_of(&self.incident),
            witness,
            &self.incident.message,
        )
    }
}

/// Creates a finding about the program of `host`, whose failure the history records as `message`.
pub(super) fn finding(host: Party, identity: Identity, witness: Witness, message: &str) -> Finding {
    let mut finding = Finding::new(NO_PANIC, witness).with_identity(identity);
    finding.host = Some(host);
    finding.witness.hosts.insert(host);
    // In the text of an assertion, `n2` need not be a node.
    if finding.assertion().is_none() {
        finding.witness.hosts.extend(hosts_in(message));
    }
    finding.describe_crash();
    finding
}

/// A history and its unexpected incidents.
pub(super) struct Evidence<'v> {
    pub(super) view: &'v View<'v>,
    pub(super) incidents: Vec<Unexpected>,
    /// True if programs have used an assertion SDK, and the run reached its end.
    pub(super) has_assertions: bool,
    /// True if the run has tested one of the system file's `invariants`, and reached its end.
    pub(super) has_invariants: bool,
    /// The conclusion about a pair or a cut, with the index and the time of its entry.
    pub(super) comparison: Option<(usize, SimTime, Box<Comparison>)>,
}

impl<'v> Evidence<'v> {
    pub(super) fn of(view: &'v View<'v>) -> Evidence<'v> {
        let (mut incidents, mut has_assertions, mut has_invariants) = (Vec::new(), false, false);
        let (mut undecided, mut uncompared, mut comparison) = (BTreeMap::new(), None, None);
        for (index, entry) in view.entries() {
            match entry.what.notice().cloned() {
                Some(Notice::Incident { host, incident }) => {
                    // A conclusion is recorded long after the failure that it is about.
                    let failure = conclusion_of(&incident).and_then(|it| undecided.remove(&it.op));
                    let (index, at) =
                        failure.map_or((index, entry.t), |it: Unexpected| (it.index, it.at));
                    if !incident.is_expected {
                        incidents.push(Unexpected {
                            index,
                            at,
                            host,
                            incident,
                        });
                    }
                }
                Some(Notice::Execution(record)) if record.status == ExecutionStatus::Undecided => {
                    let message = format!(
                        "{}: {}. No experiment has examined it",
                        record.op, record.message
                    );
                    let failure = Unexpected {
                        index,
                        at: entry.t,
                        host: Party::Client(record.client),
                        incident: Incident::new(IncidentKind::UnclearFailure, message, Vec::new()),
                    };
                    undecided.insert(record.op, failure);
                }
                Some(Notice::Resent(_)) => {
                    let message = "no undisturbed run was compared with the requests".to_string();
                    uncompared = Some(Unexpected {
                        index,
                        at: entry.t,
                        host: Party::Client(ClientId(1)),
                        incident: Incident::new(IncidentKind::UnclearFailure, message, Vec::new()),
                    });
                }
                Some(Notice::Compared(it)) => {
                    (uncompared, comparison) = (None, Some((index, entry.t, it)))
                }
                Some(Notice::Assertions(_)) => has_assertions = true,
                Some(Notice::Logs(summary)) => has_invariants = summary.has_tested_invariant(),
                _ => {}
            }
        }
        incidents.extend(undecided.into_values().chain(uncompared));
        Evidence {
            view,
            incidents,
            has_assertions,
            has_invariants,
            comparison,
        }
    }

    pub(super) fn has(&self, kind: IncidentKind) -> bool {
        self.incidents.iter().any(|it| it.incident.kind == kind)
    }

    /// Returns the incidents that have the name of one of the `kinds` of a rule.
    pub(super) fn among(&self, kinds: &[(&str, &str)]) -> impl Iterator<Item = &Unexpected> {
        let is_listed = |it: &&Unexpected| kinds.iter().any(|of| of.0 == it.incident.kind.name());
        self.incidents.iter().filter(is_listed)
    }

    /// Returns the findings of `rules` in the order of the history. Failed assertions come first,
    /// because they name a bug in the service's own words.
    pub(super) fn findings(&self, rules: &[Rule]) -> impl Iterator<Item = Finding> + use<> {
        let mut all = Vec::new();
        for rule in rules {
            (rule.find)(self, &mut all);
        }
        all.dyn_sort_by_key(|(index, it)| (it.kind != IncidentKind::Assertion.name(), *index));
        all.into_iter().map(|(_, finding)| finding)
    }

    /// Returns the first reason why one of `rules` is undecided.
    pub(super) fn doubt(&self, rules: &[Rule]) -> Option<String> {
        let is_doubt = |kind| rules.iter().any(|rule| rule.undecided_after == Some(kind));
        let mut all = self.incidents.iter();
        all.find(|it| is_doubt(it.incident.kind))
            .map(Unexpected::summary)
    }
}
