package deploy

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/node/deploy/plan"
)

const (
	// interruptedTime is how long a removal's command must be silent. One that runs may be so for
	// twice WaitTime, and a former owner of the table misses its requests for ownerTime more.
	interruptedTime = 2 * time.Minute
	// ownerTime is how long after answering a poll a node counts as the table's owner.
	ownerTime = 30 * time.Second
)

// removalWatch tells interrupted removals from long ones, by the requests of their commands. Only
// the table's owner gets those, so a new owner waits before it judges. The zero value is ready.
type removalWatch struct {
	mu        sync.Mutex
	firstPoll time.Time // since the node owns the table
	lastPoll  time.Time
	requested map[string]time.Time // by Worker
}

func (w *removalWatch) notePoll() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if time.Since(w.lastPoll) > ownerTime {
		w.firstPoll = time.Now()
	}
	w.lastPoll = time.Now()

	maps.DeleteFunc(w.requested,
		func(_ string, at time.Time) bool { return time.Since(at) > interruptedTime })
}

func (w *removalWatch) noteRequest(worker string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.requested == nil {
		w.requested = map[string]time.Time{}
	}
	w.requested[worker] = time.Now()
}

// interrupted returns the Workers whose removals no command continues, sorted.
func (w *removalWatch) interrupted(t *plan.Table) []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if time.Since(w.lastPoll) > ownerTime || time.Since(w.firstPoll) < interruptedTime {
		return nil
	}

	return slices.DeleteFunc(t.Removing(),
		func(worker string) bool { return !w.requested[worker].IsZero() })
}
