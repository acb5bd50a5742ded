//! Collects the calls of a run, without changing it.

use crate::record::{link_survey::Links, output_survey::Outputs};
use squall_history::{NodeId, Party, SimTime, calls::CallRecord};
use squall_scenario::requests::Recording;
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard},
};

/// The assertion with which a service reports that the condition of its planted bug has arisen.
pub const BUG_REACHED: &str = "planted bug reached";

/// The assertion with which it reports that the bug has done damage.
pub const BUG_TRIGGERED: &str = "planted bug triggered";

/// The time between two samples of the number of system calls, in nanoseconds.
const SAMPLE_INTERVAL: u64 = 100_000_000;

/// The number of distinct assertions that are collected, and of times for each.
const MESSAGES_MAX: usize = 4_096;
const TIMES_MAX: usize = 8;

/// The calls of one run. Pass it as [`RunOptions::calls`](crate::RunOptions::calls).
#[derive(Debug, Default)]
pub struct CallSurvey {
    collected: Mutex<Collected>,
    pub(crate) links: Arc<Mutex<Links>>,
    pub(crate) outputs: Outputs,
}

#[derive(Debug, Default)]
struct Collected {
    records: Vec<CallRecord>,
    prints: Vec<usize>,
    reached: BTreeMap<(String, Party), Vec<SimTime>>,
    samples: Vec<(SimTime, u64)>,
    latest: Option<(SimTime, u64)>,
    requests: Recording,
}

impl CallSurvey {
    /// Returns the changes to disks that triggers count, in the order in which they began. These are
    /// the ones between time 0 and the end of the plan's `duration`.
    pub fn records(&self) -> Vec<CallRecord> {
        self.lock().records.clone()
    }

    /// Returns the running total of system calls on all hosts, every 100 ms and at the run's end.
    pub fn system_calls(&self) -> Vec<(SimTime, u64)> {
        let collected = self.lock();
        collected
            .samples
            .iter()
            .copied()
            .chain(collected.latest)
            .collect()
    }

    /// Returns, for each write that ended a line of a test program's output, the number of earlier
    /// [records](Self::records).
    pub fn prints(&self) -> Vec<usize> {
        self.lock().prints.clone()
    }

    /// Returns the traffic between the roles, if the system has several.
    pub fn links(&self) -> Links {
        self.links
            .lock()
            .expect("this mutex is never poisoned")
            .clone()
    }

    /// Returns the lines that each node has printed, if the run infers its leader.
    pub fn output(&self) -> Vec<(SimTime, NodeId, String)> {
        let outputs = self.outputs.lock().expect("this mutex is never poisoned");
        let lines = outputs
            .iter()
            .flat_map(|(node, it)| it.lines().map(|it| (it.0, *node, it.2)));
        lines.collect()
    }

    /// Removes and returns the requests of the tests, if the plan has recorded them.
    pub fn take_requests(&self) -> Recording {
        std::mem::take(&mut self.lock().requests)
    }

    pub(crate) fn set_requests(&self, requests: Recording) {
        self.lock().requests = requests;
    }

    pub(crate) fn record_print(&self) {
        let mut collected = self.lock();
        let earlier = collected.records.len();
        collected.prints.push(earlier);
    }

    /// Returns the first times at which each host reached each assertion or event.
    pub fn reached(&self) -> BTreeMap<(String, Party), Vec<SimTime>> {
        self.lock().reached.clone()
    }

    pub(crate) fn reach(&self, at: SimTime, host: Party, message: &str) {
        // A search that aimed at these would know where the bug is.
        if [BUG_REACHED, BUG_TRIGGERED].contains(&message) {
            return;
        }
        let (all, key) = (&mut self.lock().reached, (message.to_string(), host));
        if all.len() < MESSAGES_MAX || all.contains_key(&key) {
            let times = all.entry(key).or_default();
            times.extend((times.len() < TIMES_MAX).then_some(at));
        }
    }

    pub(crate) fn clear(&self) {
        *self.lock() = Collected::default();
        (self.outputs.lock().expect("this mutex is never poisoned")).clear();
    }

    pub(crate) fn record(&self, record: CallRecord) {
        self.lock().records.push(record);
    }

    /// Takes the samples that are due, and adds `count` system calls.
    pub(crate) fn advance(&self, now: SimTime, count: u64) {
        let mut collected = self.lock();
        let total = collected.latest.map_or(0, |(_, total)| total);
        let due = collected.samples.len() as u64..=now.0 / SAMPLE_INTERVAL;
        collected
            .samples
            .extend(due.map(|i| (SimTime(i * SAMPLE_INTERVAL), total)));
        collected.latest = Some((now, total + count));
    }

    fn lock(&self) -> MutexGuard<'_, Collected> {
        self.collected.lock().expect("this mutex is never poisoned")
    }
}
