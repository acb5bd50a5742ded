//! Lists the service-independent checkers, and runs them together with those of a service.

use crate::{
    Checker, PRECONDITION, Verdict, Witness, available, exam, liveness, never, no_panic, prompt,
    quorum_writes, replicas_equal,
};
use squall_history::View;

/// The service-independent checkers, in report order.
pub static GENERIC_CHECKERS: &[Checker] = &[
    replicas_equal::CHECKER,
    liveness::CHECKER,
    available::CHECKER,
    quorum_writes::CHECKER,
    prompt::CHECKER,
    never::CHECKER,
    no_panic::CHECKER,
];

/// Runs `checker`, and withdraws a violation if the [`PRECONDITION`] among `own` does not hold.
fn run_checker(checker: &Checker, view: &View<'_>, own: &[Checker]) -> Verdict {
    let verdict = (checker.check)(view);
    if matches!(verdict, Verdict::Invalid(_))
        && checker.name != no_panic::CHECKER.name
        && let Some(precondition) = own.iter().find(|own| own.name == PRECONDITION)
        && (precondition.applies)(view)
        && matches!((precondition.check)(view), Verdict::Unknown(_))
    {
        return Verdict::Unknown(format!("the checker `{PRECONDITION}` must pass first"));
    }
    verdict
}

/// Returns the service-specific checkers `own`, followed by the service-independent ones. Reports
/// list checkers in this order.
pub fn all_checkers(own: &'static [Checker]) -> impl Iterator<Item = &'static Checker> {
    own.iter().chain(GENERIC_CHECKERS)
}

/// Returns the violations that an unfinished history already proves.
///
/// This runs the applicable [`prefix`](Checker::prefix) checkers, restricted to those in `only` if
/// it is not empty. Call it only before the reads at the end of the run begin, because those reads
/// cannot be checked until all of them are complete.
pub fn violations_so_far(
    view: &View<'_>,
    only: &[String],
    own: &'static [Checker],
) -> Vec<(&'static str, Box<Witness>)> {
    let wanted = |checker: &&'static Checker| {
        let named = only.is_empty() || only.iter().any(|name| name == checker.name);
        checker.prefix && named && (checker.applies)(view)
    };
    let found = |checker: &'static Checker| {
        if let Verdict::Invalid(witness) = run_checker(checker, view, own) {
            Some((checker.name, witness))
        } else {
            None
        }
    };
    all_checkers(own).filter(wanted).filter_map(found).collect()
}

/// Returns the verdict of every applicable checker, or of those named in `only` if it is not empty.
///
/// For a truncated history, a verdict is `unknown` unless a [`prefix`](Checker::prefix) checker
/// finds a violation.
pub fn check_all(
    view: &View<'_>,
    only: &[String],
    own: &'static [Checker],
) -> Vec<(&'static str, Verdict)> {
    let stages = view.stages();
    let stages = exam::views(&stages);
    let verdict = |checker: &Checker| (checker.name, verdict_of(checker, view, &stages, own));
    selected(view, only, own).map(verdict).collect()
}

/// Returns the name of each checker that [`check_all`] would run, together with a closure that runs
/// that checker and returns its verdict.
pub fn check_each<'a>(
    view: &'a View<'_>,
    only: &'a [String],
    own: &'static [Checker],
) -> impl Iterator<Item = (&'static str, impl FnOnce() -> Verdict + 'a)> + 'a {
    let check = move |checker| verdict_of(checker, view, &exam::views(&view.stages()), own);
    selected(view, only, own).map(move |checker| (checker.name, move || check(checker)))
}

fn verdict_of(
    checker: &Checker,
    whole: &View<'_>,
    stages: &[exam::StageView<'_>],
    own: &[Checker],
) -> Verdict {
    let truncated = || Verdict::Unknown("the history is truncated".to_string());
    let check = |view: &View<'_>| match run_checker(checker, view, own) {
        // The missing entries might have satisfied a checker that needs the whole history.
        Verdict::Invalid(it)
            if !view.is_complete()
                && !checker.prefix
                && !liveness::is_final(checker.name, &it, view) =>
        {
            truncated()
        }
        verdict => verdict,
    };
    match exam::check_stages(checker, whole, stages, check) {
        // The checker was requested by name, but having nothing to check proves nothing.
        Verdict::Valid if !(checker.applies)(whole) => {
            Verdict::Unknown("not applicable: there was nothing to check".to_string())
        }
        Verdict::Valid if !whole.is_complete() => truncated(),
        verdict => verdict,
    }
}

/// Returns the applicable checkers, or those that `only` names or cannot do without.
fn selected<'a>(
    view: &'a View<'_>,
    only: &'a [String],
    own: &'static [Checker],
) -> impl Iterator<Item = &'static Checker> + 'a {
    let wanted = move |checker: &&'static Checker| match only {
        [] => (checker.applies)(view),
        only => {
            (checker.name == PRECONDITION && (checker.applies)(view))
                || only.iter().any(|name| name == checker.name)
                || (checker.name == no_panic::CHECKER.name && no_panic::is_required(view))
        }
    };
    all_checkers(own).filter(wanted)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{VerdictKind, check_history};
    use squall_history::{ClientId, Entry, EntryKind, NodeId, OpId, SimTime, Untyped};

    #[test]
    fn named_checker_with_nothing_to_check_is_unknown() {
        let history = [Entry {
            t: SimTime(1),
            what: EntryKind::End,
        }];
        for name in ["replicas-equal", "available"] {
            assert_eq!(
                check_all(&View::new(&history), &[name.to_string()], &[])[0]
                    .1
                    .as_str(),
                "unknown",
                "{name}"
            );
        }
        let result = check_history(&history, &[], &[]);
        assert!(result.verdicts.iter().all(|(name, _)| *name != "available"));
        assert!(result.not_applicable.contains(&"available"), "{result:?}");
        let named = check_history(&history, &["available".to_string()], &[]);
        assert_eq!(
            (named.verdict(), named.not_applicable),
            (VerdictKind::Unknown, vec![]),
            "nothing was checked"
        );
        let stopped = Entry {
            t: SimTime(1),
            what: EntryKind::Node {
                node: NodeId(1),
                saw: squall_history::Observation::Stopped,
            },
        };
        let history = [
            stopped,
            Entry {
                t: SimTime(1),
                what: EntryKind::End,
            },
        ];
        let mixed = check_history(
            &history,
            &["available".to_string(), "no-panic".to_string()],
            &[],
        );
        assert_eq!(
            (mixed.verdict(), mixed.not_applicable),
            (VerdictKind::Valid, vec!["available"]),
            "the applicable checker decides the verdict"
        );
    }

    #[test]
    fn non_prefix_violation_is_unknown_in_truncated_history() {
        let invoke = |client, op| EntryKind::Invoke {
            client: ClientId(client),
            op: OpId(op),
            ask: Untyped("get".into()).into(),
        };
        let kinds = [
            EntryKind::Healed {
                within: 100,
                nodes: vec![NodeId(1)],
            },
            invoke(1, 1),
            invoke(2, 2),
            EntryKind::Ok {
                op: OpId(1),
                output: Untyped("got".into()).into(),
                position: None,
            },
        ];
        let mut history: Vec<Entry> = kinds
            .into_iter()
            .map(|what| Entry {
                t: SimTime(1),
                what,
            })
            .collect();
        let word = |history: &[Entry]| {
            check_all(&View::new(history), &["liveness".to_string()], &[])[0]
                .1
                .as_str()
        };
        assert_eq!(
            word(&history),
            "unknown",
            "the history ends before c2 is served"
        );
        history.push(Entry {
            t: SimTime(200),
            what: EntryKind::End,
        });
        assert_eq!(word(&history), "invalid");
    }
}
