package overlay

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/actor/workers/binding"
)

// line keeps the order of the calls that one reference makes to one object.
type line struct {
	ref  actor.Ref
	open int // pending calls; the line is deleted at 0
}

type lineKey struct {
	stream uint64
	object actor.ID
}

// Relay sends a call to the cluster if its object is live. It refuses calls of unknown classes, and
// WebSockets and messages for live ones. It reports whether it has done either. It does not block.
//
// The chain of waiting objects is not sent. In the cluster, the same names belong to other objects,
// which are not waiting.
func (o *Overlay) Relay(stream uint64, c *host.Call) bool {
	if !o.relays(c.Object) {
		if o.has(c.Object.Class) {
			return false
		}
		c.Respond(&host.Result{Err: unknown(c)})
		return true
	}
	if strings.HasPrefix(c.Method, "socket.") {
		c.Respond(&host.Result{Err: noSockets(c)})
		return true
	}
	if c.Object.Class == binding.ClassQueue && c.Method == post.MethodPrefix+binding.ReloadMethod {
		c.Respond(&host.Result{}) // a deployment in the session means nothing to a live queue
		return true
	}
	if _, isMessage := post.Method(c.Method); isMessage {
		c.Respond(&host.Result{Err: noMessages(c)})
		return true
	}
	ctx, cancel := context.Background(), context.CancelFunc(func() {})
	if !c.Deadline.IsZero() {
		ctx, cancel = context.WithDeadline(ctx, c.Deadline)
	}
	if c.Caller != nil {
		ctx = o.forCluster(actor.WithCaller(ctx, *c.Caller))
	}
	var opts []actor.CallOption
	if c.Idempotent != "" {
		opts = append(opts, actor.Idempotent(c.Idempotent))
	}
	if codec.Encoding(c.Encoding) == codec.EncodingJSON { // such calls have no order
		go func() {
			defer cancel()
			b, err := o.client.CallJSON(ctx, c.Object.Class, c.Object.Key, c.Method, c.Arg, opts...)
			respond(c, codec.EncodingJSON, b, err)
		}()
		return true
	}
	var arg any
	if codec.Encoding(c.Encoding) != codec.EncodingNone {
		arg = msgpack.RawMessage(c.Arg)
	}
	p, done := o.start(ctx, lineKey{stream, c.Object}, c.Method, arg, opts)
	go func() {
		defer cancel()
		var b msgpack.RawMessage
		err := p.Wait(ctx, &b)
		done()
		respond(c, codec.EncodingMsgpack, b, err)
	}()
	return true
}

// noSockets is the error for a WebSocket of a live class. The gateway has subscribed at this node,
// so the object in the cluster could not reach the socket.
func noSockets(c *host.Call) *actor.Error {
	return &actor.Error{Code: actor.CodeUnknownMethod, Outcome: actor.DidNotRun, Object: c.Object,
		Message: fmt.Sprintf("--live %.100s sends calls to the cluster, but not WebSockets: "+
			"connect to the cluster's web port, or take the class out of --live", c.Object.Class)}
}

// noMessages is the error for a message to a live class. It may be a copy of one that the cluster
// delivers itself. And its reply would go to the cluster's object of the sender's name, which has
// not asked for it.
func noMessages(c *host.Call) *actor.Error {
	return &actor.Error{Code: actor.CodeUnknownMethod, Outcome: actor.DidNotRun, Object: c.Object,
		Message: fmt.Sprintf("--live %.100s sends calls to the cluster, but not messages: "+
			"take the class out of --live", c.Object.Class)}
}

func (o *Overlay) start(ctx context.Context, k lineKey, method string, arg any,
	opts []actor.CallOption) (_ *actor.Pending, done func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	l := o.lines[k]
	if l == nil {
		l = &line{ref: o.client.Object(k.object.Class, k.object.Key)}
		o.lines[k] = l
	}
	l.open++
	return l.ref.Start(ctx, method, arg, opts...), func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		if l.open--; l.open == 0 {
			delete(o.lines, k)
		}
	}
}

// respond passes on the cluster's reply. It clears the epoch and token, which mean nothing for this
// node's shards.
func respond(c *host.Call, enc codec.Encoding, b []byte, err error) {
	if err != nil {
		e, ok := errors.AsType[*actor.Error](err)
		if !ok {
			e = &actor.Error{Code: actor.CodeInternal, Outcome: actor.MayHaveRun,
				Message: err.Error()}
		}
		own := *e
		own.Object, own.Epoch, own.Token = c.Object, 0, 0
		c.Respond(&host.Result{Err: &own})
		return
	}
	if len(b) == 0 {
		enc = codec.EncodingNone
	}
	c.Respond(&host.Result{Encoding: uint8(enc), Value: b})
}
