// A primary-backup store. A view service names the primary and its backups, and grants read leases.
package main

import (
	"fmt"
	"net"
	"net/http"
	"os"
)

func main() {
	selectBug()
	args := os.Args[1:]
	switch {
	case len(args) == 2 && args[0] == "views":
		serve(listen(args[1]), startViewService())
	case len(args) == 3 && args[0] == "replica":
		store := openStore()
		listener := listen(args[1])
		serve(listener, startReplica(listener.Addr().String(), args[2], store))
	default:
		fmt.Fprintln(os.Stderr, "usage: sealed views ADDRESS | sealed replica ADDRESS VIEWS_ADDRESS")
		os.Exit(2)
	}
}

func listen(address string) net.Listener {
	listener, err := net.Listen("tcp", address)
	must(err)
	return listener
}

func serve(listener net.Listener, handler http.Handler) {
	fmt.Println("listening on", listener.Addr())
	must(http.Serve(listener, handler))
}

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "fatal:", err)
		os.Exit(1)
	}
}
