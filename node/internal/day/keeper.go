package day

import (
	"context"
	"log/slog"
	"strconv"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/js/traffic"
	"github.com/ringfence/ringfence/transport"
)

const (
	takeTime = time.Second // between two looks at a Meter
	saveTime = time.Minute // from a change to its write: what a crash loses

	recordPrefix = "workers.day." // and the index of a slot
)

// Records are the durable values of one node. *store.Engine is one.
type Records interface {
	Record(name string) (value []byte, ok bool, err error)
	PutRecords(map[string][]byte) error
}

// Keeper has one node's share of the day. It is safe for concurrent use.
type Keeper struct {
	changed chan struct{}

	mu      sync.Mutex // nothing is locked under it
	open    bool       // Run has loaded the slots, and will save them
	slots   history
	unsaved map[int]bool // by index
}

// NewKeeper returns a Keeper that refuses all requests until Run is called.
func NewKeeper() *Keeper {
	return &Keeper{changed: make(chan struct{}, 1), unsaved: map[int]bool{}}
}

// Run counts the events of m and saves the changes, until ctx ends. m is nil in a node without
// --workers, which may still get the events of gateways. Until it does, Run has no timer.
func (k *Keeper) Run(ctx context.Context, r Records, m *traffic.Meter, log *slog.Logger) {
	slots := load(r, log)
	k.mu.Lock()
	k.slots, k.open = slots, true
	k.mu.Unlock()
	var tick, due <-chan time.Time
	if m != nil {
		tick = time.Tick(takeTime)
	}
	for {
		select {
		case <-tick:
			k.add(0, byWorker(m.Take()))
		case <-k.changed:
			if due == nil {
				due = time.After(saveTime)
			}
		case <-due:
			due = nil
			k.save(r, log)
		case <-ctx.Done():
			if m != nil {
				k.add(0, byWorker(m.Take()))
			}
			k.mu.Lock()
			k.open = false
			k.mu.Unlock()
			k.save(r, log)
			return
		}
	}
}

// add reports whether k has taken the events.
func (k *Keeper) add(age int64, workers map[string]Events) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.open && len(workers) > 0 {
		k.unsaved[k.slots.add(SlotAt(time.Now())-age, workers)] = true
		select {
		case k.changed <- struct{}{}:
		default:
		}
	}
	return k.open
}

// load stops at the first record that is missing, since a history fills from its beginning.
func load(r Records, log *slog.Logger) (h history) {
	for i := range int(maxSlots) {
		b, ok, err := r.Record(recordPrefix + strconv.Itoa(i))
		if err == nil && !ok {
			break
		}
		var s *slot
		if err == nil {
			s, err = decode[slot](b)
		}
		if err != nil {
			log.Warn("cannot read some counts of Workers", "error", err,
				"effect", "the console's charts lack five minutes of this node")
			s = new(slot)
		}
		h = append(h, *s)
	}
	return h
}

func (k *Keeper) save(r Records, log *slog.Logger) {
	records := map[string][]byte{}
	k.mu.Lock()
	for i := range k.unsaved {
		records[recordPrefix+strconv.Itoa(i)], _ = actor.Marshal(&k.slots[i]) // it cannot fail
	}
	saving := k.unsaved
	k.unsaved = map[int]bool{}
	k.mu.Unlock()
	if len(records) == 0 {
		return
	}
	if err := r.PutRecords(records); err != nil {
		log.Warn("cannot save the counts of Workers", "error", err,
			"effect", "a restart would leave a gap in the console's charts")
		k.mu.Lock()
		defer k.mu.Unlock()
		for i := range saving {
			k.unsaved[i] = true
		}
	}
}

var errClosed = transport.Refuse(transport.CodeBusy, "this node is starting or stopping")

// Count answers RequestCount. If it refuses, it has counted nothing.
func (k *Keeper) Count(body []byte) error {
	b, err := decode[batch](body)
	if err != nil || !b.isValid() {
		return transport.Refuse(transport.CodeOther, "cannot read the request %q", RequestCount)
	}
	if !k.add(b.Age, b.Workers) {
		return errClosed
	}
	return nil
}

func (k *Keeper) list(q Query) (*Sum, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.open {
		return nil, errClosed
	}
	return &Sum{Rows: k.slots.list(q)}, nil
}
