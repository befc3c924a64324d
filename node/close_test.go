package node

import (
	"net"
	"testing"
	"testing/synctest"
)

// A bubble fails if one of its goroutines is left behind.
func TestNodeThatNeverServesLeavesNoGoroutine(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	cfg := quietConfig(t, t.TempDir())
	cfg.Gossip = taken.Addr().String()
	synctest.Test(t, func(t *testing.T) {
		n, err := New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := New(cfg); err == nil {
			t.Error("a second node has the same port and directory")
		}
		if err := n.Close(); err != nil {
			t.Error(err)
		}
		if n, err = New(cfg); err != nil {
			t.Fatal(err)
		}
		if n.Run(t.Context()) == nil {
			t.Error("the node runs although its port for gossip is taken")
		}
	})
}
