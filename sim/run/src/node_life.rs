//! The parts of a node's [`Lifecycle`] that containers need: start order, health, jobs, caches and stops.

use crate::lifecycle::{HealthCheck, Lifecycle};
use squall_history::NodeId;
use std::time::Duration;

impl Lifecycle {
    /// Returns the handle of another node.
    pub fn of_node(&self, node: NodeId) -> Lifecycle {
        let state = self.states[&node].clone();
        Lifecycle {
            node,
            state,
            ..self.clone()
        }
    }

    /// Returns whether the run is in its setup phase.
    pub fn is_setting_up(&self) -> bool {
        self.context.plan.whole.get().is_none()
    }

    /// Reports that the node's program starts. Returns the number of its earlier starts on this disk.
    pub fn note_launch(&self) -> u32 {
        let mut state = self.state.lock();
        let earlier = state.launches.unwrap_or(0);
        state.launches = Some(earlier + 1);
        state.launched_boot = state.boots;
        earlier
    }

    /// Returns whether the node's program has ever started.
    pub fn has_launched(&self) -> bool {
        self.state.lock().launches.is_some()
    }

    /// Returns whether all nodes have been started together with this process, as after a power loss.
    pub fn starts_with_all(&self) -> bool {
        let state = self.state.lock();
        state.joint_boot == Some(state.boots)
    }

    /// Returns whether the node's program has started since its latest boot, or is not running.
    pub fn has_launched_again(&self) -> bool {
        let machine = &self.context.machine;
        let is_running = machine.is_running(machine.node(self.node));
        let state = self.state.lock();
        !is_running || state.has_completed || state.launched_boot == state.boots
    }

    /// Like [`Self::has_launched_again`], but a running program must also be ready.
    pub fn is_ready_again(&self) -> bool {
        let machine = &self.context.machine;
        let is_running = machine.is_running(machine.node(self.node));
        !is_running || (self.has_launched_again() && self.state.lock().starting.is_none())
    }

    /// Returns whether any process of the node has been ready.
    pub fn was_ever_ready(&self) -> bool {
        self.state.lock().was_ever_ready
    }

    /// Reports that the node's job has succeeded. The node then counts as ready, and is not a target of
    /// faults. Its simulated process must stay idle, because a node that exits counts as failed.
    pub fn set_completed(&self) {
        self.state.lock().has_completed = true;
        self.set_ready();
    }

    /// Returns whether the node's job has succeeded.
    pub fn has_completed(&self) -> bool {
        self.state.lock().has_completed
    }

    /// Declares the signal that the program gets instead of SIGTERM, and its own grace period.
    pub fn set_stop(&self, signal: Option<String>, grace: Option<Duration>) {
        let mut state = self.state.lock();
        (state.stop_signal, state.stop_grace) = (signal, grace);
    }

    /// Declares the health check of the current process, which must pass again after the faults.
    pub fn set_health_check(&self, check: HealthCheck) {
        self.state.lock().health_check = Some(check);
    }

    /// Declares that the node can write to a volume that its own disk faults do not reach.
    pub fn note_volume_without_faults(&self) {
        self.state.lock().has_volume_without_faults = true;
    }

    /// Returns whether another node, on which this one may depend, is down or not ready.
    pub fn is_another_node_unready(&self) -> bool {
        let machine = &self.context.machine;
        let mut others = self.states.iter().filter(|it| *it.0 != self.node);
        others.any(|(id, state)| {
            let is_running = machine.is_running(machine.node(*id));
            let state = state.lock();
            state.boots > 0 && !state.has_completed && (!is_running || state.starting.is_some())
        })
    }

    /// Remembers the contents that a system file gives the file at `path`, and returns the previous ones.
    pub fn replace_written_file(&self, path: &str, contents: Vec<u8>) -> Option<Vec<u8>> {
        let mut state = self.state.lock();
        state.written_files.insert(path.to_string(), contents)
    }

    /// Reports that the program cannot use its data.
    pub fn distrust_data(&self) {
        self.state.lock().is_data_suspect = true;
    }

    /// Empties the disk, and returns true, after a power loss or [`Self::distrust_data`].
    pub fn discard_suspect_data(&self) -> bool {
        if !std::mem::take(&mut self.state.lock().is_data_suspect) {
            return false;
        }
        let machine = &self.context.machine;
        machine.clear_disk(machine.node(self.node));
        self.context.recorder.forget_damage(self.node);
        let mut state = self.state.lock();
        (state.is_prepared, state.launches) = (false, state.launches.and(Some(0)));
        true
    }
}
