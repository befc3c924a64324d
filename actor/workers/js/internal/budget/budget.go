package budget

import (
	"container/list"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
)

// ErrFull refuses work for which the budget has no room.
var ErrFull = &actor.Error{Code: actor.CodeOverloaded, Outcome: actor.DidNotRun, Retryable: true,
	Overloaded: true, RetryAfter: time.Second,
	Message: "cannot hold more data for Workers: their memory budget has no room for it; send " +
		"less at once, or raise --workers-budget"}

// Budget is the memory for the Workers of a process. It is safe for concurrent use, also under
// other locks.
type Budget struct {
	log *slog.Logger

	mu      sync.Mutex
	ledger  ledger
	waiters list.List // of *waiter, the oldest first
	wanted  int       // by all waiters
	lanes   map[Lane]*laneState

	relievers []*func()
	relieving bool // a goroutine calls them
	pressed   bool // it must call them once more

	refused               uint64
	refusedAt, reportedAt time.Time
}

// New returns a budget of limit bytes.
func New(limit int, log *slog.Logger) *Budget {
	return &Budget{log: log, ledger: ledger{limit: limit}, lanes: map[Lane]*laneState{}}
}

// Limit returns the size of the budget.
func (b *Budget) Limit() int { return b.ledger.limit }

// Add counts n more bytes of resident memory, or fewer if n is negative. It never refuses.
func (b *Budget) Add(k Kind, n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.ledger.add(k, n)
	if n > 0 {
		b.checkPressure()
	} else {
		b.admitWaiters()
	}
}

// Room returns how much resident memory may still grow. It may be negative.
func (b *Budget) Room() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.ledger.room()
}

// RoomInFlight returns how much large data in flight may still grow. It may be negative.
func (b *Budget) RoomInFlight() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.ledger.free() - b.ledger.reserve()
}

// CacheRoom returns how much the Cache API may hold now. It must ask again under pressure.
func (b *Budget) CacheRoom() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.ledger.cacheRoom(b.wanted)
}

// SetCached notes how much the Cache API holds.
func (b *Budget) SetCached(n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.ledger.used[cached] = n
}

// Excess returns how many bytes idle instances should free. The budget is under pressure if that is
// more than 0.
func (b *Budget) Excess() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.ledger.excess(b.wanted)
}

// OnPressure has relieve called after a charge under pressure, and repeatedly while work waits,
// until stop is called. One goroutine makes these calls.
func (b *Budget) OnPressure(relieve func()) (stop func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.relievers = append(b.relievers, &relieve)
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.relievers = slices.DeleteFunc(b.relievers, func(f *func()) bool { return f == &relieve })
	}
}

// checkPressure must be called with the lock held.
func (b *Budget) checkPressure() {
	if b.ledger.excess(b.wanted) <= 0 {
		return
	}
	b.pressed = true
	if !b.relieving {
		b.relieving = true
		go b.relievePressure()
	}
}

func (b *Budget) relievePressure() {
	b.mu.Lock()
	for b.pressed && b.ledger.excess(b.wanted) > 0 {
		b.pressed = false
		relievers := slices.Clone(b.relievers)
		b.mu.Unlock()
		for _, relieve := range relievers {
			(*relieve)()
		}
		b.mu.Lock()
	}
	b.relieving = false
	b.mu.Unlock()
}

// Refuse counts a refusal, and returns ErrFull. It logs at most one refusal a minute.
func (b *Budget) Refuse(k Kind) error {
	b.mu.Lock()
	b.refused++
	b.refusedAt = time.Now()
	l, reports := b.ledger, b.refusedAt.Sub(b.reportedAt) >= time.Minute
	if reports {
		b.reportedAt = b.refusedAt
	}
	b.mu.Unlock()
	if reports {
		b.log.Warn("the memory budget of Workers refuses work", "kind", kindNames[k],
			"budget", l.limit, "resident", l.resident, "in_flight", l.inFlight,
			"advice", "send less at once, raise --workers-budget, or add nodes")
	}
	return ErrFull
}

// Usage is the state of a Budget.
type Usage struct {
	Bytes     map[string]int // by the name of each Kind
	Waiting   int
	Refused   uint64
	RefusedAt time.Time // of the last refusal
}

// Usage returns the state of the budget.
func (b *Budget) Usage() Usage {
	b.mu.Lock()
	defer b.mu.Unlock()
	u := Usage{map[string]int{}, b.waiters.Len(), b.refused, b.refusedAt}
	for k, name := range kindNames {
		u.Bytes[name] = b.ledger.used[k]
	}
	return u
}
