//! Builds a scenario in Rust code. The builder produces YAML, which is validated in the same way as
//! a scenario file.

use super::{Fault, Scenario, Trigger, value::range};
use serde_json::{Value as Json, json};
use squall_scenario::{FORMAT, format_duration};
use std::{
    ops::{Bound, RangeBounds},
    time::Duration,
};

/// A group of clients for [`ScenarioBuilder::workload`].
#[derive(Clone, Debug)]
pub struct Workload {
    name: String,
    arguments: Json,
}

impl Workload {
    /// Selects the harness's workload called `name`, with the default number of clients and the
    /// default pause between operations.
    pub fn new(name: &str) -> Workload {
        Workload {
            name: name.to_string(),
            arguments: json!({}),
        }
    }

    /// Sets the number of clients.
    pub fn clients(mut self, count: u32) -> Workload {
        self.arguments["clients"] = count.into();
        self
    }

    /// Sets each client's pause between a response and its next operation.
    pub fn think(mut self, pause: Duration) -> Workload {
        self.arguments["think"] = format_duration(pause).into();
        self
    }
}

/// A builder for a [`Scenario`], created by [`Scenario::builder`].
#[derive(Clone, Debug)]
#[must_use]
pub struct ScenarioBuilder(Json);

impl ScenarioBuilder {
    pub(super) fn new(name: &str) -> ScenarioBuilder {
        let document = json!({ "format": FORMAT, "name": name });
        ScenarioBuilder(document)
            .nodes(3)
            .duration(Duration::from_secs(10))
    }

    /// Sets the number of nodes.
    pub fn nodes(mut self, count: u32) -> Self {
        self.0["cluster"]["nodes"] = count.into();
        self
    }

    /// Sets the simulated time during which clients run and faults fire.
    pub fn duration(mut self, duration: Duration) -> Self {
        self.0["duration"] = format_duration(duration).into();
        self
    }

    /// Adds a workload. A scenario needs at least one, and all run at the same time.
    pub fn workload(self, workload: Workload) -> Self {
        self.push("workloads", json!({ workload.name: workload.arguments }))
    }

    /// Adds a fault.
    pub fn fault(self, trigger: Trigger, fault: Fault) -> Self {
        self.push("faults", fault.scheduled(&trigger))
    }

    /// Adds a random mix of faults, which is different for each seed.
    pub fn swarm(mut self) -> Self {
        self.0["swarm"] = json!({});
        self
    }

    /// Adds a random mix of faults, which is different for each seed. The faults come only from the
    /// given `families`, such as `network`, `process`, `clock` and `disk`.
    pub fn swarm_of(mut self, families: &[&str]) -> Self {
        self.0["swarm"] = json!({ "families": families });
        self
    }

    /// Adds chains of faults that follow events, such as a restart or a `sometimes!`, and target the
    /// node concerned. Call it after [`swarm`](Self::swarm) or [`swarm_of`](Self::swarm_of).
    pub fn aimed(mut self) -> Self {
        self.0["swarm"]["aimed"] = json!({});
        self
    }

    /// Lets a run pass although all its faults fire before the service works, to test its startup.
    pub fn allow_early_faults(mut self) -> Self {
        self.0["allow_early_faults"] = true.into();
        self
    }

    /// Lets the test pass although no run has tested the claim `name`, such as `faults`.
    pub fn allow_untested(self, name: &str) -> Self {
        self.push("allow_untested", name.into())
    }

    /// Enables the planted bug called `name`.
    pub fn bug(self, name: &str) -> Self {
        self.push("bugs", name.into())
    }

    /// Requires that the named event occurs in at least one run, if the test has 20 seeds or more.
    pub fn sometimes(self, event: &str) -> Self {
        self.push("sometimes", event.into())
    }

    /// Makes a run fail if the named event occurs.
    pub fn never(self, event: &str) -> Self {
        self.push("never", event.into())
    }

    /// Makes a run fail if the named event occurs more than `count` times in `period`, which is
    /// measured from the start of the run. The start of the period is always included, and its end
    /// never is.
    ///
    /// ```
    /// # use squall_harness as squall;
    /// use std::time::Duration;
    ///
    /// let scenario = squall::Scenario::builder("stable-leader")
    ///     .at_most(0, "election-started", Duration::from_secs(2)..)
    ///     .at_most(1, "leader-changed", ..);
    /// ```
    pub fn at_most(self, count: u32, event: &str, period: impl RangeBounds<Duration>) -> Self {
        let time = |bound: Bound<&Duration>| match bound {
            Bound::Included(time) | Bound::Excluded(time) => Some(*time),
            Bound::Unbounded => None,
        };
        let start = time(period.start_bound()).unwrap_or_default();
        let mut item = json!({ "event": event, "at_most": count });
        match time(period.end_bound()) {
            Some(end) => item["within"] = range(&(start..=end)).into(),
            None => item["after"] = format_duration(start).into(),
        }
        self.push("never", item)
    }

    /// Makes the test pass only if `checker` finds a violation in one of `within_seeds` runs.
    pub fn expect_violation(mut self, checker: &str, within_seeds: u64) -> Self {
        self.0["expect"] = json!({ "violation": checker, "within_seeds": within_seeds });
        self
    }

    /// Returns the scenario as YAML. If saved to a file, the YAML can also be run from the command
    /// line.
    pub fn to_yaml(&self) -> String {
        serde_yaml::to_string(&self.0).expect("every JSON value can be written as YAML")
    }

    /// Returns the scenario.
    pub fn build(self) -> Scenario {
        Scenario::yaml(self.to_yaml())
    }

    fn push(mut self, key: &str, item: Json) -> Self {
        match &mut self.0[key] {
            Json::Array(items) => items.push(item),
            missing => *missing = json!([item]),
        }
        self
    }
}
