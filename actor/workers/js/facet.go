package js

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// A facet is an ordinary object in an activation that the host nests in its parent's. So it has its
// own gates, transactions and reset. This file has what ctx.facets asks for.
//
//	facet_table.go      which facets an instance has, and how many of a tree run
//	facet_call.go       how stubs reach them
//	facet_socket.go     their WebSockets
//	facet_loaded.go     classes from loaders
//	facet_use.go        the limits and tails of a call to such a class
//	facet_allowance.go  its limits between calls
//	facet_work.go       their work, which counts as the root's

const (
	maxFacetName  = 256 // bytes
	maxFacetDepth = 3   // below the root
	// facetSize is about the memory of a facet in Go, without its activation.
	facetSize = 1 << 10
)

var (
	errFacetName  = engine.Throw("TypeError", "Facet name is too long (max 256 characters).")
	errFacetDepth = engine.Throw("Error", "Facet nesting depth limit exceeded. The maximum depth "+
		"including the root Durable Object is 4.")
	errFacetDeleted = engine.Throw("Error", "Facet was deleted.")
	errFacetAlarm   = engine.Throw("Error", "Facets currently cannot set alarms.")
	errNoFacet      = errors.New("the value is not the handle of a facet")
)

// facet lasts from the first use of its name until it is aborted, deleted or reset, or its parent's
// instance ends. Its stubs then fail for good, and the next use of the name makes another.
type facet struct {
	table *facetTable
	name  string
	key   string // with facetClass, the ID under which its parent calls it

	// life ends with the facet. Its cause is what the stubs throw.
	life   context.Context
	cancel context.CancelCauseFunc

	started chan struct{} // closed when class is set
	class   facetStart
	object  atomic.Pointer[object] // of the latest activation
	askedAt atomic.Int64           // the parent's last call of any kind, by Runtime.readClock
	sockets sync.Map               // of *facetSocket, by number

	// The lock of the tree guards the rest.
	nested  seam.Nested // nil unless it has an activation
	ref     actor.Ref   // of nested
	stubs   int
	calls   int    // in flight
	used    uint64 // the tree's count of calls at its latest one
	charge  int    // bytes in the parent's account
	isGiven bool   // the start callback has returned
}

// facetStart is what the start callback has chosen.
type facetStart struct {
	program *program.Program
	export  string
	props   []byte // encoded; nil if there are none
	id      string // from packId in runtime/facets.js. It grants nothing
}

// facetStub is the value of the engine.Native with which JavaScript holds a facet.
type facetStub struct {
	*facet
	isFirst bool // it must call the start callback
}

// facetFuncs cannot be a variable: a facet loads an isolate, which lists these functions.
func facetFuncs() map[string]stepFunc {
	return map[string]stepFunc{
		"openFacet":     own((*step).openFacet),
		"describeFacet": own((*step).describeFacet),
		"startFacet":    own((*step).startFacet),
		"failFacet":     own((*step).failFacet),
		"abortFacet":    own((*step).abortFacet),
		"deleteFacet":   own((*step).deleteFacet),
	}
}

// openFacet binds a stub to the facet that has a name now, and makes one if there is none.
func (s *step) openFacet(a engine.Args) (any, error) {
	name := a.Text(0)
	if err := s.checkFacet(name); err != nil {
		return nil, err
	}
	if s.in.object.depth() >= maxFacetDepth {
		return nil, errFacetDepth
	}

	stub, err := s.in.openFacets().open(name, strconv.Itoa(s.in.newNumber()))
	if err != nil {
		return nil, err
	}
	return &engine.Native{Value: stub, Size: facetSize, Free: stub.dropStub}, nil
}

// checkFacet refuses a bad name. It also refuses all facets while a member of the cluster would
// take their data for the root's keys.
func (s *step) checkFacet(name string) error {
	if len(name) > maxFacetName {
		return errFacetName
	}
	if check := s.in.iso.rt.cfg.CheckUpgraded; check != nil {
		if err := check(); err != nil {
			return engine.Throw("Error", "cannot use ctx.facets yet: %v", err)
		}
	}
	return nil
}

// findStub returns the stub in the first argument, which must be one of the step's instance.
func (s *step) findStub(a engine.Args) (facetStub, error) {
	if n := a.Native(0); n != nil {
		if stub, ok := n.Value.(facetStub); ok && stub.table.parent == s.in {
			return stub, nil
		}
	}
	return facetStub{}, errNoFacet
}

func (s *step) describeFacet(a engine.Args) (any, error) {
	stub, err := s.findStub(a)
	if err != nil {
		return nil, err
	}
	return []any{stub.key, stub.isFirst}, nil
}

// startFacet takes the result of the start callback: the export, the props, the ID, and the handle
// of a loaded Worker or null.
func (s *step) startFacet(a engine.Args) (any, error) {
	stub, err := s.findStub(a)
	if err != nil {
		return nil, err
	}
	f := stub.facet
	class := facetStart{program: s.in.iso.version.Program, export: a.Text(1), props: a.Bytes(2),
		id: a.Text(3)}
	if ok, err := f.acceptStart(len(class.export) + len(class.props) + len(class.id)); !ok {
		return nil, err
	}

	if handle := a.Any(4); handle != nil {
		return nil, s.startLoaded(f, class, handle)
	}
	f.start(class)
	return nil, nil
}

func (f *facet) start(class facetStart) {
	f.class = class
	close(f.started)
}

// failFacet takes the exception of the start callback.
func (s *step) failFacet(a engine.Args) (any, error) {
	stub, err := s.findStub(a)
	if err == nil {
		stub.endWith(a.Any(1))
	}
	return nil, err
}

// abortFacet takes a name and the reason.
func (s *step) abortFacet(a engine.Args) (any, error) {
	if f := s.in.facets.Load().findByName(a.Text(0)); f != nil {
		f.endWith(a.Any(1))
	}
	return nil, nil
}

func (s *step) deleteFacet(a engine.Args) (any, error) {
	name := a.Text(0)
	if err := s.checkFacet(name); err != nil {
		return nil, err
	}

	if f := s.in.facets.Load().findByName(name); f != nil {
		f.end(errFacetDeleted)
	}
	return nil, s.in.object.host.DeleteNested(s.ctx, name)
}

// facetReason is a value of JavaScript that has ended a facet.
type facetReason struct {
	reply []byte // what a call gets that has thrown it
}

func (*facetReason) Error() string { return "the facet was aborted" }

// isAskedFor reports whether the parent's code has ended a facet.
func isAskedFor(why error) bool {
	_, isAborted := why.(*facetReason)
	return isAborted || why == errFacetDeleted
}

// maxFacetReason bounds a reason, which lasts as long as any stub of its facet.
const maxFacetReason = 64 << 10

// endWith ends the facet with a packed value.
func (f *facet) endWith(tree any) {
	reply, err := wrapContent(string(threw), callMethod, tree)
	if err != nil || len(reply) > maxFacetReason || !f.take(len(reply)) {
		f.end(engine.Throw("Error", "The facet has ended, and its reason is too large to keep."))
		return
	}
	f.end(&facetReason{reply})
}

// depth is 0 for a root.
func (o *object) depth() int {
	if o.facet == nil {
		return 0
	}
	return o.facet.table.parent.object.depth() + 1
}

// newFacetObject is newObject for a facet. It reads no table, since its root has chosen the
// version.
func (rt *Runtime) newFacetObject(s *actor.State, h seam.Script, f *facet) *object {
	o := &object{rt: rt, id: f.table.parent.object.id, state: s, host: h, facet: f}
	f.object.Store(o)
	h.OnDrop(o.drop)
	return o
}

// awaitStart waits for the start callback. The calls that arrive meanwhile keep their order, as
// they do whenever an instance is being made.
func (o *object) awaitStart(ctx context.Context) (*program.Program, error) {
	f := o.facet
	if !closed(f.started) {
		// The end of the facet ends its activation, and thereby this wait.
		if err := o.awaitClosed(ctx, f.started); err != nil {
			return nil, err
		}
	}
	return f.class.program, nil
}

// constructFacet runs the constructor of a facet.
func (in *instance) constructFacet(ctx context.Context) (any, error) {
	in.beginFacetUse(ctx)
	class := &in.object.facet.class
	var props any
	if class.props != nil {
		props = class.props
	}
	return in.event(ctx, nil, "construct", class.export, "", "", nil, []any{class.id, props})
}
