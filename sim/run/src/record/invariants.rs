//! Checks the values that nodes report against the `invariants` of a system file.
//!
//! Values are compared as they arrive, so the history has only the first violation of each invariant,
//! however much the nodes print. An invariant holds only if its values could have violated it,
//! which [`evidence`] decides.

mod evidence;
mod number;
mod readings;
#[cfg(test)]
mod tests;

pub use readings::LOG_GROUPS;

use crate::thresholds::INVARIANT_KEYS_MAX;
use evidence::Evidence;
use number::Number;
use readings::Readings;
use squall_history::{
    Incident, IncidentKind, InvariantState, LogReading, NodeId, SimTime, Stage, Subject,
    ValueSource,
    assertions::{escape, short_message},
    named_incident,
};
use std::{borrow::Cow, collections::BTreeMap};

/// The requirement of an invariant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InvariantRule {
    /// No two nodes report the same value.
    Unique,
    /// No value is lower than an earlier one from the same process.
    NeverDecreases,
    /// No value is lower than an earlier one from the same node, even before a restart.
    NeverDecreasesAcrossRestarts,
    /// All values are equal.
    Agree,
}

/// The part of a match that one named group has captured.
#[derive(Clone, Debug)]
pub struct CapturedGroup<'a> {
    /// The name of the group.
    pub name: &'a str,
    /// The text that is compared. It may contain secrets, and so is never shown.
    pub text: &'a str,
    /// The text for messages.
    pub shown: Cow<'a, str>,
}

/// The values that one match of an invariant's pattern has captured.
#[derive(Clone, Copy, Debug)]
pub struct CapturedValues<'a> {
    /// The name of the invariant.
    pub invariant: &'a str,
    /// Its requirement.
    pub rule: InvariantRule,
    /// The groups that make up the value, the most significant first.
    pub value: &'a [CapturedGroup<'a>],
    /// The groups in `per`. Only values for which these are equal are compared.
    pub per: &'a [CapturedGroup<'a>],
    /// The groups of the match that are among [`LOG_GROUPS`], whether or not the rule names them.
    pub log: &'a [CapturedGroup<'a>],
    /// The text that a violation quotes.
    pub line: &'a str,
    /// True if a fault has ended one of the node's processes during this boot.
    pub has_lost_process: bool,
}

/// The origin of a value.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Source {
    pub(crate) at: SimTime,
    pub(crate) node: NodeId,
    /// The number of the node's boot.
    pub(crate) boot: u32,
}

/// A value that later ones are compared with.
struct Report {
    source: Source,
    stage: Stage,
    value: Vec<String>,
    /// The value as messages show it.
    description: String,
    line: String,
}

impl Report {
    fn origin(&self) -> ValueSource {
        ValueSource {
            node: self.source.node,
            stage: self.stage,
        }
    }

    fn has_origin_of(&self, other: &Report) -> bool {
        self.origin() == other.origin() && self.source.boot == other.source.boot
    }
}

/// The node, if the rule concerns each node alone, and the texts that compared reports share.
type Key = (Option<NodeId>, Vec<String>);

/// The state of one invariant.
#[derive(Default)]
struct Tracker {
    /// At least one report for each key. `agree` has the first of every node, boot and stage, so that
    /// the value outlasts the loss of one node's data.
    reports: BTreeMap<Key, Vec<Report>>,
    /// The reason why it has not been tested so far.
    reason: String,
    /// The reason why some values could not be checked, which no other value makes up for.
    problem: Option<String>,
    /// The rule, once there is a value.
    rule: Option<InvariantRule>,
    evidence: Evidence,
    /// True if the evidence sufficed before the closing exam, whose restarts void none of it.
    has_held: bool,
    /// The origins of the two values that violated it.
    violators: Option<[ValueSource; 2]>,
}

/// The invariants of one run.
#[derive(Default)]
pub(crate) struct Invariants {
    by_name: BTreeMap<String, Tracker>,
    has_fault: bool,
    readings: Readings,
}

impl Invariants {
    /// Adds an invariant, or replaces the `reason` that applies as long as it has no value.
    pub(crate) fn declare(&mut self, name: &str, reason: String) {
        let tracker = self.by_name.entry(name.to_string()).or_default();
        if tracker.rule.is_none() {
            tracker.reason = reason;
        }
    }

    /// Notes that this `boot` of `node` can report values for a declared invariant.
    pub(crate) fn note_boot(&mut self, name: &str, node: NodeId, boot: u32) {
        let tracker = self.by_name.get_mut(name);
        let tracker = tracker.expect("the invariant is declared");
        tracker.evidence.note_boot(node, boot, self.has_fault);
    }

    /// Notes that a fault has taken effect.
    pub(crate) fn note_fault(&mut self) {
        self.has_fault = true;
    }

    /// Notes that the closing exam begins.
    pub(crate) fn note_exam(&mut self) {
        for tracker in self.by_name.values_mut() {
            tracker.has_held = tracker.state(self.has_fault) == InvariantState::Held;
        }
    }

    /// Checks `values`, and returns the invariant's first violation.
    pub(crate) fn add(&mut self, source: Source, values: CapturedValues<'_>) -> Option<Incident> {
        let tracker = self.by_name.get_mut(values.invariant);
        let tracker = tracker.expect("an invariant is declared before it has a value");
        let mut violation = None;
        if tracker.violators.is_none() {
            let stage = tracker.evidence.stage(source.node, self.has_fault);
            violation = tracker.add(source, stage, values);
        }
        self.readings.add(source, values, violation.is_some());
        violation
    }

    /// Removes and returns the terms and indexes that the values have shown.
    pub(crate) fn take_readings(&mut self) -> Vec<LogReading> {
        self.readings.take()
    }

    /// Discards the reports of a node that has lost data, and so cannot be held to them.
    pub(crate) fn forget(&mut self, node: NodeId) {
        for tracker in self.by_name.values_mut() {
            tracker.evidence.note_loss(node);
            tracker.reports.retain(|_, reports| {
                reports.retain(|report| report.source.node != node);
                !reports.is_empty()
            });
        }
    }

    pub(crate) fn has_violation(&self) -> bool {
        let mut trackers = self.by_name.values();
        trackers.any(|tracker| tracker.violators.is_some())
    }

    pub(crate) fn states(&self) -> BTreeMap<String, InvariantState> {
        let all = self.by_name.iter();
        all.map(|(name, tracker)| (name.clone(), tracker.state(self.has_fault)))
            .collect()
    }

    /// Returns the origins of the values that violated each invariant, or else of those that could have.
    pub(crate) fn sources(&self) -> BTreeMap<String, Vec<ValueSource>> {
        let all = self.by_name.iter();
        all.map(|(name, tracker)| (name.clone(), tracker.sources()))
            .filter(|(_, sources)| !sources.is_empty())
            .collect()
    }
}

impl Tracker {
    fn state(&self, has_fault: bool) -> InvariantState {
        if self.violators.is_some() {
            return InvariantState::Violated;
        }
        let gap = match self.rule {
            _ if self.has_held => None,
            Some(rule) if !self.evidence.is_empty() => self.evidence.gap(rule, has_fault),
            _ => Some(self.reason.as_str()),
        };
        match self.problem.as_deref().or(gap) {
            Some(reason) => InvariantState::Untested(reason.to_string()),
            None => InvariantState::Held,
        }
    }

    fn sources(&self) -> Vec<ValueSource> {
        match (self.violators, self.rule) {
            (Some(violators), _) => violators.into(),
            (None, Some(rule)) if self.problem.is_none() => self.evidence.sources(rule),
            (None, _) => Vec::new(),
        }
    }

    fn add(
        &mut self,
        source: Source,
        stage: Stage,
        values: CapturedValues<'_>,
    ) -> Option<Incident> {
        use InvariantRule::{Agree, NeverDecreases, NeverDecreasesAcrossRestarts, Unique};
        let (rule, value, per) = (values.rule, texts(values.value), texts(values.per));
        if self.rule.replace(rule).is_none() {
            self.reason = describe_gap(values);
        }
        let is_ordered = matches!(rule, NeverDecreases | NeverDecreasesAcrossRestarts);
        if is_ordered && numbers(&value).is_none() {
            self.problem.get_or_insert_with(|| {
                format!(
                    "{} reported {}, but `never_decreases` needs numbers such as 12 or 0x1f. \
                     Correct the pattern",
                    source.node,
                    describe(values.value)
                )
            });
            return None;
        }
        let key = match rule {
            Unique => (None, [per, value.clone()].concat()),
            Agree => (None, per),
            NeverDecreases | NeverDecreasesAcrossRestarts => (Some(source.node), per),
        };
        let report = Report {
            source,
            stage,
            value,
            description: describe(values.value),
            line: values.line.to_string(),
        };
        let is_full = self.reports.len() >= INVARIANT_KEYS_MAX;
        let earlier = self.reports.get(&key).map_or(&[][..], Vec::as_slice);
        note_comparison(&mut self.evidence, rule, earlier, &report);
        let Some(stored) = self.reports.get_mut(&key) else {
            if is_full {
                _ = self.problem.get_or_insert_with(describe_excess)
            } else {
                _ = self.reports.insert(key, vec![report])
            }
            return None;
        };
        let earlier = &stored[0];
        let is_violation = match rule {
            Unique => earlier.source.node != source.node,
            Agree => earlier.value != report.value,
            NeverDecreases if earlier.source.boot != source.boot => false,
            NeverDecreases | NeverDecreasesAcrossRestarts => {
                numbers(&report.value) < numbers(&earlier.value)
            }
        };
        // A process that replaces a killed one starts from scratch, although its node has not restarted.
        if is_violation && rule == NeverDecreases && values.has_lost_process {
            self.problem
                .get_or_insert_with(|| describe_reset(source.node));
        } else if is_violation {
            self.violators = Some([earlier, &report].map(Report::origin));
            return Some(violation(values, earlier, &report));
        }
        if is_ordered {
            stored[0] = report;
        } else if rule == Agree && !stored.iter().any(|other| other.has_origin_of(&report)) {
            stored.push(report);
        }
        None
    }
}

/// Adds the values to `evidence` that could violate `rule` when `later` follows the `earlier` reports of its key.
fn note_comparison(
    evidence: &mut Evidence,
    rule: InvariantRule,
    earlier: &[Report],
    later: &Report,
) {
    let Source { node, boot, .. } = later.source;
    let is_same_boot = earlier.first().map(|report| report.source.boot == boot);
    match (rule, is_same_boot) {
        (InvariantRule::Unique, _) | (InvariantRule::NeverDecreases, Some(true)) => {
            evidence.add(later.origin(), boot);
        }
        (InvariantRule::Agree, _) => {
            if earlier.iter().any(|report| report.source.node != node) {
                for report in earlier.iter().chain([later]) {
                    evidence.add(report.origin(), report.source.boot);
                }
            }
        }
        // Two values of one boot show nothing about the restart.
        (InvariantRule::NeverDecreasesAcrossRestarts, Some(true)) => {
            let stage = later.stage.min(Stage::Fault);
            evidence.add(ValueSource { node, stage }, boot);
        }
        (InvariantRule::NeverDecreasesAcrossRestarts, Some(false)) => {
            evidence.add(later.origin(), boot);
            evidence.add_crossing(node);
        }
        (InvariantRule::NeverDecreases | InvariantRule::NeverDecreasesAcrossRestarts, _) => {}
    }
}

fn texts(groups: &[CapturedGroup<'_>]) -> Vec<String> {
    groups.iter().map(|it| it.text.to_string()).collect()
}

fn numbers(texts: &[String]) -> Option<Vec<Number>> {
    texts.iter().map(|text| Number::parse(text)).collect()
}

/// Returns `text` on one line, with the usual short escapes for line ends and tabs.
fn printable(text: &str) -> String {
    escape(
        &text
            .replace('\r', "\\r")
            .replace('\n', "\\n")
            .replace('\t', "\\t"),
    )
}

/// Returns the names and the texts of `groups`, as in `epoch 2, counter 7`.
fn describe(groups: &[CapturedGroup<'_>]) -> String {
    let part =
        |it: &CapturedGroup<'_>| format!("{} {}", it.name, printable(&short_message(&it.shown)));
    Vec::from_iter(groups.iter().map(part)).join(", ")
}

/// Returns the reason why an invariant that has values may still not be tested.
fn describe_gap(values: CapturedValues<'_>) -> String {
    let names = Vec::from_iter(values.per.iter().map(|it| it.name)).join("` and `");
    let scope = match values.per {
        [] => String::new(),
        _ => format!(" for the same `{names}`"),
    };
    let subject = match values.rule {
        InvariantRule::Unique | InvariantRule::Agree => "no two nodes reported a value",
        InvariantRule::NeverDecreases => "no process reported two values",
        InvariantRule::NeverDecreasesAcrossRestarts => "no node reported two values",
    };
    format!("{subject}{scope}, so nothing was compared. Check the pattern")
}

fn describe_reset(node: NodeId) -> String {
    format!(
        "{node} reported a lower value after a fault had ended one of its processes, so it may come \
         from a new process. Capture the process's id in `per`, or aim the fault at another process"
    )
}

fn describe_excess() -> String {
    format!(
        "the nodes reported more than {INVARIANT_KEYS_MAX} distinct values. Narrow the pattern, or \
         shorten the run"
    )
}

fn violation(values: CapturedValues<'_>, earlier: &Report, later: &Report) -> Incident {
    let [old, new] = [&earlier.description, &later.description];
    let scope = match values.per {
        [] => String::new(),
        per => format!(" for {}", describe(per)),
    };
    let Source { at, node, boot } = earlier.source;
    let restart = if node == later.source.node && boot != later.source.boot {
        ", before a restart"
    } else {
        ""
    };
    let contradiction = match values.rule {
        InvariantRule::Unique => format!("as {node} did"),
        InvariantRule::Agree => format!("but {node} reported {old}"),
        InvariantRule::NeverDecreases | InvariantRule::NeverDecreasesAcrossRestarts => {
            format!("which is lower than its {old}")
        }
    };
    let name = values.invariant;
    let message = format!("`{name}`: it reported {new}{scope}, {contradiction} at {at}{restart}");
    let quote = |it: &Report| {
        format!(
            "{} {}| {}",
            it.source.at,
            it.source.node,
            printable(&it.line)
        )
    };
    let (subject, quotes) = (Subject::Invariant(name.into()), [earlier, later].map(quote));
    named_incident(IncidentKind::Invariant, subject, message, quotes.into())
}
