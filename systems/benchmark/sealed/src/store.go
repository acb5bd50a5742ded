// A replica's durable state: a checkpoint, and a journal of later updates.

package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"reflect"
	"sync"
)

const updatesPerCheckpoint = 100

type store struct {
	// writing serializes changes. They hold mu only while they change state, so reads do not wait for the disk.
	writing sync.Mutex
	mu      sync.RWMutex
	state   State
	journal *os.File

	// For the audit: whether a checkpoint existed at the start, and a counter that is odd while an update is applied.
	restarted bool
	changes   int
}

func openStore() *store {
	journal, err := os.OpenFile("journal", os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o644)
	must(err)
	s := &store{state: State{Values: map[string]string{}}, journal: journal}
	s.restarted = load("checkpoint", &s.state)
	backupSkipsSync.reachedIf(s.state.Version.View > 0)
	transferNotSaved.reachedIf(s.restarted)
	s.replay()
	// This drops a torn tail, and saves pages that a failed sync left only in the cache.
	s.checkpoint()
	return s
}

func (s *store) replay() {
	data, err := io.ReadAll(s.journal)
	must(err)
	journalClearedFirst.reachedIf(s.restarted && len(data) == 0)
	reader := bufio.NewReader(bytes.NewReader(data))
	readLine := reader.ReadBytes
	if bug == longRecordEndsReplay {
		readLine = reader.ReadSlice
	}
	var saved []byte
	for {
		var update Update
		if line, err := readLine('\n'); err != nil || json.Unmarshal(line, &update) != nil {
			if err == bufio.ErrBufferFull {
				auditLongRecord(string(line), reader, s.state.Version.next())
			}
			journalReplayedTwice.triggeredIf(saved != nil && !bytes.Equal(saved, encode(s.state)))
			return
		}
		transferNotSaved.triggeredIf(s.state.Version.next().before(update.Version))
		if bug == journalReplayedTwice && saved == nil && update.Version != s.state.Version.next() {
			bug.reachedIf(true)
			saved = encode(s.state)
		}
		if update.Version == s.state.Version.next() || bug == journalReplayedTwice {
			s.state.apply(update)
		}
	}
}

func (s *store) checkpoint() {
	fmt.Println("checkpoint at", s.state.Version)
	if bug == journalClearedFirst {
		s.clearJournal()
	}
	replace("checkpoint", encode(s.state))
	syncDirectory()
	s.clearJournal()
}

func (s *store) clearJournal() {
	must(s.journal.Truncate(0))
	must(s.journal.Sync())
}

func (s *store) get(key string) (string, bool) {
	if bug != readWithoutLock {
		s.mu.RLock()
		defer s.mu.RUnlock()
	}
	changes := s.changes
	value, exists := s.state.Values[key]
	readWithoutLock.reachedIf(changes%2 == 1 || changes != s.changes)
	return value, exists
}

func (s *store) export() json.RawMessage {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return encode(s.state)
}

// enter moves the state to a new view, after which updates of earlier views are rejected.
func (s *store) enter(view int) (Version, bool) {
	s.writing.Lock()
	defer s.writing.Unlock()
	if s.state.Version.View >= view {
		return Version{}, false
	}
	outdated := view-s.state.Version.View > maxViewsBehind
	joinBeforeTransfer.triggeredIf(outdated)
	transferNotSaved.triggeredIf(outdated && s.restarted)
	s.mu.Lock()
	s.state.Version.View = view
	s.mu.Unlock()
	s.checkpoint()
	return s.state.Version, true
}

// install adopts a primary's state, and reports whether the store now has that version.
func (s *store) install(state State) bool {
	s.writing.Lock()
	defer s.writing.Unlock()
	if s.state.Version.before(state.Version) {
		if bug == longerStateKept && s.state.Version.Sequence >= state.Version.Sequence {
			bug.reachedIf(s.state.Version.Sequence > state.Version.Sequence)
			bug.triggeredIf(!reflect.DeepEqual(s.state.Values, state.Values))
			state.Values = s.state.Values
		}
		s.mu.Lock()
		s.state = state
		s.mu.Unlock()
		if bug != transferNotSaved {
			s.checkpoint()
		}
	}
	return s.state.Version == state.Version
}

// update stores and applies the next update. It accepts a repeat of the last one without effect.
func (s *store) update(update Update, durably bool) (statuses []int, ok bool) {
	s.writing.Lock()
	defer s.writing.Unlock()
	repeated := update.Version == s.state.Version
	if update.Version != s.state.Version.next() && !(repeated && bug == repeatedUpdateApplied) {
		return nil, repeated
	}
	var before []byte
	if repeated {
		repeatedUpdateApplied.reachedIf(true)
		before = encode(s.state)
	}
	_, err := s.journal.Write(append(encode(update), '\n'))
	if bug != journalErrorIgnored {
		must(err)
	}
	journalErrorIgnored.reachedIf(err != nil)
	if durably {
		must(s.journal.Sync())
	}
	s.mu.Lock()
	s.changes++
	statuses = s.state.apply(update)
	s.changes++
	s.mu.Unlock()
	journalErrorIgnored.triggeredIf(err != nil)
	repeatedUpdateApplied.triggeredIf(repeated && !bytes.Equal(before, encode(s.state)))
	if update.Version.Sequence%updatesPerCheckpoint == 0 {
		fmt.Println("the journal is full")
		s.checkpoint()
	}
	return statuses, true
}
