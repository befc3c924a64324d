package js

import (
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
)

// OverdrawBudget charges the budget with so many bytes more than it has room for.
func (rt *Runtime) OverdrawBudget(bytes int) (undo func()) {
	bytes += rt.budget.Room()
	rt.budget.Add(budget.Programs, bytes)
	return func() { rt.budget.Add(budget.Programs, -bytes) }
}

// LimitStartup sets the limits of the top level of loaded code.
func (rt *Runtime) LimitStartup(cpu, wall time.Duration) {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	rt.loaders.startup.CPU, rt.loaders.startup.Wall = cpu, wall
}

// LimitLoaded sets the number of places for the children of loaded code.
func (rt *Runtime) LimitLoaded(places int) {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	rt.loaders.places = places
}

// DropReady closes the children that wait for code, until the next Keep.
func (rt *Runtime) DropReady() {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	rt.noteLoaders(nil)
}

// HasNoReady reports whether no child waits for code, and none is being started for that.
func (rt *Runtime) HasNoReady() bool {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	return len(rt.sandboxes.ready) == 0 && !rt.sandboxes.isFilling
}
