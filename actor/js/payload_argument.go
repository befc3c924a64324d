package js

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/js/engine"
	"github.com/ringfence/ringfence/actor/js/internal/budget"
)

// gatherTime is how long a call keeps its place while its streams are read. Then later calls of the
// stub go first, because a stream may be waiting for one of them.
const gatherTime = time.Second

var (
	errArgumentLost = engine.Throw("Error",
		"ReadableStream received over RPC disconnected prematurely.")
	errArgumentSize = engine.Throw("RangeError", "cannot send the call: its arguments and their "+
		"bodies have more than 30 MiB; send a large body with fetch, which streams it")
)

// gathering reads the streams among a call's arguments to their end, outside the isolate. The call
// leaves only then, so a method never gets a part of a body.
type gathering struct {
	payload *payload
	began   time.Time
	done    chan struct{} // closed when all streams have ended or failed
	account budget.Account

	life context.Context // its end closes the streams, and releases their memory
	stop context.CancelCauseFunc
}

// takeArguments returns the argument of a call for the results of readPayload. If the payload has
// streams, it returns their gathering instead, which the caller must close.
func (in *instance) takeArguments(p *payload, err error) ([]byte, *gathering, error) {
	if err == errCallSize {
		err = errArgumentSize
	}
	inlets, size := map[int]*inlet{}, len(p.value)
	for i, b := range p.bodies {
		l, gone := in.iso.takeInlet(b.body)
		if err, size = cmp.Or(err, gone), size+sizeOf(b.body); l != nil {
			inlets[i] = l
		}
	}
	if err == nil && len(inlets) == 0 {
		arg, err := p.encodeArguments()
		return arg, nil, err
	}
	g := &gathering{payload: p, began: time.Now(), done: make(chan struct{}),
		account: in.iso.rt.budget.Account(budget.Calls)}
	g.life, g.stop = context.WithCancelCause(context.Background())
	for _, l := range inlets {
		if context.AfterFunc(g.life, l.close); l.writer == nil {
			l.detach() // a call that was made must arrive, even if its request has ended
		}
	}
	if err = cmp.Or(err, g.account.Take(size+len(inlets)*streamBytes)); err != nil {
		g.close()
		return nil, nil, err
	}
	go g.readAll(inlets, max(maxCall-size, 0))
	return nil, g, nil
}

func (p *payload) encodeArguments() ([]byte, error) {
	kind := callPayload
	if p.stubs != nil { // a node of 0.3.0 must refuse it
		kind = callWithStubs
	}
	arg, err := p.encode(mark + string(kind))
	if err == errCallSize {
		err = errArgumentSize
	}
	return arg, err
}

// readAll reads all streams at once, because one source may feed several of them.
func (g *gathering) readAll(inlets map[int]*inlet, limit int) {
	defer close(g.done)
	var readers sync.WaitGroup
	for i, l := range inlets {
		readers.Go(func() {
			whole, err := l.readWhole(limit, errArgumentSize)
			if g.payload.bodies[i] = (answer{body: whole}); err != nil {
				g.stop(explainLostArgument(passedOn(err)))
			}
		})
	}
	readers.Wait()
}

// explainLostArgument returns the error of a call whose stream has failed. An error of the system
// keeps its code, so that a message is retried.
func explainLostArgument(why error) error {
	if _, ok := errors.AsType[*actor.Error](why); ok || why == errArgumentSize {
		return why
	}
	return errArgumentLost
}

// endsInTime waits until gatherTime has passed, and reports whether the streams have ended by then.
func (g *gathering) endsInTime() bool {
	select {
	case <-g.done:
	case <-time.After(gatherTime - time.Since(g.began)):
	}
	return closed(g.done)
}

// awaitArgument returns the argument of the call, which the caller must charge. Call it once.
func (g *gathering) awaitArgument(ctx context.Context) ([]byte, error) {
	defer g.close()
	select {
	case <-g.done:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	p, size := g.payload, 0
	if g.payload = nil; g.life.Err() != nil {
		return nil, context.Cause(g.life)
	}
	for _, b := range p.bodies {
		if size += sizeOf(b.body); size > maxCall { // before the encoder copies them all
			return nil, errArgumentSize
		}
	}
	return p.encodeArguments()
}

// close does nothing for nil.
func (g *gathering) close() {
	if g != nil {
		g.account.Close()
		g.stop(errArgumentLost)
	}
}

// gatherArgument gives a call with streams its argument, and charges that.
func (c *outCall) gatherArgument(ctx context.Context) (err error) {
	g := c.gathering
	if c.gathering = nil; g == nil {
		return nil
	}
	if c.arg, err = g.awaitArgument(ctx); err != nil {
		return err
	}
	if c.size = len(c.arg); !c.charge() {
		c.arg, c.size = nil, 0
		return c.in.iso.rt.budget.Refuse(budget.Calls)
	}
	c.in.calls.Release(callOverhead) // the step has charged it too
	return nil
}

// parseArguments returns the payload in the content of a call of callPayload or callWithStubs.
func parseArguments(method string, content any) (*payload, error) {
	p, err := parsePayload(content)
	if err != nil || slices.ContainsFunc(p.bodies, func(b answer) bool { return b.rest != nil }) {
		return nil, badCall("cannot read the arguments of %s: %v", method, errPayload)
	}
	return p, nil
}

// findKind returns the kind of the call that a call with these arguments stands for.
func (p *payload) findKind() byte {
	if p.named {
		return callNamed
	}
	return callMethod
}
