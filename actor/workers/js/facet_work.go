package js

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js/internal/pending"
)

// A facet ends with its parent's instance, so its work is also its ancestors' work. The root then
// decides for the whole tree about deployments, handovers and evictions, by its ordinary rules.
//
// Locks are taken from the root downwards: an instance's mu, then its facet's pins.mu and mu.

// parent returns the instance whose facet this is, or nil.
func (in *instance) parent() *instance {
	if in.object == nil || in.object.facet == nil {
		return nil
	}
	return in.object.facet.table.parent
}

// root returns the instance itself unless it is a facet.
func (in *instance) root() *instance {
	for in.parent() != nil {
		in = in.parent()
	}
	return in
}

// placeID returns the ID under which the object is suspected of slowness or of breaking isolates. A
// facet has its own, so that it is kept apart from its parent from then on.
func (o *object) placeID() actor.ID {
	if o.facet != nil {
		return o.state.ID()
	}
	return o.id
}

// eachWork yields the work of the facets and their descendants, and reports whether yield wants
// more.
func (t *facetTable) eachWork(kinds pending.Kind, yield func(pending.Work) bool) bool {
	for _, f := range t.listActive() {
		if !f.eachWork(kinds, yield) {
			return false
		}
	}
	return true
}

func (f *facet) hasWork() bool {
	return !f.eachWork(pending.Any, func(pending.Work) bool { return false })
}

func (f *facet) eachWork(kinds pending.Kind, yield func(pending.Work) bool) (more bool) {
	o := f.object.Load()
	if o == nil {
		return true
	}
	o.isWatched.Store(true)

	o.pins.mu.Lock()
	defer o.pins.mu.Unlock()
	in, isBusy := o.living.Load(), o.pins.count > 0
	if in == nil {
		return true
	}
	in.mu.Lock()
	defer in.mu.Unlock()

	if isBusy {
		kinds &^= pending.Listener // only the event that has the turn may ask for those
		// Its step may be between two operations, or may not have submitted its writes.
		isHidden := len(in.work.handlers)+len(in.work.open) == 0
		if isHidden && kinds&pending.Handler != 0 &&
			!yield(pending.Work{Kind: pending.Handler, Began: time.Now()}) {
			return false
		}
	}

	more = true
	in.eachWork(kinds, func(w pending.Work) bool {
		more = yield(w)
		return more
	})
	return more
}

// tellParent wakes those who have seen a facet's work as the parent's. It takes no lock, because
// its callers hold some that come after the parent's.
func (o *object) tellParent() {
	if o.facet == nil || !o.isWatched.Swap(false) {
		return
	}

	parent := o.facet.table.parent
	go func() {
		parent.mu.Lock()
		parent.noteChange()
		parent.mu.Unlock()
		parent.wakeMarks()
	}()
}

// submitTask submits the writes of a facet's task before it stops counting as work. The host would
// do so a moment later, when the root may already have ended the tree.
func (o *object) submitTask(ctx context.Context) error {
	if o.facet == nil {
		return nil
	}
	return o.host.Submit(ctx, nil)
}
