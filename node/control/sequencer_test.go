package control

import (
	"errors"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica/group"
	"github.com/ringfence/ringfence/store/shard"
)

func TestPlannerRunsLessOftenInALargerCluster(t *testing.T) {
	for nodes, want := range map[int]int{5: 100, 20: 25} {
		q := newSequencer(&Config{Logger: slog.New(slog.DiscardHandler), ReplaceAfter: time.Hour},
			nil)
		now, runs := q.start, map[time.Time]bool{}
		q.cfg.Plan.Place = func(*ring.Ring, []ring.NodeID) ([][]ring.NodeID, error) {
			runs[now] = true
			return nil, errors.New("the planner asks again at each run")
		}
		q.lease, q.machine = struct{ shard.Lease }{}, ring.NewSequencer(q.cfg)
		q.machine.Committed(0, makeRing(t, nodes))
		for range 1000 { // a report in each millisecond
			now = now.Add(time.Millisecond)
			q.step(now)
		}
		// The last report came just before the next run, and must not wait longer than that.
		if pause := q.pauseAfter(now); len(runs) != want || pause != time.Millisecond {
			t.Errorf("%d nodes: %d runs, want %d; the next in %v", nodes, len(runs), want, pause)
		}
	}
}

func TestDelayedReportIsNoInvalidMessage(t *testing.T) {
	r, q := makeRing(t, 4).After(5), newSequencer(&Config{}, nil)
	q.Opened(struct{ shard.Lease }{})
	q.machine.Committed(0, r)
	system, _ := r.Group(ring.SystemGroup)
	outside := slices.IndexFunc(r.Members(), func(m ring.Member) bool {
		_, here := system.On(m.ID)
		return !here
	})
	for epoch, want := range map[ring.Epoch]int{r.Epoch() - 1: 0, r.Epoch(): 1} {
		refused, err := q.hear(&report{Node: r.Members()[outside].ID, Epoch: epoch, Hash: r.Hash(),
			Groups: []group.Facts{{Group: ring.SystemGroup}}})
		if err != nil || len(refused) != want || len(q.machine.Facts(0).Groups) > 0 {
			t.Errorf("ring %d: refused %v, %v; facts %v", epoch, refused, err, q.machine.Facts(0))
		}
	}
}
