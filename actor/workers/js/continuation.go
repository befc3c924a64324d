package js

import (
	"sync"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// Instances share the variables of a module, so a step may settle a promise that another instance
// awaits. That continuation runs in a later step of its own instance. Otherwise its fetch would
// pass the wrong output gate, and its operations would end with the wrong request.

// owners has the instances of an isolate from their first step to their end.
type owners struct {
	mu  sync.Mutex
	all map[int]*instance
	// stalled has the requests that only another request can wake. The value is a number that the
	// isolate gave out when that began.
	stalled map[*instance]int
}

func (o *owners) add(in *instance) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.all == nil {
		o.all, o.stalled = map[int]*instance{}, map[*instance]int{}
	}
	if in.life.Err() == nil { // otherwise remove may have run already
		o.all[in.number] = in
	}
}

// remove must follow isolate.leave. The isolate's next step then runs the parked continuations of
// in as orphans. Other instances may be waiting for those, so remove causes such a step.
func (o *owners) remove(in *instance) {
	o.mu.Lock()
	delete(o.all, in.number)
	if in.resumes > 0 {
		for _, other := range o.all {
			if other.life.Err() == nil {
				o.postResume(other, 0)
				return
			}
		}
	}
	o.mu.Unlock()
}

// postResume posts the step that runs the parked continuations of a scope, and unlocks.
func (o *owners) postResume(in *instance, number int) {
	in.resumes++
	delete(o.stalled, in)
	in.mu.Lock()
	to := in.loop.Find(number)
	if r := in.request; r != nil {
		to = &r.sc.Scope
		r.sc.signal() // under o.mu: see request.hangs
	}
	to = in.loop.Post(to, callback{export: "resume", args: []any{in.number, number}})
	o.mu.Unlock()
	in.wake(to)
}

// owner returns the owner of the scope's steps.
func (sc *scope) owner() engine.Owner {
	in := sc.in
	if sc.Number() == 0 {
		in.mu.Lock()
		in.loop.Open(&sc.Scope)
		in.mu.Unlock()
		if sc.Number() == 1 {
			in.iso.owners.add(in)
		}
	}
	return engine.Owner{Instance: in.number, Scope: sc.Number()}
}

// route implements engine.Config.Route.
func (iso *isolate) route(to engine.Owner) engine.Route {
	o := &iso.owners
	o.mu.Lock()
	if in := o.all[to.Instance]; in != nil && in.life.Err() == nil {
		o.postResume(in, to.Scope)
		return engine.Park
	}
	o.mu.Unlock()
	// A request has no output gate, so a loop that one has begun may serve the later ones.
	if s := iso.step; s != nil && s.in.object == nil {
		return engine.Adopt
	}
	// The writes of an object that has ended may be lost, so its code must have no effect. It still
	// runs, because it may have to release a lock that other objects wait for.
	return engine.Orphan
}

var errOrphaned = engine.Throw("Error", "Cannot perform I/O on behalf of a Durable Object or "+
	"request that has ended.")

var continuationFuncs = map[string]stepFunc{
	"resume": func(s *step, a engine.Args) (any, error) {
		iso := s.in.iso
		iso.vm.Resume(engine.Owner{Instance: s.in.number, Scope: a.Int(0)})
		iso.owners.mu.Lock()
		defer iso.owners.mu.Unlock()
		s.in.resumes--
		return nil, nil
	},
}
