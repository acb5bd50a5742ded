//! The runs that `shrink` and `explain` make in fresh processes.

use crate::history::{decode, encode};
use crate::{
    Error, Exit, Systems,
    artifacts::save_to,
    isolate::{Job, job_cpu_s},
    run::{CheckedRun, StopAt, has_violation, run_once, run_traced, run_with_overrides},
};
use serde::{Deserialize, Serialize};
use squall_history::{ClientId, History, Party, SimTime};
use squall_judge::{Verdict, unexplained};
use squall_run::{Otherwise, Spared, To, led_to};
use squall_scenario::Plan;
use std::{ffi::OsString, path::Path};

/// A violation to look for: the checker, and the kind of its witness.
#[derive(Clone, Serialize, Deserialize)]
pub struct Violation(String, String);

impl Violation {
    pub fn new(checker: &str, kind: &str) -> Violation {
        Violation(checker.to_string(), kind.to_string())
    }

    /// Returns when it occurred in a run, if it did.
    fn time_in(&self, judged: &CheckedRun) -> Option<SimTime> {
        judged
            .report
            .verdicts
            .iter()
            .find_map(|(checker, verdict)| {
                let Verdict::Invalid(witness) = verdict else {
                    return None;
                };
                (*checker == self.0 && witness.kind == self.1).then_some(witness.at)
            })
    }

    /// Returns whether a candidate of the shrinker has it, and the CPU-seconds that it took to find out.
    pub fn is_in_candidate(&self, plan: &Plan, systems: &Systems) -> Result<(bool, f64), Error> {
        match Candidate(self.clone()).run(plan, systems) {
            // A plan that cannot be loaded again is of no use as a result.
            Err(Error::Worker {
                exit: Exit::Scenario,
                ..
            }) => Ok((false, 0.0)),
            result => result,
        }
    }

    /// Returns whether the plan has it when it is run with overrides, and the CPU-seconds that it took to find out.
    pub fn is_in_variant(
        &self,
        plan: &Plan,
        otherwise: Otherwise,
        systems: &Systems,
    ) -> Result<(bool, f64), Error> {
        let Otherwise {
            drawn_anew,
            spared,
            clients_leave,
        } = otherwise;
        let spared = spared.map(|spared| match spared {
            Spared::Link(one, other) => (one, Some(other)),
            Spared::Party(party) => (party, None),
        });
        Variant {
            violation: self.clone(),
            drawn_anew,
            spared,
            clients_leave,
        }
        .run(plan, systems)
    }

    /// Returns the history of the plan's run and the time of the violation, if the run has it.
    pub fn locate(
        &self,
        plan: &Plan,
        systems: &Systems,
    ) -> Result<Option<(History, SimTime)>, Error> {
        Locate(self.clone())
            .run(plan, systems)?
            .map(|(lines, at)| Ok((decode(&lines, &*systems.get(&plan.system)?)?, at)))
            .transpose()
    }
}

#[derive(Serialize, Deserialize)]
pub struct Candidate(Violation);

impl Job for Candidate {
    const NAME: &'static str = "candidate";
    type Output = (bool, f64);

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<(bool, f64), Error> {
        let Candidate(Violation(checker, kind)) = &self;
        has_violation(plan, (checker, kind), systems)
            .map(|(fails, cpu_s)| (fails, job_cpu_s(cpu_s)))
    }
}

#[derive(Serialize, Deserialize)]
pub struct Variant {
    violation: Violation,
    drawn_anew: Option<(SimTime, u64)>,
    /// A host, or the link between two.
    spared: Option<(Party, Option<Party>)>,
    clients_leave: Option<SimTime>,
}

impl Job for Variant {
    const NAME: &'static str = "variant";
    type Output = (bool, f64);

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<(bool, f64), Error> {
        let Variant {
            violation,
            drawn_anew,
            spared,
            clients_leave,
        } = self;
        let spared = spared
            .map(|(one, other)| other.map_or(Spared::Party(one), |other| Spared::Link(one, other)));
        let stop_at = Some(StopAt::violation(&violation.0, &violation.1));
        let judged = unexplained(|| {
            run_with_overrides(
                plan,
                Otherwise {
                    drawn_anew,
                    spared,
                    clients_leave,
                },
                stop_at,
                systems,
            )
        })?;
        Ok((
            violation.time_in(&judged).is_some(),
            job_cpu_s(judged.report.cpu_s),
        ))
    }
}

#[derive(Serialize, Deserialize)]
pub struct Locate(Violation);

impl Job for Locate {
    const NAME: &'static str = "locate";
    type Output = Option<(String, SimTime)>;

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<Self::Output, Error> {
        let judged = run_once(plan, systems)?;
        Ok(self
            .0
            .time_in(&judged)
            .map(|at| (encode(&judged.run.history), at)))
    }
}

/// Saves the run in `dir`, with its messages from `from` on.
#[derive(Serialize, Deserialize)]
pub struct SaveTraced {
    pub from: SimTime,
    pub dir: OsString,
}

impl Job for SaveTraced {
    const NAME: &'static str = "save-traced";
    type Output = ();

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<(), Error> {
        let (judged, dir) = (
            run_traced(plan, (self.from, SimTime::MAX), systems)?,
            Path::new(&self.dir),
        );
        save_to(plan, None, &judged, dir).map(drop)
    }
}

/// Traces the messages that led to the response which `client` received at the end of `window`.
#[derive(Serialize, Deserialize)]
pub struct TraceResponse {
    pub client: ClientId,
    pub window: (SimTime, SimTime),
}

#[derive(Serialize, Deserialize)]
pub struct ResponseTrace {
    /// The messages as text, if there were any.
    pub text: Option<String>,
    /// Whether the chain starts at the request and involves neither another node nor a disk.
    pub is_local: bool,
    pub cpu_s: f64,
}

impl Job for TraceResponse {
    const NAME: &'static str = "trace-response";
    type Output = ResponseTrace;

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<ResponseTrace, Error> {
        let (report, client) = (
            run_traced(plan, self.window, systems)?.report,
            Party::Client(self.client),
        );
        let chain: Vec<_> = led_to(&report.told, client, self.window.1)
            .into_iter()
            .map(|i| &report.told[i])
            .collect();
        let waited = chain.iter().any(|event| {
            matches!(
                (event.from, event.to),
                (Party::Node(_), To::Host(Party::Node(_)) | To::Disk)
            )
        });
        Ok(ResponseTrace {
            text: (!chain.is_empty()).then(|| squall_report::trace(chain.iter().copied())),
            is_local: !waited && chain.first().is_some_and(|first| first.from == client),
            cpu_s: job_cpu_s(report.cpu_s),
        })
    }
}
