//! Lets one node at a time lock a file on a shared volume. Each node's kernel knows only its own locks.

use super::paths::{named_path, status_of};
use crate::linux::{
    fs::Location,
    kernel::{Kernel, Reply, unsupported},
    objects::Storage,
};
use squall_machine::Process;
use std::{
    cell::RefCell,
    collections::BTreeMap,
    sync::{Arc, Weak},
};

/// A node that has used the locks of a file.
struct User {
    process: Weak<Process>,
    /// False if the volume is on its own disk, or if no other node uses the volume while it runs.
    is_guest: bool,
}

thread_local! {
    /// The last user of each file in the current run, by the name of its volume and its inode.
    static USERS: RefCell<BTreeMap<(String, u64), User>> = const { RefCell::new(BTreeMap::new()) };
}

/// Ends the run if another node that is still running has used the locks of the file `fd`.
pub(super) fn claim_if_shared(k: &mut Kernel, fd: i32) -> Reply<()> {
    let location = Location::Descriptor(fd);
    let (path, status) = (named_path(k, &location)?, status_of(k, &location)?);
    let Some((name, store)) = k.fs.shared_volume(&path).zip(status.volume) else {
        return Ok(());
    };
    let file = (name.to_string(), Storage::of(store, status.inode).1);
    let (process, is_guest) = (
        Arc::downgrade(&k.process),
        k.fs.plain_volume(&path).is_some(),
    );
    let conflicts = |other: &User| {
        let is_running = other.process.upgrade().is_some_and(|it| it.is_alive());
        is_running && !other.process.ptr_eq(&process) && (is_guest || other.is_guest)
    };
    if USERS.with_borrow(|all| all.get(&file).is_some_and(conflicts)) {
        return Err(unsupported(format!(
            "locks on the shared volume `{name}` ({path:?}) that two nodes take, because they would \
             not exclude each other"
        )));
    }
    USERS.with_borrow_mut(|all| all.insert(file, User { process, is_guest }));
    Ok(())
}
