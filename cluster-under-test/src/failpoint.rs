//! Named places in the cluster's code where a fault can be injected, like etcd's `gofail`.
//!
//! Each place awaits `E::failpoint(Failpoint::X)`, which does nothing outside a simulation.

macro_rules! failpoints {
    ($($(#[doc = $about:literal])* $variant:ident = $name:literal, $can_fail:literal;)*) => {
        /// A named place in the code where a fault can be injected.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Failpoint { $($(#[doc = $about])* $variant,)* }

        impl Failpoint {
            /// All failpoints, in declaration order.
            pub const ALL: &'static [Failpoint] = &[$(Failpoint::$variant,)*];

            /// Returns the name that scenarios use.
            pub const fn name(self) -> &'static str {
                match self { $(Failpoint::$variant => $name,)* }
            }

            /// Returns a description of the place in the code.
            pub const fn about(self) -> &'static str {
                match self { $(Failpoint::$variant => concat!($($about),*).trim_ascii(),)* }
            }

            /// Returns whether an error can be injected at this failpoint. A scenario may use
            /// `action: error` only at such failpoints.
            pub const fn can_fail(self) -> bool {
                match self { $(Failpoint::$variant => $can_fail,)* }
            }
        }
    };
}

failpoints! {
    /// Records have been written to the log but not yet synced.
    BeforeLogSync = "before-log-sync", true;
    /// The log has been synced, but the writes are not yet acknowledged.
    AfterLogSync = "after-log-sync", true;
    /// A vote is about to be written to the log.
    BeforeVote = "before-vote", true;
    /// A new log segment is durable but not yet renamed to its final name.
    DuringLogRotation = "during-log-rotation", true;
    /// Committed entries are about to be applied.
    BeforeApply = "before-apply", false;
    /// A compaction is about to be applied.
    DuringCompaction = "during-compaction", false;
    /// A snapshot file is durable but not yet renamed to its final name.
    DuringSnapshotWrite = "during-snapshot-write", true;
    /// A peer's snapshot has been received and verified but not yet installed.
    DuringSnapshotInstall = "during-snapshot-install", false;
    /// A proposal has been applied, but its response is not yet sent.
    BeforeReply = "before-reply", false;
    /// The leader has found an expired lease but not yet proposed its revocation.
    BeforeLeaseEnd = "before-lease-end", false;
    /// A watch is about to send events.
    BeforeWatchSend = "before-watch-send", false;
    /// A shard has started to move between Raft groups, and its old group still serves it.
    BeforeShardFreeze = "before-shard-freeze", true;
    /// A moving shard is no longer served by its old Raft group, and is not yet installed in the
    /// new one.
    BeforeShardInstall = "before-shard-install", true;
    /// A moving shard is installed in its new group, but requests are not yet routed there.
    BeforeShardMoved = "before-shard-moved", true;
    /// A shard has moved, and its old copy is about to be deleted.
    BeforeShardCollect = "before-shard-collect", true;
}

impl From<Failpoint> for squall_env::Failpoint {
    fn from(point: Failpoint) -> squall_env::Failpoint {
        squall_env::Failpoint(point.name())
    }
}
