//! The `crash_points` section, and the list of points that its probes find.

use crate::{language::arguments, values::Number};
use serde::{Deserialize, Serialize};
use squall_history::NodeId;
use std::{collections::BTreeMap, time::Duration};

arguments! {
    /// The `crash_points` section.
    pub(crate) struct CrashPoints, "`crash_points`" {
        /// the number of surviving disk states to try at each point. One node has up to 4, and a
        /// cluster or a test program up to 8. If omitted, up to 4 are tried
        states: Option<Number<1, 8>>,
    }
}

/// A moment of a probe run at which a node can crash.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Occurrence {
    pub(crate) at: Duration,
    pub(crate) node: NodeId,
    /// The keys of the trigger. Without any, it is the first reply to a client from `at` on.
    pub(crate) trigger: Option<String>,
    /// The crash that leads to the recovery in which this moment lies.
    pub(crate) after: Option<Box<Occurrence>>,
}

/// A distinct crash point, with a sample of its occurrences.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Point {
    pub(crate) name: String,
    pub(crate) occurrences: Vec<Occurrence>,
}

/// The crash points that a scenario's probes found.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PointList {
    pub(crate) total: u64,
    pub(crate) states: u64,
    /// The time of the first acknowledged write.
    pub(crate) startup: Duration,
    /// The time that the service needs after a crash to recover and do some work.
    pub(crate) recovery: Duration,
    /// The points by their index. A worker receives only the one that it needs.
    pub(crate) points: BTreeMap<u64, Point>,
}

impl PointList {
    /// Returns the index and the point at which `seed` crashes.
    pub(crate) fn point(&self, seed: u64) -> Option<(u64, &Point)> {
        let index = seed.checked_rem(self.total)?;
        Some((index, self.points.get(&index)?))
    }

    pub(crate) fn for_seed(&self, seed: u64) -> PointList {
        let point = self
            .point(seed)
            .map(|(index, point)| (index, point.clone()));
        PointList {
            points: point.into_iter().collect(),
            ..*self
        }
    }

    /// Without any point, one run still shows what is wrong with the service.
    pub(crate) fn seeds_needed(&self) -> u64 {
        (self.total * self.states).max(1)
    }

    pub(crate) fn fault_id(index: u64, state: u64) -> String {
        format!("point{}-state{}", index + 1, state + 1)
    }

    pub(crate) fn fault_ids(&self) -> Vec<(String, Vec<String>)> {
        let ids = |index| {
            (0..self.states)
                .map(|state| Self::fault_id(index, state))
                .collect()
        };
        Vec::from_iter(
            self.points
                .iter()
                .map(|(index, point)| (point.name.clone(), ids(*index))),
        )
    }
}
