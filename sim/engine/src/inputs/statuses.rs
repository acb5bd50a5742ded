//! Chooses the files whose contents are compared again while runs are in progress.
//!
//! A file's status changes with every edit, but also with `touch`, `chmod` or a new hard link. So it
//! only selects the files to read, and their contents decide.

use crate::clock;
use std::{
    collections::BTreeMap,
    fs::Metadata,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};

/// The pause after a look at all files, as a multiple of its duration. That limits the cost for an
/// installation of any size.
const PAUSE_FACTOR: u32 = 50;

/// The most time between the two timestamps of one rename: a tick of the kernel's clock.
const RENAME_TIME_MAX: Duration = Duration::from_millis(10);

/// The parts of a file's status of which every edit changes at least one.
#[derive(PartialEq, Eq)]
struct Status {
    inode: u64,
    size: u64,
    changed: Option<SystemTime>,
}

impl Status {
    fn of(file: &Path) -> Option<Status> {
        let found = file.metadata().ok()?;
        Some(Status {
            inode: found.ino(),
            size: found.size(),
            changed: changed_at(&found),
        })
    }
}

/// The files behind some inputs.
#[derive(Default)]
pub(super) struct Statuses {
    /// The last status of each file, by the key of its input and its path on the host.
    files: BTreeMap<(String, PathBuf), Option<Status>>,
    paused_until: Option<SystemTime>,
}

impl Statuses {
    pub(super) fn add(&mut self, key: &str, file: &Path) {
        let input = (key.to_string(), file.to_path_buf());
        self.files.insert(input, Status::of(file));
    }

    /// Returns the keys of the inputs that may have changed since the last look. Returns none if that
    /// look was too recent.
    pub(super) fn take_touched(&mut self) -> Vec<String> {
        let start = clock::now();
        if self.paused_until > Some(start) {
            return Vec::new();
        }
        let mut touched = Vec::new();
        for ((key, file), status) in &mut self.files {
            let present = Status::of(file);
            if present != *status {
                *status = present;
                touched.push(key.clone());
            }
        }
        let took = clock::now().duration_since(start).unwrap_or_default();
        self.paused_until = start.checked_add(took * PAUSE_FACTOR);
        touched
    }
}

/// Returns whether `file` was written or replaced since `start`. Unlike a change of its links or
/// permissions, that may have changed its contents.
pub(super) fn is_written_since(file: &Path, start: SystemTime) -> bool {
    // A time in the future comes from the clock of a file server.
    let is_recent = |time: SystemTime| (start..=clock::now()).contains(&time);
    let is_written = |path: &Path| {
        let Ok(found) = path.symlink_metadata() else {
            return false;
        };
        let Some(changed) = changed_at(&found).filter(|time| is_recent(*time)) else {
            return false;
        };
        // A renamed file keeps its other times, but its directory is modified at the same moment.
        let dir_time = path
            .parent()
            .and_then(|dir| dir.metadata().ok()?.modified().ok());
        let is_renamed = found.nlink() == 1
            && dir_time.is_some_and(|time| {
                time + RENAME_TIME_MAX >= changed && time <= changed + RENAME_TIME_MAX
            });
        let times = [found.modified(), found.created()];
        is_renamed || times.into_iter().flatten().any(is_recent)
    };
    is_written(file) || file.canonicalize().is_ok_and(|target| is_written(&target))
}

fn changed_at(file: &Metadata) -> Option<SystemTime> {
    let since_1970 = Duration::new(file.ctime().try_into().ok()?, file.ctime_nsec() as u32);
    SystemTime::UNIX_EPOCH.checked_add(since_1970)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::process::Command;

    #[test]
    fn a_write_or_a_replacement_counts_but_a_link_or_a_mode_does_not() {
        for (script, is_written) in [
            ("ln dir/file copy", false),
            ("ln dir/file dir/copy", false),
            ("ln dir/file copy; rm copy", false),
            ("chmod +x dir/file", false),
            ("chmod +x dir/file; sleep 0.05; touch dir/other", false),
            ("echo b >dir/file", true),
            ("mv dir/old dir/file", true),
            ("rm dir/file; cp -p dir/old dir/file", true),
            ("ln -sf old dir/file", true),
        ] {
            let dir = tempfile::tempdir().unwrap();
            let shell = |script: &str| {
                let mut shell = Command::new("sh");
                shell.args(["-ec", script]).current_dir(dir.path());
                assert!(shell.status().unwrap().success(), "{script}");
            };
            shell("mkdir dir; echo a >dir/file; echo b >dir/old");
            let start = clock::now();
            shell(&format!("sleep 0.05; {script}"));
            let found = is_written_since(&dir.path().join("dir/file"), start);
            assert_eq!(found, is_written, "{script}");
        }
    }
}
