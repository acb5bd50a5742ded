// A key-value server for builds with the race detector. Its argument selects a bug: race or none.
package main

import (
	"io"
	"log"
	"net/http"
	"os"
	"sync"
	"time"
)

var (
	values sync.Map
	ticks  int
)

func tick() {
	time.Sleep(200 * time.Millisecond)
	ticks++
}

func serve(w http.ResponseWriter, r *http.Request) {
	if body, err := io.ReadAll(r.Body); err != nil {
		w.WriteHeader(http.StatusBadRequest)
	} else if r.Method == http.MethodPut {
		values.Store(r.URL.Path, body)
	} else if value, ok := values.Load(r.URL.Path); ok {
		w.Write(value.([]byte))
	} else {
		w.WriteHeader(http.StatusNotFound)
	}
}

func main() {
	go tick()
	if os.Args[1] == "race" {
		go tick()
	}
	log.Fatal(http.ListenAndServe(":8080", http.HandlerFunc(serve)))
}
