package background

import (
	"sync"
	"testing"
)

// Ends before its goroutines have started.
func TestOppositeOrders(t *testing.T) {
	var index, file sync.Mutex
	go func() { index.Lock(); file.Lock(); file.Unlock(); index.Unlock() }()
	go func() { file.Lock(); index.Lock(); index.Unlock(); file.Unlock() }()
}

func TestFewPlaces(t *testing.T) {
	done := make(chan bool)
	go func() { close(done) }()
	<-done
}

func TestSlowerReply(t *testing.T) {
	replies, jobs := make(chan bool), make(chan bool)
	go func() { <-jobs }()
	for i := 0; i < 2; i++ {
		go func() { replies <- true }()
	}
	<-replies
}
