package host

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/limit"
	"github.com/ringfence/ringfence/actor/host/parts"
	"github.com/ringfence/ringfence/store/shard"
)

const (
	largeBytes  = largeKeys * actor.MaxStorageValue
	diskReserve = 10 << 20
	roomyDisk   = 1 << 40
)

// sharedDisk is a world whose batches take space until the garbage is collected.
type sharedDisk struct {
	*world
	owner, followers int64 // the room beyond the reserve
	used, wasShort   atomic.Int64
	mostStages       int // that were stored side by side
}

// gaugedLease is a lease of a sharedDisk.
type gaugedLease struct {
	*fake
	d *sharedDisk
}

func (l gaugedLease) Space() shard.Space {
	switch d := l.d; {
	case d.used.Load() > min(d.owner, d.followers):
		d.wasShort.Add(1)
		return shard.SpaceShort
	case d.wasShort.Load() > 0:
		return shard.SpaceWasShort
	}
	return shard.SpaceAmple
}

func inSharedDisk(t *testing.T, owner, followers int64, fn func(d *sharedDisk)) {
	d := &sharedDisk{owner: owner, followers: followers}
	disk := func() (limit.Disk, bool) {
		free := max(diskReserve+owner-d.used.Load(), 0)
		return limit.Disk{Free: uint64(free), Reserve: diskReserve}, true
	}

	inWorld(t, Options{Disk: disk}, func(_ *testing.T, w *world) {
		d.world = w
		w.l.lose()
		w.l = &fake{h: w.h, token: 2, data: map[string][]byte{}, work: w.l.work}
		w.h.Opened(gaugedLease{w.l, d})
		w.does("fill", func(ctx context.Context, p *probe) (string, error) {
			return "", p.putLarge(ctx, "n", 0, largeKeys)
		})
		fn(d)
	})
}

func (d *sharedDisk) begin(n int, name string) (calls []*pendingCall) {
	for i := range n {
		calls = append(calls, d.send(fmt.Sprint(name, i), "Do", name))
		d.wait()
	}
	return calls
}

// finish applies batches until the calls are answered. Every five seconds it frees all space.
func (d *sharedDisk) finish(calls ...*pendingCall) {
	for step := 1; len(calls) > 0; step++ {
		if step > 600 {
			d.t.Fatalf("%d calls have no answer after a minute", len(calls))
		}
		if step%50 == 0 {
			d.used.Store(0)
		}

		time.Sleep(100 * time.Millisecond)
		d.applyAll()
		if calls[0].answered() {
			calls = calls[1:]
		}
	}
}

func (d *sharedDisk) applyAll() {
	d.wait()
	d.l.mu.Lock()
	batches := d.l.batches[d.l.applied:]
	d.l.mu.Unlock()

	for _, ws := range batches {
		d.used.Add(int64(measureBatch(ws)))
	}
	if len(batches) > 0 {
		d.l.apply(len(batches))
		stages, _ := parts.List(d.l)
		d.mostStages = max(d.mostStages, len(stages))
	}
	d.l.confirm()
}

func (d *sharedDisk) wantCommitted(calls []*pendingCall) {
	d.t.Helper()
	d.finish(calls...)
	for _, c := range calls {
		c.want("")
	}
}

func TestLargeEventsTakeTurnsOnAShortDisk(t *testing.T) {
	inSharedDisk(t, 7*largeBytes/2, roomyDisk, func(d *sharedDisk) {
		calls := d.begin(4, "fill")
		small := d.send("small", "Add", int64(1))
		d.applyAll()
		small.want(int64(1))

		d.wantCommitted(calls)
		if d.wasShort.Load() > 0 {
			t.Error("the events have used the reserve, so small writes were refused")
		}
	})
}

func TestLargeEventsOutlastAShortageOfTheFollowers(t *testing.T) {
	inSharedDisk(t, roomyDisk, 2*largeBytes, func(d *sharedDisk) {
		d.wantCommitted(d.begin(3, "fill"))
	})
}

func TestLargeEventsRunSideBySideOnARoomyDisk(t *testing.T) {
	inSharedDisk(t, roomyDisk, roomyDisk, func(d *sharedDisk) {
		d.wantCommitted(d.begin(3, "fill"))
		if d.mostStages != 3 {
			t.Errorf("%d of 3 events were stored side by side", d.mostStages)
		}
	})
}

func TestEventThatNeverFitsHoldsUpNoOther(t *testing.T) {
	inSharedDisk(t, 5*largeBytes, roomyDisk, func(d *sharedDisk) {
		d.does("flood", func(ctx context.Context, p *probe) (string, error) {
			return "", p.putLarge(ctx, "n", 0, 3*largeKeys-1)
		})
		first := d.begin(1, "fill")
		flood := d.begin(1, "flood")[0]

		d.wantCommitted(append(first, d.send("last", "Do", "fill")))
		d.finish(flood)
		flood.fails(actor.ErrStorageFull, actor.Ran)
		d.wantNoParts()
	})
}

func TestLargeEventsThatWaitForEachOtherCommit(t *testing.T) {
	inSharedDisk(t, 4*largeBytes, roomyDisk, func(d *sharedDisk) {
		meeting := make(chan struct{})
		meet := func(context.Context) error {
			select {
			case meeting <- struct{}{}:
			case <-meeting:
			}
			return nil
		}
		d.does("meet", func(ctx context.Context, p *probe) (string, error) {
			// They meet before their writes are stored, and afterwards, as in a call.
			return "", errors.Join(p.putLarge(ctx, "n", 0, largeKeys), meet(ctx),
				p.s.Await(ctx, meet))
		})
		d.wantCommitted(d.begin(2, "meet"))
	})
}

func TestLostShardLeavesNoClaim(t *testing.T) {
	inSharedDisk(t, 4*largeBytes, roomyDisk, func(d *sharedDisk) {
		d.begin(2, "fill")
		d.l.lose()
		d.open(3, false)
		d.wantCommitted(d.begin(1, "fill"))
	})
}
