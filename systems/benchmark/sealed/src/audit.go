// Bookkeeping for the marks `reached` and `triggered`. No decision of the service depends on it.

package main

import (
	"bufio"
	"encoding/json"
	"net/http"
	"reflect"
	"strings"
	"sync/atomic"
	"time"
)

// A backup that takes over is normally at most three views behind: one that was not established, the promotion and its own proposal.
const maxViewsBehind = 3

type replicaAudit struct {
	// The replica's mutex guards these: when it learned of its view, and when it requested its lease.
	viewSince, leaseSince time.Time
	// missed lists the backups that did not confirm the last batch, until the next view. Only the primary's loop uses it.
	missed []string
	// unreplicated is the batch that some backups may lack, and exposed is whether a read has returned part of it.
	unreplicated atomic.Pointer[Update]
	exposed      atomic.Bool
}

// statusArrives takes the time of the ping, which is zero for the response to a proposal.
func (a *replicaAudit) statusArrives(known, view View, sent time.Time) {
	if bug != viewRenameNotSynced {
		return
	}
	reverted := view.Number < known.Number && sent.After(a.viewSince)
	bug.triggeredIf(reverted || view.Number == known.Number && !reflect.DeepEqual(view, known))
	if view.Number > known.Number {
		a.viewSince = time.Now()
	}
}

func (a *replicaAudit) leaseIsUsed() {
	if bug == leaseOnWallClock || bug == leaseStartsAtResponse || bug == leaseWithoutMargin {
		age := time.Since(a.leaseSince)
		bug.reachedIf(age > leaseDuration)
		bug.triggeredIf(age > failureTimeout && bug != leaseWithoutMargin)
	}
}

func (a *replicaAudit) readReturns(key, value string) {
	if update := a.unreplicated.Load(); update != nil {
		for _, op := range update.Operations {
			if op.Key == key && strings.Contains(value, op.Value) {
				a.exposed.Store(true)
				appliedBeforeReplication.reachedIf(true)
			}
		}
	}
}

// backupsConfirm records which of the backups have everything that the primary has.
func (a *replicaAudit) backupsConfirm(backups, confirmed []string) {
	a.missed = backups
	for _, backup := range confirmed {
		a.missed = without(a.missed, backup)
	}
	if len(a.missed) == 0 && bug == appliedBeforeReplication {
		a.unreplicated.Store(nil)
		a.exposed.Store(false)
	}
}

func (a *replicaAudit) replacedBy(primary string) {
	lost := contains(a.missed, primary)
	replyBeforeBackupRemoved.triggeredIf(lost)
	appliedBeforeReplication.triggeredIf(lost && a.exposed.Load())
	a.backupsConfirm(nil, nil)
}

func auditOperation(queued Operation, request *http.Request) {
	if bug == handlersShareOperation {
		form := request.PostForm
		bug.triggeredIf(queued != Operation{request.URL.Query().Get("op"), request.URL.Path, form.Get("expected"), form.Get("value")})
	}
}

// auditLongRecord reads the rest of the record at which recovery stops.
func auditLongRecord(start string, reader *bufio.Reader, next Version) {
	var update Update
	rest, err := reader.ReadString('\n')
	longRecordEndsReplay.reachedIf(true)
	longRecordEndsReplay.triggeredIf(err == nil && json.Unmarshal([]byte(start+rest), &update) == nil && update.Version == next)
}

// auditFailover compares the decision to replace the primary with its silence on the monotonic clock.
func auditFailover(replaced bool, silence time.Duration) {
	// The previous process of the view service may have granted a lease just before this one started.
	restartForgetsLease.reachedIf(replaced && silence < leaseDuration)
	failureDetectorOnWallClock.reachedIf(replaced != (silence > failureTimeout))
	failureDetectorOnWallClock.triggeredIf(replaced && silence < leaseDuration || !replaced && silence > 2*failureTimeout)
}

func (s *viewService) auditProposal(proposal View) {
	outdated := proposal.Number != s.view.Number
	outdatedProposalAccepted.reachedIf(outdated)
	outdatedProposalAccepted.triggeredIf(outdated && proposal.Primary != s.view.Primary)
	for _, backup := range proposal.Backups {
		outdatedProposalAccepted.triggeredIf(outdated && !contains(s.view.Backups, backup))
	}
	sparePromoted.triggeredIf(s.primaryWasSpare)
}
