package js

import (
	"context"
	"errors"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/stores"
)

// storeModules has the module that implements each kind of store in env.
var storeModules = map[binding.Kind]string{
	binding.D1: "./d1.js", binding.KV: "./kv.js", binding.R2: "./r2.js", binding.Queue: "./queue.js",
}

// callStore makes a plain call to a store, with the retries of package stores.
func (s *step) callStore(a engine.Args) (any, error) {
	to, method, arg, err := readStoreCall(a, a.Any(5))
	if err != nil {
		return nil, err
	}
	op, err := s.begin(a)
	if err != nil {
		return nil, err
	}
	if err := s.sendCall(to, method, arg, op.completeStoreCall); err != nil {
		op.complete(nil, err)
		return nil, nil
	}
	c := s.calls[len(s.calls)-1]
	c.startStore = stores.StartRead
	if a.Bool(4) {
		c.startStore = stores.StartChange
	}
	return nil, nil
}

func readStoreCall(a engine.Args, content any) (to actor.ID, method string, arg []byte, err error) {
	to, method = actor.ID{Class: a.Text(1), Key: a.Text(2)}, a.Text(3)
	// The call drops its caller, and so passes actor.Internal.
	if !binding.IsStoreClass(to.Class) && !binding.IsWorkflowClass(to.Class) {
		err = engine.Throw("TypeError", "%.100s is not the class of a store", to.Class)
	} else if content != nil {
		if arg, err = encodeArgument(plainCall, content); err != nil {
			err = engine.Throw("RangeError", "cannot send the call to %s: %v", to, err)
		}
	}
	return to, method, arg, err
}

func (op *operation) completeStoreCall(raw []byte, err error) {
	switch e, ok := errors.AsType[*actor.Error](err); {
	case ok && e.App != "":
		op.complete([]any{false, e.App, e.Message}, nil)
	case err != nil:
		op.complete(nil, err)
	default:
		op.complete(op.sc.in.holdResult(plainCall, raw))
	}
}

// cleanupTime bounds a call of callStoreAtEnd.
const cleanupTime = time.Minute

// callStoreAtEnd adds a claim that calls a store if the instance ends first. The code of a request
// whose visitor has left never runs again, and so cannot clean up itself. The call passes no output
// gate: it must be right whatever became of the instance's writes.
func (s *step) callStoreAtEnd(a engine.Args) (any, error) {
	to, method, arg, err := readStoreCall(a, a.Any(4))
	if err != nil {
		return nil, err
	}
	in := s.in
	in.addClaim(a.Int(0), func() {}, func() {
		for in.isCallingBlobs() { // a piece that arrived after the clean-up would stay forever
			time.Sleep(time.Second)
		}
		ctx, cancel := context.WithTimeout(context.Background(), cleanupTime)
		defer cancel()
		if store := in.findStore(to); store != nil {
			// If this fails, the store cleans up after a day.
			_ = stores.Read(ctx, store, method, codec.SharedRaw(arg), nil)
		}
	})
	return nil, nil
}

// isCallingBlobs becomes false within callTime after the instance has ended.
func (in *instance) isCallingBlobs() bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	for to := range in.refs.ids {
		if to.Class == binding.ClassBlob {
			return true
		}
	}
	return false
}

// findStore returns a Ref that needs no event, or nil.
func (in *instance) findStore(id actor.ID) actor.Ref {
	switch cfg := &in.iso.rt.cfg; {
	case id.Class == facetClass:
	case in.request != nil:
		return in.request.findObject(id)
	case cfg.NodeObjects != nil:
		return cfg.NodeObjects(id)
	case cfg.Objects != nil:
		return cfg.Objects(id)
	}
	return nil
}

// addClaim records something that JavaScript holds under a number. It calls dropped when JavaScript
// drops it, or else orphaned when the instance ends.
func (in *instance) addClaim(number int, dropped, orphaned func()) {
	claims, added := &in.iso.claims, make(chan struct{})
	defer close(added)
	stop := in.deliverAfter(in.life, func() {
		<-added
		claims.Delete(number)
		orphaned()
	})
	claims.Store(number, func() {
		if stop() {
			dropped()
		}
	})
}

// dropClaim does nothing for an unknown number.
func (s *step) dropClaim(a engine.Args) (any, error) {
	if drop, ok := s.in.iso.claims.LoadAndDelete(a.Int(0)); ok {
		drop.(func())()
	}
	return nil, nil
}
