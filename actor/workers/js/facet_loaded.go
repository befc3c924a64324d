package js

import (
	"context"
	"math"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/pending"
)

// The class of a facet may come from a loader. Its instance then runs in that code's child, and
// finds its data, like any object, only through its own activation.

var errForeignClass = engine.Throw("TypeError", "cannot start the facet: a dynamically loaded "+
	"Worker can use only its own classes")

// startLoaded starts a facet once the Worker of a handle has its code, and keeps that code loaded
// until the facet ends.
func (s *step) startLoaded(f *facet, class facetStart, handle any) error {
	if s.in.iso.version.loaded != nil {
		return errForeignClass
	}
	hold, err := s.holdLoaded(handle)
	if err != nil {
		return err
	}

	context.AfterFunc(f.life, hold.release)
	go func() {
		var err error
		if class.program, err = hold.await(f.life); err != nil {
			f.end(err)
			return
		}
		f.start(class)
		f.suspendWhenUnasked()
	}()
	return nil
}

// suspendWhenUnasked suspends a loaded facet whenever its parent has not called it for keptFor,
// whatever work it has. Otherwise loaded code and a facet of its own could call each other forever.
// It returns when the facet has ended.
func (f *facet) suspendWhenUnasked() {
	rt, tree := f.table.parent.iso.rt, f.table.tree
	for wait := keptFor; ; {
		select {
		case <-f.life.Done():
			return
		case <-time.After(wait):
		}

		tree.mu.Lock()
		used := f.used
		tree.mu.Unlock()
		if wait = time.Duration(f.askedAt.Load()) + keptFor - rt.readClock(); wait <= 0 {
			f.suspend(used)
			wait = keptFor
		}
	}
}

// evictLoadedFacets frees one child that runs nothing but idle facets, and reports whether there
// was any. Otherwise a parent that has used many Workers, one after another, would keep all places.
// It prefers a child of the same owner, and then the one that was unused longest.
func (w *loadedWorker) evictLoadedFacets() bool {
	rt := w.rt
	rt.mu.Lock()
	all := rt.listLoadedLocked()
	rt.mu.Unlock()

	isOwn := func(iso *isolate) bool { return iso.version.loaded.host.Worker == w.host.Worker }
	var best *isolate
	var facets []idleInstance
	for _, iso := range all {
		idle := iso.listIdle()
		if len(idle) == 0 || len(idle) < len(iso.listInstances()) {
			continue
		}
		if best == nil || isOwn(iso) && !isOwn(best) ||
			isOwn(iso) == isOwn(best) && iso.steppedAt.Load() < best.steppedAt.Load() {
			best, facets = iso, idle
		}
	}
	return evictOldest(facets, math.MaxInt) > 0
}

// evictLoadedTimers is evictLoadedFacets for a child whose facets have nothing but timers. It takes
// one of another owner only if all places are in use.
func (w *loadedWorker) evictLoadedTimers() (found bool) {
	rt := w.rt
	rt.mu.Lock()
	all := rt.listLoadedLocked()
	isFull := len(all) >= rt.loaders.places
	rt.mu.Unlock()

	isOwn := func(iso *isolate) bool { return iso.version.loaded.host.Worker == w.host.Worker }
	var best *isolate
	var oldest time.Time
	for _, iso := range all {
		last, ok := iso.findLastEventOfTimers()
		if !ok || time.Since(last) < loadedTimersTime || !isOwn(iso) && !isFull {
			continue
		}
		if best == nil || isOwn(iso) && !isOwn(best) ||
			isOwn(iso) == isOwn(best) && last.Before(oldest) {
			best, oldest = iso, last
		}
	}
	if best == nil {
		return false
	}

	for _, in := range best.listInstances() {
		found = in.object != nil && in.evictWithTimers() || found
	}
	return found
}

// findLastEventOfTimers returns when the isolate last had an event. It returns false unless it has
// objects, and those have no work but timers.
func (iso *isolate) findLastEventOfTimers() (last time.Time, ok bool) {
	for _, in := range iso.listInstances() {
		o := in.object
		if o == nil {
			return last, false
		}

		o.pins.mu.Lock()
		if ok = o.pins.count == 0 && in.hasAtMost(pending.Timer); ok && o.lastEvent.After(last) {
			last = o.lastEvent
		}
		o.pins.mu.Unlock()
		if !ok {
			break
		}
	}
	return last, ok
}
