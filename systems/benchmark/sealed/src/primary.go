// The primary. It leads only views that it proposed, and each only once, so a version identifies one state.

package main

import (
	"fmt"
	"net/http"
	"time"
)

const (
	sendAttempts = 2
	joinBackoff  = 2 * time.Second
)

func (r *replica) runPrimary() {
	var proposal View
	for range r.wake {
		if current := r.currentStatus().View; current.Number > proposal.Number {
			proposal = current
			if current.Primary != r.address {
				r.audit.replacedBy(current.Primary)
			}
		}
		var view *View
		if proposal.Primary == r.address && call(viewClient, r.views, "/propose", proposal, &view) && view != nil {
			r.observe(Status{View: *view}, time.Time{}, time.Time{})
			proposal = View{view.Number, r.address, r.lead(*view)}
			r.signal()
		}
	}
}

// lead serves writes until the view must change, and returns the backups for the next one.
func (r *replica) lead(view View) []string {
	version, ok := r.store.enter(view.Number)
	if !ok {
		return view.Backups
	}
	if reached := r.transfer(view.Backups); len(reached) < len(view.Backups) {
		return reached
	}
	r.audit.backupsConfirm(nil, nil)
	r.mu.Lock()
	r.established = view.Number
	r.mu.Unlock()
	fmt.Println("primary of view", view.Number)
	defer fmt.Println("leaving view", view.Number)
	r.writes.open()
	defer r.writes.close()
	return r.serveWrites(view, version)
}

func (r *replica) serveWrites(view View, version Version) []string {
	var nextJoin time.Time
	for {
		<-r.wake
		status := r.currentStatus()
		if status.View.Number != view.Number {
			return view.Backups
		}
		if len(status.Spares) > 0 && time.Now().After(nextJoin) {
			joined := status.Spares
			if bug != joinBeforeTransfer {
				joined = r.transfer(joined)
			}
			if len(joined) > 0 {
				joinBeforeTransfer.reachedIf(version.Sequence > 0)
				fmt.Println("adding backups", joined)
				return append(joined, view.Backups...)
			}
			nextJoin = time.Now().Add(joinBackoff)
		}
		if batch := r.writes.take(); len(batch) > 0 {
			version = version.next()
			if reached, ok := r.commit(view, version, batch); !ok {
				return reached
			}
		}
	}
}

// commit stores a batch on all backups and then locally, so reads see only what every member has.
func (r *replica) commit(view View, version Version, batch []*write) (reached []string, ok bool) {
	update := Update{Version: version}
	for _, w := range batch {
		update.Operations = append(update.Operations, w.operation)
	}
	var statuses []int
	if bug == appliedBeforeReplication {
		r.audit.unreplicated.Store(&update)
		statuses, ok = r.store.update(update, true)
	}
	reached = broadcast(replicaClient, view.Backups, "/update", update)
	complete := len(reached) == len(view.Backups)
	acknowledge := complete || bug == replyBeforeBackupRemoved
	if acknowledge && bug != appliedBeforeReplication {
		statuses, ok = r.store.update(update, true)
	}
	r.audit.backupsConfirm(view.Backups, reached)
	replyBeforeBackupRemoved.reachedIf(ok && !complete)
	partialWriteRejected.reachedIf(!(acknowledge && ok))
	overwritten := false
	for i, w := range batch {
		overwritten = overwritten || w.batch == r.writes.batches
		switch {
		case acknowledge && ok:
			w.finish(statuses[i])
		case bug == partialWriteRejected:
			w.finish(statusRejected)
		default:
			w.finish(statusUnknown)
		}
	}
	batchSharesArray.triggeredIf(overwritten)
	return reached, ok && complete
}

func (r *replica) transfer(targets []string) []string {
	return broadcast(bulkClient, targets, "/install", r.store.export())
}

// broadcast sends a request to all targets in parallel, and returns those that accepted it.
func broadcast(client *http.Client, targets []string, path string, request any) (reached []string) {
	results := make([]chan bool, len(targets))
	for i := range targets {
		results[i] = make(chan bool, 1)
		go func(i int) { results[i] <- send(client, targets[i], path, request) }(i)
	}
	for i, target := range targets {
		if <-results[i] {
			reached = append(reached, target)
		}
	}
	return reached
}

func send(client *http.Client, target, path string, request any) (accepted bool) {
	for attempt := 0; attempt < sendAttempts; attempt++ {
		if call(client, target, path, request, &accepted) {
			return accepted
		}
	}
	return false
}
