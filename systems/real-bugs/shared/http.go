// The HTTP front end of the Go servers. SIGTERM closes the store and exits.
package main

import (
	"bytes"
	"crypto/sha1"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
)

// A store is a durable map. Put and Delete return when the change is durable.
type store interface {
	Put(key string, value []byte) error
	Delete(key string) error
	// Get returns no bytes if the key has no value.
	Get(key string) ([]byte, error)
	// Scan returns the values of the keys that start with prefix, at one moment.
	Scan(prefix string) ([][]byte, error)
	Close() error
}

// A register is the key PATH/, and each member of a set is a key PATH/HASH.
func perform(db store, request *http.Request) ([]byte, error) {
	key := request.URL.Path + "/"
	body, err := io.ReadAll(request.Body)
	switch {
	case err != nil:
		return nil, err
	case request.Method == http.MethodPut:
		return nil, db.Put(key, body)
	case request.Method == http.MethodPost:
		return nil, db.Put(fmt.Sprintf("%s%x", key, sha1.Sum(body)), body)
	case request.Method == http.MethodDelete:
		return nil, db.Delete(key)
	case strings.HasPrefix(key, "/set/"):
		members, err := db.Scan(key)
		return bytes.Join(members, []byte(" ")), err
	default:
		return db.Get(key)
	}
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: server HOST:PORT")
	}
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)
	db, err := open()
	if err != nil {
		log.Fatal("cannot open the database: ", err)
	}
	go func() {
		<-stop
		if err := db.Close(); err != nil {
			log.Fatal("cannot close the database: ", err)
		}
		os.Exit(0)
	}()
	log.Fatal(http.ListenAndServe(os.Args[1], http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		reply, err := perform(db, request)
		if err != nil {
			log.Printf("%s failed: %v", request.Method, err)
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		_, _ = w.Write(reply)
	})))
}
