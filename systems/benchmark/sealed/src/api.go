// The clients' API: GET /data/KEY, and POST /data/KEY?op=KIND with a form.

package main

import (
	"io"
	"net/http"
	"time"
)

const (
	// The request had no effect.
	statusRejected = http.StatusServiceUnavailable
	// The request may have taken effect.
	statusUnknown = http.StatusGatewayTimeout
	writeTimeout  = 3 * time.Second
)

var sharedOperation Operation

func (r *replica) serveClient(w http.ResponseWriter, request *http.Request) {
	switch primary := r.currentStatus().View.Primary; {
	case request.ParseForm() != nil:
		w.WriteHeader(http.StatusUnprocessableEntity)
	case primary != r.address && primary != "":
		http.Redirect(w, request, "http://"+primary+request.RequestURI, http.StatusTemporaryRedirect)
	case request.Method == http.MethodGet:
		r.read(w, request.URL.Path)
	default:
		w.WriteHeader(r.write(request))
	}
}

func (r *replica) read(w http.ResponseWriter, key string) {
	view := r.leasedView()
	value, exists := r.store.get(key)
	switch {
	case view == 0 || view != r.leasedView():
		w.WriteHeader(statusRejected)
	case !exists:
		w.WriteHeader(http.StatusNotFound)
	default:
		r.audit.readReturns(key, value)
		io.WriteString(w, value)
	}
}

func (r *replica) write(request *http.Request) int {
	operation := &Operation{}
	if bug == handlersShareOperation {
		operation = &sharedOperation
	}
	operation.Key = request.URL.Path
	operation.Value = request.PostForm.Get("value")
	operation.Expected = request.PostForm.Get("expected")
	operation.Kind = request.URL.Query().Get("op")
	queued := *operation
	result := r.writes.add(queued)
	auditOperation(queued, request)
	r.signal()
	timeout := time.NewTimer(writeTimeout)
	defer timeout.Stop()
	select {
	case status := <-result:
		return status
	case <-timeout.C:
		return statusUnknown
	}
}
