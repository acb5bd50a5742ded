//! The judgement of a run: every checker's verdict, and the facts beside them.

use crate::{Checker, Judgement, Verdict, check_all, every, merge};
use squall_history::{Entry, Facts, View};

/// A run, judged.
#[derive(Clone, Debug)]
pub struct Judged {
    /// Each checker's verdict, in the order of reports.
    pub verdicts: Vec<(&'static str, Verdict)>,
    /// The checkers that judged nothing, because this history has nothing of theirs.
    pub not_applicable: Vec<&'static str>,
    /// What its history says besides.
    pub facts: Facts,
}

/// Judges a history by every checker that applies, or by those that are named here; its service's pack has these of its `own`.
///
/// A checker that is named and has nothing to judge proves nothing: if none of them has, each says `unknown`.
pub fn judge(history: &[Entry], only: &[String], own: &'static [Checker]) -> Judged {
    let view = View::new(history);
    let mut verdicts = check_all(&view, only, own);
    let wanted =
        |checker: &&Checker| only.is_empty() || only.iter().any(|name| name == checker.name);
    let idle = |checker: &&Checker| !(checker.applies)(&view);
    let mut not_applicable: Vec<&'static str> = every(own)
        .filter(wanted)
        .filter(idle)
        .map(|checker| checker.name)
        .collect();
    not_applicable.retain(|name| {
        !verdicts
            .iter()
            .any(|(judged, verdict)| judged == name && matches!(verdict, Verdict::Invalid(_)))
    });
    match verdicts
        .iter()
        .all(|(name, _)| not_applicable.contains(name))
    {
        true => not_applicable.retain(|name| verdicts.iter().all(|(judged, _)| judged != name)),
        false => verdicts.retain(|(name, _)| !not_applicable.contains(name)),
    }
    Judged {
        verdicts,
        not_applicable,
        facts: Facts::of(history),
    }
}

impl Judged {
    /// The worst verdict.
    pub fn judgement(&self) -> Judgement {
        merge(self.verdicts.iter().map(|(_, verdict)| verdict))
    }

    /// The checkers that found a violation.
    pub fn violated(&self) -> Vec<&'static str> {
        self.verdicts
            .iter()
            .filter(|(_, verdict)| matches!(verdict, Verdict::Invalid(_)))
            .map(|(name, _)| *name)
            .collect()
    }

    /// The history had to be cut off: nobody knows what is missing.
    pub fn is_cut_off(&mut self) {
        self.verdicts.push((
            "history",
            Verdict::Unknown("the history had to be cut off: it was too long".into()),
        ));
    }

    /// The run was stopped at its first violation: what is undecided is so for that.
    pub fn is_stopped(&mut self) {
        let undecided = self
            .verdicts
            .iter_mut()
            .filter(|(_, verdict)| matches!(verdict, Verdict::Unknown(_)));
        undecided.for_each(|(_, verdict)| {
            *verdict = Verdict::Unknown("the run was stopped at its first violation".into())
        });
    }
}
