//! The bug that the variable `BUG` selects. `bugs.yaml` describes each one.

use std::{env, process, sync::OnceLock};

macro_rules! bugs {
    ($($variant:ident = $name:literal,)*) => {
        #[derive(Clone, Copy, PartialEq)]
        pub enum Bug { $($variant),* }
        const NAMES: &[(&str, Bug)] = &[$(($name, Bug::$variant)),*];
    };
}

bugs! {
    None = "none",
    FollowerSkipsSync = "follower-skips-sync",
    LeaderCountsUnsyncedEntries = "leader-counts-unsynced-entries",
    SnapshotNotSynced = "snapshot-not-synced",
    VoteNotSaved = "vote-not-saved",
    InstalledSnapshotNotSaved = "installed-snapshot-not-saved",
    LogPurgedBeforeSnapshot = "log-purged-before-snapshot",
    TornTailIsFatal = "torn-tail-is-fatal",
    VoteRewrittenInPlace = "vote-rewritten-in-place",
    ReplayKeepsReplacedEntries = "replay-keeps-replaced-entries",
    ReadWithoutQuorum = "read-without-quorum",
    ReadBeforeFirstCommit = "read-before-first-commit",
    VoteComparesOnlyLength = "vote-compares-only-length",
    LateVoteCounted = "late-vote-counted",
    ProposalMatchedByIndex = "proposal-matched-by-index",
    FollowerCommitsUnmatchedEntries = "follower-commits-unmatched-entries",
    RetryGetsNewSequence = "retry-gets-new-sequence",
    LastAttemptDecidesOutcome = "last-attempt-decides-outcome",
    ConnectionReusedAfterTimeout = "connection-reused-after-timeout",
    SnapshotOmitsSessions = "snapshot-omits-sessions",
    CompareOutsideLog = "compare-outside-log",
    SnapshotIndexReadLater = "snapshot-index-read-later",
    ProposalIndexReadLater = "proposal-index-read-later",
    ElectionTimerOnWallClock = "election-timer-on-wall-clock",
    NegativeLatencyPanics = "negative-latency-panics",
    SessionIdsFromClock = "session-ids-from-clock",
}

static SELECTED: OnceLock<Bug> = OnceLock::new();

pub fn select() {
    let name = env::var_os("BUG").unwrap_or("none".into());
    let Some((_, bug)) = NAMES.iter().find(|(known, _)| name == *known) else {
        eprintln!("unknown BUG {name:?}; expected none or a name from bugs.yaml");
        process::exit(2);
    };
    _ = SELECTED.set(*bug);
}

impl Bug {
    pub fn on(self) -> bool {
        SELECTED.get() == Some(&self)
    }
}
