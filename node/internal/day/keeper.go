package day

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor/workers/traffic"
	"github.com/ringfence/ringfence/transport"
)

const (
	takeTime = time.Second // between two looks at a Meter
	saveTime = time.Minute // from a change to its write: what a crash loses

	recordPrefix = "workers.day."
	hourPrefix   = "workers.hour."
)

// Records are the durable values of one node. *store.Engine is one.
type Records interface {
	Record(name string) (value []byte, ok bool, err error)
	PutRecords(map[string][]byte) error
}

// Keeper has one node's share of the counts. It is safe for concurrent use.
type Keeper struct {
	changed chan struct{}

	mu        sync.Mutex // nothing is locked under it
	open      bool       // Run has loaded the slots, and will save them
	day, week *ledger
	latest    latest
}

// NewKeeper returns a Keeper that refuses all requests until Run is called.
func NewKeeper() *Keeper {
	return &Keeper{changed: make(chan struct{}, 1), day: newLedger(recordPrefix, 1),
		week: newLedger(hourPrefix, HourSlots), latest: latest{}}
}

// Run counts the events of m and saves the changes, until ctx ends. m is nil in a node without
// --workers, which may still get the events of gateways. Until it does, Run has no timer.
func (k *Keeper) Run(ctx context.Context, r Records, m *traffic.Meter, log *slog.Logger) {
	k.day.load(r, log) // nobody else uses them until k is open
	k.week.load(r, log)
	k.week.fill(k.day.slots)
	k.mu.Lock()
	k.open = true
	k.mu.Unlock()

	var tick, due <-chan time.Time
	if m != nil {
		tick = time.Tick(takeTime)
	}
	for {
		select {
		case <-tick:
			k.take(m)
		case <-k.changed:
			if due == nil {
				due = time.After(saveTime)
			}
		case <-due:
			due = nil
			k.save(r, log)
		case <-ctx.Done():
			if m != nil {
				k.take(m)
			}
			k.mu.Lock()
			k.open = false
			k.mu.Unlock()
			k.save(r, log)
			return
		}
	}
}

func (k *Keeper) take(m *traffic.Meter) {
	workers, visits := take(m)
	k.add(&batch{Workers: workers})

	k.mu.Lock()
	defer k.mu.Unlock()
	k.latest.add(visits)
}

// add reports whether k has taken the events.
func (k *Keeper) add(b *batch) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.open {
		return false
	}

	now := time.Now()
	for i, v := range b.Visits {
		if v.At.After(now) { // a gateway's wrong clock would keep its visits on top of the list
			b.Visits[i].At = now.UTC()
		}
	}
	k.latest.add(slices.Values(b.Visits))

	if len(b.Workers) > 0 {
		k.day.add(SlotAt(now)-b.Age, b.Workers)
		k.week.add(SlotAt(now)-b.Age, b.Workers)
		k.noteChange()
	}
	return true
}

// Forget drops the counts and the latest visits of a Worker.
func (k *Keeper) Forget(worker string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.open {
		return
	}

	delete(k.latest, worker)
	k.day.forget(worker)
	k.week.forget(worker)
	k.noteChange()
}

func (k *Keeper) noteChange() {
	select {
	case k.changed <- struct{}{}:
	default:
	}
}

func (k *Keeper) save(r Records, log *slog.Logger) {
	records := map[string][]byte{}
	k.mu.Lock()
	undoDay, undoWeek := k.day.takeUnsaved(records), k.week.takeUnsaved(records)
	k.mu.Unlock()
	if len(records) == 0 {
		return
	}

	if err := r.PutRecords(records); err != nil {
		log.Warn("cannot save the counts of Workers", "error", err,
			"effect", "a restart would leave a gap in the console's charts")
		k.mu.Lock()
		defer k.mu.Unlock()
		undoDay()
		undoWeek()
	}
}

var errClosed = transport.Refuse(transport.CodeBusy, "this node is starting or stopping")

// Count answers RequestCount. If it refuses, it has counted nothing.
func (k *Keeper) Count(body []byte) error {
	b, err := decode[batch](body)
	if err != nil || !b.isValid() {
		return transport.Refuse(transport.CodeOther, "cannot read the request %q", RequestCount)
	}
	if !k.add(b) {
		return errClosed
	}
	return nil
}

func (k *Keeper) list(q *readRequest) (*Sum, error) {
	k.mu.Lock()
	defer k.mu.Unlock()

	switch {
	case !k.open:
		return nil, errClosed
	case q.Latest:
		return &Sum{Visits: selectNewest(slices.Clone(k.latest[q.Query.Worker]))}, nil
	case q.Query.needsHours():
		return &Sum{Rows: k.week.slots.list(q.Query)}, nil
	}
	return &Sum{Rows: k.day.slots.list(q.Query)}, nil
}
