package client

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/transport"
)

// maxPayload leaves room in a frame for the names, the call chain and the idempotency key.
const maxPayload = transport.MaxCallBody - 256<<10

// call is one call. Its ref's lock guards it until done is set; after that it does not change.
type call struct {
	routed
	ref        *ref
	method     string
	encoding   transport.Encoding
	cause      uint32 // see transport.Call
	arg        []byte
	size       int // bytes of arg, which is dropped on completion
	chain      []string
	waiting    int // see transport.Call
	caller     *transport.Principal
	trace      *tracing.Context
	series     *transport.Series // nil: the call stands alone
	idempotent string
	deadline   time.Time
	timed                  // its place in a timerList, if its deadline comes from Options.Timeout
	unwatch    func() bool // stops watching the caller's context; nil if await does that
	giveUpCode actor.Code  // why the caller gave up: deadline, canceled, stopping
	backlogged bool        // it has been in the backlog of a link
	began      uint32      // in Unix seconds, if it has an idempotency key

	finished chan struct{} // signals completion: closed if shared, else sent one token
	shared   bool          // Wait may be called, from any number of goroutines
	reply    *reply
	rep      reply // storage for the reply, so that the reader need not allocate it
	err      error
}

// newCall makes a call. Set shared if callers wait for it with Wait instead of await.
func newCall(r *ref, shared bool) *call {
	c := &call{ref: r, shared: shared}
	if shared {
		c.finished = make(chan struct{})
	} else if old, ok := r.client.signals.Get().(chan struct{}); ok {
		c.finished = old
	} else {
		c.finished = make(chan struct{}, 1)
	}
	return c
}

// finish signals completion. It is called once.
func (c *call) finish() {
	if c.shared {
		close(c.finished)
	} else {
		c.finished <- struct{}{}
	}
}

// reply is a server's reply. It owns its bytes.
type reply struct {
	transport.Reply
}

// Wait implements hosting.Waiter for Start.
func (c *call) Wait(ctx context.Context, into any) error {
	select {
	case <-c.finished:
		return c.result(into)
	default:
	}
	select {
	case <-c.finished:
		return c.result(into)
	case <-ctx.Done():
		e := &actor.Error{Code: codeOf(ctx), Outcome: actor.MayHaveRun, Retryable: true,
			Object:  c.ref.id,
			Message: "the wait ended before the reply arrived; the call continues"}
		return e.WithCause(context.Cause(ctx))
	}
}

// codeOf returns the code for the reason why a context ended.
func codeOf(ctx context.Context) actor.Code {
	if ctx.Err() == context.DeadlineExceeded {
		return actor.CodeDeadline
	}
	return actor.CodeCanceled
}

// result decodes the reply into the caller's value. Call it only after finished was signaled.
func (c *call) result(into any) error {
	if c.err != nil || into == nil {
		return c.err
	}
	var err error
	switch c.reply.Encoding {
	case transport.EncodingNone:
	case transport.EncodingMsgpack:
		err = decodeMsgpack(c.reply.Result, into)
	case transport.EncodingJSON:
		if err = validate(true, c.reply.Result, into); err == nil {
			err = json.Unmarshal(c.reply.Result, into)
		}
	default:
		err = fmt.Errorf("unknown encoding %d", c.reply.Encoding)
	}
	if err != nil {
		e := &actor.Error{Code: actor.CodeBadArgument, Outcome: actor.Ran, Object: c.ref.id,
			Message: fmt.Sprintf("%s ran, but its result cannot be stored in a %T: %v", c.method,
				into, err)}
		return e.WithCause(err)
	}
	return nil
}

// encode encodes an argument. nil has no bytes.
func encode(arg any) (b []byte, enc transport.Encoding, err error) {
	if arg == nil {
		return nil, transport.EncodingNone, nil
	}
	defer func() { // The library panics on some values, and types may have their own encoders.
		if r := recover(); r != nil {
			err = fmt.Errorf("encoding a %T panicked: %v", arg, r)
		}
	}()
	if b, err = actor.Marshal(arg); err != nil {
		return nil, 0, err
	}
	return b, transport.EncodingMsgpack, nil
}

// validate checks a result before it is decoded into a value. If into has the wrong type, the
// decoder reports that.
func validate(isJSON bool, b []byte, into any) error {
	t := reflect.TypeOf(into)
	if t == nil || t.Kind() != reflect.Pointer {
		t = reflect.TypeFor[*any]()
	}
	return transport.ValidateFor(t.Elem(), isJSON, b)
}

// decodeMsgpack decodes bytes from the network. It checks them first, because the library trusts
// the lengths and depths in them.
func decodeMsgpack(b []byte, into any) (err error) {
	if err := validate(false, b, into); err != nil {
		return err
	}
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("decoding panicked: %v", r)
		}
	}()
	return actor.Unmarshal(b, into)
}
