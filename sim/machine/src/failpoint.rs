//! Arms failpoints, and applies their actions to a process that reaches one.

use crate::{
    failpoint_state::{FailpointHit, FailpointState},
    ids::HostId,
    machine::Machine,
    process::Process,
    queue::TimerEvent,
};
use squall_effect::{ArmedFailpoint, FailpointAction, PowerLoss};
use squall_env::Failpoint;
use squall_history::{FaultRef, Observation};
use std::sync::Arc;
use tokio::sync::Notify;

impl Machine {
    /// Arms a failpoint on a host.
    pub fn arm(&self, host: HostId, fault: &FaultRef, armed: ArmedFailpoint) {
        let failpoint = FailpointState {
            fault: fault.clone(),
            armed,
            passes: 0,
            hits: 0,
            disarmed: Arc::default(),
        };
        self.lock().1.hosts[host.0].failpoints.push(failpoint);
    }

    /// Disarms a failpoint, and returns how many times it triggered.
    pub fn disarm(&self, host: HostId, fault: &FaultRef, armed: &ArmedFailpoint) -> u32 {
        let traps = &mut self.lock().1.hosts[host.0].failpoints;
        let at = traps
            .iter()
            .position(|failpoint| failpoint.fault == *fault && failpoint.armed == *armed);
        let failpoint = at.map(|at| traps.remove(at));
        failpoint.map_or(0, |failpoint| {
            failpoint.disarmed.notify_waiters();
            failpoint.hits
        })
    }

    /// Disarms every failpoint.
    pub fn disarm_all(&self) {
        for failpoint in self
            .lock()
            .1
            .hosts
            .iter_mut()
            .flat_map(|host| host.failpoints.drain(..))
        {
            failpoint.disarmed.notify_waiters();
        }
    }

    /// Removes and returns the records of the failpoints that have triggered since the last call.
    pub fn take_hits(&self) -> Vec<FailpointHit> {
        std::mem::take(&mut self.lock().1.hits)
    }
}

impl Process {
    /// Records that this process has reached the failpoint `point`. If the failpoint triggers,
    /// returns its action and a `Notify` that fires when the failpoint is disarmed.
    pub(crate) fn hit_failpoint(&self, point: Failpoint) -> Option<(FailpointAction, Arc<Notify>)> {
        if !self.is_alive() {
            return None;
        }
        let machine = self.machine();
        let (now, mut guard) = machine.lock();
        let state = &mut *guard;
        let failpoint = state.hosts[self.host]
            .failpoints
            .iter_mut()
            .find(|failpoint| {
                failpoint.armed.point == point.0 && failpoint.hits < failpoint.armed.times
            })?;
        failpoint.passes += 1;
        if failpoint.passes <= failpoint.armed.skip {
            return None;
        }
        failpoint.hits += 1;
        let (strike, fault, armed, disarmed) = (
            failpoint.armed.strike,
            failpoint.fault.clone(),
            failpoint.armed.clone(),
            failpoint.disarmed.clone(),
        );
        state.hosts[self.host].saw_injected_error |= matches!(strike, FailpointAction::Error(_));
        state.observe(
            now,
            self.host,
            Observation::Failpoint {
                point: point.0.to_string(),
            },
        );
        state.hits.push(FailpointHit {
            host: HostId(self.host),
            fault,
            armed,
        });
        let power_loss = match strike {
            FailpointAction::Kill => None,
            FailpointAction::PowerLoss => Some(PowerLoss::Chance),
            FailpointAction::Pause(_) | FailpointAction::Delay(_) | FailpointAction::Error(_) => {
                drop(guard);
                if let FailpointAction::Pause(_) = strike {
                    machine.pause(HostId(self.host));
                }
                return Some((strike, disarmed));
            }
        };
        // The process must have no further effects before the crash event runs.
        self.mark_dead();
        state.queue.push(
            now,
            TimerEvent::Crash {
                host: self.host,
                incarnation: self.incarnation,
                power_loss,
            },
        );
        Some((strike, disarmed))
    }
}
