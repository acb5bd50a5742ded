// Leaves goroutines behind at its exit, in the way that its argument names.
package main

import (
	"os"
	"sync"
	"time"
)

func nest(outer, inner sync.Locker) {
	outer.Lock()
	time.Sleep(10 * time.Millisecond)
	inner.Lock()
	inner.Unlock()
	outer.Unlock()
}

func hold(lock sync.Locker, duration time.Duration) {
	time.Sleep(5 * time.Millisecond)
	lock.Lock()
	time.Sleep(duration)
	lock.Unlock()
}

func main() {
	var a, b, c sync.Mutex
	var shared sync.RWMutex
	switch os.Args[1] {
	case "cycle":
		a.Lock()
		go hold(&a, 0)
		go nest(&b, &c)
		go nest(&c, &b)
	case "readers":
		go nest(shared.RLocker(), shared.RLocker())
		go hold(&shared, 0)
	case "abandoned":
		b.Lock()
		shared.RLock()
		go nest(&a, &b)
		go hold(&a, 0)
		go hold(&shared, 0)
		go nest(&c, shared.RLocker())
	case "sleeping":
		go hold(&b, time.Hour)
		go nest(&a, &b)
		go hold(&a, 0)
	case "queue":
		for i := 0; i < 50; i++ {
			go hold(&a, 200*time.Millisecond)
		}
	case "late-panic":
		a.Lock()
		go func() { a.Lock(); panic("unreachable") }()
	}
	go func() { <-make(chan int) }()
	time.Sleep(50 * time.Millisecond)
}
