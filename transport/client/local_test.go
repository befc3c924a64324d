package client

import (
	"context"
	"testing"

	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client/inner"
)

// lateNode keeps the argument of a call, whose caller then gives up.
type lateNode struct {
	localNode
	giveUp func()
	arg    []byte
}

func (l *lateNode) Call(c transport.Call, _ func(transport.Reply)) {
	l.arg = c.Arg
	l.giveUp()
}

func TestLocalNodeDoesNotShareAJSONArgument(t *testing.T) {
	f := newFakeCluster(t, 1)
	ctx, cancel := context.WithCancel(t.Context())
	l := &lateNode{localNode: localNode{f: f, id: f.ring().Members()[0].ID}, giveUp: cancel}
	c, err := newLocal(l)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := inner.Of(c).SetRing(f.ring()); err != nil {
		t.Fatal(err)
	}

	arg := []byte(`"first"`)
	if _, err := c.CallJSON(ctx, "T", "k", "Echo", arg); err == nil {
		t.Fatal("the call has succeeded without a reply")
	}
	clear(arg)
	if string(l.arg) != `"first"` {
		t.Errorf("the node would read %q", l.arg)
	}
}
