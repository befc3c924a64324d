package host

import (
	"errors"
	"maps"
	"sync"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// A rewind replaces an object's data in many batches. From before the first of them until the last,
// a record says that the object is closed, and no event of it begins, on this owner or a later one.
// Its code would see a state that it never had, and would acknowledge writes that the undo lacks.

// errClosed is the cause of the error of an event whose object is closed.
var errClosed = errors.New("the object is closed for a rewind")

// closedSet is a [mirror] of the records. It changes in place, because the rewind of a class closes
// thousands of objects, and a copy for each write would take quadratic time.
type closedSet struct {
	isEmpty atomic.Bool // the records are loaded, and there are none

	mu      sync.RWMutex              // no other lock is taken under it
	records map[actor.ID]shard.Rewind // nil until loaded
}

func (c *closedSet) empty() bool { return c.isEmpty.Load() }

func (c *closedSet) loaded() bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.records != nil
}

func (c *closedSet) get(id actor.ID) (shard.Rewind, bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	rec, ok := c.records[id]
	return rec, ok
}

func (c *closedSet) all() map[actor.ID]shard.Rewind {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return maps.Clone(c.records)
}

// note follows a write that has just been submitted. Call it with the shard's lock held.
func (c *closedSet) note(w *shard.Write) {
	class, key, ok := shard.ParseRewindKey(w.Key)
	if !ok {
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	id := actor.ID{Class: class, Key: key}
	switch {
	case c.records == nil:
		return
	case w.Delete:
		delete(c.records, id)
	default:
		c.records[id] = decodeRewind(w.Value)
	}
	if len(c.records) == 0 {
		c.records = map[actor.ID]shard.Rewind{} // a map never shrinks
	}
	c.isEmpty.Store(len(c.records) == 0)
}

// loadClosed reads the records once. Rewinds that an earlier owner has left must go on, so a read
// that finds some says so.
func (s *ownedShard) loadClosed() error {
	c := &s.closed
	if c.empty() || c.loaded() {
		return nil
	}

	found := map[actor.ID]shard.Rewind{}
	start, end := shard.RewindRange()
	err := s.lease.Scan(start, end, false, func(k, value []byte) bool {
		if class, key, ok := shard.ParseRewindKey(k); ok {
			found[actor.ID{Class: class, Key: key}] = decodeRewind(value)
		}
		return true
	})
	if err != nil {
		return err
	}

	c.mu.Lock()
	if c.records == nil {
		c.records = found
		c.isEmpty.Store(len(found) == 0)
	}
	c.mu.Unlock()
	if !c.empty() {
		s.h.signalClosed()
	}
	return nil
}

// decodeRewind takes a record that this build cannot read for one of a half-written object.
func decodeRewind(value []byte) shard.Rewind {
	rec, err := shard.DecodeRewind(value)
	if err != nil {
		rec.Undo = "unknown"
	}
	return rec
}

// knownClosed reports whether an object is closed, if that needs no read.
func (s *ownedShard) knownClosed(id actor.ID) bool {
	if s.closed.empty() {
		return false
	}
	rec, closed := s.closed.get(id)
	return closed && s.findSession(id, rec) == nil
}

// closedPause is how many milliseconds what is due of a closed object waits between two attempts.
const closedPause = 1000

func closedError(id actor.ID) *actor.Error {
	return overloaded(id, errClosed.Error()+"; try again, and if this persists, run doctor").
		WithCause(errClosed)
}

// Closed is an object that is closed for a rewind.
type Closed struct {
	Shard  ring.ShardID
	Object actor.ID
	Record shard.Rewind
}

// ClosedObjects lists the closed objects of this node's shards, in no order. The channel receives
// when a new tenure may have brought more.
func (h *Host) ClosedObjects() (all []Closed, more <-chan struct{}) {
	h.each(func(s *ownedShard) {
		if err := s.loadClosed(); err != nil && !leaseEnded(err) {
			h.log.Error("cannot read the closed objects of a shard", "shard", s.lease.Shard(),
				"error", err)
		}
		for id, rec := range s.closed.all() {
			if s.findSession(id, rec) == nil {
				all = append(all, Closed{s.lease.Shard(), id, rec})
			}
		}
	})
	return all, h.maybeClosed
}

func (h *Host) signalClosed() {
	select {
	case h.maybeClosed <- struct{}{}:
	default:
	}
}
