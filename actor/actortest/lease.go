package actortest

import (
	"bytes"
	"context"
	"sync"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// theShard is the shard in which all objects of a test live. Its state is in memory. It has one
// lease at a time. When the test moves the objects, a new lease replaces the old one.
type theShard struct {
	h    atomic.Pointer[host.Host] // runs the objects; Update replaces it
	work chan func()               // runs in order; stands in for a node's driver
	done chan struct{}

	mu     sync.Mutex
	data   state
	lease  *lease
	token  shard.Token
	held   bool // batches wait for release
	over   bool // the test has ended
	faults faults
}

// faults are the failures that the test has scheduled.
type faults struct {
	// moveAt counts the accesses to storage until the object moves. 0: it does not move.
	moveAt     int
	failCommit bool // the next batch is lost, and its token with it
	isFull     atomic.Bool
}

func newShard() *theShard {
	s := &theShard{data: newState(), work: make(chan func(), 1<<16),
		done: make(chan struct{})}
	go func() {
		defer close(s.done)
		for do := range s.work {
			do()
		}
	}()
	return s
}

// do runs fn on the goroutine that does the shard's work, unless the test has ended.
func (s *theShard) do(fn func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.over {
		s.work <- fn
	}
}

func (s *theShard) close() {
	s.mu.Lock()
	l := s.lease
	l.end("the test is over")
	s.mu.Unlock()
	s.h.Load().Lost(l.Shard(), l.token, l.why)
	close(s.work)
	<-s.done
}

// open gives the shard to the host under a new token.
func (s *theShard) open() {
	s.mu.Lock()
	s.token += 10
	l := &lease{s: s, token: s.token}
	s.lease = l
	s.mu.Unlock()
	s.h.Load().Opened(l)
}

// lose ends the lease and opens the next one, on the goroutine that does the work. Call it with the
// lock held.
func (s *theShard) lose(l *lease, why string) {
	if l.why != nil {
		return
	}
	l.end(why)
	s.work <- func() {
		s.h.Load().Lost(l.Shard(), l.token, l.why)
		s.mu.Lock()
		if s.over {
			s.mu.Unlock()
			return
		}
		s.mu.Unlock()
		s.open()
	}
}

// move moves all objects as a planned hand-over does.
func (s *theShard) move() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lose(s.lease, "the test moved it")
}

// delayLease implements kit.DelayLease.
func (s *theShard) delayLease(isLate bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lease.endDelay()
	if isLate {
		s.lease.late = make(chan struct{})
	}
}

// release applies the batches that were held back.
func (s *theShard) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held = false
	s.apply(s.lease)
}

// apply applies all batches of l that are not yet applied. Call it with the lock held.
func (s *theShard) apply(l *lease) {
	if s.held || l.why != nil || l.applied == len(l.batches) {
		return
	}
	for ; l.applied < len(l.batches); l.applied++ {
		for _, w := range l.batches[l.applied] {
			s.data.apply(w)
		}
		l.batches[l.applied] = nil
	}
	pos := uint64(l.applied)
	s.work <- func() { s.h.Load().Applied(l.Shard(), l.token, pos) }
}

// lease is a shard.Lease over the shard.
type lease struct {
	s     *theShard
	token shard.Token

	// guarded by the shard's lock
	why     *shard.MovedError
	batches [][]shard.Write
	applied int
	late    chan struct{} // closed when a late lease is renewed or ends; nil unless it is late
}

var _ shard.Lease = (*lease)(nil)

// end ends the lease. Call it with the lock held.
func (l *lease) end(why string) {
	if l.why == nil {
		l.why = &shard.MovedError{HeldToken: l.token, HeldEpoch: 1, CurrentToken: l.token + 10,
			CurrentEpoch: 1, Reason: why}
	}
	l.endDelay()
}

// endDelay wakes the callers of Check. Call it with the lock held.
func (l *lease) endDelay() {
	if l.late != nil {
		close(l.late)
		l.late = nil
	}
}

func (l *lease) Shard() ring.ShardID { return 0 }
func (l *lease) Token() shard.Token  { return l.token }
func (l *lease) Epoch() ring.Epoch   { return 1 }
func (l *lease) Orphaned() bool      { return false }
func (l *lease) Proves() bool        { return true }

// Space implements shard.SpaceGauge.
func (l *lease) Space() shard.Space {
	if l.s.faults.isFull.Load() {
		return shard.SpaceShort
	}
	return shard.SpaceAmple
}

func (l *lease) Valid() bool {
	l.s.mu.Lock()
	defer l.s.mu.Unlock()
	return l.why == nil && l.late == nil
}

// Check is called once before each access to storage.
func (l *lease) Check(ctx context.Context) error {
	l.s.mu.Lock()
	if late := l.late; late != nil {
		l.s.mu.Unlock()
		select {
		case <-late:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		l.s.mu.Lock()
	}
	defer l.s.mu.Unlock()

	if f := &l.s.faults; l.why == nil && f.moveAt > 0 {
		if f.moveAt--; f.moveAt == 0 {
			l.s.lose(l, "the test moved it")
		}
	}
	if l.why != nil {
		return l.why
	}
	return nil
}

func (l *lease) Commit(writes []shard.Write) (uint64, error) {
	if err := shard.CheckBatch(writes); err != nil {
		return 0, err
	}
	s := l.s
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.faults.failCommit && l.why == nil {
		s.faults.failCommit = false
		s.lose(l, "the test lost the batch")
	}
	if l.why != nil {
		return 0, shard.ErrTokenEnded
	}
	l.batches = append(l.batches, writes)
	pos := uint64(len(l.batches))
	s.work <- func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.apply(l)
	}
	return pos, nil
}

func (l *lease) Confirm(n uint64) {
	l.s.work <- func() { l.s.h.Load().Confirmed(l.Shard(), l.token, n) }
}

func (l *lease) Get(key []byte) ([]byte, bool, error) {
	l.s.mu.Lock()
	defer l.s.mu.Unlock()
	if l.why != nil {
		return nil, false, l.why
	}
	v, ok := l.s.data.get(key)
	return bytes.Clone(v), ok, nil
}

func (l *lease) Scan(start, end []byte, reverse bool, fn func(key, value []byte) bool) error {
	l.s.mu.Lock()
	data, why := l.s.data.snapshot(), l.why
	l.s.mu.Unlock()
	if why != nil {
		return why
	}
	for key, value := range data.between(start, end, reverse) {
		if !fn([]byte(key), value) {
			break
		}
	}
	return nil
}
