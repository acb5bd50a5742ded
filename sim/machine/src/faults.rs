//! Applies and reverts faults on a machine's clocks, network and disks.

use crate::{
    boot::HostEvent,
    clock::PERFECT_RATE_PPM,
    ids::HostId,
    machine::{Machine, State},
    net::{HostFault, LinkProfile, MessageSelector},
};
use squall_effect::{ClockChange, Damage, DiskChange, Http2Change, LinkChange};
use std::{collections::BTreeMap, time::Duration};

impl Machine {
    /// Returns whether traffic has met a directed link that was cut, since its latest [`Machine::cut`].
    pub fn has_met_cut(&self, from: HostId, to: HostId) -> bool {
        self.lock().1.net.link(from.0, to.0).has_met_cut.get()
    }

    /// Returns whether traffic has met a changed link, since its latest [`Machine::shape`].
    pub fn has_met_shape(&self, from: HostId, to: HostId) -> bool {
        self.lock().1.net.link(from.0, to.0).has_shaped
    }

    /// Returns whether `change` has affected an operation of a host's disk, since it was last added.
    pub fn has_met_disk_fault(&self, host: HostId, change: &DiskChange) -> bool {
        self.lock().1.hosts[host.0].disk.met_faults.contains(change)
    }

    /// Changes a host's clocks and re-arms its timers.
    pub fn change_clock(&self, host: HostId, change: ClockChange) {
        let (now, mut state) = self.lock();
        let State {
            timers,
            queue,
            hosts,
            ..
        } = &mut *state;
        let clock = &mut hosts[host.0].clock;
        if clock.change(now, change) {
            timers.rearm(queue, clock, now, host.0);
        }
        drop(state);
        self.notify(host, HostEvent::AfterClockChange);
    }
}

impl Machine {
    /// Divides the data of all further connections between hosts into messages.
    pub fn relay_messages(&self) {
        self.lock().1.net.relays.is_enabled = true;
    }

    /// Lets `selector` choose the fate of each message.
    pub fn select_messages(&self, selector: MessageSelector) {
        self.lock().1.net.relays.selector = Some(selector);
    }

    /// Shows the data of all further connections between hosts to `interceptor`.
    pub fn intercept_messages(&self, interceptor: std::sync::Arc<dyn crate::net::Interceptor>) {
        self.relay_messages();
        self.lock().1.net.relays.interceptor = Some(interceptor);
    }

    /// Treats the commands on a client's host as a service: its connections to itself are relayed,
    /// and its calls are reported as those of `OWN_SERVER`.
    pub fn follow_own_server(&self, host: HostId) {
        _ = self.serving_host.set(host);
        self.lock().1.net.relays.serving_host = Some(host.0);
    }

    /// Ends the fault that the selector gave this number.
    pub fn end_message_fault(&self, fault: usize) {
        let (now, mut state) = self.lock();
        state.traffic().end_message_fault(now, fault);
    }

    /// Cuts one directed link. Cuts are counted, so each needs its own [`Machine::heal`].
    pub fn cut(&self, from: HostId, to: HostId) {
        if from != to {
            self.lock().1.net.cut(from.0, to.0);
        }
    }

    /// Reverts one [`Machine::cut`] of a directed link.
    ///
    /// # Panics
    /// If the link is not cut.
    pub fn heal(&self, from: HostId, to: HostId) {
        if from != to {
            self.lock().1.net.heal(from.0, to.0);
        }
    }

    /// Reverts all network faults: cut links, degraded links, and hosts that refuse connections.
    pub fn heal_all_links(&self) {
        let (now, mut state) = self.lock();
        state.net.heal_all();
        state.traffic().expedite(now, |_, _| true);
    }

    /// Degrades one directed link, in addition to any other changes to it.
    pub fn shape(&self, from: HostId, to: HostId, change: LinkChange) {
        self.lock().1.net.link(from.0, to.0).shape(change);
    }

    /// Reverts one link degradation that [`Machine::shape`] applied with the same arguments.
    ///
    /// # Panics
    /// If the link does not have this change.
    pub fn unshape(&self, from: HostId, to: HostId, change: LinkChange) {
        let (now, mut state) = self.lock();
        state.net.link(from.0, to.0).unshape(change);
        // Segments in flight keep their arrival times, except those queued behind a bandwidth
        // limit.
        if matches!(change, LinkChange::Bandwidth(_)) {
            state
                .traffic()
                .expedite(now, |a, b| (a, b) == (from.0, to.0));
        }
    }

    /// Makes the streams between hosts arrive in seeded pieces, each of which ends with a write or a
    /// full packet. By default, everything that is written at one instant arrives together.
    pub fn split_streams(&self) {
        self.lock().1.net.splits_streams = true;
    }

    /// Makes corrupted segments fail their checksum, so that they are retransmitted. By default, they
    /// arrive with a flipped bit.
    pub fn verify_checksums(&self) {
        self.lock().1.net.verify_checksums();
    }

    /// Returns the longest time for which anything has waited for the bandwidth of the link from
    /// `from` to `to` since the last call.
    pub fn take_longest_wait(&self, from: HostId, to: HostId) -> Duration {
        std::mem::take(&mut self.lock().1.net.link(from.0, to.0).longest_wait)
    }

    /// Sets the base latency, loss rate and bandwidth of the link from `from` to `to`.
    pub fn set_link(&self, from: HostId, to: HostId, profile: LinkProfile) {
        self.lock().1.net.link(from.0, to.0).set_profile(profile);
    }

    /// Starts a fault of the network of `host`.
    pub fn start_host_fault(&self, host: HostId, fault: HostFault) {
        let (_, mut state) = self.lock();
        let directory = state.net.records();
        state.net.host_faults[host.0].start(fault, directory);
    }

    /// Reverts one call of [`start_host_fault`](Self::start_host_fault).
    ///
    /// # Panics
    /// If the fault is not active.
    pub fn end_host_fault(&self, host: HostId, fault: HostFault) {
        self.lock().1.net.host_faults[host.0].end(fault);
    }

    /// Returns whether the process of `host` listens on any TCP port.
    pub fn is_listening(&self, host: HostId) -> bool {
        self.incarnation(host)
            .is_some_and(|incarnation| self.lock().1.net.is_listening(host.0, incarnation))
    }

    /// Resets every connection between two hosts at both ends, and returns the number of
    /// connections.
    pub fn reset_connections(&self, a: HostId, b: HostId) -> usize {
        let (now, mut state) = self.lock();
        let ids = state.net.between(a.0, b.0);
        for id in &ids {
            state.traffic().reset(now, *id);
        }
        ids.len()
    }
}

impl Machine {
    /// Applies `change` to a host's end of its HTTP/2 connections. Returns the number of drained
    /// connections for `Drain`, the number of cancelled calls for `Cancel`, and `None` for any
    /// other change.
    ///
    /// # Panics
    /// If [`MachineConfig::http2`](crate::MachineConfig::http2) is false.
    pub fn change_http2(&self, host: HostId, change: Http2Change) -> Option<usize> {
        let (http2, now) = {
            let (now, state) = self.lock();
            let host = &state.hosts[host.0];
            (
                host.http2
                    .clone()
                    .expect("HTTP/2 faults require `MachineConfig::http2`"),
                host.clock.local(now),
            )
        };
        match change {
            Http2Change::Drain { age } => return Some(http2.drain(now, age)),
            Http2Change::Cancel => return Some(http2.cancel()),
            Http2Change::Limit { streams } => http2.limit(streams),
            Http2Change::Unlimit { streams } => http2.remove_limit(streams),
            Http2Change::StopReading => http2.stop_reading(),
            Http2Change::ReadOn => http2.resume_reading(),
        }
        None
    }

    /// Reverts all HTTP/2 faults.
    pub fn heal_http2(&self) {
        let all: Vec<_> = self
            .lock()
            .1
            .hosts
            .iter()
            .filter_map(|host| host.http2.clone())
            .collect();
        all.iter().for_each(|http2| http2.heal());
    }
}

impl Machine {
    /// Adds a fault to a host's disk. The effects of several faults are combined.
    pub fn add_disk_fault(&self, host: HostId, change: DiskChange) {
        let (now, mut state) = self.lock();
        state.hosts[host.0].disk.add_fault(now, change);
    }

    /// Removes one disk fault, along with its effect on the syncs in flight.
    pub fn remove_disk_fault(&self, host: HostId, change: &DiskChange) {
        let (now, mut state) = self.lock();
        let State { hosts, queue, .. } = &mut *state;
        hosts[host.0].disk.remove_fault(queue, host.0, now, change);
    }

    /// Removes all faults of a host's disk, along with their effects on the syncs in flight.
    pub fn clear_disk_faults(&self, host: HostId) {
        let (now, mut state) = self.lock();
        let State { hosts, queue, .. } = &mut *state;
        hosts[host.0].disk.clear_faults(queue, host.0, now);
    }

    /// Limits what disk errors do to a host's file system. Unless `may_restart` is true, it stays
    /// writable. Unless `may_lose_changes` is true, its journal never aborts.
    pub fn limit_remounts(&self, host: HostId, may_restart: bool, may_lose_changes: bool) {
        let (_, mut state) = self.lock();
        let limits = &mut state.hosts[host.0].disk.remount_limits;
        (limits.may_restart, limits.may_lose_changes) = (may_restart, may_lose_changes);
    }

    /// Returns whether a disk error has made a host's file system read-only, or a sync in flight is
    /// about to. Its next process finds it mounted again.
    pub fn is_disk_read_only(&self, host: HostId) -> bool {
        self.lock().1.hosts[host.0].disk.is_read_only()
    }

    /// Returns whether a host's file system is read-only, although its device works again.
    pub fn awaits_remount(&self, host: HostId) -> bool {
        self.lock().1.hosts[host.0].disk.awaits_remount()
    }

    /// Returns the host's files that a power loss could change, each with its number of unsynced
    /// bytes.
    pub fn unsynced_files(&self, host: HostId) -> BTreeMap<String, usize> {
        let (now, mut state) = self.lock();
        let disk = &mut state.hosts[host.0].disk;
        disk.write_back(now);
        disk.unsynced_files()
    }

    /// Corrupts a file on a host's disk and returns a description of the damage, or `None` if there
    /// was nothing to corrupt.
    pub fn damage_disk(&self, host: HostId, damage: &Damage) -> Option<String> {
        // Reverting writes later would also revert the damage.
        self.finish_blocking_syncs(host);
        self.notify(host, HostEvent::BeforeDiskDamage);
        let description = self.lock().1.hosts[host.0]
            .disk
            .damage(self.elapsed(), damage);
        self.notify(host, HostEvent::AfterDiskDamage);
        description
    }

    /// Replaces a host's disk with an empty one. The host must be powered off.
    pub fn wipe_disk(&self, host: HostId) {
        self.lock().1.hosts[host.0].disk.wipe();
    }

    /// Returns whether [`Machine::wipe_disk`] has been called for the host.
    pub fn was_wiped(&self, host: HostId) -> bool {
        self.lock().1.hosts[host.0].disk.wiped
    }

    /// Returns whether a process has ever written to a file on a host's disk, or changed its length.
    pub fn was_disk_written(&self, host: HostId) -> bool {
        self.lock().1.hosts[host.0].disk.was_written
    }
}

impl Machine {
    /// Asserts that a host is not paused, has no armed failpoint, and has no fault on its clock
    /// rate, its disk, its listeners or its outgoing links.
    ///
    /// # Panics
    /// If such a fault is active.
    pub fn assert_no_faults(&self, host: HostId) {
        let (_, state) = self.lock();
        state.net.assert_no_faults(host.0);
        let host = &state.hosts[host.0];
        let (label, rate, disk) = (&host.label, host.clock.rate_ppm(), host.disk.faults());
        let (pauses, armed) = (host.pauses, host.failpoints.len());
        assert!(pauses == 0, "{label} is still paused by {pauses} faults");
        assert!(armed == 0, "{label} still has {armed} armed failpoints");
        assert!(
            rate == PERFECT_RATE_PPM,
            "the clock of {label} still runs at {rate} ppm"
        );
        assert!(
            disk.is_empty(),
            "the disk of {label} still has the faults {disk:?}"
        );
    }
}
