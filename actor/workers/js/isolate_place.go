package js

import (
	"hash/maphash"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js/internal/place"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// group names the isolates of a version that may take an instance.
type group struct {
	worker bool
	// Each workflow has its own isolates. An attempt may last for minutes, so beside requests it
	// would meet many of their accidents, and run again after each.
	workflow string

	apart bool     // for suspects
	lane  int      // of an object, by its hash
	owner actor.ID // of an isolate for one object
}

// Limits of the separation of suspects.
const (
	maxSlow     = 16   // objects; further ones stay with their neighbours
	maxOwn      = 32   // isolates of a version for one object each; further suspects share
	maxBreakers = 4096 // objects, and as many routes
	breakerTime = time.Hour
	suspectTime = 10 * time.Minute // for a slow object, or a route
)

// suspects has the objects and routes that run apart. It outlasts versions, or each deployment
// would let a culprit reset its neighbours again. Runtime.mu guards it.
type suspects struct {
	slow, breakers place.Suspects[actor.ID]
	large          place.Suspects[actor.ID] // see listSuspects; they may be innocent
	routes         place.Suspects[uint64]
}

func newSuspects() suspects {
	return suspects{slow: place.Suspects[actor.ID]{}, breakers: place.Suspects[actor.ID]{},
		large: place.Suspects[actor.ID]{}, routes: place.Suspects[uint64]{}}
}

var placeSeed = maphash.MakeSeed()

func hashRoute(v *version, req *Request) uint64 {
	path, _, _ := strings.Cut(req.URL, "?")
	if req.pass != nil { // one run must not make all runs of its workflow suspects
		path += "/" + req.pass.Pass.Instance
	}
	return maphash.Comparable(placeSeed, [...]string{v.Worker, req.Method, path})
}

func (rt *Runtime) readClock() time.Duration { return time.Since(rt.born) }

// findGroup must be called with the lock held.
func (rt *Runtime) findGroup(v *version, o *object, req *Request) group {
	s := &rt.suspects
	if o == nil {
		g := group{worker: true}
		if req != nil && req.pass != nil {
			g.workflow = req.pass.Name
		}
		g.apart = req != nil && len(s.routes) > 0 && s.routes.Has(hashRoute(v, req), rt.readClock())
		return g
	}
	lane := int(maphash.Comparable(placeSeed, o.id)>>33) % rt.cfg.Isolates
	id, now := o.placeID(), rt.readClock()
	if !s.slow.Has(id, now) && !s.breakers.Has(id, now) && !s.large.Has(id, now) {
		if v.needsOneLane() {
			lane = 0
		}
		return group{lane: lane}
	}
	own := 0
	for _, iso := range v.isolates {
		if !iso.group.owner.IsZero() {
			own++
		}
	}
	if own >= maxOwn || v.isOnV8() && (own >= maxOwnChildren || rt.hasManyChildren()) {
		return group{apart: true, lane: lane}
	}
	return group{apart: true, owner: id}
}

// acquire returns an isolate of a Program, which may not have loaded it yet. It is for o, or else
// for the Worker; req may be nil. The caller must call release.
func (rt *Runtime) acquire(p *program.Program, o *object, req *Request) (*isolate, error) {
	if w := loadedOf(p); w != nil {
		return w.acquire(req)
	}

	rt.mu.Lock()
	defer rt.mu.Unlock()
	if rt.closed {
		return nil, errClosed
	}
	v := rt.version(p)
	if v.isOnV8() {
		rt.discardLost(v)
	}
	iso := rt.chooseIsolate(v, rt.findGroup(v, o, req))
	iso.users++
	iso.hasServed = iso.hasServed || o != nil || req != nil
	return iso, nil
}

// chooseIsolate must be called with the lock held.
func (rt *Runtime) chooseIsolate(v *version, g group) *isolate {
	members := make([]*isolate, 0, place.FewIsolates)
	all := make([]place.Candidate, 0, place.FewIsolates)
	width, base, lasting := 1, 0, 0 // objects work in parallel through their lanes
	if g.worker {
		width = rt.cfg.Isolates
	}
	for _, iso := range v.isolates {
		if iso.group != g || iso.draining.Load() {
			continue
		}
		h := iso.readHeap()
		members, base = append(members, iso), max(base, h.Base)
		all = append(all, place.Candidate{Users: iso.users, Full: iso.users > 0 && h.IsFull(),
			Busy: iso.isBusy() || g.apart && iso.users > 0})
		if !iso.temporary {
			lasting++
		}
	}
	i := place.Choose(all, width, true)
	if i < 0 && (rt.budget.Room() <= base || v.isOnV8() && !rt.hasRoomForChild(base)) {
		i = place.Choose(all, width, false)
	}
	if i >= 0 {
		return members[i]
	}
	iso := newIsolate(rt, v, g)
	iso.temporary = lasting >= width || g.apart && !g.worker
	if v.isOnV8() {
		rt.admitChild()
	}
	if rt.sweeper == nil {
		rt.sweeper = time.AfterFunc(sweepTime, rt.sweepIdle)
	}
	v.isolates = append(v.isolates, iso)
	return iso
}

// release undoes acquire. If sweep is set, an isolate that nobody needs any more closes.
func (rt *Runtime) release(iso *isolate, sweep bool) {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	if iso.users--; iso.users == 0 && sweep {
		if iso.temporary {
			iso.discard()
		}
		rt.sweep(iso.version)
	}
}

// discard closes the isolate. Call it with Runtime.mu held.
func (iso *isolate) discard() {
	iso.version.removeIsolate(iso)
	iso.end(errClosed)
	go iso.close() // a step may still run
}

func (v *version) removeIsolate(iso *isolate) {
	v.isolates = slices.DeleteFunc(v.isolates, func(other *isolate) bool { return other == iso })
}

// drain lets the isolate take no more instances. Its objects move when they are idle, and it closes
// after the last. Call drain with Runtime.mu held.
func (iso *isolate) drain() {
	iso.draining.Store(true)
	iso.temporary = true
	if iso.users == 0 {
		iso.discard()
	}
}

func (rt *Runtime) listIsolates() (all []*isolate) {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	for _, v := range rt.versions {
		all = append(all, v.isolates...)
	}
	return all
}

// noteLongStep separates a slow object from its neighbours. It moves before its next event. If it
// has no neighbours, or is never idle, it keeps the isolate and the others move. Call noteLongStep
// with the isolate's lock held.
func (in *instance) noteLongStep(spent time.Duration) {
	iso, rt := in.iso, in.iso.rt
	now := rt.readClock()
	if in.object == nil || iso.version.loaded != nil || !in.object.pace.AddStep(now, spent) {
		return
	}
	id := in.object.placeID()
	rt.mu.Lock()
	known := rt.suspects.slow.Has(id, now)
	separates := rt.suspects.slow.Add(id, now, suspectTime, maxSlow) && !iso.group.apart
	if separates && (in.moves.Swap(true) || iso.users == 1) {
		in.stays.Store(true)
		iso.group = group{apart: true, owner: id}
		iso.drain()
	}
	rt.mu.Unlock()
	if separates && !known {
		rt.cfg.Logger.Info("a slow object gets its own isolate", "object", id, "cpu", spent)
	}
}
