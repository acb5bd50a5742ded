//! The bugs that can be planted in the cluster under test.
//!
//! Faulty code is guarded by `E::bug(Bug::X)`. A test requires each bug to have a canary scenario,
//! `scenarios/canary/<name>.yaml`, which shows that Squall detects the bug.
//!
//! The `openraft-*` entries are not bugs. Each restores an openraft default or selects an
//! alternative setting, so that its cost can be measured (`docs/notes/openraft-defaults`).

macro_rules! bugs {
    ($($(#[doc = $about:literal])* $variant:ident = $name:literal,)*) => {
        /// A deliberate bug, off by default. Many are modelled on real bugs in etcd and other Raft
        /// systems.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Bug { $($(#[doc = $about])* $variant,)* }

        impl Bug {
            /// All bugs, in declaration order.
            pub const ALL: &'static [Bug] = &[$(Bug::$variant,)*];

            /// Returns the name used on the command line and in canary files.
            pub fn name(self) -> &'static str {
                match self { $(Bug::$variant => $name,)* }
            }

            /// Returns a description of the bug, and of where such a bug has occurred.
            pub fn about(self) -> &'static str {
                match self { $(Bug::$variant => concat!($($about),*).trim_ascii(),)* }
            }
        }
    };
}

// Add new bugs at the end.
bugs! {
    /// A node grants its vote without saving it to disk (Raft 5.1). Seen in several young Raft
    /// libraries.
    ForgetVote = "forget-vote",
    /// A log append is acknowledged before it is synced to disk (like etcd #14370).
    AckBeforeSync = "ack-before-sync",
    /// Linearizable reads are served from local state without contacting a quorum (early etcd, many
    /// others).
    StaleRead = "stale-read",
    /// A follower does not truncate log entries that conflict with the leader's.
    KeepConflictingSuffix = "keep-conflicting-suffix",
    /// Recovery does not verify the checksums of write-ahead log records, so it accepts partly
    /// written records (seen in etcd).
    WalAcceptsTornTail = "wal-accepts-torn-tail",
    /// A node exits when its disk is full, instead of waiting for space (etcd before its space
    /// quota; many others).
    FullDiskIsFatal = "full-disk-is-fatal",
    /// Files are created and renamed without syncing their directory (ALICE, OSDI 2014).
    NoDirSync = "no-dir-sync",
    /// A read is served before the applied index reaches the read index (redisraft #22).
    ReadIndexNoWait = "read-index-no-wait",
    /// Replication RPCs have no deadline, so a dead connection stalls a follower forever
    /// (openraft's fuzzer notes).
    RpcWithoutDeadline = "rpc-without-deadline",
    /// A transaction's compares are evaluated after its first write instead of before it.
    TxnNotAtomic = "txn-not-atomic",
    /// Truncating a conflicting log suffix also removes the last matching entry (willemt/raft #37).
    TruncateOneTooMany = "truncate-one-too-many",
    /// The log is truncated on disk before the snapshot that replaces it is durable (openraft 0.10,
    /// see docs/findings).
    TruncateEagerly = "truncate-eagerly",
    /// A restarted leader resumes leading in its old term without an election (openraft 0.10's
    /// alphas, see docs/findings).
    LeaderRestore = "leader-restore",
    /// A candidate claims a longer log than it has, so nodes with a more up-to-date log vote for it
    /// (Raft 5.4.1).
    CandidateLies = "candidate-lies",
    /// A snapshot records a newer applied index than its data reflects (etcd #13766, #14370).
    AppliedAheadOfData = "applied-ahead-of-data",
    /// Compaction goes 8 revisions too far, and drops versions that clients may still read (like
    /// etcd #18667).
    CompactTooMuch = "compact-too-much",
    /// Each write in a transaction gets its own revision instead of sharing one.
    TxnRevisionPerOp = "txn-revision-per-op",
    /// Snapshots omit leases.
    SnapshotWithoutLeases = "snapshot-without-leases",
    /// A re-elected leader keeps the lease deadlines from its earlier term, so it revokes renewed
    /// leases (etcd #15247, #12528).
    DeposedLeaderRevokes = "deposed-leader-revokes",
    /// Every expiry check resets all leases to their full TTL, so none ever expires (etcd #9395,
    /// #13294).
    LeaseNeverExpires = "lease-never-expires",
    /// Leases expire by the wall clock instead of the monotonic clock.
    LeaseByWallClock = "lease-by-wall-clock",
    /// A lock is granted to a client whose lease has expired (etcd #11456, Jepsen's etcd 3.4.3).
    LockAfterExpiry = "lock-after-expiry",
    /// In the Election API, a candidate wins once the one just ahead of it leaves, even if earlier
    /// candidates remain (microsoft/etcd3 #176).
    CampaignWatchesOne = "campaign-watches-one",
    /// The Election API's Observe call starts from possibly stale local state, so it may report a
    /// leader that has resigned (etcd #18163).
    ObserveOldLeader = "observe-old-leader",
    /// The Election API's Observe call polls instead of following every change, so it misses some
    /// leaders and the values they proclaim.
    ObservePolls = "observe-polls",
    /// LeaseTimeToLive returns the granted TTL instead of the remaining time.
    LeftIsGranted = "left-is-granted",
    /// Recovery discards the last log entry as if it were only partly written.
    RecoverOneTooFew = "recover-one-too-few",
    /// A watch that falls behind drops events (etcd #17529).
    WatchDropsSlow = "watch-drops-slow",
    /// A resumed watch starts one revision too late (etcd #15271, #17247).
    WatchResumeOffByOne = "watch-resume-off-by-one",
    /// A watch splits the events of one revision across several responses.
    WatchSplitsRevision = "watch-splits-revision",
    /// A watch from a compacted revision silently starts later instead of being cancelled.
    WatchIgnoresCompaction = "watch-ignores-compaction",
    /// A watch omits `prev_kv` from past events while it catches up.
    WatchWithoutPrevious = "watch-without-previous",
    /// A watch progress response is sent before all events up to its revision (etcd #15220).
    WatchProgressOvertakes = "watch-progress-overtakes",
    /// A resumed watch starts one revision too early and repeats events.
    WatchResumeRepeats = "watch-resume-repeats",
    /// A key that is deleted and created again keeps its old create revision.
    CreatedSurvivesDelete = "created-survives-delete",
    /// A transaction's comparison with a non-zero create revision always succeeds, so fencing
    /// tokens have no effect (Jepsen's etcd 3.4.3).
    NoFencing = "no-fencing",
    /// A keep-alive for an expired or revoked lease grants the lease again.
    LeaseRevives = "lease-revives",
    /// A lease's keys are deleted one per revision instead of atomically.
    LeaseKeysOneByOne = "lease-keys-one-by-one",
    /// The Election API's Resign call responds before the resignation takes effect.
    ResignAnsweredEarly = "resign-answered-early",
    /// A linearizable MemberList is served from local state (etcd before 3.5).
    MemberListLocal = "member-list-local",
    /// The greeting service shares state between requests, so a response may contain another
    /// caller's name.
    GreetsAnother = "greets-another",
    /// A node skips some puts depending on its local clock, so replicas diverge (like etcd's
    /// inconsistency bugs).
    ApplyByLocalClock = "apply-by-local-clock",
    /// DeleteRange also deletes the key at `range_end`, which should be exclusive.
    DeleteRangeTakesEnd = "delete-range-takes-end",
    /// A read-only transaction is served from local state without contacting a quorum.
    ReadTxnLocal = "read-txn-local",
    /// A serializable read's header reports a later revision than the one that was read.
    SerializableHeaderLate = "serializable-header-late",
    /// A read of a past revision inside a transaction returns current data.
    TxnReadsNow = "txn-reads-now",
    /// Overwriting a key with the same lease detaches the key from that lease.
    OverwriteDetaches = "overwrite-detaches",
    /// A read at exactly the compaction revision is rejected as compacted.
    FloorRefused = "floor-refused",
    /// Compaction goes one revision too far and drops versions visible at the compaction revision.
    CompactOneTooMuch = "compact-one-too-much",
    /// A watch ignores its put and delete filters while it catches up.
    WatchCatchesUpUnfiltered = "watch-catches-up-unfiltered",
    /// A watch on a single key also receives events for keys with that prefix.
    WatchKeyAsPrefix = "watch-key-as-prefix",
    /// A node installs a snapshot that is older than its own state (camunda #6092, hashicorp/raft
    /// #85).
    StaleSnapshotInstalls = "stale-snapshot-installs",
    /// A lease expiry that was decided in an earlier Raft term is still applied, although the new
    /// term has reset the lease's TTL.
    ExpiryOutlivesTerm = "expiry-outlives-term",
    /// A request that is retried within a session is applied again (Raft thesis 6.3; etcd #18424).
    RetryAppliedTwice = "retry-applied-twice",
    /// Snapshots omit the cached responses of sessions, so retries are applied again (curvine #676,
    /// iotdb #11045).
    SnapshotWithoutSessions = "snapshot-without-sessions",
    /// Requests from a closed session are applied instead of rejected.
    ClosedSessionRuns = "closed-session-runs",
    /// A Raft group keeps serving reads for a shard that has moved to another group (arangodb
    /// #12465).
    ShardOldOwnerServes = "shard-old-owner-serves",
    /// A shard's old group accepts writes after the shard was copied, and they are lost (MIT
    /// 6.5840, lab 5).
    ShardHandoffLoses = "shard-handoff-loses",
    /// The cached responses of sessions do not move with their shard, so retries are applied again
    /// (MIT 6.5840, lab 5).
    ShardSessionsStay = "shard-sessions-stay",
    /// A moving shard is deleted from its old group before it is durable in the new one (MadRaft,
    /// challenge 1).
    ShardGcEarly = "shard-gc-early",
    /// Installing a snapshot overwrites each moved shard's epoch (its move counter) with the
    /// snapshot's log index, so the node routes requests with wrong epochs.
    ShardEpochFromSnapshot = "shard-epoch-from-snapshot",
    /// After one failed snapshot transfer, the leader never sends that follower another snapshot.
    SnapshotNeverAgain = "snapshot-never-again",
    /// A snapshot whose transfer was cancelled is treated as complete (tonic 0.14, see
    /// docs/notes).
    SnapshotCutShort = "snapshot-cut-short",
    /// Each member has its own wait queue for a lock, so several clients can hold it at once
    /// (OVSDB's locks in a cluster).
    LockPerMember = "lock-per-member",
    /// When a member forwards a keep-alive, the leader uses that member's wall clock to decide the
    /// expiry of all leases (PySyncObj's locks).
    OneClockRulesAllLocks = "one-clock-rules-all-locks",
    /// A watch that resumes on a member with no other watches replays all retained history (OVSDB's
    /// monitors).
    MonitorStartsOver = "monitor-starts-over",
    /// A leader without a quorum serves reads until it receives a write, and then stops responding
    /// (OVSDB).
    SilentAfterWrite = "silent-after-write",
    /// A leader serves reads without confirming that it still leads (MongoDB SERVER-17975).
    RetainedLeader = "retained-leader",
    /// A removed member keeps running and starts elections, which force leaders to step down
    /// (LogCabin #56, hashicorp/raft #476).
    RemovedCampaigns = "removed-campaigns",
    /// A restarted node applies the first entry after its snapshot twice, then serves diverged data
    /// (etcd 3.5.0, #13766).
    DivergedButReady = "diverged-but-ready",
    /// A leader transfers leadership to a dead or non-voting member, then redirects every request
    /// to that member (openraft 0.10's alphas).
    FollowTheHint = "follow-the-hint",
    /// The commit index is synced before the entries, so after a power loss it can point past the
    /// end of the log (curvine #1368).
    CommittedIdFirst = "committed-id-first",
    /// The leader delays forwarded writes until no other writes arrive, which starves them (OVSDB
    /// in a cluster).
    StarvedWrite = "starved-write",
    /// A leader takes a follower's delayed response as proof that it still leads, so it serves
    /// reads after being deposed (openraft 0.10's alphas).
    StaleContact = "stale-contact",
    /// A leader waits only one heartbeat interval for a heartbeat's response. If the round trip
    /// takes longer, an idle leader loses its leader lease and rejects all writes.
    HeartbeatAbandoned = "heartbeat-abandoned",
    /// A leader without a quorum keeps sending heartbeats, so the followers that it reaches reject
    /// every candidate (openraft #2080).
    MinorityLeader = "minority-leader",
    /// A leader whose disk is full keeps leading and rejects writes, although a quorum has space.
    FullLeaderStays = "full-leader-stays",
    /// Not a bug, but openraft's default: no pre-vote, so a candidate that cannot win still
    /// disrupts the cluster.
    OpenraftPreVote = "openraft-pre-vote",
    /// Not a bug, but openraft's default: replication backs off for 200 ms to 1 s after each error.
    OpenraftBackoff = "openraft-backoff",
    /// Not a bug, but openraft's default: the leader replicates an entry only after syncing it
    /// locally.
    OpenraftBroadcast = "openraft-broadcast",
    /// Not a bug, but openraft's defaults: a heartbeat every 50 ms, and an election timeout of 150
    /// to 300 ms.
    OpenraftClocks = "openraft-clocks",
    /// Not a bug, but openraft's default: a snapshot transfer times out after 200 ms.
    OpenraftSnapshotTimeout = "openraft-snapshot-timeout",
    /// Not a bug, but openraft's defaults: a snapshot every 5,000 entries, with 1,000 older entries
    /// retained.
    OpenraftSnapshots = "openraft-snapshots",
    /// Not a bug, but openraft's default: the commit index is not saved to disk.
    OpenraftCommitted = "openraft-committed",
    /// Not a bug, but openraft's default: appends are not pipelined, so each waits for the previous
    /// response.
    OpenraftSequential = "openraft-sequential",
    /// Not a bug, but openraft's default: leadership transfer is not implemented.
    OpenraftTransfer = "openraft-transfer",
    /// Not a bug, but an openraft option: a removed voter remains as a learner.
    OpenraftRetain = "openraft-retain",
    /// Not a bug, but an openraft option: the leader tolerates a follower that has lost log entries
    /// which it had acknowledged.
    OpenraftLogReversion = "openraft-log-reversion",
    /// A range with a limit counts only the keys that it fetched, instead of all keys in the range.
    CountStopsAtLimit = "count-stops-at-limit",
    /// A range compares `max_create_revision` with each key's modification revision instead of its
    /// create revision.
    CreateFilterUsesMod = "create-filter-uses-mod",
    /// A grant with the id of a live lease replaces that lease instead of being rejected.
    GrantReplacesLease = "grant-replaces-lease",
    /// A cancelled Lock or Campaign call leaves its key in the queue, where it blocks later callers
    /// until its lease ends.
    AbandonedWaiterStays = "abandoned-waiter-stays",
    /// A follower reuses the number of a forwarded request that its caller abandoned, so the
    /// leader's late response goes to another caller.
    ForwardNumberReused = "forward-number-reused",
    /// A failed log sync is retried and the retry is trusted, although the failure discarded the
    /// unwritten data (PostgreSQL, 2018).
    FailedSyncRetried = "failed-sync-retried",
    /// A follower overwrites conflicting entries without logging the truncation, so a restart
    /// restores those that were not yet overwritten.
    TruncationNotLogged = "truncation-not-logged",
    /// A node ignores an I/O error while saving its vote, so a restart takes it back to an earlier
    /// vote.
    VoteErrorIgnored = "vote-error-ignored",
    /// A restarted node does not copy its recovered vote into new log segments, so it loses the
    /// vote if it purges the old segments and restarts again.
    SecondRestartLosesVote = "second-restart-loses-vote",
    /// Installing a snapshot does not reset the cache of recent changes, so watches on that node
    /// miss the events that the snapshot covers.
    WatchSkipsSnapshot = "watch-skips-snapshot",
    /// A watch from a future revision starts at the current revision, so it delivers earlier events
    /// than requested.
    FutureWatchStartsNow = "future-watch-starts-now",
    /// A put with `ignore_lease` detaches the key from its lease instead of keeping the lease.
    IgnoreLeaseDetaches = "ignore-lease-detaches",
    /// A transaction's comparison over a key range checks only the first key of the range.
    RangeCompareFirstKey = "range-compare-first-key",
    /// Cancelling a watch also stops the events of the stream's other watches on the same key or
    /// range.
    CancelSilencesSameKey = "cancel-silences-same-key",
    /// The Election API's Resign call ignores the leader key's revision, so a key from an earlier
    /// campaign ends a later campaign with the same lease.
    StaleResignDeletes = "stale-resign-deletes",
    /// The previous snapshot is deleted before the new one gets its final name, so a crash in
    /// between leaves a purged log and no snapshot.
    OldSnapshotRemovedFirst = "old-snapshot-removed-first",
    /// A leader uses its applied index as the read index, so a read can miss a write that a
    /// follower has already applied and returned.
    ReadIndexFromApplied = "read-index-from-applied",
    /// A keep-alive succeeds although the leader has already decided to expire the lease.
    RenewDuringExpiry = "renew-during-expiry",
    /// A log segment that is enlarged for one large entry records the default size, so recovery
    /// rejects it as corrupt.
    LargeEntryBreaksLog = "large-entry-breaks-log",
    /// Installing a snapshot keeps the node's old membership, so the node misses the membership
    /// changes that the snapshot covers.
    SnapshotKeepsMembers = "snapshot-keeps-members",
    /// A waiting Lock or Campaign call succeeds when its queue moves to another Raft group.
    MovedWaiterAcquires = "moved-waiter-acquires",
    /// A watch that catches up skips the first revision that does not fit into a full batch.
    FullBatchSkips = "full-batch-skips",
    /// A node without a leader serves requests whose metadata requires one.
    RequireLeaderIgnored = "require-leader-ignored",
    /// A node without a leader does not end the streams whose metadata requires one.
    StreamOutlivesLeader = "stream-outlives-leader",
    /// A leader takes the removal of another member for its own, and exits normally.
    WrongMemberLeaves = "wrong-member-leaves",
    /// A batch of entries has a fixed deadline and is then sent again whole, so a member behind a
    /// slow link or with a slow disk never catches up.
    FixedAppendDeadline = "fixed-append-deadline",
    /// A snapshot's deadline assumes a transfer at 4 MB/s, and each retry starts again, so a member
    /// behind a slow link never installs a large snapshot.
    FixedSnapshotDeadline = "fixed-snapshot-deadline",
    /// A vote request is abandoned after one election timeout, so no leader is elected while a
    /// needed voter takes longer to sync (openraft 0.10's alphas).
    FixedVoteDeadline = "fixed-vote-deadline",
    /// A leader announces an entry of an earlier term as committed once a majority stores it (Raft
    /// 5.4.2, figure 8).
    CommitOldTerm = "commit-old-term",
    /// A candidate counts a late vote from an earlier term towards its current election.
    StaleVoteCounts = "stale-vote-counts",
    /// A member takes a live connection as proof that its peer is only slow, so one lost message,
    /// such as the response to a snapshot, blocks its call for many election timeouts.
    LostMessageStalls = "lost-message-stalls",
    /// A leader that accepts no connections keeps leading, so no other member can forward requests.
    UnreachableLeaderStays = "unreachable-leader-stays",
    /// The leaders of two Raft groups keep leading although the link between them is cut, so shards
    /// cannot move and the keys of expired leases remain.
    SplitLeadersStay = "split-leaders-stay",
}

impl From<Bug> for squall_env::Bug {
    fn from(bug: Bug) -> squall_env::Bug {
        squall_env::Bug(bug.name())
    }
}

impl Bug {
    /// The entries that select an alternative setting instead of a defect.
    pub const SETTINGS: &'static [Self] = &[
        Self::OpenraftPreVote,
        Self::OpenraftBackoff,
        Self::OpenraftBroadcast,
        Self::OpenraftClocks,
        Self::OpenraftSnapshotTimeout,
        Self::OpenraftSnapshots,
        Self::OpenraftCommitted,
        Self::OpenraftSequential,
        Self::OpenraftTransfer,
        Self::OpenraftRetain,
        Self::OpenraftLogReversion,
    ];

    /// Returns the bug with this name, if there is one.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|b| b.name() == name)
    }
}

#[cfg(test)]
mod tests {
    use super::Bug;
    use std::collections::BTreeSet;

    #[test]
    fn names_are_unique_and_round_trip() {
        for &bug in Bug::ALL {
            assert_eq!(Bug::from_name(bug.name()), Some(bug));
        }
        assert_eq!(Bug::from_name("no-such-bug"), None);
        let names = BTreeSet::from_iter(Bug::ALL.iter().map(|bug| bug.name()));
        assert_eq!(names.len(), Bug::ALL.len());
    }
}
