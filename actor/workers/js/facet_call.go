package js

import (
	"context"
	"errors"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// facetClass is the class in the ID under which an instance calls one of its facets. So calls,
// streams and sessions treat a facet as they do any object. No class can have this name, and the
// key means something only in that instance's table, so no code can name the facet of another.
const facetClass = "\tfacet"

// facetRef is an actor.Ref for a facet.
type facetRef struct {
	id    actor.ID
	facet *facet // nil if the ID names none
	// local, if not nil, is the host's Ref behind the output gate, which needs no event.
	local actor.Ref
}

// findFacet returns the Ref with which the instance's events call an ID of facetClass.
func (in *instance) findFacet(id actor.ID) facetRef {
	return facetRef{id: id, facet: in.facets.Load().findByKey(id.Key)}
}

// hasEnded reports whether the facet takes no more calls.
func (r facetRef) hasEnded() bool { return r.facet == nil || r.facet.life.Err() != nil }

func (r facetRef) ID() actor.ID { return r.id }

func (r facetRef) Call(ctx context.Context, method string, arg, reply any,
	_ ...actor.CallOption) error {
	return r.Start(ctx, method, arg).Wait(ctx, reply)
}

// Start needs a seam.Sender as its argument, unless the Ref is local. The caller must wait for the
// call exactly once, with a *codec.SharedRaw.
func (r facetRef) Start(ctx context.Context, method string, arg any,
	_ ...actor.CallOption) *actor.Pending {
	f := r.facet
	call := &facetCall{facet: f}
	if f == nil {
		return hosting.NewPending(call)
	}

	rt := f.table.parent.iso.rt
	f.askedAt.Store(int64(rt.readClock()))
	switch {
	case r.local == nil:
		call.isCounted = true
		if to := f.beginCall(); to != nil {
			call.pending = to.Start(ctx, method, facetSender{r, arg.(seam.Sender)})
		}
	case method == pushMethod:
		raw, _ := arg.(codec.SharedRaw)
		return hosting.NewPending(localPush{rt, raw})
	case !r.hasEnded():
		call.pending = r.local.Start(ctx, method, arg)
	}
	return hosting.NewPending(call)
}

// facetSender gives a call that has passed the output gate a facetRef in place of the host's.
type facetSender struct {
	ref  facetRef
	call seam.Sender
}

func (s facetSender) Send(ctx context.Context, to actor.Ref) *actor.Pending {
	s.ref.local = to
	return s.call.Send(ctx, s.ref)
}

// facetCall is a call that fails with the facet's reason if the facet ends first.
type facetCall struct {
	facet     *facet
	pending   *actor.Pending // nil if the call has not started
	isCounted bool           // by beginCall
}

// Wait implements hosting.Waiter.
func (c *facetCall) Wait(ctx context.Context, reply any) error {
	f := c.facet
	if f == nil {
		return errOtherObject
	}
	if c.isCounted {
		defer f.endCall()
	}

	if c.pending != nil {
		err := c.pending.Wait(ctx, reply)
		if err == nil {
			return nil
		}
		f.noteReset()
		if f.life.Err() == nil {
			return err
		}
	}

	why := context.Cause(f.life)
	if reason, ok := errors.AsType[*facetReason](why); ok {
		*reply.(*codec.SharedRaw) = reason.reply
		return nil
	}
	return why
}

// localPush is a push to a facet. A push is no event, and a facet is in its parent's process.
type localPush struct {
	rt  *Runtime
	arg []byte
}

// Wait implements hosting.Waiter.
func (p localPush) Wait(ctx context.Context, reply any) error {
	*reply.(*codec.SharedRaw) = p.rt.servePush(ctx, p.arg)
	return ctx.Err()
}

// findProgram returns the Program that serves the instance's calls to an ID, or nil.
func (in *instance) findProgram(id actor.ID) *program.Program {
	if id.Class != facetClass {
		return in.iso.rt.cfg.Source.ForObject(id)
	}
	if f := in.findFacet(id).facet; f != nil && closed(f.started) {
		return f.class.program
	}
	return nil
}
