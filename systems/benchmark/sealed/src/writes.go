// The writes that wait for the primary's next batch.

package main

import "sync"

type write struct {
	operation Operation
	status    chan int
	// For the audit: the queue's number of batches when the write arrived, and whether it was rejected while queued.
	batch    int
	rejected bool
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
	// batches counts the calls of take, which only the primary's loop makes.
	batches int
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
		rejectedWritesStayQueued.reachedIf(true)
		w.rejected = true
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
	w := &write{operation: operation, status: make(chan int, 1), batch: q.batches}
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
	q.batches++
	rejectedWritesStayQueued.triggeredIf(len(batch) > 0 && batch[0].rejected)
	q.pending = nil
	if bug == batchSharesArray {
		q.pending = batch[:0]
	}
	return batch
}
