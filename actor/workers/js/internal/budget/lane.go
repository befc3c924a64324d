package budget

import (
	"container/list"
	"context"
	"time"

	"github.com/ringfence/ringfence/actor"
)

// Lane names work of the whole process that takes turns. Equal values are the same lane.
//
// An Account knows only the room in this process, and counts data once. A receiver takes far less,
// and each byte on its way there is copied several times. So data waits before a lane, where it is
// cheap.
type Lane struct {
	To   actor.ID
	Use  string // tells the lanes to one receiver apart
	Size int    // the most that its turns take together. A larger turn has the lane to itself
	// Lapses ends each turn after MaxWait, for holders that may be stuck while others are not.
	Lapses bool
}

// laneState exists while a lane has turns.
type laneState struct {
	used            int
	urgent, waiting list.List // of *Turn
}

// Turn is a share of a Lane. The budget's lock guards its fields.
type Turn struct {
	budget *Budget
	lane   Lane
	size   int
	held   bool
	lapse  *time.Timer
	begun  chan struct{} // nil if it has not waited
}

// TryTurn returns a turn if the lane has room and nobody waits, and otherwise nil.
func (b *Budget) TryTurn(l Lane, size int) *Turn {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := b.openLane(l)
	if s.urgent.Len()+s.waiting.Len() > 0 || !s.hasRoom(l, size) {
		return nil
	}
	t := &Turn{budget: b, lane: l, size: size}
	t.begin(s)
	return t
}

// AwaitTurn waits for a turn in the order of arrival, or returns the cause of ctx. Urgent turns
// come before all others.
func (b *Budget) AwaitTurn(ctx context.Context, l Lane, size int, urgent bool) (*Turn, error) {
	t := &Turn{budget: b, lane: l, size: size, begun: make(chan struct{})}
	b.mu.Lock()
	s := b.openLane(l)
	queue := &s.waiting
	if urgent {
		queue = &s.urgent
	}
	place := queue.PushBack(t)
	b.advanceLane(l, s)
	b.mu.Unlock()

	select {
	case <-t.begun:
		return t, nil
	case <-ctx.Done():
	}
	err := context.Cause(ctx)
	b.mu.Lock()
	defer b.mu.Unlock()
	select {
	case <-t.begun:
		return t, nil
	default:
	}
	queue.Remove(place)
	b.advanceLane(l, s)
	return nil, err
}

// End gives the turn back. It may be repeated, and does nothing for nil.
func (t *Turn) End() {
	if t == nil {
		return
	}
	b := t.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if !t.held {
		return
	}
	t.held = false
	if t.lapse != nil {
		t.lapse.Stop()
	}
	s := b.lanes[t.lane]
	s.used -= t.size
	b.advanceLane(t.lane, s)
}

// Covers reports whether the turn has not ended, and is at least so large.
func (t *Turn) Covers(size int) bool {
	t.budget.mu.Lock()
	defer t.budget.mu.Unlock()
	return t.held && t.size >= size
}

// The remaining methods must be called with the lock held.

func (s *laneState) hasRoom(l Lane, size int) bool { return s.used == 0 || s.used+size <= l.Size }

func (t *Turn) begin(s *laneState) {
	s.used += t.size
	t.held = true
	if t.lane.Lapses {
		t.lapse = time.AfterFunc(MaxWait, t.End)
	}
}

func (b *Budget) openLane(l Lane) *laneState {
	s := b.lanes[l]
	if s == nil {
		s = new(laneState)
		b.lanes[l] = s
	}
	return s
}

// advanceLane begins the turns that have room, and forgets a lane that is empty.
func (b *Budget) advanceLane(l Lane, s *laneState) {
	for _, queue := range [...]*list.List{&s.urgent, &s.waiting} {
		for queue.Len() > 0 {
			t := queue.Front().Value.(*Turn)
			if !s.hasRoom(l, t.size) {
				return
			}
			queue.Remove(queue.Front())
			t.begin(s)
			close(t.begun)
		}
	}
	if s.used == 0 {
		delete(b.lanes, l)
	}
}
