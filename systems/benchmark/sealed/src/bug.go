// The bug that the variable BUG selects. bugs.yaml describes each one.

package main

import (
	"fmt"
	"os"
	"sync/atomic"
)

var (
	backupSkipsSync            = define("backup-skips-sync")
	transferNotSaved           = define("transfer-not-saved")
	viewRenameNotSynced        = define("view-rename-not-synced")
	journalErrorIgnored        = define("journal-error-ignored")
	journalReplayedTwice       = define("journal-replayed-twice")
	journalClearedFirst        = define("journal-cleared-first")
	longRecordEndsReplay       = define("long-record-ends-replay")
	restartForgetsLease        = define("restart-forgets-lease")
	sparePromoted              = define("spare-promoted")
	joinBeforeTransfer         = define("join-before-transfer")
	outdatedProposalAccepted   = define("outdated-proposal-accepted")
	replyBeforeBackupRemoved   = define("reply-before-backup-removed")
	appliedBeforeReplication   = define("applied-before-replication")
	longerStateKept            = define("longer-state-kept")
	repeatedUpdateApplied      = define("repeated-update-applied")
	partialWriteRejected       = define("partial-write-rejected")
	rejectedWritesStayQueued   = define("rejected-writes-stay-queued")
	batchSharesArray           = define("batch-shares-array")
	readWithoutLock            = define("read-without-lock")
	handlersShareOperation     = define("handlers-share-operation")
	leaseOnWallClock           = define("lease-on-wall-clock")
	leaseStartsAtResponse      = define("lease-starts-at-response")
	leaseWithoutMargin         = define("lease-without-margin")
	failureDetectorOnWallClock = define("failure-detector-on-wall-clock")
)

type bugID int

var (
	bug  bugID
	bugs = map[string]bugID{"none": 0}
)

func define(name string) bugID {
	id := bugID(len(bugs))
	bugs[name] = id
	return id
}

func selectBug() {
	name, set := os.LookupEnv("BUG")
	id, known := bugs[name]
	if set && !known {
		fmt.Fprintf(os.Stderr, "unknown BUG %q; expected none or a name from bugs.yaml\n", name)
		os.Exit(2)
	}
	bug = id
}

var reportedReached, reportedTriggered atomic.Bool

// reachedIf reports that the bug's condition arose, if it is the selected bug.
func (b bugID) reachedIf(condition bool) {
	if condition && b == bug {
		report(&reportedReached, "reached")
	}
}

// triggeredIf reports that the bug was reached and did damage, if it is the selected bug.
func (b bugID) triggeredIf(condition bool) {
	if condition && b == bug {
		report(&reportedReached, "reached")
		report(&reportedTriggered, "triggered")
	}
}

// report writes a mark once. A write can switch threads, so it must not occur in the window of a race.
func report(reported *atomic.Bool, mark string) {
	if !reported.Load() && !reported.Swap(true) {
		os.Stderr.WriteString(`{"antithesis_assert": {"message": "planted bug ` + mark +
			`", "assert_type": "reachability", "must_hit": true, "hit": true, "condition": true}}` + "\n")
	}
}
