package actortest

import (
	"context"
	"errors"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/kit"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/subscription"
	"github.com/ringfence/ringfence/transport/web/handshake"
)

func init() {
	kit.FindDial = func(object any) handshake.Dial { return object.(*Object[any]).w.dial }
	kit.BoundEvents = func(bytes int) any {
		return Option(func(c *config) { c.host.MaxEventBytes = bytes })
	}
	kit.DelayLease = func(object any, isLate bool) { findWorld(object).s.delayLease(isLate) }
	kit.FillDisk = func(object any, is bool) { object.(*Object[any]).w.s.faults.isFull.Store(is) }
}

func (o *Object[T]) world() *world { return o.w }

// findWorld returns the world of an *Object of any type.
func findWorld(object any) *world { return object.(interface{ world() *world }).world() }

// dialed is a socket that JavaScript has opened. It implements handshake.End.
type dialed struct {
	handshake.Relay
	socket *Socket
	via    string
}

// dial implements handshake.Dial.
func (w *world) dial(ctx context.Context, id actor.ID,
	r subscription.Open) (handshake.End, *subscription.Opened, error) {
	d := &dialed{socket: w.newSocket(ctx, id), via: transport.ViaOf(ctx)}
	d.socket.relay = &d.Relay
	answer, err := d.socket.open(ctx, r, messageTime)
	if err != nil || answer.Status != 0 {
		return nil, answer, err
	}
	return d, answer, nil
}

func (d *dialed) Message(binary bool, data []byte) (code int, text string) {
	err := d.socket.sendMessage(transport.WithVia(d.socket.g.w.ctx, d.via), binary, data)
	if e, ok := errors.AsType[*actor.Error](err); ok && e.Outcome == actor.MayHaveRun {
		return codeRestart, textUncertain
	}
	if why := reasonOf(err); why != nil {
		return why.Code, why.Text
	}
	return 0, ""
}

func (d *dialed) Closed(code int, text string) {
	_ = d.socket.Close(d.socket.g.w.ctx, code, text) // the object has logged its error
}
