//! Releases the robust mutexes of a thread that ends, so that their next owner sees `EOWNERDEAD`.

use super::futex;
use crate::linux::{
    end::End,
    kernel::{Kernel, Reply, Stop},
};

/// The most entries of a list that are followed, as on Linux.
const LIST_MAX: usize = 2_048;

const WAITERS: u32 = 1 << 31;
const OWNER_DIED: u32 = 1 << 30;

fn release_mutex(k: &mut Kernel, owner: u32, address: u64) -> Reply<()> {
    let word = k.memory().read_u32(address)?;
    if word & !(WAITERS | OWNER_DIED) == owner {
        k.memory().write_u32(address, word & WAITERS | OWNER_DIED)?;
    } else if word != 0 {
        return Ok(());
    }
    futex::wake(k, address, 1)?;
    Ok(())
}

/// Releases the mutexes in the list at `head`, which the thread `owner` of the current process holds.
pub(super) fn release(k: &mut Kernel, owner: u32, head: u64) -> Result<(), End> {
    match release_list(k, owner, head) {
        Err(Stop::End(end)) => Err(end),
        // Linux also ignores a damaged list.
        _ => Ok(()),
    }
}

fn release_list(k: &mut Kernel, owner: u32, head: u64) -> Reply<()> {
    if head == 0 {
        return Ok(());
    }
    // The lowest bit of a pointer marks a mutex with priority inheritance.
    let [mut next, offset, unfinished] = k.memory().read_words(head)?;
    for _ in 0..LIST_MAX {
        let entry = next & !1;
        if entry == head {
            break;
        }
        [next] = k.memory().read_words(entry)?;
        if entry != unfinished & !1 {
            release_mutex(k, owner, entry.wrapping_add(offset))?;
        }
    }
    match unfinished & !1 {
        0 => Ok(()),
        entry => release_mutex(k, owner, entry.wrapping_add(offset)),
    }
}

/// Releases the mutexes of all threads of the current process.
pub(super) fn release_all(k: &mut Kernel) -> Result<(), End> {
    let pid = k.pid();
    let mut lists = Vec::new();
    for thread in k.threads.iter_mut().filter(|thread| thread.pid == pid) {
        // A dying thread must not consume a wake-up.
        thread.call = None;
        lists.push((thread.id, thread.robust_list));
    }
    for (owner, head) in lists {
        release(k, owner, head)?;
    }
    Ok(())
}
