package node

import (
	"errors"
	"io"
	"net"
	"testing"
)

// Transport and gossip close such a connection without the warning that advises --insecure.
func TestClientThatHasHungUpIsANetworkError(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	client, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	server, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()

	if err := (ownUser{}).CheckAccepted(server); err != nil {
		t.Errorf("while it is open: %v", err)
	}
	client.Close()
	if _, err := io.ReadAll(server); err != nil { // waits until the close has arrived
		t.Fatal(err)
	}
	if err := (ownUser{}).CheckAccepted(server); !errors.Is(err, io.EOF) {
		t.Errorf("after it has closed: got %v, want EOF", err)
	}
}
