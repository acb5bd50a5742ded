//! Gives reports and experiments access to the hosts' disks.

use crate::{
    boot::HostEvent,
    disk::{FileImage, FileView, LossChooser, SaferDisks, Volume},
    ids::HostId,
    machine::Machine,
    watchdog::DEFAULT_LIMIT,
    work::WorkObserver,
};
use squall_history::{LostOperation, NodeId};

impl Machine {
    /// Copies the files of one of a host's file systems, in the order of their paths.
    ///
    /// Call this only when the run is over, because it passes the stores in shared mappings to the
    /// disk earlier than the run would.
    pub fn copy_files(&self, host: HostId, volume: Volume, view: FileView) -> Vec<FileImage> {
        self.notify(host, HostEvent::BeforeEnd);
        let (now, mut state) = self.lock();
        let host = &mut state.hosts[host.0];
        host.disk.write_back(now);
        match (volume, view) {
            (Volume::Disk, _) => host.disk.image(view),
            (Volume::Memory, FileView::Current) => host.memory.image(view),
            (Volume::Memory, FileView::Durable) => Vec::new(),
            (Volume::Shared, _) => state
                .shared
                .as_ref()
                .map_or_else(Vec::new, |shared| shared.image(FileView::Current)),
        }
    }

    /// Copies the files that a power loss would leave on a host's disk, without changing it. With
    /// `chooser`, a test can search the possible results. The host's process must have ended.
    pub fn files_after_power_loss(&self, host: HostId, chooser: LossChooser<'_>) -> Vec<FileImage> {
        let (now, mut state) = self.lock();
        let disk = &mut state.hosts[host.0].disk;
        disk.write_back(now);
        disk.image_after_loss(now, chooser)
    }

    /// Makes the `contents` and the `names` that match these patterns survive every power loss. With
    /// `is_ext4`, all disks also follow the ext4 model.
    pub fn make_disks_safer(&self, contents: &[String], names: &[String], is_ext4: bool) {
        for host in &mut self.lock().1.hosts {
            host.disk.make_safer(SaferDisks {
                contents: contents.to_vec(),
                names: names.to_vec(),
                is_ext4,
            });
        }
    }

    /// Returns whether any disk has lost its unsynced data so far.
    pub fn has_lost_power(&self) -> bool {
        (self.lock().1.hosts.iter()).any(|host| host.disk.has_lost_power)
    }

    /// Returns whether a fault has paused the process on `host`.
    pub fn is_paused(&self, host: HostId) -> bool {
        self.lock().1.hosts[host.0].pauses > 0
    }

    /// Returns the units of work so far, including those of the setup phase.
    pub fn work_so_far(&self) -> u64 {
        self.progress.work.total()
    }

    /// Sets the observer of the run's work, unless it has one.
    pub fn observe_work(&self, observer: WorkObserver) {
        _ = self.progress.work.observer.set(observer);
    }

    /// Counts the work so far as that of the setup phase.
    pub fn end_work_of_setup(&self) {
        self.progress.work.end_setup();
    }

    /// Returns the factor by which `SQUALL_WATCHDOG` scales the limits. It is infinite if they are off.
    pub fn limit_factor(&self) -> f64 {
        self.progress
            .limit
            .map_or(f64::INFINITY, |it| it.div_duration_f64(DEFAULT_LIMIT))
    }

    /// Takes the file operations that a node has lost in power losses so far.
    pub fn take_lost_operations(&self, node: NodeId) -> Vec<LostOperation> {
        let host = self.node(node);
        let mut all = std::mem::take(&mut self.lock().1.hosts[host.0].disk.lost_operations);
        for lost in &mut all {
            lost.node = node;
            let times = [&mut lost.at, &mut lost.last, &mut lost.power_loss];
            for time in times.into_iter().chain(&mut lost.sync) {
                *time = self.progress.since_epoch(*time);
            }
        }
        all
    }
}
