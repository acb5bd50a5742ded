//! The state with which a chain draws the settings that are open.

use crate::{
    Cluster,
    model::Scenario,
    strategy::{chains::Shape, pace::Pace},
};
use squall_history::SeededStream;

/// A run of a search, while its settings are drawn.
pub(super) struct Focus<'f> {
    pub(super) plan: &'f mut Scenario,
    pub(super) chosen: Chosen,
    pub(super) shape: &'f Shape,
    pub(super) nodes: u32,
    pub(super) pace: Pace,
    /// The cluster for which `pace` was first estimated.
    pub(super) measured: Cluster,
    pub(super) rng: &'f mut SeededStream,
}

/// The paths of the settings that `vary` or a condition determines.
pub(super) struct Chosen(pub(super) Vec<&'static str>);

impl Chosen {
    /// Returns whether neither the file, `vary` nor a condition determines the setting at `path`.
    pub(super) fn is_open(&self, plan: &Scenario, path: &str) -> bool {
        !plan.stated.has(path) && !self.0.contains(&path)
    }

    /// Like [`is_open`](Self::is_open), for an argument of one kind of workload.
    pub(super) fn is_open_in(&self, plan: &Scenario, kind: &str, key: &str) -> bool {
        [kind, "*"]
            .iter()
            .all(|kind| self.is_open(plan, &format!("workloads.{kind}.{key}")))
    }
}
