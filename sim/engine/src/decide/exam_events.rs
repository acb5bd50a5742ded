//! Finds out whether an event that the scenario forbids is due to the exam itself.
//!
//! A service may print that it fails over, or that it replays its log, in every exam. If it prints that
//! its log is corrupt, and does not do so without the faults, then the exam has exposed their damage.

use crate::{
    Error, Systems,
    lab::{change::Change, executor::Job, further_runs, simulate},
};
use serde::{Deserialize, Serialize};
use squall_history::{
    Entry, EntryKind, Event, ExamMark, NodeEvent, NodeId, Notice, SimTime, parts_of_exam,
};
use squall_run::Run;
use squall_scenario::Plan;
use std::time::Duration;

/// A rerun without faults that ends with the same exam.
#[derive(Serialize, Deserialize)]
pub(crate) struct ExamControlJob;

#[derive(Serialize, Deserialize)]
pub(crate) struct ExamControlResult {
    /// The forbidden events of its exam.
    events: Vec<Event>,
    cpu: Duration,
}

impl Job for ExamControlJob {
    const NAME: &'static str = "exam-control";
    type Output = ExamControlResult;

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<Self::Output, Error> {
        let run = simulate::unchecked(&plan.for_exam_control(), &Change::default(), systems)?;
        let all = forbidden_in_exam(plan, &run.history).into_iter();
        Ok(ExamControlResult {
            events: all.map(|(event, ..)| event).collect(),
            cpu: run.cpu,
        })
    }
}

/// Returns the first occurrence in the exam of each of the service's own events that must never occur.
fn forbidden_in_exam(plan: &Plan, history: &[Entry]) -> Vec<(Event, Option<NodeId>, SimTime)> {
    let limits = plan.never.iter().map(|never| never.limit());
    let strict = limits.filter(|limit| {
        limit.until.is_none() && limit.at_most == 0 && plan.declares(NodeEvent::base(limit.event))
    });
    let first = |forbidden: Event| {
        parts_of_exam(history.iter()).find_map(|entry| match entry.what {
            EntryKind::Event { event, node } if event == forbidden => Some((event, node, entry.t)),
            _ => None,
        })
    };
    strict.filter_map(|limit| first(limit.event)).collect()
}

/// Adds to `run` each forbidden event of its exam that an exam without faults does not have.
pub(crate) fn decide(plan: &Plan, run: &mut Run, systems: &Systems) -> Result<(), Error> {
    let mut found = forbidden_in_exam(plan, &run.history);
    if found.is_empty() {
        return Ok(());
    }
    let control = further_runs::launch(ExamControlJob, plan, systems)?;
    run.cpu += control.cpu;
    found.retain(|(event, ..)| !control.events.contains(event));
    let as_notice = |(event, node, at)| Notice::Exam(ExamMark::Exposed { event, node, at });
    further_runs::append(run, found.into_iter().map(as_notice).collect());
    Ok(())
}
