//! The traits that define a kind of fault: its arguments, its random generation and its effects.

use crate::{
    Service,
    effect::{ClusterView, Effect, Party},
    language::Arguments,
    target::PlannedTarget,
};
use squall_history::SeededStream;
use std::time::Duration;

/// A group of related fault kinds. A swarm (a random mix of faults) can enable a whole family by
/// its name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Family {
    /// Faults of links, connections and listeners.
    Network,
    /// Crashes, pauses, restarts and power losses.
    Process,
    /// Administrative requests, such as a compaction.
    Admin,
    /// Changes of the cluster's membership.
    Membership,
    /// Errors in a clock's time or rate.
    Clock,
    /// Disk failures and damage to stored data.
    Disk,
    /// Changes of the clients' request rate.
    Load,
    /// Failures injected at named locations in the code.
    Failpoint,
    /// Moves of shards between replica groups.
    Shards,
    /// Disruptions of HTTP/2 connections and streams.
    Http2,
}

impl Family {
    /// Every family.
    pub const ALL: &'static [Family] = &[
        Family::Network,
        Family::Process,
        Family::Admin,
        Family::Membership,
        Family::Clock,
        Family::Disk,
        Family::Load,
        Family::Failpoint,
        Family::Shards,
        Family::Http2,
    ];

    /// Returns the family's name, as written in scenarios.
    pub fn name(self) -> &'static str {
        match self {
            Family::Network => "network",
            Family::Process => "process",
            Family::Admin => "admin",
            Family::Membership => "membership",
            Family::Clock => "clock",
            Family::Disk => "disk",
            Family::Load => "load",
            Family::Failpoint => "failpoint",
            Family::Shards => "shards",
            Family::Http2 => "http2",
        }
    }
}

/// A kind of fault. It is implemented by the struct of the fault's arguments.
pub(crate) trait Kind: Arguments<Planned: PlannedEffects> {
    /// The kind's name. If the kind is nested under one of the [`GROUPS`](super::GROUPS) keys in
    /// YAML, its name starts with that key, as in `clock-jump`.
    const NAME: &'static str;
    /// The kind's family.
    const FAMILY: Family;
    /// An example of the fault, in YAML.
    const EXAMPLE: &'static str;
    /// Whether the fault can target clients as well as nodes.
    const TAKES_CLIENTS: bool = false;
    /// Whether the fault destroys durable data on its targets.
    const DESTROYS: bool = false;
    /// Whether the fault can cause a process to exit. The default depends on the family.
    const ENDS_PROCESSES: bool = matches!(
        Self::FAMILY,
        Family::Process | Family::Disk | Family::Failpoint | Family::Membership | Family::Admin
    );

    /// Draws a fault of this kind with random arguments, for a swarm (a random mix of faults). The
    /// result is then planned like any other fault.
    fn draw(rng: &mut SeededStream, service: &Service) -> Self;

    /// Returns the smallest cluster size that the fault needs, regardless of its target.
    fn least_nodes(&self) -> u32 {
        1
    }

    /// Returns whether the nodes that the fault stops restart with a system file's second binary.
    fn upgrades(&self) -> bool {
        false
    }

    /// Returns whether the fault adds a member that stays a learner.
    fn adds_learner(&self) -> bool {
        false
    }

    /// Returns simpler variants of the fault for the shrinker to try.
    fn alternatives(&self) -> Vec<Self> {
        vec![]
    }
}

/// The behaviour of a planned fault. Implement it for the struct of the fault's planned arguments.
pub(crate) trait PlannedEffects {
    /// Returns the fault's effects, each with its delay from the fault's start. The list is empty
    /// if the fault's target matches no node or client in `view`.
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)>;

    /// Returns the longest time that the fault can last.
    fn max_duration(&self) -> Duration {
        Duration::ZERO
    }

    /// Returns the number of nodes that the fault adds to the cluster.
    fn newcomers(&self) -> u32 {
        0
    }

    /// Returns the implicit target of a fault that has no target argument.
    fn target(&self) -> Option<PlannedTarget> {
        None
    }

    /// Returns the hosts that the fault's `as` key names, if they are not simply its target.
    fn bound_parties(&self, _view: &ClusterView) -> Option<Vec<Party>> {
        None
    }
}

/// Concatenates the timed effects that `effects` returns for each item.
pub(crate) fn effects_for_each<T>(
    all: Vec<T>,
    effects: impl Fn(T) -> Vec<(Duration, Effect)>,
) -> Vec<(Duration, Effect)> {
    all.into_iter().flat_map(effects).collect()
}
