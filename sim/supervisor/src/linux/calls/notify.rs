//! Reports changes of files to `inotify` instances. Opening and reading are not reported.

use super::paths::status_of;
use crate::linux::{fs::Location, kernel::Kernel, objects::Status};

fn with_kind(event: u32, status: Status) -> u32 {
    event | if status.is_dir() { libc::IN_ISDIR } else { 0 }
}

/// Reports `event` to the directory that contains `location`, whose file has the metadata `status`.
pub(super) fn report_entry(k: &mut Kernel, location: &Location, status: Status, event: u32) {
    if let Location::Path(path) = location
        && !k.fs.notifier.is_idle()
        && let Some((dir, name)) = path.rsplit_once('/')
        && let Ok(dir) = k.fs.status(dir)
    {
        (k.fs.notifier).report(dir.id(), with_kind(event, status), name);
    }
}

/// Reports `event` to the file at `location` and to its directory.
pub(super) fn report_change(k: &mut Kernel, location: &Location, event: u32) {
    if k.fs.notifier.is_idle() {
        return;
    }
    if let Location::Descriptor(fd) = location {
        return report_descriptor(k, *fd, event);
    }
    if let Ok(status) = status_of(k, location) {
        report_entry(k, location, status, event);
        k.fs.notifier
            .report(status.id(), with_kind(event, status), "");
    }
}

/// Reports `event` to the file of `fd`, and to the directory in which it was opened if it still has
/// the same name.
pub(super) fn report_descriptor(k: &mut Kernel, fd: i32, event: u32) {
    if !k.fs.notifier.is_idle()
        && let Ok(open) = k.file(fd)
        && let (Some(path), Ok(status)) = (open.path.clone(), open.status(0))
    {
        let location = Location::Path(path);
        match status_of(k, &location) {
            Ok(named) if named.id() == status.id() => report_change(k, &location, event),
            _ => k.fs.notifier.report(status.id(), event, ""),
        }
    }
}

/// Reports to a file that it has lost a name. `status` is its earlier metadata.
pub(super) fn report_unlinked(k: &mut Kernel, status: Status) {
    if !status.is_dir() {
        k.fs.notifier.report(status.id(), libc::IN_ATTRIB, "");
    }
    if status.is_dir() || status.links == 1 {
        k.fs.notifier.report(status.id(), libc::IN_DELETE_SELF, "");
    }
}
