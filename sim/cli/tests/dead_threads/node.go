// A server whose first argument selects what its handler does with the one request that it sends itself.
package main

import (
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"time"
)

func main() {
	if len(os.Args) > 2 {
		log.SetOutput(os.Stdout)
	}
	var counts map[string]int
	listener, _ := net.Listen("tcp", ":80")
	go http.Serve(listener, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		if os.Args[1] == "aborts" {
			panic("the database is down")
		}
		counts["requests"]++
	}))
	fmt.Println("ready")
	http.Get("http://127.0.0.1/")
	time.Sleep(time.Hour)
}
