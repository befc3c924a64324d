package js

import (
	"errors"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/js/binding"
	"github.com/ringfence/ringfence/actor/js/engine"
	"github.com/ringfence/ringfence/actor/stores"
)

// storeModules has the module that implements each kind of store in env.
var storeModules = map[binding.Kind]string{
	binding.D1: "./d1.js", binding.KV: "./kv.js", binding.R2: "./r2.js", binding.Queue: "./queue.js",
}

// callStore makes a plain call to a store, with the retries of package stores.
func (s *step) callStore(a engine.Args) (any, error) {
	to, method := actor.ID{Class: a.Text(1), Key: a.Text(2)}, a.Text(3)
	if !binding.IsStoreClass(to.Class) { // the call drops its caller, and so passes actor.Internal
		return nil, engine.Throw("TypeError", "%.100s is not the class of a store", to.Class)
	}
	if s.sc.inTx {
		return nil, errInTransaction
	}
	var arg []byte
	if content := a.Any(5); content != nil {
		var err error
		if arg, err = encodeArgument(plainCall, content); err != nil {
			return nil, engine.Throw("RangeError", "cannot send the call to %s: %v", to, err)
		}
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
	if c.startStore = stores.StartRead; a.Bool(4) {
		c.startStore = stores.StartChange
	}
	return nil, nil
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
