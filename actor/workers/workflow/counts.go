package workflow

import (
	"maps"
	"sync"

	"github.com/ringfence/ringfence/actor/internal/run/journal"
)

// Counts counts the runs of a workflow that have started and ended in a process. A restart counts
// as a start if the run had ended.
type Counts struct{ Started, Done, Failed, Canceled uint64 }

// counter has the Counts by class. The host has only one sum for all names that a class serves.
type counter struct {
	mu      sync.Mutex // nothing is locked under it
	byClass map[string]Counts
}

// countRun counts a run that has come into a state: one of the ends, or any other by its start.
func (c *counter) countRun(class, state string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.byClass[class]
	switch state {
	case journal.Done:
		n.Done++
	case journal.Failed:
		n.Failed++
	case journal.Terminated:
		n.Canceled++
	default:
		n.Started++
	}
	if c.byClass == nil {
		c.byClass = map[string]Counts{}
	}
	c.byClass[class] = n
}

// CountRuns returns the counts by class.
func (p *Process) CountRuns() map[string]Counts {
	p.counter.mu.Lock()
	defer p.counter.mu.Unlock()
	return maps.Clone(p.counter.byClass)
}

// Forget drops what the process knows of a workflow whose runs are deleted.
func (p *Process) Forget(class string) {
	p.windows.Delete(class)

	p.counter.mu.Lock()
	defer p.counter.mu.Unlock()
	delete(p.counter.byClass, class)
}
