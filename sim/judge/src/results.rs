//! Runs all checkers on a history and collects their verdicts.

use crate::{
    Checker, PRECONDITION, Verdict, VerdictKind, all_checkers, check_all, check_empty_run,
    worst_verdict,
};
use squall_history::{
    Entry, EntryKind, Event, EventKind, IncidentKind, RunStats, View, incidents, without_exam,
};
use std::collections::BTreeSet;

/// The event in the statistics of a run that [lacks transactions](lacks_transactions). It is in no history.
const ISOLATION_UNTESTED: Event = Event::custom(&EventKind {
    name: "isolation-untested",
    subject: None,
    about: "no committed transaction had two steps",
});

/// The verdicts and statistics of one run.
#[derive(Clone, Debug)]
pub struct CheckResults {
    /// Each checker's name and verdict, in report order.
    pub verdicts: Vec<(&'static str, Verdict)>,
    /// The checkers that had nothing to check in this history.
    pub not_applicable: Vec<&'static str>,
    /// The run's statistics.
    pub facts: RunStats,
}

/// Checks a history with every applicable checker, or with those named in `only` if it is not
/// empty.
///
/// `own` lists the service-specific checkers, which run before the service-independent ones. If
/// none of the named checkers applies, their verdicts are `unknown`, because nothing was verified.
/// A run that [tested nothing](check_empty_run) gets an additional `unknown` verdict.
///
/// See the [crate documentation](crate) for an example.
pub fn check_history(history: &[Entry], only: &[String], own: &'static [Checker]) -> CheckResults {
    let view = View::new(history);
    let mut verdicts = check_all(&view, only, own);
    let wanted =
        |checker: &&Checker| only.is_empty() || only.iter().any(|name| name == checker.name);
    let answered = answered_part(history);
    let answered = answered.as_deref().map(View::new);
    let idle = |checker: &&Checker| match &answered {
        // Requests without a response do not show that the checker's property holds.
        Some(answered)
            if checker.client_side
                && checker.name != PRECONDITION
                && verdicts.contains(&(checker.name, Verdict::Valid)) =>
        {
            !(checker.applies)(answered) && !applies_to_nodes(checker, history)
        }
        _ => !(checker.applies)(&view),
    };
    let mut not_applicable: Vec<&'static str> = all_checkers(own)
        .filter(wanted)
        .filter(idle)
        .map(|checker| checker.name)
        .collect();
    not_applicable.retain(|name| {
        !verdicts
            .iter()
            .any(|(checked, verdict)| checked == name && matches!(verdict, Verdict::Invalid(_)))
    });
    // The precondition verifies nothing about the service.
    if verdicts
        .iter()
        .all(|(name, _)| *name == PRECONDITION || not_applicable.contains(name))
    {
        for (name, verdict) in &mut verdicts {
            if *verdict == Verdict::Valid && not_applicable.contains(name) {
                *verdict = Verdict::Unknown("none of its operations succeeded".to_string());
            }
        }
        not_applicable.retain(|name| verdicts.iter().all(|(checked, _)| checked != name));
    } else {
        verdicts.retain(|(name, _)| !not_applicable.contains(name))
    }
    verdicts.extend(check_empty_run(&without_exam(history), &verdicts));
    verdicts.extend(check_abort(history));
    let mut facts = RunStats::of(history);
    if verdicts.contains(&("isolation", Verdict::Valid)) && lacks_transactions(&view) {
        facts.events.insert(ISOLATION_UNTESTED, 1);
    }
    CheckResults {
        verdicts,
        not_applicable,
        facts,
    }
}

/// Returns what the clients have recorded, without the operations that got no result. Returns `None` if
/// there are no such operations.
fn answered_part(history: &[Entry]) -> Option<Vec<Entry>> {
    let mut unanswered = BTreeSet::new();
    for entry in history {
        match &entry.what {
            EntryKind::Invoke { op, .. } => unanswered.insert(*op),
            EntryKind::Ok { op, .. } | EntryKind::Heard { op, .. } => unanswered.remove(op),
            _ => false,
        };
    }
    let is_kept = |entry: &&Entry| match &entry.what {
        EntryKind::Invoke { op, .. } | EntryKind::Fail { op, .. } | EntryKind::Info { op, .. } => {
            !unanswered.contains(op)
        }
        EntryKind::Ok { .. } | EntryKind::Heard { .. } | EntryKind::FinalReads => true,
        _ => false,
    };
    (!unanswered.is_empty()).then(|| history.iter().filter(is_kept).cloned().collect())
}

/// Returns whether `checker` has something to check in the nodes' own observations.
fn applies_to_nodes(checker: &Checker, history: &[Entry]) -> bool {
    let is_kept =
        |entry: &&Entry| matches!(entry.what, EntryKind::Node { .. } | EntryKind::Notice(_));
    (checker.applies)(&View::new(&Vec::from_iter(
        history.iter().filter(is_kept).cloned(),
    )))
}

/// Returns whether every successful operation had one step. Custom operations name no keys, and so
/// do not show their steps.
fn lacks_transactions(view: &View<'_>) -> bool {
    let committed = view.ops().iter().filter(|op| op.output().is_some());
    committed.map(|op| op.ask.named_keys().len()).max() == Some(1)
}

/// Returns an `unknown` verdict with the reason why the run, or a rerun that its verdict needs, was
/// aborted. Only the summary of the assertions and the end can follow that entry.
fn check_abort(history: &[Entry]) -> Option<(&'static str, Verdict)> {
    let (.., incident) =
        incidents(history.iter().rev().take(3)).find(|it| it.2.kind == IncidentKind::Aborted)?;
    Some((incident.kind.name(), Verdict::Unknown(incident.message)))
}

impl CheckResults {
    /// Returns the worst verdict.
    pub fn verdict(&self) -> VerdictKind {
        worst_verdict(self.verdicts.iter().map(|(_, verdict)| verdict))
    }

    /// Returns the names of the checkers that found a violation.
    pub fn violated(&self) -> Vec<&'static str> {
        self.verdicts
            .iter()
            .filter(|(_, verdict)| matches!(verdict, Verdict::Invalid(_)))
            .map(|(name, _)| *name)
            .collect()
    }

    /// Adds an `unknown` verdict to record that the history was truncated at its size limit.
    pub fn mark_truncated(&mut self) {
        self.verdicts.push((
            "history",
            Verdict::Unknown("the history was truncated because it was too long".into()),
        ));
    }

    /// Replaces the reason of every `unknown` verdict, to record that the run was stopped at its
    /// first violation.
    pub fn mark_stopped_early(&mut self) {
        let undecided = self
            .verdicts
            .iter_mut()
            .filter(|(_, verdict)| matches!(verdict, Verdict::Unknown(_)));
        undecided.for_each(|(_, verdict)| {
            *verdict = Verdict::Unknown("the run was stopped at its first violation".into())
        });
    }
}
