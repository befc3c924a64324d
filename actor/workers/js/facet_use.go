package js

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"

	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/loader"
)

// facetUse is one call that deployed code makes to a loaded facet. Contexts carry it to all that
// the facet calls through its own ctx.exports and ctx.facets. So that work has the same limits, and
// the same event for tails.
type facetUse struct {
	object *object
	served *instance    // nil until loaded code runs
	trace  *loadedTrace // nil without tails
	usage  loadedUsage

	event loader.Event
	err   error // of the handler
}

// serveFacet is serve for a facet.
func serveFacet(ctx context.Context, o *object, method string, e codec.Encoding,
	arg []byte) (_ []byte, err error) {
	f := o.facet
	switch {
	case closed(f.started) && loadedOf(f.class.program) == nil:
	case method == socketMethod: // a socket may last for days
		ctx = context.WithValue(ctx, seam.PassedKey{}, nil)
	case f.table.parent.iso.version.loaded == nil && !isQuiet(method):
		u := &facetUse{object: o, event: loader.Event{Method: method}}
		ctx = context.WithValue(ctx, seam.PassedKey{}, u)
		err = errDropped // for the tails, if a reset ends the goroutine
		defer func() { u.sendTails(cmp.Or(u.err, err)) }()
	}
	return serve(ctx, o, method, e, arg)
}

// beginFacetUse precedes a handler of an object. It returns nil unless deployed code has called a
// loaded facet.
func (in *instance) beginFacetUse(ctx context.Context) *facetUse {
	w := in.iso.version.loaded
	if w == nil {
		return nil
	}
	u, _ := ctx.Value(seam.PassedKey{}).(*facetUse)
	if u == nil || u.object != in.object {
		return nil
	}

	if u.served == nil {
		u.served, u.trace = in, w.newTrace()
	}
	return u
}

// findFacetUse returns the use that a step of loaded code works for, or nil.
func (s *step) findFacetUse() *facetUse {
	ctx := s.ctx
	if r := s.in.request; r != nil {
		ctx = r.ctx
	}
	u, _ := ctx.Value(seam.PassedKey{}).(*facetUse)
	if u == nil || u.served == nil || u.served.iso != s.in.iso {
		return nil
	}
	return u
}

// noteResult follows a handler. u may be nil.
func (u *facetUse) noteResult(handler string, args engine.Args, result any, err error) {
	if u == nil || u.trace == nil || resultOf(handler) == noResult {
		return
	}

	u.err = err
	if handler == "fetch" {
		u.event = loader.Event{
			Request: loader.NewRequest(args.Text(0), args.Text(1), parseLines(args.Text(2)))}
		if err == nil {
			u.event.Response = &loader.Response{Status: readAnswer(result).status}
		}
	}
}

// sendTails follows the call. The tails work for the parent, since the facet may have ended.
func (u *facetUse) sendTails(err error) {
	if u.trace == nil {
		return
	}
	in, f := u.served, u.object.facet
	if cause := context.Cause(in.iso.life); err != nil && errors.Is(cause, engine.ErrBroken) {
		err = cause
	} else if cause := context.Cause(in.life); err == errDropped && cause != nil {
		err = cause // of ctx.abort(), or of the constructor
	}

	outcome := u.trace.noteEnd(in.iso.version, u.event, err)
	parent := f.table.parent
	s := tailSender{ctx: context.Background(), iso: in.iso, log: in.log(), caller: parent,
		versionKey: parent.findVersionKey(), account: &parent.calls}
	s.send(u.trace.finish(f.class.export, outcome, u.event, new(f.class.formatID())))
}

// formatID returns ctx.id of the facet as text.
func (c *facetStart) formatID() string {
	var id any
	_ = json.Unmarshal([]byte(c.id), &id) // then the text is empty
	if address, ok := id.([]any); ok {
		return engine.Args(address).Text(3)
	}
	text, _ := id.(string)
	return text
}
