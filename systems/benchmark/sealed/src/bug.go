// The bug that the variable BUG selects. bugs.yaml describes each one.

package main

import (
	"fmt"
	"os"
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

var (
	bug  int
	bugs = map[string]int{"none": 0}
)

func define(name string) int {
	id := len(bugs)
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
