package bench

import (
	"errors"
	"sync"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor"
)

// Tally counts the replies to the callers' writes by object, from the first operation on, including
// the warm-up.
type Tally struct {
	acked  []atomic.Uint32 // by object; nil with Load.Fresh
	issued atomic.Int64    // with Load.Fresh: number of objects written to
	ok     atomic.Int64
	maybe  atomic.Int64

	mu     sync.Mutex
	doubts map[int]int64 // failed writes that may have run, by object
	failed map[int]bool  // with Load.Fresh: objects whose write was not acknowledged
}

// NewTally returns an empty tally, for testing a Verifier.
func NewTally(l Load) *Tally {
	t := &Tally{doubts: map[int]int64{}, failed: map[int]bool{}}
	if !l.Fresh {
		t.acked = make([]atomic.Uint32, l.Objects)
	}
	return t
}

// Note counts the reply to a write.
func (t *Tally) Note(object int, err error) {
	if t.acked == nil {
		t.issued.Add(1)
	}
	if err == nil {
		t.ok.Add(1)
		if t.acked != nil {
			t.acked[object].Add(1)
		}
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.failed[object] = true
	if mayHaveRun(err) {
		t.maybe.Add(1)
		t.doubts[object]++
	}
}

// Objects returns the number of objects to check: Load.Objects, or with Load.Fresh those that were
// written to.
func (t *Tally) Objects() int {
	if t.acked == nil {
		return int(t.issued.Load())
	}
	return len(t.acked)
}

// Acked returns the number of acknowledged writes of an object.
func (t *Tally) Acked(object int) int64 {
	if t.acked != nil {
		return int64(t.acked[object].Load())
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.failed[object] {
		return 0
	}
	return 1
}

// InDoubt returns the number of failed writes of an object that may have run.
func (t *Tally) InDoubt(object int) int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.doubts[object]
}

// Total returns both numbers for all objects together.
func (t *Tally) Total() (acked, inDoubt int64) { return t.ok.Load(), t.maybe.Load() }

func mayHaveRun(err error) bool {
	e, ok := errors.AsType[*actor.Error](err)
	return !ok || e.Outcome != actor.DidNotRun
}
