package client

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client/inner"
)

// refusingNode is a Local that refuses every request with one text.
type refusingNode struct {
	inner.Local
	id   ring.NodeID
	text string
}

func (n refusingNode) Node() ring.NodeID { return n.id }

func (n refusingNode) Request(context.Context, transport.Request) (transport.Response, error) {
	return transport.Response{}, transport.Refuse(transport.CodeOther, "%s", n.text)
}

// TestFindNamesAnOlderMember, by what it answers without and with TLS.
func TestFindNamesAnOlderMember(t *testing.T) {
	r := newFakeCluster(t, 1).ring()
	for _, text := range []string{
		`the request "find" is not known here: this node runs version 0.7.0`,
		"that takes a certificate with one of the roles node"} {
		id := r.Members()[0].ID
		c, err := newLocal(refusingNode{id: id, text: text})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if err := inner.Of(c).SetRing(r); err != nil {
			t.Fatal(err)
		}
		_, err = c.Find(t.Context(), actor.Query{Class: "C", Index: "i"})
		if !errors.Is(err, actor.ErrBadArgument) || !strings.Contains(err.Error(), id.String()) ||
			!strings.Contains(err.Error(), "update all nodes") {
			t.Errorf("got %v", err)
		}
	}
}
