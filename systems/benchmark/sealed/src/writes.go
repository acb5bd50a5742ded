// The writes that wait for the primary's next batch.

package main

import "sync"

type write struct {
	operation Operation
	status    chan int
}

func (w *write) finish(status int) {
	select {
	case w.status <- status:
	default:
	}
}

type writeQueue struct {
	mu        sync.Mutex
	accepting bool
	pending   []*write
}

func (q *writeQueue) open() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.accepting = true
}

func (q *writeQueue) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, w := range q.pending {
		w.finish(statusRejected)
	}
	q.accepting = false
	if bug != rejectedWritesStayQueued {
		q.pending = nil
	}
}

func (q *writeQueue) add(operation Operation) <-chan int {
	q.mu.Lock()
	defer q.mu.Unlock()
	w := &write{operation, make(chan int, 1)}
	if q.accepting {
		q.pending = append(q.pending, w)
	} else {
		w.finish(statusRejected)
	}
	return w.status
}

func (q *writeQueue) take() []*write {
	q.mu.Lock()
	defer q.mu.Unlock()
	batch := q.pending
	q.pending = nil
	if bug == batchSharesArray {
		q.pending = batch[:0]
	}
	return batch
}
