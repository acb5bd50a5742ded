//! Releases the robust mutexes of a thread that ends, so that their next owner sees `EOWNERDEAD`.

use super::futex;
use crate::linux::{
    abi::Ptr,
    end::End,
    kernel::{Kernel, Reply, Stop},
};
use linux_raw_sys::general::robust_list_head;

/// The most entries of a list that are followed, as on Linux.
const LIST_MAX: usize = 2_048;

const WAITERS: u32 = 1 << 31;
const OWNER_DIED: u32 = 1 << 30;

fn release_mutex(k: &mut Kernel, owner: u32, address: Ptr<u32>) -> Reply<()> {
    let word = k.memory().get(address)?;
    if word & !(WAITERS | OWNER_DIED) == owner {
        k.memory().set(address, word & WAITERS | OWNER_DIED)?;
    } else if word != 0 {
        return Ok(());
    }
    futex::wake(k, address, 1)?;
    Ok(())
}

/// Releases the mutexes in the list at `head`, which the thread `owner` of the current process holds.
pub(super) fn release(k: &mut Kernel, owner: u32, head: Ptr<robust_list_head>) -> Result<(), End> {
    match release_list(k, owner, head) {
        Err(Stop::End(end)) => Err(end),
        // Linux also ignores a damaged list.
        _ => Ok(()),
    }
}

fn release_list(k: &mut Kernel, owner: u32, head: Ptr<robust_list_head>) -> Reply<()> {
    let Some(start) = k.memory().get_optional(head)? else {
        return Ok(());
    };
    let mutex = |entry: u64| Ptr::new(entry.wrapping_add_signed(start.futex_offset));
    // The lowest bit of a pointer marks a mutex with priority inheritance.
    let (mut next, unfinished) = (start.list.next as u64, start.list_op_pending as u64);
    for _ in 0..LIST_MAX {
        let entry = next & !1;
        if entry == head.0 {
            break;
        }
        next = k.memory().get(Ptr::new(entry))?;
        if entry != unfinished & !1 {
            release_mutex(k, owner, mutex(entry))?;
        }
    }
    match unfinished & !1 {
        0 => Ok(()),
        entry => release_mutex(k, owner, mutex(entry)),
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
