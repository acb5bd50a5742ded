//! The time that checkers add to deadlines: fixed margins, and the slack of a slow cluster.

use squall_history::Entry;
use squall_judge::{DEADLINE_SLACK, time_until};
use std::time::Duration;

/// The extra time that a lease may take to expire after its TTL. The server checks leases only
/// periodically, and a revocation must go through the Raft log.
pub(super) const GRACE: Duration = Duration::from_secs(4);

/// The longest time that a renewal with an unknown outcome may take to reach the server.
pub(super) const MAX_RENEWAL_DELAY: Duration = Duration::from_secs(30);

/// The slack of a run. It is zero for ordinary timeouts, links and disks.
#[derive(Clone, Copy, Default)]
pub(super) struct Slack(Duration);

impl Slack {
    pub(super) fn of<'h, O: 'h, A: 'h, H: 'h>(
        entries: impl Iterator<Item = (usize, &'h Entry<O, A, H>)>,
    ) -> Slack {
        Slack(time_until(DEADLINE_SLACK, entries).unwrap_or_default())
    }

    /// Extends a deadline that covers one operation and one election timeout.
    pub(super) fn step(self, deadline: Duration) -> Duration {
        deadline + self.0
    }

    /// Extends a deadline that covers a recovery: three elections of up to four timeouts each.
    pub(super) fn recovery(self, deadline: Duration) -> Duration {
        deadline + self.0 * 12
    }
}
