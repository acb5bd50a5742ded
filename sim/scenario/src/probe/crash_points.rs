//! Lists the distinct crash points of a scenario.
//!
//! A node's disk changes only at its file calls, so a point is the gap between two of them. The crash
//! comes at the end of the gap, when the node has acknowledged the most.

use super::{
    draft::shared_run,
    noted::Noted,
    observed::{Change, LAST, Observed, Runner, Stop},
};
use crate::{
    Scenario, ScheduledFault, Target, When,
    faults::build::{self, CrashState},
    model::{Cue, DURATION_MAX, Occurrence, Point, PointList},
    planning::plan,
    strategy::crash_points::add_first_crash,
};
use squall_collections::DynSort;
use squall_history::{
    NodeId,
    calls::{CallFilter, CallPoint, Callers, Period, Side},
};
use std::{collections::BTreeMap, time::Duration};

/// The most occurrences that are kept of one point.
const OCCURRENCES_MAX: usize = 16;

/// The most crashes whose recovery is probed.
const FIRST_CRASHES_MAX: usize = 8;

/// The number of writes that should precede a crash, so that there is data to lose, and follow it.
const WRITES: usize = 20;

/// The shortest wait for a recovery.
const WAIT: Duration = Duration::from_secs(60);

/// The largest `count` of a trigger.
const COUNT_MAX: u32 = 1_000_000;

/// Returns the scenario's crash points, and notes about the probes that failed.
pub(super) fn list(scenario: &Scenario, run: &mut Runner<'_>) -> Noted<PointList> {
    let shared = shared_run(scenario);
    let mut list = scenario.empty_point_list();
    let steady = match run(&plan(&with_leader_query(&shared), 0), &Stop::default()) {
        Ok(steady) => steady,
        Err(reason) => return Noted::aborted(list, &reason),
    };
    let mut finder = Finder {
        shared: &shared,
        leader: steady.leader(&shared),
        points: BTreeMap::new(),
    };
    let warm = steady
        .acknowledged(WRITES.min(steady.writes.len().div_ceil(2)))
        .unwrap_or_default();
    finder.add_gaps(&steady, None);
    list.startup = steady.acknowledged(1).unwrap_or_default();
    let mut outage = list.startup;
    for FirstCrash {
        name,
        occurrence: first,
    } in finder.first_crashes(warm)
    {
        let mut probe = shared.clone();
        let end = first.at + WAIT.max(shared.liveness.within);
        probe.duration = probe
            .duration
            .max(Duration::from_secs(end.as_secs()))
            .min(DURATION_MAX);
        add_first_crash(&mut probe, LAST, &first);
        let (found, problem) = match run(&plan(&probe, 0), &Stop::default()) {
            Ok(recovery) => {
                finder.add_gaps(&recovery, Some(&first));
                (recovery.outage(), "no write followed it".to_string())
            }
            Err(reason) => (None, reason),
        };
        let Some(found) = found else {
            list.gap = Some(format!(
                "points in recovery may be missing after a crash {name}: {problem}"
            ));
            break;
        };
        outage = outage.max(found);
    }
    finder.add_replies(&steady);
    list.recovery = outage + (warm - list.startup) + Duration::from_millis(100);
    list.points = (0..).zip(finder.sampled(warm)).collect();
    list.total = list.points.len() as u64;
    let notes = Vec::from_iter(list.gap.clone());
    Noted { value: list, notes }
}

/// Appends a fault whose effect names the leader, unless other faults may have changed it.
fn with_leader_query(shared: &Scenario) -> Scenario {
    let mut probe = shared.clone();
    if shared.cluster.smallest() > 1 && shared.can_target_leader() && shared.faults.is_empty() {
        let at = build::whole_micros(shared.duration.saturating_sub(Duration::from_micros(1)));
        let kill = build::crash(CrashState::Killed, &Target::LEADER, None);
        probe
            .faults
            .push(ScheduledFault::new(Some(LAST), When::At(at), kill));
    }
    probe
}

/// Returns at most `limit` evenly spaced items, starting with the first.
fn spread<T: Clone>(items: &[T], limit: usize) -> Vec<T> {
    let count = items.len().min(limit);
    (0..count)
        .map(|i| items[i * items.len() / count].clone())
        .collect()
}

fn site_name(change: &Change) -> String {
    format!("{} `{}`", change.site.call.name(), change.site.path)
}

/// Returns the cue for one side of a change, which is its node's `count`-th such call.
fn cue(change: &Change, side: Side, count: u32) -> Cue {
    let call = change.site.call;
    let mut filter = CallFilter::new(CallPoint::File(side, call));
    filter.on = Some(Callers::Node(change.node));
    filter.during = Some(if change.in_recovery {
        Period::Recovery
    } else {
        Period::Service
    });
    Cue::Call(filter, count)
}

struct Finder<'s> {
    shared: &'s Scenario,
    leader: Option<NodeId>,
    /// The occurrences of each point, by its description.
    points: BTreeMap<String, Vec<Occurrence>>,
}

/// A crash whose recovery is probed.
#[derive(Clone)]
struct FirstCrash {
    /// The name of the crash's point.
    name: String,
    occurrence: Occurrence,
}

impl Finder<'_> {
    fn insert(
        &mut self,
        mut name: String,
        change: &Change,
        trigger: Option<Cue>,
        first: Option<&Occurrence>,
    ) {
        let Change { at, node, .. } = *change;
        let roles = self.shared.roles(self.shared.cluster.smallest());
        name += match self.leader {
            _ if change.in_recovery => " in recovery",
            Some(leader) if leader == node => " on the leader",
            Some(_) => " on a follower",
            None => "",
        };
        let role = roles
            .iter()
            .find(|group| roles.len() > 1 && group.nodes.contains(&node));
        name.extend(role.map(|group| format!(" ({})", group.role.name)));
        let after = first.cloned().map(Box::new);
        self.points.entry(name).or_default().push(Occurrence {
            at,
            node,
            trigger,
            after,
        });
    }

    /// Adds the gaps around the file calls of a run. After a `first` crash, only its recovery counts.
    fn add_gaps(&mut self, run: &Observed, first: Option<&Occurrence>) {
        let mut counts = BTreeMap::new();
        let mut previous: BTreeMap<NodeId, (&Change, u32)> = BTreeMap::new();
        for change in &run.changes {
            let node = change.node;
            let call = change.site.call;
            let count = counts.entry((node, call, change.in_recovery)).or_insert(0);
            *count += 1;
            if *count > COUNT_MAX
                || first.is_some_and(|first| !change.in_recovery || change.at <= first.at)
            {
                continue;
            }
            let trigger = cue(change, Side::Before, *count);
            let earlier = match previous.insert(node, (change, *count)) {
                Some((earlier, _)) if earlier.in_recovery || !change.in_recovery => {
                    site_name(earlier)
                }
                _ => "the start".to_string(),
            };
            let name = format!("between {earlier} and {}", site_name(change));
            self.insert(name, change, Some(trigger), first);
        }
        for (change, count) in previous
            .into_values()
            .filter(|(change, _)| change.in_recovery)
        {
            let name = format!("after the last {}", site_name(change));
            self.insert(name, change, Some(cue(change, Side::After, count)), first);
        }
    }

    /// Adds the first reply after each file call. A service that changes no file has no points.
    fn add_replies(&mut self, run: &Observed) {
        let last_request = run.writes.last().map(|write| write.start);
        for change in run
            .changes
            .iter()
            .filter(|change| !change.in_recovery && Some(change.at) < last_request)
        {
            let name = format!("after the reply that follows {}", site_name(change));
            self.insert(name, change, None, None);
        }
    }

    /// Returns the points in the order of time. Occurrences from `warm` on come first.
    fn sampled(&self, warm: Duration) -> Vec<Point> {
        let sample = |(name, all): (&String, &Vec<Occurrence>)| {
            let mut all = Vec::from_iter(all);
            all.dyn_sort_by_key(|change| (change.at < warm, change.at.abs_diff(warm)));
            let occurrences = spread(&all, OCCURRENCES_MAX).into_iter().cloned().collect();
            Point {
                name: name.clone(),
                occurrences,
            }
        };
        let mut points: Vec<Point> = self.points.iter().map(sample).collect();
        points.dyn_sort_by_key(|point| (point.occurrences[0].at < warm, point.occurrences[0].at));
        points
    }

    /// Chooses the crashes whose recovery is probed, preferring those with data to recover.
    fn first_crashes(&self, warm: Duration) -> Vec<FirstCrash> {
        let points = self.sampled(warm).into_iter();
        let mut all = Vec::from_iter(points.map(|point| FirstCrash {
            name: point.name,
            occurrence: point.occurrences[0].clone(),
        }));
        if all.iter().any(|crash| crash.occurrence.at >= warm) {
            all.retain(|crash| crash.occurrence.at >= warm);
        }
        spread(&all, FIRST_CRASHES_MAX)
    }
}
