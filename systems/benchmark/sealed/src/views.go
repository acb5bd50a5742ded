// The view service.

package main

import (
	"fmt"
	"net/http"
	"sort"
	"sync"
	"time"
)

const (
	pingInterval = 200 * time.Millisecond
	// A primary that is silent for this long is replaced.
	failureTimeout = time.Second
	// The margin allows each clock to drift by 10%.
	leaseDuration = failureTimeout * 3 / 4
)

// A View lists the replicas that have every acknowledged write.
type View struct {
	Number  int
	Primary string
	Backups []string
}

// Status is the response to a ping. It renews the lease of the view's primary.
type Status struct {
	View View
	// Spares are the live replicas outside the view.
	Spares []string
}

type viewService struct {
	mu       sync.Mutex
	view     View
	lastPing map[string]time.Time

	// For the audit: the monotonic time of the primary's last ping or of the start, and how the primary was chosen.
	primarySeen     time.Time
	primaryWasSpare bool
}

func contains(list []string, wanted string) bool {
	return len(without(list, wanted)) < len(list)
}

func without(list []string, unwanted string) (rest []string) {
	for _, item := range list {
		if item != unwanted {
			rest = append(rest, item)
		}
	}
	return rest
}

func startViewService() http.Handler {
	s := &viewService{lastPing: map[string]time.Time{}, primarySeen: time.Now()}
	viewRenameNotSynced.reachedIf(load("view", &s.view))
	syncDirectory()
	// The primary may hold a lease from before the restart.
	if s.view.Number > 0 && bug != restartForgetsLease {
		s.lastPing[s.view.Primary] = time.Now()
	}
	mux := http.NewServeMux()
	handle(mux, "/ping", s.ping)
	handle(mux, "/propose", s.propose)
	return mux
}

func (s *viewService) ping(from string) Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	monotonic := now
	if bug == failureDetectorOnWallClock {
		now = now.Round(0)
	}
	s.lastPing[from] = now
	eligible := s.view.Number == 0 || contains(s.view.Backups, from) || bug == sparePromoted
	replaced := eligible && now.Sub(s.lastPing[s.view.Primary]) > failureTimeout
	if contains(s.view.Backups, from) {
		auditFailover(replaced, monotonic.Sub(s.primarySeen))
	}
	if replaced {
		s.primaryWasSpare = s.view.Number > 0 && !contains(s.view.Backups, from)
		sparePromoted.reachedIf(s.primaryWasSpare)
		s.publish(from, without(s.view.Backups, from))
	}
	if from == s.view.Primary {
		s.primarySeen = monotonic
	}
	status := Status{View: s.view}
	for address, last := range s.lastPing {
		if now.Sub(last) < 2*pingInterval && address != s.view.Primary && !contains(s.view.Backups, address) {
			status.Spares = append(status.Spares, address)
		}
	}
	sort.Strings(status.Spares)
	return status
}

// propose lets the primary change its backups. It returns nil if the proposal's view is outdated.
func (s *viewService) propose(proposal View) *View {
	s.mu.Lock()
	defer s.mu.Unlock()
	if proposal.Number != s.view.Number && bug != outdatedProposalAccepted {
		return nil
	}
	s.auditProposal(proposal)
	s.publish(proposal.Primary, proposal.Backups)
	view := s.view
	return &view
}

func (s *viewService) publish(primary string, backups []string) {
	s.view = View{s.view.Number + 1, primary, backups}
	replace("view", encode(s.view))
	if bug != viewRenameNotSynced {
		syncDirectory()
	}
	fmt.Println("published view", s.view)
}
