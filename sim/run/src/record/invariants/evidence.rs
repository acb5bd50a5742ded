//! Tracks which nodes' values an invariant has compared, and at which stage of the run.
//!
//! A run with a fault needs a comparison after it. A node's restart voids the comparisons of its earlier
//! values. `agree` and `across_restarts` exist to examine what a node has recovered, so they also need
//! a value from a restarted node. The other rules do not: a node that restarts as a follower rightly
//! prints nothing.

use super::InvariantRule;
use squall_history::{NodeId, Stage, ValueSource};
use std::collections::BTreeMap;

const ONE_NODE: &str = "only one node can report a value, so no other could report the same. Use two \
    nodes or more";

const NOTHING_AFTER_FAULT: &str = "no value was compared after a fault, or its node has restarted \
    since. Check that the pattern matches what nodes show then, or add a fault that makes them report";

const NO_CROSSING: &str = "no node reported a value both before and after a restart. Check that the \
    pattern matches what a restarted node shows";

const NOTHING_AFTER_RESTART: &str = "no value of a restarted node was compared with another node's. \
    Check that the pattern matches what a restarted node shows";

/// The latest boot of a node.
#[derive(Default)]
struct Boot {
    number: u32,
    /// True if the node has restarted with its data.
    has_old_data: bool,
    /// True if the node has restarted since the first fault.
    follows_fault: bool,
    /// True if the node has lost data since it started.
    has_lost_data: bool,
    /// True if a value that it reported after a fault has been compared.
    is_compared: bool,
    /// True if one of its values has been compared with one of an earlier boot.
    has_crossed: bool,
}

/// The comparisons of one invariant.
#[derive(Default)]
pub(super) struct Evidence {
    boots: BTreeMap<NodeId, Boot>,
    /// The latest stage from which a value of each node has been compared.
    stages: BTreeMap<NodeId, Stage>,
}

impl Evidence {
    /// Notes that the boot `number` of `node` can report values.
    pub(super) fn note_boot(&mut self, node: NodeId, number: u32, has_fault: bool) {
        let earlier = self.boots.get(&node);
        if earlier.is_some_and(|boot| boot.number == number) {
            return;
        }
        let boot = Boot {
            number,
            has_old_data: earlier.is_some_and(|boot| !boot.has_lost_data),
            follows_fault: has_fault && number > 1,
            ..Boot::default()
        };
        self.boots.insert(node, boot);
    }

    /// Notes that `node` has lost data, and so owes no value until it restarts.
    pub(super) fn note_loss(&mut self, node: NodeId) {
        if let Some(boot) = self.boots.get_mut(&node) {
            boot.has_lost_data = true;
            boot.has_old_data = false;
            boot.follows_fault = false;
        }
    }

    /// Returns the stage of a value that `node` reports now.
    pub(super) fn stage(&self, node: NodeId, has_fault: bool) -> Stage {
        if self.boots.get(&node).is_some_and(|boot| boot.follows_fault) {
            Stage::Restart
        } else if has_fault {
            Stage::Fault
        } else {
            Stage::Start
        }
    }

    /// Notes that a value from the boot `number` of a node has been compared.
    pub(super) fn add(&mut self, ValueSource { node, stage }: ValueSource, number: u32) {
        let latest = self.stages.entry(node).or_insert(stage);
        *latest = stage.max(*latest);
        if let Some(boot) = self.boots.get_mut(&node) {
            boot.is_compared |= boot.number == number && stage > Stage::Start;
        }
    }

    /// Notes that a value of `node` has been compared with one from before its restart.
    pub(super) fn add_crossing(&mut self, node: NodeId) {
        if let Some(boot) = self.boots.get_mut(&node) {
            boot.has_crossed = true;
        }
    }

    /// Returns the nodes whose values could have violated `rule`.
    pub(super) fn sources(&self, rule: InvariantRule) -> Vec<ValueSource> {
        if self.lacks_rival(rule) {
            return Vec::new();
        }
        let stages = self.stages.iter();
        Vec::from_iter(stages.map(|(&node, &stage)| ValueSource { node, stage }))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.stages.is_empty()
    }

    /// Returns the reason why the comparisons, of which there are some, do not test `rule`.
    pub(super) fn gap(&self, rule: InvariantRule, has_fault: bool) -> Option<&'static str> {
        let any = |is_wanted: fn(&Boot) -> bool| self.boots.values().any(is_wanted);
        let lacks_crossing = any(|boot| boot.has_old_data) && !any(|boot| boot.has_crossed);
        let lacks_restarted_node =
            any(|boot| boot.follows_fault) && !any(|boot| boot.follows_fault && boot.is_compared);
        if self.lacks_rival(rule) {
            Some(ONE_NODE)
        } else if rule == InvariantRule::NeverDecreasesAcrossRestarts && lacks_crossing {
            Some(NO_CROSSING)
        } else if rule == InvariantRule::Agree && lacks_restarted_node {
            Some(NOTHING_AFTER_RESTART)
        } else if has_fault && !any(|boot| boot.is_compared) {
            Some(NOTHING_AFTER_FAULT)
        } else {
            None
        }
    }

    fn lacks_rival(&self, rule: InvariantRule) -> bool {
        rule == InvariantRule::Unique && self.boots.len() < 2
    }
}
