package results

import (
	"container/list"
	"sync"
	"time"

	"github.com/ringfence/ringfence/ring/util/turns"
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
	waiting map[line]*queue
}

// line names the calls of one method that wait together. Lines get equal bytes, so a burst delays
// other methods and other callers only a little.
type line struct {
	Account
	method   Method
	hasBegun bool // such calls must not wait behind those that could still be refused
}

// queue has the shares that wait in a line.
type queue struct {
	list.List
	takesNewest bool
}

// next returns the oldest and the newest share by turns. One method may have results of any size,
// as fetch does. So a call that comes after a burst must not wait for all of it.
func (q *queue) next() *Share {
	e := q.Front()
	if q.takesNewest {
		e = q.Back()
	}
	q.takesNewest = !q.takesNewest
	return e.Value.(*Share)
}

// New returns a room of size bytes.
func New(size int64) *Room {
	return &Room{ledger: ledger{size: size, held: map[Account]int64{}},
		waiting: map[line]*queue{}}
}

// Add counts n more bytes that wait to be sent to a caller, or fewer if n is negative.
func (r *Room) Add(caller any, n int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ledger.addUnsent(caller, n)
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
		l, ok := r.order.PeekFunc(func(l line) bool { return r.ledger.serves(l.Account) })
		if ok && !r.ledger.fits(l.Account, r.Expected(l.method)) { // only pieces may pass it
			l, ok = r.order.PeekFunc(func(l line) bool { return l.Pieces && r.ledger.serves(l.Account) })
		}
		if !ok {
			return
		}

		if first, _ := r.order.Peek(); first == l {
			r.order.Pop() // which advances the order's clock
		} else {
			r.order.Remove(l)
		}
		s := r.waiting[l].next()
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

// Share returns an empty share.
func (r *Room) Share(a Account, m Method) *Share {
	return &Share{room: r, line: line{Account: a, method: m}}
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
	case r.order.Len() == 0 && r.ledger.serves(s.line.Account) && r.ledger.fits(s.line.Account, n):
		s.reserveLocked()
		return nil
	}

	s.line.hasBegun = hasBegun
	if r.waiting[s.line] == nil {
		r.waiting[s.line] = new(queue)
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
	s.room.ledger.add(s.line.Account, n-s.bytes)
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
