// A replica's knowledge of the view, and its lease.

package main

import (
	"net/http"
	"sync"
	"time"
)

type replica struct {
	address, views string
	store          *store
	writes         *writeQueue
	// wake signals the primary's loop after a new write or status.
	wake chan struct{}

	mu       sync.Mutex
	status   Status
	leaseEnd time.Time
	// established is the last view in which this process gave its state to all backups.
	established int

	audit replicaAudit
}

func startReplica(address, views string, store *store) http.Handler {
	r := &replica{address: address, views: views, store: store, writes: &writeQueue{}, wake: make(chan struct{}, 1)}
	go r.runPings()
	go r.runPrimary()
	mux := http.NewServeMux()
	mux.HandleFunc("/data/", r.serveClient)
	handle(mux, "/install", store.install)
	handle(mux, "/update", func(update Update) bool {
		_, ok := store.update(update, bug != backupSkipsSync)
		return ok
	})
	return mux
}

func (r *replica) runPings() {
	for ; ; time.Sleep(pingInterval) {
		var status Status
		sent := time.Now()
		if call(viewClient, r.views, "/ping", r.address, &status) {
			r.observe(status, sent, leaseEnd(sent))
		}
	}
}

func leaseEnd(sent time.Time) time.Time {
	switch bug {
	case leaseOnWallClock:
		sent = sent.Round(0)
	case leaseStartsAtResponse:
		sent = time.Now()
	case leaseWithoutMargin:
		return sent.Add(failureTimeout)
	}
	return sent.Add(leaseDuration)
}

func (r *replica) observe(status Status, sent, leaseEnd time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.audit.statusArrives(r.status.View, status.View, sent)
	if status.View.Number >= r.status.View.Number {
		r.status = status
		if status.View.Primary == r.address && !leaseEnd.IsZero() {
			r.leaseEnd, r.audit.leaseSince = leaseEnd, sent
		}
		r.signal()
	}
}

func (r *replica) signal() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

func (r *replica) currentStatus() Status {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.status
}

// leasedView returns the view in which this replica may serve reads, or 0.
func (r *replica) leasedView() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.established == r.status.View.Number && time.Now().Before(r.leaseEnd) {
		r.audit.leaseIsUsed()
		return r.established
	}
	return 0
}
