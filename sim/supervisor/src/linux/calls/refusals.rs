//! Decides which refused calls change how a program stores its data.
//!
//! A program that is refused such a call takes its fallback, so the code that runs on Linux is not
//! tested. The other refusals are probes: they concern memory or scratch files, fail on ext4 too, as
//! `FICLONE` does, or fail in an ordinary container, as `io_uring_setup` does.

use crate::{
    ProcessEvent,
    linux::{abi::Text, kernel::Kernel},
};
use squall_machine::Volume;

/// The directories for files that no program expects to find again.
const SCRATCH_DIRS: [&str; 2] = ["/tmp", "/var/tmp"];

/// The modes of `fallocate`. The first one that a call has names it.
const ALLOCATION_MODES: [(i32, &str); 5] = [
    (libc::FALLOC_FL_PUNCH_HOLE, "FALLOC_FL_PUNCH_HOLE"),
    (libc::FALLOC_FL_ZERO_RANGE, "FALLOC_FL_ZERO_RANGE"),
    (libc::FALLOC_FL_COLLAPSE_RANGE, "FALLOC_FL_COLLAPSE_RANGE"),
    (libc::FALLOC_FL_INSERT_RANGE, "FALLOC_FL_INSERT_RANGE"),
    (libc::FALLOC_FL_KEEP_SIZE, "FALLOC_FL_KEEP_SIZE"),
];

/// The longest name of an extended attribute, with its terminator.
const ATTRIBUTE_NAME_MAX: usize = 256;

fn report(k: &mut Kernel, feature: &str) {
    let pid = k.pid();
    k.output.observe(pid, ProcessEvent::StorageRefused(feature));
}

fn is_stored(volume: Option<Volume>) -> bool {
    matches!(volume, Some(Volume::Disk | Volume::Shared))
}

/// Notes a refused `O_TMPFILE` in the directory `dir`. With `O_EXCL` the file can never get a name.
pub(super) fn unnamed_file(k: &mut Kernel, dir: &str, volume: Option<Volume>, flags: i32) {
    if is_stored(volume) && flags & libc::O_EXCL == 0 && !SCRATCH_DIRS.contains(&dir) {
        report(k, "O_TMPFILE");
    }
}

/// Notes a refused `mode` of `fallocate`.
pub(super) fn allocation(k: &mut Kernel, volume: Volume, mode: i32) {
    let known = ALLOCATION_MODES.iter().find(|(flag, _)| mode & flag != 0);
    if let Some((_, name)) = known.filter(|_| is_stored(Some(volume))) {
        report(k, name);
    }
}

/// Notes the refused `flags` of a rename.
pub(super) fn rename(k: &mut Kernel, volume: Option<Volume>, flags: u32) {
    if is_stored(volume) && flags == libc::RENAME_EXCHANGE {
        report(k, "RENAME_EXCHANGE");
    }
}

/// Notes a call that is refused as a whole. Only the attributes in `user.` hold a program's data. The
/// others are permissions, which tools such as `cp` try to copy.
pub(super) fn whole_call(k: &mut Kernel, number: u64, args: [u64; 6]) {
    let setters = [libc::SYS_setxattr, libc::SYS_lsetxattr, libc::SYS_fsetxattr];
    if setters.contains(&(number as i64)) {
        let name = k
            .memory()
            .read_string(Text::new(args[1]), ATTRIBUTE_NAME_MAX);
        if name.is_ok_and(|name| name.starts_with(b"user.")) {
            report(k, "setxattr");
        }
    }
}
