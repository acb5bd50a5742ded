//! Completes syncs, and interrupts the blocking syncs of a process that dies. Both affect the
//! host's disk and its network.

use crate::{
    ids::HostId,
    machine::{Machine, State},
    tap::DeviceEvent,
};
use squall_history::{DiskHealth, Observation, SimTime};

impl State {
    /// Completes a sync, and sends the network output that was held back until then.
    pub(crate) fn sync_completed(&mut self, now: SimTime, host: usize, ticket: u64) {
        let disk = &mut self.hosts[host].disk;
        let had_aborted = disk.has_aborted_journal();
        let (damaged, failed) = (disk.sync_done(ticket), disk.has_failed(ticket));
        let aborts = disk.has_aborted_journal() && !had_aborted;
        let was_blocking = disk.unblock(ticket);
        self.emit(now, host, DeviceEvent::Synced { ticket, failed });
        if aborts {
            let place = "journal-aborted".to_string();
            self.observe(now, host, Observation::Reached { place });
        }
        if damaged {
            self.observe(
                now,
                host,
                Observation::Disk {
                    disk: DiskHealth::Damaged,
                },
            );
        }
        if was_blocking {
            self.traffic().release_output(now, host, ticket);
        }
    }

    /// Undoes what the host's process did after starting a blocking sync that is still in flight,
    /// as if the process had died inside that sync.
    pub(crate) fn interrupt_blocking_syncs(&mut self, host: usize) {
        self.hosts[host]
            .disk
            .revert_to_blocking_sync(&mut self.queue);
        self.traffic().discard_output(host);
    }
}

impl Machine {
    /// Completes the host's blocking syncs immediately. Call this before a process exits, panics or
    /// dies at a failpoint. A real process would reach that point only after its syncs had
    /// completed, so its death must not undo them.
    pub(crate) fn finish_blocking_syncs(&self, host: HostId) {
        let (now, mut guard) = self.lock();
        let state = &mut *guard;
        for ticket in state.hosts[host.0]
            .disk
            .unschedule_blocking(&mut state.queue)
        {
            state.sync_completed(now, host.0, ticket);
        }
    }
}
