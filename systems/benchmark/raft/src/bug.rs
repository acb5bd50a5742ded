//! The bug that the variable `BUG` selects. `bugs.yaml` describes each one.

use std::{
    env,
    io::{self, Write},
    process,
    sync::{
        OnceLock,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
};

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

    /// Reports that this bug's condition arose, if it is the selected bug.
    pub fn reached_if(self, condition: bool) {
        static REPORTED: AtomicBool = AtomicBool::new(false);
        if condition && self.on() {
            report(&REPORTED, "reached");
        }
    }

    /// Reports that this bug was reached and did damage, if it is the selected bug.
    pub fn triggered_if(self, condition: bool) {
        static REPORTED: AtomicBool = AtomicBool::new(false);
        if condition && self.on() {
            self.reached_if(true);
            report(&REPORTED, "triggered");
        }
    }
}

/// Writes a mark once. A write can switch threads, so it must not occur in the window of a race.
fn report(reported: &AtomicBool, mark: &str) {
    if !reported.load(Relaxed) && !reported.swap(true, Relaxed) {
        let line = format!(
            r#"{{"antithesis_assert": {{"message": "planted bug {mark}", "assert_type": "reachability", "must_hit": true, "hit": true, "condition": true}}}}"#
        ) + "\n";
        _ = io::stderr().write(line.as_bytes());
    }
}
