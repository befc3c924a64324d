package js

import (
	"errors"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// The isolates of a version keep breaking if so many have broken within so long.
const (
	oftenBreaks = 3
	oftenTime   = 10 * time.Minute
)

// faults has the failures of the isolates of a version. Runtime.mu guards it.
type faults struct {
	unloadable bool                   // the last attempt has failed
	breaks     [oftenBreaks]time.Time // the latest, the oldest first
	culprit    string                 // the last object that has broken one
}

func (f *faults) isBreaking() bool { return time.Since(f.breaks[0]) < oftenTime }

func (rt *Runtime) noteLoad(v *version, err error) {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	v.faults.unloadable = err != nil
}

// findCulprit returns the instance that is to blame for the error of a step of in, or nil.
func (iso *isolate) findCulprit(in *instance, err error) *instance {
	if !errors.Is(err, engine.ErrMemory) {
		return in
	}
	asked := iso.memory.limit - iso.memory.before // at least
	all, shares := []*instance{in}, []int{int(in.share.Load()) + asked}
	for _, other := range iso.listInstances() {
		if other != in {
			all, shares = append(all, other), append(shares, int(other.share.Load()))
		}
	}

	h := iso.readHeap()
	i := h.Blame(shares)
	// The blame costs a run a retry, and a few large ones can fill an isolate within their limits.
	if i < 0 || iso.workflow != "" && len(all) > 1 && shares[i] < h.Limit-h.Limit/4 {
		return nil
	}
	return all[i]
}

// listSuspects returns the objects that have helped to exhaust the memory. If only the largest were
// kept apart, the others would reset their neighbours again, one after another.
func (iso *isolate) listSuspects(err error) (suspects []actor.ID) {
	if !errors.Is(err, engine.ErrMemory) {
		return nil
	}
	h := iso.readHeap()
	for _, in := range iso.listInstances() {
		if in.object != nil && h.IsSuspect(int(in.share.Load())) {
			suspects = append(suspects, in.object.placeID())
		}
	}
	return suspects
}

// noteBreak records that a step of in has broken the isolate, and keeps the culprit apart from now
// on. Call it with the isolate's lock held.
func (iso *isolate) noteBreak(in *instance, err error) {
	if iso.version.loaded != nil {
		iso.noteLoadedBreak(in, err)
		return
	}
	if errors.Is(err, engine.ErrLost) {
		iso.rt.mu.Lock()
		defer iso.rt.mu.Unlock()
		iso.noteLoss()
		return
	}
	rt, v, culprit := iso.rt, iso.version, iso.findCulprit(in, err)
	iso.culprit.Store(culprit)
	name := "many instances together"
	if culprit != nil {
		name = culprit.name()
	}
	rt.cfg.Logger.Error("an isolate has broken", "effect", "its objects are reset",
		"worker", v.Worker, "in", name, "error", err)
	suspects, now := iso.listSuspects(err), rt.readClock()
	rt.mu.Lock()
	defer rt.mu.Unlock()
	for _, id := range suspects {
		rt.suspects.large.Add(id, now, breakerTime, maxBreakers)
	}
	switch {
	case culprit == nil:
	case culprit.object != nil:
		v.faults.culprit = name
		rt.suspects.breakers.Add(culprit.object.placeID(), now, breakerTime, maxBreakers)
	default:
		rt.suspects.routes.Add(hashRoute(v, culprit.request.from), now, suspectTime, maxBreakers)
	}
	rt.broken++
	copy(v.faults.breaks[:], v.faults.breaks[1:])
	v.faults.breaks[oftenBreaks-1] = time.Now()
}

// Faults reports whether the last attempt to load a Program has failed, and whether its isolates
// keep breaking.
func (rt *Runtime) Faults(p *program.Program) (unloadable, breaking bool) {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	v := rt.versions[p]
	if v == nil {
		return false, false
	}
	return v.faults.unloadable, v.faults.isBreaking()
}

// Broken returns how many isolates have broken.
func (rt *Runtime) Broken() uint64 {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	return rt.broken
}

// excuse returns a copy of e that does not count against the object's alarm.
func (o *object) excuse(e actor.Error) error {
	e.Object = o.id
	return e.WithCause(seam.Blameless{})
}
