//! Runs all checkers on a history and collects their verdicts.

use crate::{
    Checker, PRECONDITION, Verdict, VerdictKind, all_checkers, check_all, check_empty_run,
    worst_verdict,
};
use squall_history::{Entry, Event, EventKind, IncidentKind, RunStats, View, internal::incidents};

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
    let idle = |checker: &&Checker| !(checker.applies)(&view);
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
    match verdicts
        .iter()
        .all(|(name, _)| *name == PRECONDITION || not_applicable.contains(name))
    {
        true => not_applicable.retain(|name| verdicts.iter().all(|(checked, _)| checked != name)),
        false => verdicts.retain(|(name, _)| !not_applicable.contains(name)),
    }
    verdicts.extend(check_empty_run(history, &verdicts));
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
