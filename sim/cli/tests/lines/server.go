// An HTTP counter whose comments state which lines the test's sweep reaches.
package main

import (
	"fmt"
	"net/http"
	"sync/atomic"
)

var count int64

func serve(w http.ResponseWriter, r *http.Request) {
	switch r.Method {
	case "POST":
		atomic.AddInt64(&count, 1) // reached
	case "DELETE":
		fmt.Println("reset") // unreached
	}
	fmt.Fprint(w, atomic.LoadInt64(&count))
}

func main() {
	panic(http.ListenAndServe(":80", http.HandlerFunc(serve)))
}
