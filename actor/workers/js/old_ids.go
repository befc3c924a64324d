package js

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/ids"
	"github.com/ringfence/ringfence/actor/workers/js/internal/value"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// An old ID comes from Cloudflare, so its MAC proves nothing here. Its proof is the record that an
// import has stored in the object #DIGITS: see program.OldIDKey. A stub reads that record before
// its first call. Otherwise visitors could create objects by making up IDs.
//
// The stub then calls the object that the record names, because a WebSocket or an upload cannot be
// passed on. For Go, commands and HTTP, the object #DIGITS forwards the call.

const (
	resolveMethod = quietPrefix + "resolve"
	maxResolved   = 16384 // old IDs that a version remembers
	// resolvedTime bounds how long it does. A move may give an object its name later, and WebSockets
	// and uploads would then keep going to the object that only forwards.
	resolvedTime = 10 * time.Second
)

func (v *version) isOldID(id actor.ID) bool {
	c := v.ids[id.Class]
	return c != nil && c.AcceptsOld && c.IsOld(id.Key)
}

// resolveOldID returns the object that has the data of an old ID.
func (in *instance) resolveOldID(ctx context.Context, old actor.Ref) (actor.ID, error) {
	rt, v, id := in.iso.rt, in.iso.version, old.ID()
	rt.mu.Lock()
	if time.Since(v.resolvedSince) > resolvedTime {
		v.resolved = nil
	}
	key := v.resolved[id]
	rt.mu.Unlock()
	if key == "" {
		if err := old.Call(ctx, resolveMethod, nil, &key); err != nil {
			return id, err
		}
		if key == "" {
			return id, engine.Throw("TypeError", "%v", ids.ErrClass)
		}
		rt.mu.Lock()
		defer rt.mu.Unlock()
		if v.resolved == nil || len(v.resolved) >= maxResolved {
			v.resolved = map[actor.ID]string{}
			v.resolvedSince = time.Now()
		}
		v.resolved[id] = key
	}
	return actor.ID{Class: id.Class, Key: key}, nil
}

// redirect points a call for an old ID at its object. Only the first call of a queue runs it.
func (q *queuedCall) redirect() error {
	if q.ref.target == nil {
		id, err := q.in.resolveOldID(q.ctx, q.to)
		switch cfg := &q.in.iso.rt.cfg; {
		case err != nil:
			return err
		case id == q.id:
			q.ref.target = q.to
		case q.in.object == nil:
			q.ref.target = q.in.request.findObject(id)
		case cfg.NodeObjects != nil:
			q.ref.target = cfg.NodeObjects(id)
		default:
			q.ref.target = cfg.Objects(id)
		}
	}
	q.to = q.ref.target
	return nil
}

// loadOldID reads the object's record, if its key is that of an old ID.
func (o *object) loadOldID(ctx context.Context, p *program.Program) error {
	if _, named := ids.Name(o.id.Key); named ||
		!ids.New(p.Classes[o.id.Class].Secret).IsOld(o.id.Key) {
		return nil
	}
	found, err := o.state.Storage().Get(ctx, program.OldIDKey, &o.dataKey)
	if found && o.dataKey != o.id.Key {
		o.aliasOf = o.state.Object(o.id.Class, o.dataKey)
	}
	return err
}

// keepOldID stores the record again after deleteAll, which must not invalidate the object's ID.
func (o *object) keepOldID(ctx context.Context) error {
	if o.dataKey == "" {
		return nil
	}
	return o.state.Storage().Put(ctx, program.OldIDKey, o.dataKey)
}

// forward passes a call on to the named object. It runs no code of the class.
func (o *object) forward(ctx context.Context, method string, e codec.Encoding,
	arg []byte) ([]byte, error) {
	if err := o.guardPrivate(ctx, e); err != nil {
		return nil, err
	}
	if kind, _, _ := unwrap(arg, mark); kind == callUpload || kind == callWithStreams {
		return nil, refuseKind(kind) // the stub then sends the whole body
	}
	var passed any
	if arg != nil && e == codec.EncodingJSON {
		b, err := value.EncodeJSON(arg)
		if err != nil {
			return nil, badCall("cannot read the argument of %s: %v", method, err)
		}
		passed = codec.SharedRaw(b)
	} else if arg != nil {
		passed = codec.SharedRaw(arg)
	}
	var reply codec.SharedRaw
	if err := o.aliasOf.Call(ctx, method, passed, &reply); err != nil || e != codec.EncodingJSON {
		return reply, err
	}
	return value.ToJSON([]byte(reply))
}
