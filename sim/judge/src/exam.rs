//! Checks a history that ends with an exam, one [stage](ExamStage) after the other.

use crate::{Checker, PRECONDITION, Sink, Verdict, Witness, no_panic, replicas_equal};
use squall_history::{Entry, ExamMark, ExamStage, Setback, View, exam_mark};

/// The histories that one checker examines.
enum Scope {
    /// Only the first stage, because the exam breaks its premises, as an outage does for `available`,
    /// and a repeated `cas` for the test of the client.
    First,
    /// The whole history, because it does not depend on the final reads.
    Whole,
    /// Each stage that it can use.
    Each,
}

fn scope(checker: &Checker) -> Scope {
    if [no_panic::CHECKER.name, replicas_equal::CHECKER.name].contains(&checker.name) {
        Scope::Whole
    } else if checker.client_side && checker.name != PRECONDITION {
        Scope::Each
    } else {
        Scope::First
    }
}

/// Returns the histories that `checker` examines, if the `whole` one has these `stages`.
pub fn histories_for<'h>(
    checker: &Checker,
    whole: &'h [Entry],
    stages: &'h [ExamStage],
) -> Vec<&'h [Entry]> {
    let usable = stages
        .iter()
        .filter(|it| it.has_final_reads || checker.prefix);
    let usable = usable.map(|stage| &stage.entries[..]);
    match scope(checker) {
        _ if stages.is_empty() => vec![whole],
        Scope::Whole => vec![whole],
        Scope::First => usable.take(1).collect(),
        Scope::Each => usable.collect(),
    }
}

/// A stage, with the view that all checkers share.
pub(crate) struct StageView<'h> {
    view: View<'h>,
    has_final_reads: bool,
}

pub(crate) fn views(stages: &[ExamStage]) -> Vec<StageView<'_>> {
    Vec::from_iter(stages.iter().map(|stage| StageView {
        view: View::new(&stage.entries),
        has_final_reads: stage.has_final_reads,
    }))
}

/// Returns the violation in the earliest stage that has one, or else the worst verdict.
pub(crate) fn check_stages(
    checker: &Checker,
    whole: &View<'_>,
    stages: &[StageView<'_>],
    check: impl Fn(&View<'_>) -> Verdict,
) -> Verdict {
    let (first, later) = match (scope(checker), stages.split_first()) {
        (Scope::Whole, _) | (_, None) => return check(whole),
        (Scope::First, Some((first, _))) => return check(&first.view),
        (Scope::Each, Some(stages)) => stages,
    };
    let mut worst = check(&first.view);
    let later = Vec::from_iter(
        later
            .iter()
            .filter(|it| it.has_final_reads || checker.prefix),
    );
    // The last stage includes all others.
    let is_cleared = |last: &&StageView<'_>| {
        checker.prefix && last.has_final_reads && check(&last.view) == Verdict::Valid
    };
    if matches!(worst, Verdict::Invalid(_)) || later.last().is_some_and(is_cleared) {
        return worst;
    }
    for stage in later {
        match check(&stage.view) {
            violation @ Verdict::Invalid(_) => return violation,
            unknown @ Verdict::Unknown(_) if worst == Verdict::Valid && stage.has_final_reads => {
                worst = unknown;
            }
            Verdict::Valid | Verdict::Unknown(_) => {}
        }
    }
    worst
}

/// Reports a service that has not returned after a restart of all its nodes.
pub(crate) fn check_returns(view: &View<'_>) -> Verdict {
    let violation = |entry: &Entry| {
        let mark @ ExamMark::Stuck(_, setback, _) = exam_mark(entry)? else {
            return None;
        };
        let (kind, nodes) = match setback {
            Setback::NotServed => ("not-served", vec![]),
            Setback::Unreadable(_) => ("unreadable", vec![]),
            Setback::NoWrites => ("no-writes", vec![]),
            Setback::NotRejoined(nodes) => ("not-rejoined", nodes.clone()),
        };
        let witness = Witness::new(kind, entry.t, vec![], mark.to_string());
        Sink::of(view).offer(witness.with_nodes(nodes).into())
    };
    let mut entries = view.entries();
    entries
        .find_map(|(_, entry)| violation(entry))
        .unwrap_or(Verdict::Valid)
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::{ClientId, EntryKind, ExamPart, OpId, SimTime, Untyped};

    /// Returns the verdict of a checker that rejects any history whose last operation is `bad`.
    fn verdict(name: &'static str, client_side: bool, bad: u64) -> Verdict {
        let invoke = |op| EntryKind::Invoke {
            client: ClientId(1),
            op: OpId(op),
            ask: Untyped("get".into()).into(),
        };
        let mut kinds = vec![EntryKind::FinalReads, invoke(1), ExamMark::Opened.into()];
        for (op, part) in [(2, ExamPart::Restart), (3, ExamPart::PowerLoss)] {
            kinds.extend([ExamMark::Began(part).into(), ExamMark::Reading.into()]);
            kinds.extend([invoke(op), ExamMark::Read.into()]);
        }
        kinds.extend([ExamMark::Closed.into(), EntryKind::End]);
        let entry = |(what, t)| Entry {
            t: SimTime(t),
            what,
        };
        let history = Vec::from_iter(kinds.into_iter().zip(0..).map(entry));
        let checker = Checker {
            name,
            about: "",
            client_side,
            prefix: false,
            applies: &|_| true,
            check: &|_| Verdict::Valid,
        };
        let whole = View::new(&history);
        check_stages(&checker, &whole, &views(&whole.stages()), |view| match view
            .ops()
            .last()
            .filter(|op| op.id.0 == bad)
        {
            Some(op) => Verdict::invalid("bad", op.invoked, String::new()),
            None => Verdict::Valid,
        })
    }

    #[test]
    fn a_later_round_of_reads_hides_no_earlier_one() {
        for (bad, expected) in [(1, "invalid"), (2, "invalid"), (3, "invalid"), (4, "valid")] {
            assert_eq!(verdict("last", true, bad).as_str(), expected, "{bad}");
        }
    }

    #[test]
    fn the_exam_counts_neither_for_the_nodes_limits_nor_for_the_test_of_the_client() {
        for (name, client_side) in [("last", false), (PRECONDITION, true)] {
            let verdicts = [1, 2].map(|bad| verdict(name, client_side, bad).as_str());
            assert_eq!(verdicts, ["invalid", "valid"], "{name}");
        }
    }
}
