//! The setup phase: a period before time 0, in which no fault fires.
//!
//! Inside this crate, times count from the machine's creation. Public methods, the `Watcher` and
//! the `Tap` count from the *epoch*, which is the end of the setup phase if there is one.

use crate::{
    ids::HostId,
    machine::{Machine, MachineConfig, new_host},
};
use squall_history::SimTime;
use std::{sync::atomic::Ordering::Relaxed, time::Duration};

impl Machine {
    /// Stops [`now`](Self::now) at 0 until [`end_setup`](Self::end_setup). The hosts' clocks keep
    /// running, and [`sleep_until`](Self::sleep_until) treats its argument as a duration.
    ///
    /// # Panics
    /// If the machine has client hosts.
    pub fn begin_setup(&self) {
        assert_eq!(self.config.clients, 0, "clients are added later");
        self.set_epoch(SimTime::MAX);
    }

    /// Makes everything on a host's disk durable. Returns false, and does nothing, during a sync.
    pub fn sync_disk(&self, host: HostId) -> bool {
        self.lock().1.hosts[host.0]
            .disk
            .write_back_before(SimTime::MAX)
    }

    /// Adds client hosts during the setup phase, until there are `count`.
    pub fn add_clients(&self, count: u32) {
        self.add_client_hosts(&self.config, count);
    }

    /// Adds the missing client hosts, and gives all links the profile of `config`.
    fn add_client_hosts(&self, config: &MachineConfig, count: u32) {
        let (_, mut state) = self.lock();
        let (hosts, nics): (Vec<_>, Vec<_>) = (state.hosts.len()..(config.nodes + count) as usize)
            .map(|index| new_host(config, HostId(index)))
            .unzip();
        state.hosts.extend(hosts);
        state.net.extend(nics, &config.link);
    }

    /// Starts the time, and adopts the seed, client hosts, links, disks and scheduled reseed of
    /// `config`. [`config`](Self::config) continues to describe the setup phase.
    pub fn end_setup(&self, config: &MachineConfig) {
        self.set_epoch(self.elapsed());
        self.add_client_hosts(config, config.clients);
        let (now, mut state) = self.lock();
        for host in &mut state.hosts {
            host.disk.profile = config.disk.clone();
        }
        state.pending_reseed = Some((now, config.world_seed));
        state.reseed_if_due(now);
        state.pending_reseed = (config.reseed).map(|(at, seed)| (now + at.since(SimTime(0)), seed));
    }

    /// Runs `work` before time 0, as in the setup phase, but with the client hosts. Call it directly
    /// after [`end_setup`](Self::end_setup).
    pub async fn extend_setup(&self, work: impl Future<Output = ()>) {
        let (start, reseed) = (self.elapsed(), self.lock().1.pending_reseed.take());
        self.set_epoch(SimTime::MAX);
        work.await;
        let end = self.elapsed();
        self.set_epoch(end);
        self.lock().1.pending_reseed = reseed.map(|(at, seed)| (at + end.since(start), seed));
    }

    fn set_epoch(&self, epoch: SimTime) {
        self.progress.epoch.store(epoch.0, Relaxed);
        self.lock().1.net.epoch = epoch;
    }

    /// Prepares the machine to be copied with its OS process. The watchdog then lets the machine's
    /// thread block, and the CPU time of programs counts from zero.
    pub fn freeze(&self) {
        self.progress.is_frozen.store(true, Relaxed);
        self.progress.child_cpu.store(0, Relaxed);
    }

    /// Replaces the pending `MachineConfig::reseed`.
    pub fn set_reseed(&self, reseed: Option<(SimTime, u64)>) {
        let state = &mut self.lock().1;
        let epoch = state.net.epoch;
        state.pending_reseed = reseed.map(|(at, seed)| (epoch + at.since(SimTime(0)), seed));
    }

    /// Reverts [`freeze`](Self::freeze) in the original process, which then continues.
    pub fn unfreeze(&self) {
        self.progress.is_frozen.store(false, Relaxed);
    }

    /// Ends the run in a copy of the OS process, which has no caller to return to. Returns the CPU
    /// time and the bytes of memory that programs have used, or `None` if the run was aborted.
    pub async fn shut_down(&self) -> Option<(Duration, u64)> {
        self.power_off().await;
        self.assert_not_poisoned();
        let progress = &self.progress;
        progress.work.finish();
        let cpu = Duration::from_nanos(progress.child_cpu.load(Relaxed));
        (progress.aborted().is_none()).then(|| (cpu, progress.child_memory()))
    }
}
