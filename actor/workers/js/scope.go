package js

import (
	"context"
	"errors"

	"github.com/ringfence/ringfence/actor/workers/js/internal/order"
)

// scope is an event, or a critical section within one: see package order.
type scope struct {
	order.Scope[callback]
	in    *instance
	news  chan struct{} // has capacity 1; nil until the scope first waits. Guarded by in.mu
	event *scope        // the outermost
	depth int           // of critical sections
	inTx  bool
	tx    *openTransaction // nil unless the scope is that of a transaction
	// result is nil unless the scope is an event that can end before its chain of sections.
	result *wait
	// outward is what begins once the object's earlier writes are durable. Only event has it.
	outward []func(error)
	cleared bool // the batch has an awaited deleteAll. Only event has it
	split   bool // it has submitted a batch, or waited. Only event has it
}

func (in *instance) newScope(parent *scope) *scope {
	sc := &scope{in: in}
	sc.Data, sc.event = sc, sc
	if parent != nil {
		sc.Parent = &parent.Scope
		sc.event = parent.event
		sc.depth = parent.depth + 1
		sc.inTx = parent.inTx
	}
	return sc
}

// parent returns nil for an event.
func (sc *scope) parent() *scope {
	if sc.Parent == nil {
		return nil
	}
	return sc.Parent.Data.(*scope)
}

func (sc *scope) signal() {
	select {
	case sc.news <- struct{}{}:
	default:
	}
}

// next takes the scope's next callback. If there is none and waits is set, news says when there is.
func (sc *scope) next(waits bool) (callback, bool) {
	sc.in.mu.Lock()
	c, ok := sc.Next()
	if !ok && waits && sc.news == nil {
		sc.news = make(chan struct{}, 1)
	}
	if !ok {
		sc.in.mu.Unlock()
		return c, false
	}
	if next := sc.in.loop.PostDue(); next != nil {
		sc.in.wake(append(sc.in.loop.Behind(), next)...)
	} else {
		sc.in.wake()
	}
	return c, true
}

var errGaveUp = errors.New("the event has given up waiting")

// drive runs first, which may be zero, and then the scope's callbacks until until is closed. If
// until is nil, it ends when no callback is left. w is the wait that first begins, or nil. Then the
// scope ends.
func (sc *scope) drive(ctx context.Context, first callback, w *wait, until,
	giveUp <-chan struct{}) error {
	defer func() {
		sc.in.mu.Lock()
		sc.in.loop.End(&sc.Scope)
		sc.in.wake()
	}()
	return sc.loop(ctx, first, w, until, giveUp)
}

func (sc *scope) loop(ctx context.Context, c callback, w *wait, until,
	giveUp <-chan struct{}) error {
	if sc.event == sc {
		defer sc.startOutward(errNeverLeft)
		if err := sc.resumeSections(ctx); err != nil {
			return err
		}
	}
	for more := true; ; {
		for more {
			if c.export != "" {
				if err := sc.submit(ctx); err != nil {
					return err
				}
				if err := sc.run(ctx, c, w); err != nil {
					return err
				}
			}
			// An event ends as soon as it can. Otherwise a chain of timers could hold its reply.
			w = nil
			if closed(until) {
				break
			}
			c, more = sc.next(until != nil)
		}
		over := until == nil || closed(until)
		if over && (sc.event != sc || len(sc.outward) == 0) {
			return nil
		}
		if err := sc.pause(ctx, over, until, giveUp); err != nil || over {
			return err
		}
		c, more = sc.next(true)
	}
}

var errNeverLeft = errors.New("the request was not sent, because its event has ended")

func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func (sc *scope) startOutward(err error) {
	sc.in.startAll(sc.event.outward, err)
	sc.event.outward = nil
}

func (in *instance) startAll(outward []func(error), err error) {
	for _, start := range outward {
		if err != nil || in.mayLeaveAtOnce() {
			go start(err)
		} else {
			go func() { start(in.awaitLease()) }()
		}
	}
}

// pause starts what may leave, and waits for the scope's next callback unless over is set. Other
// events of the object run meanwhile, except in a critical section.
func (sc *scope) pause(ctx context.Context, over bool, until, giveUp <-chan struct{}) error {
	in := sc.in
	block := func(ctx context.Context) error {
		sc.startOutward(nil)
		if over {
			return nil
		}
		select {
		case <-sc.news:
		case <-until:
		case <-giveUp:
			return errGaveUp
		case <-in.life.Done():
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		return nil
	}
	var err error
	if o := in.object; o == nil || sc.inTx {
		if err = sc.release(ctx); err == nil { // this leaves nothing to startOutward
			err = block(ctx)
		}
	} else {
		sc.beginBatch() // Await submits the batch
		err = o.state.Await(ctx, block)
	}
	if err == nil && in.life.Err() != nil && !closed(until) && !over {
		err = in.failed(context.Cause(in.life))
	}
	return err
}
