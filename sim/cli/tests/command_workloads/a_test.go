// Tests for the server in service.c.
package a

import (
	"io"
	"net"
	"os"
	"sync"
	"testing"
)

func TestSkip(t *testing.T) { t.Skip() }

func TestLocal(t *testing.T) {
	var group sync.WaitGroup
	for i := 0; i < 4; i++ {
		group.Add(1)
		go group.Done()
	}
	group.Wait()
}

func TestCount(t *testing.T) {
	server, err := net.Dial("tcp", os.Getenv("HOST")+":80")
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	server.Write([]byte("?"))
	if count, _ := io.ReadAll(server); count[0] != 1 {
		t.Errorf("got %d, want 1", count[0])
	}
}
