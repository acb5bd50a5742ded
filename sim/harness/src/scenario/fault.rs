//! Typed faults, targets and triggers for [`ScenarioBuilder`](super::ScenarioBuilder).

use super::value::{range, signed};
use serde_json::{Value as Json, json};
use squall_scenario::format_duration;
use std::{ops::RangeInclusive, time::Duration};

/// The nodes or clients that a [`Fault`] applies to.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Target {
    /// The node with this id, counted from 1.
    Node(u32),
    /// The nodes with these ids.
    Nodes(Vec<u32>),
    /// One random node.
    One,
    /// Every node.
    All,
    /// A random set of as many nodes as possible, such that the remaining nodes still form a
    /// quorum.
    Minority,
    /// A random set of just enough nodes to form a quorum.
    Majority,
    /// The leader at the time of the fault. `Leader`, `Followers` and `OneFollower` require
    /// [`Harness::has_leaders`](crate::Harness::has_leaders).
    Leader,
    /// Every node except the leader.
    Followers,
    /// One random follower.
    OneFollower,
    /// The node or client at which the event of a [`Trigger::When`] occurred.
    Subject,
    /// Every client.
    Clients,
    /// Every node that has this role in the system file of a binary service.
    Role(String),
    /// This many random nodes of a role.
    SomeOfRole(String, u32),
}

impl Target {
    fn to_json(&self) -> Json {
        match self {
            Target::Node(id) => format!("n{id}").into(),
            Target::Nodes(ids) => ids.iter().map(|id| format!("n{id}")).collect(),
            Target::One => "one".into(),
            Target::All => "all".into(),
            Target::Minority => "minority".into(),
            Target::Majority => "majority".into(),
            Target::Leader => "leader".into(),
            Target::Followers => "followers".into(),
            Target::OneFollower => "one-follower".into(),
            Target::Subject => "subject".into(),
            Target::Clients => "clients".into(),
            Target::Role(role) => json!({ "role": role }),
            Target::SomeOfRole(role, count) => json!({ "role": role, "nodes": count }),
        }
    }
}

/// The time at which a [`Fault`] fires. Times are measured from the start of the run.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Trigger {
    /// Once, at this time.
    At(Duration),
    /// Once, at a random time in this range.
    Between(RangeInclusive<Duration>),
    /// Repeatedly, at random intervals in this range.
    Every(RangeInclusive<Duration>),
    /// Once, at the first occurrence of the named event, such as `leader-changed` or the name of a
    /// `sometimes!`.
    When(String),
}

/// A fault for [`ScenarioBuilder::fault`](super::ScenarioBuilder::fault).
///
/// The constructors cover the common faults. [`Fault::other`] accepts any fault of the scenario
/// language.
#[derive(Clone, Debug)]
pub struct Fault {
    kind: String,
    arguments: Json,
}

impl Fault {
    /// Kills the target's processes, and restarts them after `downtime`. Unsynced writes survive.
    pub fn kill(target: Target, downtime: Duration) -> Fault {
        let arguments =
            json!({ "target": target.to_json(), "restart_after": format_duration(downtime) });
        Fault::other("kill", arguments)
    }

    /// Cuts the power to the target's hosts, and restarts them after `downtime`. Unlike with
    /// [`kill`](Self::kill), unsynced writes may be lost.
    pub fn power_loss(target: Target, downtime: Duration) -> Fault {
        let mut fault = Fault::kill(target, downtime);
        fault.arguments["power_loss"] = true.into();
        fault
    }

    /// Suspends the target's processes for `duration`.
    pub fn pause(target: Target, duration: Duration) -> Fault {
        Fault::other("pause", lasting(&target, duration, json!({})))
    }

    /// Cuts the links between the target and the other nodes for `duration`.
    pub fn isolate(target: Target, duration: Duration) -> Fault {
        Fault::other(
            "partition",
            json!({ "isolate": target.to_json(), "for": format_duration(duration) }),
        )
    }

    /// Cuts the links between nodes that share no group for `duration`. With one group, the
    /// unlisted nodes form a second group. With several, each unlisted node is isolated.
    pub fn partition(groups: &[&[Target]], duration: Duration) -> Fault {
        let group = |targets: &&[Target]| targets.iter().map(Target::to_json).collect::<Json>();
        let groups: Json = groups.iter().map(group).collect();
        Fault::other(
            "partition",
            json!({ "groups": groups, "for": format_duration(duration) }),
        )
    }

    /// Adds the one-way latency `by` to the target's links to other nodes for `duration`.
    pub fn delay(target: Target, by: Duration, duration: Duration) -> Fault {
        Fault::other(
            "delay",
            lasting(&target, duration, json!({ "by": format_duration(by) })),
        )
    }

    /// Drops `percent` (at most 90) of the packets between the target and other nodes for
    /// `duration`.
    pub fn packet_loss(target: Target, percent: u8, duration: Duration) -> Fault {
        Fault::other(
            "loss",
            lasting(&target, duration, json!({ "rate": format!("{percent}%") })),
        )
    }

    /// Sets the target's wall clocks forward by `by`.
    pub fn clock_forward(target: Target, by: Duration) -> Fault {
        Fault::clock_jump(&target, signed(by, false))
    }

    /// Sets the target's wall clocks back by `by`.
    pub fn clock_back(target: Target, by: Duration) -> Fault {
        Fault::clock_jump(&target, signed(by, true))
    }

    fn clock_jump(target: &Target, by: String) -> Fault {
        Fault::other(
            "clock",
            json!({ "jump": { "target": target.to_json(), "by": by } }),
        )
    }

    /// Adds `latency` to each sync of the target's disks for `duration`.
    pub fn slow_disk(target: Target, latency: Duration, duration: Duration) -> Fault {
        let arguments = lasting(
            &target,
            duration,
            json!({ "latency": format_duration(latency) }),
        );
        Fault::other("disk", json!({ "slow": arguments }))
    }

    /// Leaves no free space on the target's disks for `duration`.
    pub fn full_disk(target: Target, duration: Duration) -> Fault {
        Fault::other(
            "disk",
            json!({ "full": lasting(&target, duration, json!({})) }),
        )
    }

    /// Creates any fault from its key and arguments in the scenario language.
    ///
    /// ```
    /// # use squall_harness as squall;
    /// use serde_json::json;
    ///
    /// let fault = squall::Fault::other("rolling-restart", json!({ "down": "200ms" }));
    /// ```
    pub fn other(kind: &str, arguments: Json) -> Fault {
        Fault {
            kind: kind.to_string(),
            arguments,
        }
    }

    /// Returns this fault and its `trigger` as a JSON entry for a scenario's `faults` list.
    pub(super) fn scheduled(self, trigger: &Trigger) -> Json {
        let mut entry = match trigger {
            Trigger::At(time) => json!({ "at": format_duration(*time) }),
            Trigger::Between(times) => json!({ "between": range(times) }),
            Trigger::Every(intervals) => json!({ "every": range(intervals) }),
            Trigger::When(event) => json!({ "when": { "event": event } }),
        };
        entry[self.kind] = self.arguments;
        entry
    }
}

/// Adds the `target` and `for` keys to a fault's other arguments.
fn lasting(target: &Target, duration: Duration, mut arguments: Json) -> Json {
    arguments["target"] = target.to_json();
    arguments["for"] = format_duration(duration).into();
    arguments
}
