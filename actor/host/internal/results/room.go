package results

import (
	"container/list"
	"sync"
	"time"

	"github.com/ringfence/ringfence/ring/turns"
)

// lapseTime ends a reservation whose code blocks without telling the host. That code may be waiting
// for a later call.
const lapseTime = time.Second

// Room is the memory for a node's results. It is safe for concurrent use, also under other locks.
type Room struct {
	Sizes

	mu      sync.Mutex
	ledger  ledger
	order   turns.Order[line]
	waiting map[line]*list.List // of *Share
}

// line names the calls that wait in the order of their arrival. Lines get equal bytes, so a burst
// delays other methods and other callers only a little.
type line struct {
	caller   any
	method   Method
	hasBegun bool // such calls must not wait behind those that could still be refused
}

// New returns a room of size bytes.
func New(size int64) *Room {
	return &Room{ledger: ledger{size: size, byCaller: map[any]int64{}},
		waiting: map[line]*list.List{}}
}

// Add counts n more bytes that wait to be sent to a caller, or fewer if n is negative.
func (r *Room) Add(caller any, n int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ledger.add(caller, n)
	r.admitLocked()
}

// Used returns the bytes of all results and reservations.
func (r *Room) Used() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.ledger.used
}

// admitLocked reserves room for the waiting calls whose turn it is.
func (r *Room) admitLocked() {
	for r.order.Len() > 0 {
		l, ok := r.order.PeekFunc(func(l line) bool { return r.ledger.serves(l.caller) })
		if !ok || !r.ledger.fits(r.Expected(l.method)) {
			return
		}

		if first, _ := r.order.Peek(); first == l {
			r.order.Pop() // which advances the order's clock
		} else {
			r.order.Remove(l)
		}
		s := r.waiting[l].Front().Value.(*Share)
		s.stopWaitingLocked()
		s.reserveLocked()
	}
}

// Share is one call's part of a room: first a reservation, and then its result. The room's lock
// guards it.
type Share struct {
	room *Room
	line line

	bytes     int64
	hasResult bool
	isClosed  bool
	lapse     *time.Timer   // nil without a reservation
	place     *list.Element // nil unless it waits
	turn      chan struct{} // closed when the wait ends
}

// Share returns an empty share. caller is any comparable value that names a connection.
func (r *Room) Share(caller any, m Method) *Share {
	return &Share{room: r, line: line{caller: caller, method: m}}
}

// Reserve asks for room for the expected result. It returns nil if the call may compute now, and
// otherwise a channel that is closed when it may. hasBegun says that its code has run before.
func (s *Share) Reserve(hasBegun bool) <-chan struct{} {
	r := s.room
	r.mu.Lock()
	defer r.mu.Unlock()
	n := r.Expected(s.line.method)
	switch {
	case s.place != nil:
		return s.turn
	case s.isClosed, s.hasResult, s.bytes > 0, n == 0:
		return nil
	case r.order.Len() == 0 && r.ledger.serves(s.line.caller) && r.ledger.fits(n):
		s.reserveLocked()
		return nil
	}

	s.line.hasBegun = hasBegun
	if r.waiting[s.line] == nil {
		r.waiting[s.line] = new(list.List)
	}
	s.place, s.turn = r.waiting[s.line].PushBack(s), make(chan struct{})
	r.order.Add(s.line, n)
	r.admitLocked()
	if s.place == nil {
		return nil
	}
	return s.turn
}

func (s *Share) reserveLocked() {
	s.resizeLocked(s.room.Expected(s.line.method))
	s.lapse = time.AfterFunc(lapseTime, s.Cancel)
}

// Covers reports whether the share has at least n bytes.
func (s *Share) Covers(n int64) bool {
	s.room.mu.Lock()
	defer s.room.mu.Unlock()
	return s.bytes >= n
}

// Cancel gives up the reservation, or the wait for one. A result stays.
func (s *Share) Cancel() {
	s.room.mu.Lock()
	defer s.room.mu.Unlock()
	if !s.hasResult {
		s.replaceLocked(0)
	}
}

// Keep replaces the reservation by a result of n bytes, and reports whether that has room. Unless
// mayDrop is set, it always has. So has a result that was kept before, and is now encoded.
func (s *Share) Keep(n int64, mayDrop bool) bool {
	s.room.mu.Lock()
	defer s.room.mu.Unlock()
	if s.isClosed {
		return true
	}

	s.hasResult = !mayDrop || s.hasResult || n <= Small || s.room.ledger.keeps(n, s.bytes)
	if !s.hasResult {
		n = 0
	}
	s.replaceLocked(n)
	return s.hasResult
}

// Close gives the room back forever.
func (s *Share) Close() {
	s.room.mu.Lock()
	defer s.room.mu.Unlock()
	s.isClosed = true
	s.replaceLocked(0)
}

// replaceLocked ends the reservation or the wait, and holds n bytes instead.
func (s *Share) replaceLocked(n int64) {
	if s.lapse != nil {
		s.lapse.Stop()
		s.lapse = nil
	}
	if s.place != nil {
		s.stopWaitingLocked()
	}
	s.resizeLocked(n)
	s.room.admitLocked()
}

func (s *Share) resizeLocked(n int64) {
	s.room.ledger.add(s.line.caller, n-s.bytes)
	s.bytes = n
}

func (s *Share) stopWaitingLocked() {
	r := s.room
	rest := r.waiting[s.line]
	rest.Remove(s.place)
	s.place = nil
	close(s.turn)

	if rest.Len() > 0 {
		r.order.Add(s.line, r.Expected(s.line.method))
		return
	}
	delete(r.waiting, s.line)
	r.order.Remove(s.line)
}
