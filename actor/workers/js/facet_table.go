package js

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/seam"
)

// maxIdleFacets is how many facets of a tree may have activations before the idle ones are
// suspended, the least recently used first. A suspended facet loses only its variables, and its
// stubs keep working. The host bounds the busy ones.
const maxIdleFacets = 512

// facetTree is shared by the instance of a root and all its descendants.
type facetTree struct {
	mu     sync.Mutex // nothing is locked under it but the budget
	active map[*facet]bool
	calls  uint64
}

// facetTable has the facets of one instance. The lock of the tree guards it. The methods that only
// read accept a nil table.
type facetTable struct {
	parent *instance
	tree   *facetTree
	byName map[string]*facet // those that have not ended
	byKey  map[string]*facet // also those that have, while stubs hold them
	active map[*facet]bool   // those with an activation
}

// openFacets returns the instance's table, and makes it if need be. Only a step may call it.
func (in *instance) openFacets() *facetTable {
	if t := in.facets.Load(); t != nil {
		return t
	}

	t := &facetTable{parent: in, byName: map[string]*facet{}, byKey: map[string]*facet{},
		active: map[*facet]bool{}}
	if f := in.object.facet; f != nil {
		t.tree = f.table.tree
	} else {
		t.tree = &facetTree{active: map[*facet]bool{}}
	}
	in.facets.Store(t)
	return t
}

func (t *facetTable) findByName(name string) *facet {
	if t == nil {
		return nil
	}
	t.tree.mu.Lock()
	defer t.tree.mu.Unlock()
	return t.byName[name]
}

func (t *facetTable) findByKey(key string) *facet {
	if t == nil {
		return nil
	}
	t.tree.mu.Lock()
	defer t.tree.mu.Unlock()
	return t.byKey[key]
}

// listActive returns the facets that have an activation.
func (t *facetTable) listActive() []*facet {
	if t == nil {
		return nil
	}
	t.tree.mu.Lock()
	defer t.tree.mu.Unlock()
	return slices.Collect(maps.Keys(t.active))
}

// endAll ends the facets of an instance.
func (t *facetTable) endAll(why error) {
	if t == nil {
		return
	}
	t.tree.mu.Lock()
	all := slices.Collect(maps.Values(t.byName))
	t.tree.mu.Unlock()

	for _, f := range all {
		f.end(why)
	}
}

// open returns a new stub of the facet with a name. If there is no such facet, it makes one with
// the key. The caller must call dropStub.
func (t *facetTable) open(name, key string) (facetStub, error) {
	if f := t.findByName(name); f != nil {
		f.noteReset()
	}

	t.tree.mu.Lock()
	defer t.tree.mu.Unlock()
	if f := t.byName[name]; f != nil {
		f.stubs++
		return facetStub{facet: f}, nil
	}

	in := t.parent
	if in.life.Err() != nil { // endAll may have run
		return facetStub{}, errOrphaned
	}
	if err := in.calls.Take(facetSize); err != nil {
		return facetStub{}, err
	}
	f := &facet{table: t, name: name, key: key, started: make(chan struct{}), stubs: 1,
		charge: facetSize}
	f.life, f.cancel = context.WithCancelCause(context.Background())
	t.byName[name] = f
	t.byKey[key] = f
	return facetStub{facet: f, isFirst: true}, nil
}

// take charges bytes until the facet is forgotten, and reports whether the budget had room.
func (f *facet) take(size int) bool {
	f.table.tree.mu.Lock()
	defer f.table.tree.mu.Unlock()
	if f.table.byKey[f.key] != f || f.table.parent.calls.Take(size) != nil {
		return false
	}
	f.charge += size
	return true
}

// acceptStart reports whether the facet still wants the result of its start callback, which has a
// size in bytes.
func (f *facet) acceptStart(size int) (bool, error) {
	f.table.tree.mu.Lock()
	defer f.table.tree.mu.Unlock()
	if f.isGiven || f.life.Err() != nil {
		return false, nil
	}
	if err := f.table.parent.calls.Take(size); err != nil {
		return false, err
	}
	f.charge += size
	f.isGiven = true
	return true, nil
}

func (f *facet) dropStub() {
	f.table.tree.mu.Lock()
	defer f.table.tree.mu.Unlock()
	f.stubs--
	f.reviewLocked()
}

// errFacetUnused ends a facet that has neither an activation nor a stub, so nobody sees it.
var errFacetUnused = new(*errDropped)

// reviewLocked forgets the facet if nothing needs it.
func (f *facet) reviewLocked() {
	t := f.table
	if f.stubs > 0 || f.calls > 0 || f.nested != nil || t.byKey[f.key] != f {
		return
	}

	f.cancel(errFacetUnused)
	f.unnameLocked()
	delete(t.byKey, f.key)
	t.parent.calls.Release(f.charge)
}

func (f *facet) unnameLocked() {
	if f.table.byName[f.name] == f {
		delete(f.table.byName, f.name)
	}
}

// end ends the facet and its descendants. It never waits, and only the first reason counts.
func (f *facet) end(why error) {
	f.table.tree.mu.Lock()
	f.cancel(why)
	f.unnameLocked()
	nested, o := f.detachLocked()
	f.table.tree.mu.Unlock()

	abortNested(nested, o, context.Cause(f.life))
}

// detachLocked takes the activation from the facet. Both results may be nil.
func (f *facet) detachLocked() (seam.Nested, *object) {
	nested := f.nested
	f.nested, f.ref = nil, nil
	delete(f.table.active, f)
	delete(f.table.tree.active, f)
	f.reviewLocked()
	return nested, f.object.Swap(nil)
}

// abortNested ends an activation that was detached, and its instance.
func abortNested(nested seam.Nested, o *object, why error) {
	if o != nil {
		if in := o.living.Load(); in != nil {
			in.end(why) // before the host drops it, which would report its work as evicted
		}
	}
	if nested != nil {
		nested.Abort(why)
	}
}

// noteReset ends the facet if the host has ended its activation, as after its own ctx.abort().
func (f *facet) noteReset() {
	f.table.tree.mu.Lock()
	nested := f.nested
	f.table.tree.mu.Unlock()

	if nested == nil {
		return
	}
	if err := nested.Err(); err != nil {
		f.table.tree.mu.Lock()
		isCurrent := f.nested == nested // otherwise it was only suspended
		f.table.tree.mu.Unlock()
		if isCurrent {
			f.end(err)
		}
	}
}

// beginCall counts a call, and returns the Ref of the facet's activation, which it makes if need
// be. It returns nil if the facet has ended. Call it in an event of the parent, and then call
// endCall.
func (f *facet) beginCall() actor.Ref {
	tree := f.table.tree
	tree.mu.Lock()
	f.calls++
	tree.calls++
	f.used = tree.calls
	ref, excess := f.ref, len(tree.active)+1-maxIdleFacets
	tree.mu.Unlock()
	if ref != nil || f.life.Err() != nil {
		return ref
	}

	if excess > 0 {
		tree.suspendIdle(excess)
	}
	return f.activate()
}

func (f *facet) activate() actor.Ref {
	t := f.table
	nested := t.parent.object.host.Nest(f.name, f)
	ref := nested.Ref()

	t.tree.mu.Lock()
	lives := f.life.Err() == nil
	if lives {
		f.nested, f.ref = nested, ref
		t.active[f] = true
		t.tree.active[f] = true
	}
	t.tree.mu.Unlock()
	if !lives {
		nested.Abort(context.Cause(f.life))
		return nil
	}

	go func() {
		<-nested.Done()
		f.noteReset()
	}()
	return ref
}

func (f *facet) endCall() {
	f.table.tree.mu.Lock()
	defer f.table.tree.mu.Unlock()
	f.calls--
	f.reviewLocked()
}

// suspendIdle ends the activations of up to n idle facets.
func (tree *facetTree) suspendIdle(n int) {
	type candidate struct {
		*facet
		usedAt uint64
	}
	var all []candidate
	tree.mu.Lock()
	for f := range tree.active {
		if f.calls == 0 {
			all = append(all, candidate{f, f.used})
		}
	}
	tree.mu.Unlock()

	slices.SortFunc(all, func(a, b candidate) int { return cmp.Compare(a.usedAt, b.usedAt) })
	for _, c := range all {
		if n == 0 {
			return
		}
		if !c.hasWork() && c.suspend(c.usedAt) {
			n--
		}
	}
}

// suspend ends the activation of a facet, unless it has had a call since usedAt. Only a call can
// give an idle facet new work.
func (f *facet) suspend(usedAt uint64) bool {
	f.table.tree.mu.Lock()
	if f.used != usedAt || f.nested == nil {
		f.table.tree.mu.Unlock()
		return false
	}
	nested, o := f.detachLocked()
	f.table.tree.mu.Unlock()

	abortNested(nested, o, errDropped)
	return true
}
