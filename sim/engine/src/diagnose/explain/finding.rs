//! The findings and events that `explain` reports, and their text.

use super::faults::{FaultResult, table};
use crate::{
    lab::experiment::Tally,
    plural::plural,
    violation::{GuiltyStep, Violation},
};
use squall_history::{ClientId, SimTime};
use squall_run::Exemption;
use std::fmt;

/// The number of timing seeds that [`Search::Rerandomize`] tries at each step of its binary search.
pub(super) const RERANDOMIZED_RUNS: u64 = 12;

/// A progress update or a partial result that [`explain`](fn@crate::explain::explain) passes to its
/// callback.
#[derive(Debug)]
#[non_exhaustive]
pub enum ExplainEvent<'a> {
    /// A run has finished.
    Progress {
        /// The number of runs so far.
        runs: usize,
        /// The CPU-seconds that those runs used.
        cpu_s: f64,
    },
    /// A new part of the explanation is ready to be shown.
    Finding(&'a Finding),
    /// The run was saved with other binaries, or on another kind of computer.
    EnvironmentMismatch(&'a crate::EnvironmentMismatch),
    /// The system that runs the plan, as a headline names it. This precedes all findings.
    System(&'a str),
}

/// The source of the plan that is explained.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PlanOrigin {
    /// A plan file.
    File,
    /// The original plan of a saved run that has not been shrunk.
    Original,
    /// A shrunk plan.
    Shrunk,
    /// The shrunk plan inside an exported archive.
    ShrunkInArchive,
}

/// A kind of binary search over simulated time. Each search applies one change to the run at
/// different times, to find the earliest time at which that change no longer prevents the failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Search {
    /// Ends the plan at the tested time, after which all faults are healed and the final reads run.
    EndEarly,
    /// Ends the plan at the tested time and also kills all clients, so that pending operations get
    /// no response.
    StopClients,
    /// Uses different random seeds for latencies and other timing, starting at the tested time.
    Rerandomize,
}

/// The result of a [`Search`]: the earliest time at which changing the run, for example by ending
/// it early, no longer prevents the failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Threshold {
    /// No threshold was found. Either changing the run prevents the failure even at the latest time
    /// searched, or that time could not be tested.
    Never,
    /// The run still fails even if it is changed at the earliest time searched.
    Always,
    /// The threshold lies between these times, which are at most 20 ms apart.
    Between(SimTime, SimTime),
    /// The threshold lies between these times, but the search stopped before it had narrowed the
    /// interval to 20 ms.
    Unfinished(SimTime, SimTime),
}

/// One part of an explanation. The report consists of all findings, printed in order with a newline
/// after each.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Finding {
    /// The plan that is explained.
    Plan {
        /// The path of the plan or its archive.
        name: String,
        /// The kind of file that the plan came from.
        origin: PlanOrigin,
    },
    /// The plan's earliest violation.
    Violation {
        /// The checker that failed, and the kind of violation that it found.
        violation: Violation,
        /// The time at which the checker could first detect the violation.
        at: SimTime,
        /// A summary of the checker's evidence for the violation.
        summary: String,
    },
    /// The step with which a node broke the rule, if the checker blames one.
    Guilty(GuiltyStep),
    /// A picture of the nodes' replicated logs at the steps around the violation.
    Logs(String),
    /// The last successful client operation in the checker's evidence for the violation.
    Response {
        /// The client that invoked the operation.
        client: ClientId,
        /// The request, as text.
        request: String,
        /// The response, as text.
        response: String,
    },
    /// A table of the chain of messages that led to the preceding [`Finding::Response`].
    Messages(String),
    /// The preceding [`Finding::Response`] did not depend on another node or on a disk.
    LocalResponse,
    /// The needed faults and the guilty file operation, as text.
    Cause(String),
    /// The results of running the unchanged plan with other timing seeds.
    Reproducibility(Tally),
    /// The results of the runs that the search for the cause made without each fault, and with it alone.
    /// The most important fault comes first.
    Faults(Vec<FaultResult>),
    /// The results of the experiments that each exempt one host or link from all faults.
    Targets {
        /// The hosts and links that faults affected.
        affected: Vec<Exemption>,
        /// The hosts and links that the failure depends on: exempting any one of them from faults
        /// prevents the failure. The value is `None` if the CPU budget ran out.
        needed: Option<Vec<Exemption>>,
    },
    /// A binary search of this kind is starting. Its steps follow as separate findings.
    Search(Search),
    /// One step of the current binary search.
    Step {
        /// The simulated time at which this step changed the run, for example by ending it.
        at: SimTime,
        /// The results of this step's runs.
        tally: Tally,
        /// The number of runs planned for this step. Fewer are made if the step stops early.
        planned: usize,
    },
    /// The time after which ending the plan early no longer prevents the failure, as found by
    /// [`Search::EndEarly`].
    Inevitable(Threshold),
    /// The time after which different random timing no longer prevents the failure, as found by
    /// [`Search::Rerandomize`].
    TimingMatters(Threshold),
    /// The interval in which the failure becomes unavoidable.
    Damage {
        /// The start of the interval.
        from: SimTime,
        /// The end of the interval.
        to: SimTime,
        /// False if the budget ran out before the interval was narrowed down.
        is_narrow: bool,
    },
}

impl Finding {
    /// Returns whether this is a step or a detail, which a short report omits.
    pub fn is_detail(&self) -> bool {
        match self {
            Finding::Faults(_)
            | Finding::Search(_)
            | Finding::Step { .. }
            | Finding::Targets { needed: None, .. } => true,
            Finding::Response { .. } | Finding::Messages(_) | Finding::LocalResponse => true,
            Finding::Inevitable(threshold) | Finding::TimingMatters(threshold) => {
                matches!(threshold, Threshold::Never | Threshold::Unfinished(..))
            }
            Finding::Reproducibility(tally) => tally.total == 0,
            Finding::Plan { .. }
            | Finding::Violation { .. }
            | Finding::Guilty(_)
            | Finding::Logs(_)
            | Finding::Cause(_)
            | Finding::Targets { .. }
            | Finding::Damage { .. } => false,
        }
    }
}

const BUDGET_RAN_OUT: &str = "the CPU budget ran out before a more exact time was found";

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Finding::Plan { name, origin } => {
                let note = match origin {
                    PlanOrigin::File => "",
                    PlanOrigin::Original => " (the original plan: this run has not been shrunk)",
                    PlanOrigin::Shrunk => " (the shrunk plan)",
                    PlanOrigin::ShrunkInArchive => " (its shrunk plan, plan.min.yaml)",
                };
                write!(f, "Plan: {name}{note}")
            }
            Finding::Violation {
                violation,
                at,
                summary,
            } => write!(f, "{} fails at {at}: {summary}", violation.checker),
            Finding::Logs(picture) => write!(f, "\n{}", picture.trim_end()),
            Finding::Guilty(step) => write!(f, "\nGuilty step: {}.", step.lines.join(";\n")),
            Finding::Response {
                client,
                request,
                response,
            } => write!(
                f,
                "\n{client} sent `{request}` and received `{response}`. These messages led to \
                 that response:"
            ),
            Finding::Messages(table) => f.write_str(table.strip_suffix('\n').unwrap_or(table)),
            Finding::Cause(text) => write!(f, "\n{text}"),
            Finding::LocalResponse => {
                f.write_str("The response did not wait for another node or for a disk.")
            }
            Finding::Reproducibility(tally) if tally.total == 0 => {
                f.write_str("\nThe plan was not rerun with other timing seeds.")
            }
            Finding::Reproducibility(tally) => {
                write!(
                    f,
                    "\nThe failure reproduces with {tally} other timing seeds."
                )
            }
            Finding::Faults(results) if results.is_empty() => {
                f.write_str("\nThe plan has no faults, so the failure is not caused by a fault.")
            }
            Finding::Faults(results) => write!(f, "\n{}", table(results)),
            Finding::Targets { affected, needed } => write!(
                f,
                "\nFaults hit {}. With this timing seed, {}.",
                count_targets(affected),
                describe_needed(needed.as_deref())
            ),
            Finding::Search(search) => f.write_str(match search {
                Search::EndEarly => {
                    "\nEach run below uses the plan's timing seed, but ends the plan and heals \
                     all faults at the time shown:"
                }
                Search::StopClients => {
                    "\nEach run below ends the plan and kills all clients at the time shown:"
                }
                Search::Rerandomize => {
                    "\nNumber of runs that still fail if latencies, disks and timeouts are \
                     re-randomized after each time below:"
                }
            }),
            Finding::Step { at, tally, planned } => match (planned, tally.total) {
                (1, 1) if tally.all_failed() => write!(f, "  {at}  fails"),
                (1, 1) => write!(f, "  {at}  does not fail"),
                _ => write!(f, "  {at}  {tally}"),
            },
            Finding::Inevitable(threshold) => f.write_str(&describe_inevitable(*threshold)),
            Finding::TimingMatters(threshold) => f.write_str(&describe_timing(*threshold)),
            Finding::Damage {
                from,
                to,
                is_narrow,
            } => {
                write!(f, "The damage occurs between {from} and {to}")?;
                if !is_narrow {
                    write!(f, "; {BUDGET_RAN_OUT}")?;
                }
                f.write_str(".")
            }
        }
    }
}

fn count_targets(targets: &[Exemption]) -> String {
    let is_link = |target: &&Exemption| matches!(target, Exemption::Link(..));
    let links = targets.iter().filter(is_link).count();
    match (targets.len() - links, links) {
        (0, links) => plural(links, "link"),
        (hosts, 0) => plural(hosts, "host"),
        (hosts, links) => format!("{} and {}", plural(hosts, "host"), plural(links, "link")),
    }
}

fn describe_needed(needed: Option<&[Exemption]>) -> String {
    match needed {
        None => "not every host and link could be tested within the limits".to_string(),
        Some([]) => "exempting any single host or link from the faults does not prevent the \
                     failure"
            .to_string(),
        Some([target]) => format!("the failure needs the fault on {target}"),
        Some(targets) => {
            let names: Vec<String> = targets.iter().map(ToString::to_string).collect();
            format!(
                "the failure needs the fault on each of these hosts or links: {}",
                names.join(", ")
            )
        }
    }
}

fn describe_inevitable(threshold: Threshold) -> String {
    match threshold {
        Threshold::Never => "The failure is not detected if the plan ends early.".into(),
        Threshold::Always => {
            "The run fails even if the plan ends immediately. Such a run consists only of startup, \
             any faults at time 0 and the final reads."
                .into()
        }
        Threshold::Between(_, to) => {
            format!("From {to} on, ending the plan no longer prevents the failure in this run.")
        }
        Threshold::Unfinished(from, to) => {
            format!("The failure becomes unavoidable between {from} and {to}; {BUDGET_RAN_OUT}.")
        }
    }
}

fn describe_timing(threshold: Threshold) -> String {
    match threshold {
        Threshold::Never => "The failure depends on timing right up to the violation.".into(),
        Threshold::Always => format!(
            "Timing does not seem to matter: all {RERANDOMIZED_RUNS} re-randomized runs fail."
        ),
        Threshold::Between(_, to) => format!(
            "Timing stops mattering at {to}: all {RERANDOMIZED_RUNS} runs still fail when their \
             timing is re-randomized after that point."
        ),
        Threshold::Unfinished(from, to) => {
            format!("Timing stops mattering between {from} and {to}; {BUDGET_RAN_OUT}.")
        }
    }
}
