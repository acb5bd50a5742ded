//! Building and installing snapshots.

use crate::{
    bug::Bug,
    disk,
    message::Position,
    node::{Node, State},
};

const ENTRIES_PER_SNAPSHOT: u64 = 200;
/// The entries that stay in the log for followers that lag slightly.
const TRAILING_ENTRIES: u64 = 20;

impl State {
    pub fn needs_snapshot(&self) -> bool {
        self.commit.index >= self.snapshot_index + ENTRIES_PER_SNAPSHOT
    }
}

impl Node {
    pub fn run_snapshots(&self) {
        loop {
            let mut state = self
                .snapshot_due
                .wait_while(self.lock(), |state| !state.needs_snapshot())
                .unwrap();
            let image = state.store.encode();
            let mut last = state.commit;
            state.snapshot_index = last.index;
            drop(state);
            println!("building a snapshot of {} bytes", image.len());
            if Bug::SnapshotIndexReadLater.on() {
                let later = self.lock().commit;
                Bug::SnapshotIndexReadLater.triggered_if(later != last);
                last = later;
            }
            if Bug::LogPurgedBeforeSnapshot.on() {
                self.purge_log(last);
                self.save_snapshot(last, &image);
            } else {
                self.save_snapshot(last, &image);
                self.purge_log(last);
            }
        }
    }

    fn purge_log(&self, snapshot: Position) {
        let mut state = self.lock();
        if let Some(base) = state.log.position(snapshot.index - TRAILING_ENTRIES) {
            state.log.rebase(base);
            self.commit_replicated(&mut state);
        }
    }

    fn save_snapshot(&self, last: Position, image: &str) {
        let mut saved = self.saved_snapshot.lock().unwrap();
        if last.index > *saved {
            disk::replace(
                "snapshot",
                &disk::frame(&format!("{} {} {image}", last.index, last.term)),
            );
            *saved = last.index;
        }
    }

    pub fn install_snapshot(&self, state: &mut State, last: Position, image: &str) {
        if last.index > state.commit.index {
            println!("installing a snapshot at {}", last.index);
            if !Bug::InstalledSnapshotNotSaved.on() {
                self.save_snapshot(last, image);
            }
            state.log.rebase(last);
            Bug::InstalledSnapshotNotSaved.reached_if(true);
            state.restore(last, image);
        }
    }
}
