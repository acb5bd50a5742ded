//! Measures the clients' load, to distinguish a stuck cluster from one whose links or disks are
//! too slow for that load.

use crate::{context::RunContext, membership::Membership};
use squall_history::{ClientId, EntryKind};
use squall_scenario::Capacity;
use std::{collections::BTreeMap, time::Duration};

/// The sizes of the requests in a history.
#[derive(Default)]
pub(crate) struct LoadMeter {
    /// The number of history entries that have been read.
    seen: usize,
    /// The size of each client's largest request, in bytes.
    largest: BTreeMap<ClientId, u64>,
    writes: u32,
    written_bytes: u64,
}

impl LoadMeter {
    fn update(&mut self, context: &RunContext) {
        context.recorder.inspect(|history| {
            for entry in &history[self.seen..] {
                if let EntryKind::Invoke { client, ask, .. } = &entry.what {
                    let (size, largest) = (ask.size() as u64, self.largest.entry(*client));
                    largest.and_modify(|it| *it = size.max(*it)).or_insert(size);
                    if ask.may_write() {
                        self.writes += 1;
                        self.written_bytes += size;
                    }
                }
            }
            self.seen = history.len();
        });
    }

    /// Returns whether `capacity` can carry the requests so far, each within `timeout`.
    pub(crate) fn fits(
        &mut self,
        context: &RunContext,
        capacity: Capacity<'_>,
        timeout: Duration,
    ) -> bool {
        // Measuring is costly, and sizes matter only on a limited link.
        if capacity.is_limited() {
            self.update(context);
        }
        capacity.carries(self.largest.values().sum(), timeout)
    }

    /// Returns the time that the limits of `capacity` may add to the catch-up of an empty node.
    pub(crate) fn catch_up_time(
        &mut self,
        context: &RunContext,
        capacity: Capacity<'_>,
    ) -> Duration {
        if capacity.is_limited() {
            self.update(context);
        }
        capacity.catch_up_time(self.writes, self.written_bytes)
    }
}

/// Returns whether, since the last call, anything has waited on a link of a client for more than
/// half of `timeout`. This covers large responses, whose size the history does not show if they
/// time out.
pub(crate) fn were_clients_congested(
    context: &RunContext,
    membership: &Membership,
    timeout: Duration,
) -> bool {
    let (machine, mut longest) = (&context.machine, Duration::ZERO);
    for node in membership.started().into_iter().map(|id| machine.node(id)) {
        for client in (1..=context.plan.client_hosts()).map(|id| machine.client_host(id)) {
            for (from, to) in [(client, node), (node, client)] {
                longest = longest.max(machine.take_longest_wait(from, to));
            }
        }
    }
    longest * 2 > timeout
}
