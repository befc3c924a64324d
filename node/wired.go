package node

import (
	"context"
	"fmt"
	"net/http"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/node/tokens"
	"github.com/ringfence/ringfence/node/vault"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport/client"
)

// These aliases embed the slots of package wiring without exporting a field.
type (
	configSlot = wiring.ConfigSlot
	nodeSlot   = wiring.NodeSlot
)

// wired returns the settings that only Ringfence's own packages give.
func (c *Config) wired() *wiring.Config { return wiring.ConfigOf(c) }

// wiredNode implements wiring.Node. The adapters for the node's components embed it.
type wiredNode struct{ *Node }

func (w wiredNode) Ring() *ring.Ring                    { return w.known.Ring() }
func (w wiredNode) Owned() []ring.ShardID               { return w.admin.Owned() }
func (w wiredNode) Stopping() <-chan struct{}           { return w.stopping }
func (w wiredNode) CheckFormat(f ring.Format) error     { return w.checkFormat(f) }
func (w wiredNode) ClockIsFar() bool                    { return w.known.clockIsFar() }
func (w wiredNode) StoreMark(ctx context.Context) error { return w.storeMark(ctx) }
func (w wiredNode) Tail() *tail.Hub                     { return w.host.Tail() }
func (w wiredNode) Console() http.Handler               { return w.admin.PublicHandler() }
func (w wiredNode) Tokens() *tokens.Service             { return w.tokens }
func (w wiredNode) Uploads() *vault.Client              { return w.operators.uploads }

func (w wiredNode) Move(ctx context.Context, s ring.ShardID, to ring.NodeID) (ring.NodeID, error) {
	h := w.handover.Load()
	if h == nil {
		return 0, fmt.Errorf("node %s does not own shard %d: ask its owner", w.self.ID, s)
	}
	return h.Move(ctx, s, to)
}

func (w wiredNode) CopiedFrom() *client.Client {
	if w.overlay == nil {
		return nil
	}
	return w.overlay.Client()
}
