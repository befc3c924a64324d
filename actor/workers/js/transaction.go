package js

import (
	"context"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// openTransaction is a storage.transaction whose callback is running.
type openTransaction struct {
	number int // of its section
	undo   func() error
}

// transaction runs body in a transaction.
//
// As in workerd, its calls and requests leave even if it rolls back. But they are held until it
// waits or ends. So a transaction that waits for nothing is durable before anyone hears of it.
func (sc *scope) transaction(ctx context.Context,
	body func(ctx context.Context, undo func() error) error) error {
	o := sc.in.object
	if sc.inTx {
		return o.transact(ctx, false, body)
	}

	defer o.heldCalls.drop() // a reset ends the goroutine
	err := o.transact(ctx, true, body)
	if sc.in.life.Err() == nil {
		o.heldCalls.start(ctx)
	}
	return err
}

// release comes before a transaction waits, perhaps for something that it holds. That leaves once
// the writes before the transaction are durable.
func (sc *scope) release(ctx context.Context) error {
	if !sc.inTx {
		return nil
	}
	sc.in.object.heldCalls.start(ctx)
	if len(sc.event.outward) == 0 {
		return nil
	}
	return sc.push(ctx)
}

// rollback undoes a transaction at once. The rest of its callback still runs in its critical section,
// but reads and writes as if the transaction had ended.
func (s *step) rollback(a engine.Args) (any, error) {
	own := s.sc
	for own != nil && (own.tx == nil || own.tx.number != a.Int(0)) {
		own = own.parent()
	}
	if own == nil {
		return nil, errOtherContext
	}
	if err := own.tx.undo(); err != nil {
		return nil, err
	}

	if outer := own.parent(); !outer.inTx {
		for sc := s.sc; sc != outer; sc = sc.parent() {
			sc.inTx = false
		}
		o := s.in.object
		s.calls = append(o.heldCalls, s.calls...)
		o.heldCalls = nil
	}
	return nil, nil
}
