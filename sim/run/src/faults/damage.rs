//! Tracks disk faults, and enforces the damage budget: enough disks must stay undamaged to form a
//! quorum, so that the cluster can recover.

use crate::{context::RunContext, membership::Membership};
use squall_effect::budget::{Budget, Tolerance, Voters};
use squall_history::{DiskHealth, EntryKind, NodeId, Observation};
use squall_scenario::RoleTolerance;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, MutexGuard},
};

pub(crate) struct Damage {
    context: Arc<RunContext>,
    membership: Arc<Membership>,
    /// The number of active faults that make a disk return errors, for each node that has ever had
    /// such a fault.
    failing: Mutex<BTreeMap<NodeId, u32>>,
    /// The nodes whose disk is or may be damaged.
    damaged: Mutex<BTreeSet<NodeId>>,
}

impl Damage {
    pub(crate) fn new(context: Arc<RunContext>, membership: Arc<Membership>) -> Damage {
        Damage {
            context,
            membership,
            failing: Mutex::default(),
            damaged: Mutex::default(),
        }
    }

    fn damaged(&self) -> MutexGuard<'_, BTreeSet<NodeId>> {
        self.damaged.lock().expect("this mutex is never poisoned")
    }

    fn failing(&self) -> MutexGuard<'_, BTreeMap<NodeId, u32>> {
        self.failing.lock().expect("this mutex is never poisoned")
    }

    fn record_health(&self, node: NodeId, disk: DiskHealth) {
        self.membership.state(node).set_disk_health(disk);
        self.context.record(EntryKind::Node {
            node,
            saw: Observation::Disk { disk },
        });
    }

    /// Records the start of a fault that makes the node's disk return errors.
    pub(crate) fn add_error_fault(&self, node: NodeId) {
        let first = {
            let mut failing = self.failing();
            let count = failing.entry(node).or_default();
            *count += 1;
            *count == 1
        };
        if first {
            self.record_health(node, DiskHealth::Failing);
        }
    }

    /// Records the end of a fault that made the node's disk return errors.
    pub(crate) fn remove_error_fault(&self, node: NodeId) {
        let last = {
            let mut failing = self.failing();
            let count = failing.entry(node).or_default();
            *count = count.saturating_sub(1);
            *count == 0
        };
        if last {
            self.record_health(node, DiskHealth::Sound);
        }
    }

    /// Returns whether a fault that makes the node's disk return errors is active.
    pub(crate) fn has_error_fault(&self, node: NodeId) -> bool {
        self.failing().get(&node).is_some_and(|count| *count > 0)
    }

    /// Records the end of all faults that make disks return errors, and returns every node that has
    /// ever had such a fault.
    pub(crate) fn clear_error_faults(&self) -> Vec<NodeId> {
        let failing = std::mem::take(&mut *self.failing());
        failing
            .iter()
            .filter(|(_, count)| **count > 0)
            .for_each(|(node, _)| self.record_health(*node, DiskHealth::Sound));
        failing.into_keys().collect()
    }

    /// Treats the node's disk as damaged when deciding which further faults are allowed, although
    /// the disk may not have lost data yet.
    pub(crate) fn mark_possibly_damaged(&self, node: NodeId) {
        self.damaged().insert(node);
    }

    /// Records that the node's disk has lost data.
    pub(crate) fn mark_damaged(&self, node: NodeId) {
        self.damaged().insert(node);
        self.record_health(node, DiskHealth::Damaged);
    }

    /// Returns whether the node's disk is or may be damaged.
    pub(crate) fn was_damaged(&self, node: NodeId) -> bool {
        self.damaged().contains(&node)
    }

    /// Returns whether a fault may damage this node's disk: either the undamaged voters would still
    /// form a quorum, the node is a cache, or the plan allows data loss.
    pub(crate) fn may_destroy(&self, node: NodeId) -> bool {
        let plan = &self.context.plan;
        plan.allow_data_loss
            || plan.caches(plan.nodes()).contains(&node)
            || self.with_budget(node, |it, limit| it.allows_damage(node.0.into(), limit))
    }

    /// Returns whether this node may be removed from the cluster. It may if its disk is damaged, if
    /// the other undamaged voters would still form a quorum, or if the plan allows data loss.
    pub(crate) fn may_shrink(&self, node: NodeId) -> bool {
        self.context.plan.allow_data_loss
            || self.with_budget(node, |it, limit| it.allows_removal(node.0.into(), limit))
    }

    /// Returns whether `node` may stay down after all faults end, in addition to the nodes in `down`.
    /// Members with damaged disks count against the limit, because they may fail to start.
    pub(crate) fn may_stay_dead(&self, node: NodeId, down: &[NodeId]) -> bool {
        let role = self.tolerance_of(node).role;
        let is_peer = |id: &&NodeId| role.as_ref().is_none_or(|it| it.contains(&id.0.into()));
        down.iter().filter(is_peer).count()
            < self.with_budget(node, |it, limit| it.spare_voters(limit))
    }

    /// Returns the members that share the role of `node`, and how many of them may fail.
    fn tolerance_of(&self, node: NodeId) -> RoleTolerance {
        let (plan, membership) = (&self.context.plan, &self.membership);
        let changing = membership
            .member_role()
            .map(|role| membership.nodes_of_role(role));
        let Some(peers) = changing.filter(|peers| peers.contains(&node)) else {
            return plan.tolerance_of(node, plan.nodes());
        };
        let members = peers.iter().filter(|id| !membership.has_left(**id));
        RoleTolerance {
            role: Some(members.map(|id| u64::from(id.0)).collect()),
            ..plan.tolerance_of(peers[0], plan.nodes())
        }
    }

    /// Calls `f` with the budget and the tolerance that apply to `node`. Each role has its own.
    fn with_budget<T>(&self, node: NodeId, f: impl FnOnce(&Budget<'_>, Tolerance) -> T) -> T {
        let RoleTolerance { role, tolerance } = self.tolerance_of(node);
        let ids = |nodes: &mut dyn Iterator<Item = NodeId>| -> Voters {
            nodes.map(|id| u64::from(id.0)).collect()
        };
        let founders = ids(&mut self.membership.founders().into_iter());
        let destroyed = self.damaged().clone();
        let damaged = ids(&mut destroyed
            .into_iter()
            .filter(|id| !self.membership.has_left(*id)));
        let (damaged, configurations) = match role {
            Some(role) => (&role & &damaged, [vec![role]].into()),
            None => (damaged, self.context.recorder.configurations(&founders)),
        };
        let budget = Budget {
            configurations,
            damaged: &damaged,
            leaving: &self.membership.leaving_voters(),
        };
        f(&budget, tolerance)
    }
}
