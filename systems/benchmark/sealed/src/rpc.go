// Calls between nodes, as JSON over HTTP.

package main

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"time"
)

var (
	replicaClient = &http.Client{Timeout: 400 * time.Millisecond}
	viewClient    = &http.Client{Timeout: time.Second}
	bulkClient    = &http.Client{Timeout: 2 * time.Second}
)

func encode(value any) []byte {
	data, err := json.Marshal(value)
	must(err)
	return data
}

// call reports whether a response arrived.
func call(client *http.Client, address, path string, request, response any) bool {
	reply, err := client.Post("http://"+address+path, "application/json", bytes.NewReader(encode(request)))
	if err != nil {
		return false
	}
	defer reply.Body.Close()
	body, err := io.ReadAll(reply.Body)
	return err == nil && reply.StatusCode == http.StatusOK && json.Unmarshal(body, response) == nil
}

func handle[Request, Response any](mux *http.ServeMux, path string, method func(Request) Response) {
	mux.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) {
		var request Request
		if err := json.NewDecoder(r.Body).Decode(&request); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		w.Write(encode(method(request)))
	})
}
