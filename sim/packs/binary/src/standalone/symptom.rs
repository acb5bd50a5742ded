//! Chooses the one observation with which a script recognises a violation.

use super::{operations::Operations, pair, programs::Programs, python::literal};
use serde_json::Value as Json;
use squall_generic::Guarantee;
use squall_history::{ClientId, Entry, EntryKind, NodeId, OpId, Party, SimTime, Subject};
use squall_scenario::CommandPhase;

/// The fewest seconds for which a script waits for service.
const OUTAGE_SECONDS_MIN: u64 = 10;

/// The facts about a violation that an export needs.
pub struct Violation {
    /// The name of the checker.
    pub checker: &'static str,
    /// The kind of violation.
    pub kind: &'static str,
    /// The host whose program has failed.
    pub host: Option<Party>,
    /// The check or the command that has failed.
    pub subject: Option<Subject>,
    /// The time at which the violation became certain.
    pub at: SimTime,
    /// The operations that show it.
    pub ops: Vec<OpId>,
    /// Its description for the report.
    pub account: String,
    /// The results of the experiments on it, as a report prints them, if there were any.
    pub cause: Option<String>,
}

#[derive(Default)]
pub(super) struct Symptom {
    /// The class of the runtime, and the call that creates it.
    pub(super) class: &'static str,
    pub(super) code: String,
    pub(super) title: &'static str,
    pub(super) expected: &'static str,
    /// The number of entries of the history that the steps perform.
    pub(super) entries: usize,
    pub(super) exiting: Option<NodeId>,
    pub(super) ops: Vec<OpId>,
    pub(super) compares_replicas: bool,
    /// The requests of a pair and their wrong results, or null.
    pub(super) pair: Json,
    /// The simulated operations of a violation of order, on which the script tests its own check.
    pub(super) simulated: Vec<Json>,
}

impl Symptom {
    fn new(class: &'static str, arguments: &str, entries: usize) -> Symptom {
        let (title, expected) = match class {
            "Exit" => ("a node exits", "The node starts, and keeps running."),
            "NoService" => (
                "requests fail after the faults have ended",
                "The service recovers.",
            ),
            "LostWrite" => (
                "a read contradicts the earlier writes",
                "A read shows every write that was acknowledged before it began.",
            ),
            "MalformedResult" => (
                "a request has a result that it cannot have",
                "Each result has the form that its request defines.",
            ),
            "UnequalReplicas" => ("the replicas diverge", "All nodes end with the same data."),
            "Race" => (
                "two concurrent requests have a result that no serial order has",
                "The results are those of sending the requests one after the other.",
            ),
            _ => (
                "a test fails after the faults have ended",
                "The test passes.",
            ),
        };
        Symptom {
            class,
            code: format!("{class}({arguments})"),
            title,
            expected,
            entries,
            ..Symptom::default()
        }
    }

    /// Returns the first violation that a script can observe.
    pub(super) fn choose<'v>(
        violations: &'v [Violation],
        history: &[Entry],
        programs: &Programs<'_>,
        operations: &Operations<'_>,
    ) -> Result<(&'v Violation, Symptom), String> {
        let first = violations.first().ok_or("the run has no violation")?;
        let mut found = (violations.iter())
            .filter_map(|it| Some((it, Self::of(it, history, programs, operations)?)));
        found.next().ok_or_else(|| {
            let Violation { checker, kind, .. } = first;
            format!(
                "a script cannot observe `{checker}/{kind}` in this run. It looks for an exit, a lost \
                 write of a register, set, list or counter, a malformed result, unequal replicas, \
                 no service, a failed test or a race of two HTTP requests"
            )
        })
    }

    fn of(
        violation: &Violation,
        history: &[Entry],
        programs: &Programs<'_>,
        operations: &Operations<'_>,
    ) -> Option<Symptom> {
        let position =
            |wanted: fn(&EntryKind) -> bool| history.iter().position(|it| wanted(&it.what));
        let final_reads =
            position(|it| matches!(it, EntryKind::FinalReads)).unwrap_or(history.len());
        let heal = position(|it| matches!(it, EntryKind::Healed { .. }));
        let until_heal = heal.map_or(final_reads, |it| it + 1);
        let until_violation = history.partition_point(|it| it.t <= violation.at);
        let failed_command = |name: String, host: String| {
            let arguments = format!("{}, on={}", literal(&name.into()), literal(&host.into()));
            Symptom::new(
                "FailedCommand",
                &arguments,
                until_violation.min(final_reads),
            )
        };
        Some(match (violation.checker, violation.kind, violation.host) {
            ("no-panic", "panic" | "refusal" | "unexpected-exit", Some(Party::Node(node))) => {
                Symptom {
                    exiting: Some(node),
                    ..Symptom::new("Exit", &format!("\"{node}\""), until_violation)
                }
            }
            ("no-panic", "request-race", _) => {
                let setup = history.partition_point(|it| it.t == SimTime(0));
                Symptom {
                    pair: pair::describe(programs.plan.resend()?, history)?,
                    ..Symptom::new("Race", "", setup)
                }
            }
            ("no-panic", _, host) => match violation.subject.as_ref()? {
                Subject::Check(name) => {
                    let mut checks = programs.document().commands().map(|it| it.0);
                    let check =
                        checks.find(|it| it.phase == CommandPhase::Check && it.name == *name)?;
                    let first = programs.nodes_of(&check).first().copied().map(Party::Node);
                    failed_command(check.to_string(), host.or(first)?.to_string())
                }
                Subject::Command(name) => {
                    let client = host.filter(|it| matches!(it, Party::Client(_)));
                    let client = client.unwrap_or(Party::Client(ClientId(1)));
                    failed_command(format!("command {name}"), client.to_string())
                }
                _ => return None,
            },
            (
                "liveness",
                kind @ ("not-served" | "no-writes" | "unreadable" | "not-rejoined"),
                _,
            ) => {
                let EntryKind::Healed { within, .. } = history[heal?].what else {
                    return None;
                };
                let seconds = within.div_ceil(1_000_000_000).max(OUTAGE_SECONDS_MIN);
                let on_every_node = literal(&(kind != "not-rejoined").into());
                let arguments = format!("seconds={seconds}, on_every_node={on_every_node}");
                Symptom {
                    ops: violation.ops.clone(),
                    ..Symptom::new("NoService", &arguments, until_heal)
                }
            }
            ("replicas-equal" | "convergence", ..) => Symptom {
                compares_replicas: true,
                ..Symptom::new(
                    "UnequalReplicas",
                    "",
                    operations.lag_of_reads().and(Some(final_reads))?,
                )
            },
            ("known-values", "malformed", _) => {
                if !operations.are_readable(&violation.ops) {
                    return None;
                }
                Symptom::new("MalformedResult", "", until_violation.min(final_reads))
            }
            ("durable" | "linearizable" | "read-after-write" | "known-values", ..) => {
                let lag = operations.lag_of_reads();
                let lag = lag.filter(|_| operations.are_readable(&violation.ops))?;
                let arguments = if lag > 0.0 {
                    format!("settle={lag}")
                } else if operations.has_guarantee(Guarantee::ReadAfterWrite) {
                    "orders_reads=False".to_string()
                } else {
                    String::new()
                };
                let entries = until_violation.min(final_reads);
                Symptom {
                    simulated: match violation.checker {
                        "linearizable" | "read-after-write" => {
                            operations.simulated(&violation.ops, entries)
                        }
                        _ => Vec::new(),
                    },
                    ..Symptom::new("LostWrite", &arguments, entries)
                }
            }
            _ => return None,
        })
    }
}
