package gateway

import (
	"context"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/subscription"
	"github.com/ringfence/ringfence/transport/web/handshake"
)

// dialed is a socket that code of this process has opened.
type dialed struct {
	*Socket
	handshake.Relay
}

// Dial implements handshake.Dial.
//
// It takes no slot, because an object may open a socket while it accepts one. Upgrades in a cycle
// would hold all slots, and wait for each other. The limits of calls bound them instead.
func (g *Gateway) Dial(ctx context.Context, id actor.ID,
	r subscription.Open) (handshake.End, *subscription.Opened, error) {
	d := new(dialed)
	d.Socket = g.add(id, d.Send, true)
	d.caller, d.via = hosting.CallerOf(ctx), transport.ViaOf(ctx)
	answer, err := d.open(ctx, r, eventTime)
	if err != nil || answer.Status != 0 {
		return nil, answer, err
	}
	return d, answer, nil
}
