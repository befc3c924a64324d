package host

import (
	"bytes"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/index"
	"github.com/ringfence/ringfence/actor/host/internal/contents"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/actor/internal/traits"
	"github.com/ringfence/ringfence/store/shard"
)

const sweepAgain = 5 * time.Second // after a failure

// indexer corrects a shard's entries in derived indexes: see traits.Index. It runs no code of the
// class, so it also reaches objects that are held or have newer state.
//
// Each owner sweeps its shard once, because stored runs may lack their entries. A stored mark would
// not do: an import or a rewind can bring such runs back, and the owner may die before it has
// corrected them.
type indexer struct{ s *ownedShard }

// backfill knows whether a host's derived indexes are incomplete. A sweep that has found nothing
// wrong does not count, or every failover would hold up the listings.
type backfill struct {
	tasks  atomic.Int64 // sweeps and their corrections that have not ended
	behind atomic.Bool  // one of those sweeps has found a wrong entry
}

func (b *backfill) endTask() {
	if b.tasks.Add(-1) == 0 {
		b.behind.Store(false)
	}
}

// awaitEntries waits briefly for the backfill, and otherwise refuses: a part of the runs would look
// like all of them.
func (b *backfill) awaitEntries(ctx context.Context, class string) *actor.Error {
	wait := 5 * time.Second
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	for b.behind.Load() {
		select {
		case <-time.After(reviewPause):
		case <-ctx.Done():
			return index.Refusal(actor.CodeOverloaded, "a node is still indexing the runs of %s; "+
				"try again shortly", class)
		}
	}
	return nil
}

// planSweep has the shard swept after d, unless a sweep waits already.
func (x indexer) planSweep(d time.Duration) {
	var classes []string
	for name, cl := range x.s.h.classes {
		if cl.Options().Traits.DerivedIndex() != nil {
			classes = append(classes, name)
		}
	}
	if len(classes) == 0 || x.s.over.Load() || x.s.work.sweepWaits.Swap(true) {
		return
	}
	fill := &x.s.h.reviewer.backfill
	if d > 0 { // one object that keeps failing must not block all listings
		fill = new(backfill)
	}
	fill.tasks.Add(1)
	go func() {
		defer fill.endTask()
		turn := x.s.h.reviewer.sweep
		if !x.pauseSweep(d) || !x.takePlace(turn) {
			return
		}
		defer func() { <-turn }()
		x.s.work.sweepWaits.Store(false)
		for _, class := range classes {
			x.sweepClass(class, fill)
		}
	}()
}

// pauseSweep and takePlace report whether the sweep goes on.

func (x indexer) pauseSweep(d time.Duration) bool {
	select {
	case <-x.s.h.stop:
		return false
	case <-time.After(d):
		return !x.s.over.Load()
	}
}

func (x indexer) takePlace(semaphore chan<- struct{}) bool {
	select {
	case <-x.s.h.stop:
		return false
	case semaphore <- struct{}{}:
		return true
	}
}

func (x indexer) sweepClass(class string, fill *backfill) {
	chores := x.s.h.reviewer.chores
	for n, last := 1, (actor.ID{}); n%reviewPage != 0 || x.pauseSweep(reviewPause); n++ {
		rest, _ := shard.ObjectRanges(class, "", last.Class, last.Key)
		last = actor.ID{Class: class}
		if err := x.s.lease.Scan(rest.Start, rest.End, false, func(k, _ []byte) bool {
			_, key, _, _ := shard.ParseObject(k)
			last.Key = string(key)
			return false
		}); err != nil {
			x.planSweep(sweepAgain)
			return
		}
		if last.Key == "" || !x.takePlace(chores) {
			return
		}
		fill.tasks.Add(1)
		if x.correctEntry(last, func() { <-chores; fill.endTask() }) {
			fill.behind.Store(true)
		}
	}
}

// correctEntry delivers a chore if the object's entry is wrong, and does not wait for it. It calls
// ended in any case. An import or a rewind calls it, because its data may lack the entry.
func (x indexer) correctEntry(id actor.ID, ended func()) (wrong bool) {
	index := x.s.h.findDerivedIndex(id.Class)
	// After a failed read the chore looks again.
	if ws, err := planEntry(work.Stored(x.s.lease, id), index); len(ws) == 0 && err == nil {
		ended()
		return false
	}
	dueEvent{s: x.s}.deliverChore(id, func(r *run) ([]shard.Write, error) {
		return r.planContents(func(o *contents.Object) ([]shard.Write, error) {
			if o.Closed { // the rewind may yet be abandoned
				return nil, closedError(id)
			}
			ws, err := planEntry(o.Work, index)
			if len(ws) == 0 || o.Importing {
				return nil, err
			}
			if !o.Uses {
				ws = append(ws, shard.Write{Key: shard.UsesKey(id.Class), Value: []byte{}})
			}
			return ws, nil
		})
	}, func(result alarm.Result, _ int64) {
		ended()
		if result != alarm.Settled {
			x.planSweep(sweepAgain)
		}
	})
	return true
}

// planEntry returns the writes that put the object's entry in its right place. An old value there
// is not wrong, because Find derives it. index may be nil.
func planEntry(o work.Object, index *traits.Index) ([]shard.Write, error) {
	if index == nil {
		return nil, nil
	}
	e, err := deriveEntry(o, index)
	if e.By == nil {
		return nil, err
	}
	stored, err := o.Indexes()
	if err != nil || slices.ContainsFunc(stored, func(x work.IndexEntry) bool {
		return x.Index == e.Index && bytes.Equal(x.By, e.By)
	}) {
		return nil, err
	}
	return o.SetIndex(e)
}

// deriveEntry returns the entry that follows from the object's storage. Its By is nil if none does.
func deriveEntry(o work.Object, index *traits.Index) (e work.IndexEntry, _ error) {
	stored, found, err := o.Get(append(shard.ObjectPrefix(o.ID.Class, o.ID.Key), index.Key...))
	if !found || err != nil {
		return e, err
	}
	if by, value := index.Derive(stored); by != "" {
		e.Index, e.Value = index.Name, value
		e.By, err = work.EncodeBy(by)
	}
	return e, err
}

func (h *Host) findDerivedIndex(class string) *traits.Index {
	if cl := h.findGiven(class); cl != nil {
		return cl.Options().Traits.DerivedIndex()
	}
	return nil
}
