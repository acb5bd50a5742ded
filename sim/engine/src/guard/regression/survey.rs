//! Lists the calls and events of a run, which describe the situation that its bug needs.

use crate::{
    Error, Systems,
    lab::{executor::Job, experiment::Lab, simulate},
};
use serde::{Deserialize, Serialize};
use squall_history::{
    EntryKind, Event, NodeId, Party, SimTime,
    calls::{FileCall, is_valid_pattern, matches_pattern, site_pattern},
};
use squall_run::{CallSurvey, RunOptions};
use squall_scenario::{Plan, RareCall, after_warm_up};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

/// The events that mark a step of a service's own work, as opposed to a sign of its failure.
const STEPS: [Event; 9] = [
    Event::LeaderChanged,
    Event::ElectionStarted,
    Event::NodeRestarted,
    Event::SnapshotBuilt,
    Event::SnapshotInstalled,
    Event::LogTruncated,
    Event::LogPurged,
    Event::MemberAdded,
    Event::MemberRemoved,
];

/// The fewest acknowledged writes for each occurrence of a rare call.
const RARE_WRITES: usize = 8;

/// The most calls that a regression records.
const CALLS_MAX: usize = 8;

/// The start of a call that changed a file.
#[derive(Serialize, Deserialize)]
pub(crate) struct Call {
    pub(crate) at: Duration,
    pub(crate) node: NodeId,
    pub(crate) kind: FileCall,
    /// The pattern of all files that have the same purpose.
    pub(crate) site: String,
    path: String,
    pub(crate) in_recovery: bool,
}

impl Call {
    pub(crate) fn matches(&self, pattern: &str) -> bool {
        matches_pattern(pattern, &self.path)
    }
}

/// The first effect of a fault.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) struct FirstEffect {
    pub(crate) at: Duration,
    pub(crate) node: Option<NodeId>,
}

/// The calls and events within a plan's `duration`. Each list is in the order of time.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Survey {
    pub(crate) calls: Vec<Call>,
    /// The ends of the successful operations.
    pub(crate) replies: Vec<Duration>,
    /// The ends of those that are writes.
    pub(crate) writes: Vec<Duration>,
    pub(crate) events: Vec<(Duration, Event)>,
    /// Each fault's first effect, by the fault's id.
    pub(crate) effects: BTreeMap<String, FirstEffect>,
}

impl Survey {
    /// Runs `plan`. Returns `None` if the run could not be completed.
    pub(crate) fn of(plan: &Plan, lab: &mut Lab<'_>) -> Option<Survey> {
        lab.run(SurveyJob, plan)
            .inspect_err(|error| lab.warn(error))
            .ok()
    }

    /// Returns the calls that followed the first acknowledged write.
    fn later_calls(&self) -> impl Iterator<Item = &Call> {
        let is_later = |call: &&Call| self.writes.first().is_some_and(|write| *write < call.at);
        self.calls.iter().filter(is_later)
    }

    /// Returns the most such calls of this kind and pattern on one node.
    pub(crate) fn count(&self, kind: FileCall, pattern: &str) -> u64 {
        let mut counts = BTreeMap::<NodeId, u64>::new();
        for call in self.later_calls() {
            *counts.entry(call.node).or_default() +=
                u64::from(call.kind == kind && call.matches(pattern));
        }
        counts.into_values().max().unwrap_or(0)
    }

    /// Returns the calls with which a service rotates or compacts its files, with their counts.
    pub(crate) fn rare_calls(&self) -> Vec<RareCall> {
        let mut sites = BTreeSet::new();
        for call in self.later_calls() {
            // A service may name its files after keys.
            if !matches!(call.kind, FileCall::Write | FileCall::Sync) && sites.len() < 64 {
                sites.insert((call.kind, &call.site));
            }
        }
        let counted = sites
            .into_iter()
            .filter(|(_, site)| is_valid_pattern(site))
            .map(|(kind, site)| RareCall {
                call: kind,
                path: site.clone(),
                count: self.count(kind, site),
            });
        let is_rare =
            |count: u64| (1..=self.writes.len() / RARE_WRITES).contains(&(count as usize));
        counted
            .filter(|call| is_rare(call.count))
            .take(CALLS_MAX)
            .collect()
    }
}

/// The job of [`Survey::of`]. It ends the run with its faults, and checks nothing.
#[derive(Serialize, Deserialize)]
pub(crate) struct SurveyJob;

impl Job for SurveyJob {
    const NAME: &'static str = "survey";
    type Output = Survey;

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<Survey, Error> {
        let calls = Arc::new(CallSurvey::default());
        let mut options = RunOptions::default();
        options.calls = Some(calls.clone());
        options.until = Some(SimTime(0) + plan.duration);
        let (run, _) = simulate::from_start(plan, systems.get(&plan.system)?, options)?;
        let mut survey = Survey::default();
        let mut writes = BTreeSet::new();
        for entry in after_warm_up(&run.history) {
            let at = entry.t.since(SimTime(0));
            match &entry.what {
                EntryKind::Invoke { op, ask, .. } if ask.may_write() => _ = writes.insert(*op),
                EntryKind::Ok { op, .. } => {
                    survey.replies.push(at);
                    survey.writes.extend(writes.remove(op).then_some(at));
                }
                EntryKind::Event { event, .. } if STEPS.contains(event) => {
                    survey.events.push((at, *event))
                }
                EntryKind::Effect(effect) => {
                    let node = effect.on.iter().find_map(|host| match host {
                        Party::Node(node) => Some(*node),
                        Party::Client(_) => None,
                    });
                    let first = survey.effects.entry(effect.fault.id.clone());
                    first.or_insert(FirstEffect { at, node });
                }
                _ => {}
            }
        }
        survey.calls = Vec::from_iter(calls.records().into_iter().map(|record| Call {
            at: record.at.since(SimTime(0)),
            node: record.node,
            kind: record.call,
            site: site_pattern(&record.path),
            path: record.path,
            in_recovery: record.in_recovery,
        }));
        Ok(survey)
    }
}
