//! The faulty code of the planted bugs in the services. None of it runs unless its bug is enabled.
//!
//! Bugs that need a service's private state are in a `planted` module inside that service.

use super::Replica;
use crate::{bug::Bug, pb::etcdserverpb::ResponseHeader};
use bytes::Bytes;
use openraft_rt::WatchReceiver as _;
use squall_env::Env;
use std::{sync::Mutex, time::Duration};

/// Implements the planted bug `starved-write`: waits until nothing has been appended to the log for
/// 300 ms.
pub(super) async fn wait_until_log_is_idle<E: Env>(replica: &Replica<E>) {
    let last_index = || replica.raft.metrics().borrow_watched().last_log_index;
    loop {
        let before = last_index();
        E::sleep(Duration::from_millis(300)).await;
        if last_index() == before {
            return;
        }
    }
}

/// Implements the planted bugs `retained-leader` and `silent-after-write`: returns a read index
/// without contacting a quorum, if this node believes that it leads.
///
/// `retained-leader` uses the applied index. `silent-after-write` uses the end of the log, so one
/// write that cannot be committed blocks all reads.
pub(super) fn unconfirmed_read_index<E: Env>(replica: &Replica<E>) -> Option<u64> {
    let term = replica.leader_term()?;
    let last = replica
        .raft
        .metrics()
        .borrow_watched()
        .last_log_index
        .unwrap_or(0);
    let applied = replica.machine.state().last_applied?;
    // Earlier leaders' commits are applied once an entry of this term is.
    let is_current = applied.leader_id.term == term && E::bug(Bug::RetainedLeader);
    Some(if is_current {
        applied.index
    } else {
        last.max(applied.index)
    })
}

/// Implements the planted bug `serializable-header-late`: waits 2 ms and then builds the response
/// header, whose revision may therefore be later than that of the read.
pub(super) async fn late_header<E: Env>(replica: &Replica<E>) -> Option<ResponseHeader> {
    E::sleep(Duration::from_millis(2)).await;
    replica.header_now()
}

/// Implements the planted bug `lock-per-member`: returns a lock name that is specific to one
/// member.
pub(super) fn per_member_name(name: &[u8], member: u64) -> Bytes {
    [name, format!("/{member}").as_bytes()].concat().into()
}

/// Implements the planted bug `campaign-watches-one`: returns whether the waiter that was
/// originally just ahead of this one is still queued. All other earlier waiters are ignored.
///
/// `older` holds the create revisions of the waiters ahead. The first call sets `predecessor`.
pub(super) fn predecessor_remains(older: &[i64], predecessor: &mut Option<i64>) -> bool {
    older.contains(predecessor.get_or_insert(older.iter().copied().max().unwrap_or(0)))
}

/// Implements the planted bug `greets-another`: stores `name` in `shared`, sleeps briefly, and
/// returns the stored name. A concurrent request may have overwritten it by then.
pub(super) async fn latest_name<E: Env>(shared: &Mutex<String>, name: String) -> String {
    *shared.lock().expect("mutex poisoned") = name;
    E::sleep(Duration::from_millis(2)).await;
    shared.lock().expect("mutex poisoned").clone()
}
