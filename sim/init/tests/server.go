// A durable key-value service in Go, which CI runs under the supervisor.
package main

import (
	"io"
	"log"
	"net/http"
	"os"
	"path"
	"runtime"
	"sync"
)

var lock sync.Mutex

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func syncPath(name string) {
	file, err := os.Open(name)
	must(err)
	must(file.Sync())
	must(file.Close())
}

func handle(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	lock.Lock()
	defer lock.Unlock()
	key := path.Base(r.URL.Path)
	if r.Method == http.MethodPut {
		must(os.WriteFile("pending", body, 0o644))
		syncPath("pending")
		must(os.Rename("pending", key))
		syncPath(".")
		// The collector makes the runtime send signals to its threads.
		go runtime.GC()
	} else if value, err := os.ReadFile(key); os.IsNotExist(err) {
		w.WriteHeader(http.StatusNotFound)
	} else {
		must(err)
		_, _ = w.Write(value)
	}
}

func main() {
	// Completes a write that a kill interrupted.
	syncPath(".")
	log.Fatal(http.ListenAndServe(":8080", http.HandlerFunc(handle)))
}
