package js

import (
	"context"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/internal/family"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// The objects of a Worker without an address refuse /v1/objects/, which would bypass the Workers in
// front of them. The owner decides, because a gateway without --workers has no table.

const textPrivate = "cannot reach the class from a web port: its Worker has no address; use a " +
	"binding, or deploy the Worker with a --host"

func (o *object) isPrivate() bool {
	source, ok := o.rt.cfg.Source.(program.Addresses)
	return ok && source.IsPrivate(o.id.Class)
}

// guardPrivate refuses a visitor's call to a private class. Bindings and Go handlers also call in a
// visitor's name, but not in JSON.
func (o *object) guardPrivate(ctx context.Context, e codec.Encoding) error {
	if e != codec.EncodingJSON || !o.host.ByUser(ctx) || !o.isPrivate() {
		return nil
	}
	// CodeUnknownClass would move the shard, in search of a node that has the class.
	refusal := actor.Error{Code: actor.CodeForbidden, Message: textPrivate}
	return refusal.WithCause(family.Refusal{})
}
