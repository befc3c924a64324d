package results

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/ring/util/memory"
)

const mib = 1 << 20

var gateway = Account{Caller: "gateway"}

func TestEstimateRisesAtOnceAndIsForgotten(t *testing.T) {
	var s Sizes
	s.Note(1, Small)
	if !s.AreSmall() {
		t.Error("a small result is expected to need room")
	}

	s.Note(1, 20*mib)
	s.Note(1, 10)
	if n := s.Expected(1); n < 16*mib || s.Expected(2) != 0 {
		t.Errorf("%d bytes are expected of the method, and %d of another", n, s.Expected(2))
	}

	for range 100 {
		s.Note(1, 10)
	}
	if !s.AreSmall() {
		t.Errorf("after 100 small results, %d bytes are expected", s.Expected(1))
	}
}

func TestSmallerResultsPassABurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const report, page Method = 1, 2
		r := New(64 * mib)
		r.Note(report, 20*mib)
		r.Note(page, mib/10)

		type call struct {
			*Share
			turn <-chan struct{}
		}
		running := r.Share(gateway, report)
		running.Reserve(false)
		var waiting []call
		for _, m := range append(slices.Repeat([]Method{report}, 100), page) {
			s := r.Share(gateway, m)
			waiting = append(waiting, call{s, s.Reserve(false)})
		}

		running.Close()
		select {
		case <-waiting[100].turn:
		default:
			t.Error("the page waits behind the burst")
		}
		for i := range 100 {
			c := waiting[i/2] // the oldest and the newest take turns
			if i%2 == 1 {
				c = waiting[99-i/2]
			}
			<-c.turn
			if used := r.Used(); used > 21*mib {
				t.Fatalf("report %d: %d bytes are reserved", i, used)
			}
			c.Close()
		}
	})
}

func TestPiecesWaitOnlyForTheirConnection(t *testing.T) {
	r := New(64 * mib)
	r.Note(1, mib)
	r.Share(gateway, 2).Keep(100*mib, false)
	pieces := Account{Caller: gateway.Caller, Pieces: true}

	first := r.Share(pieces, 1)
	defer first.Close()
	if first.Reserve(true) != nil {
		t.Error("a piece waits for a response that needs its memory")
	}

	r.Add(gateway.Caller, 16*mib)
	if r.Share(pieces, 1).Reserve(true) == nil {
		t.Error("pieces pile up for a connection that is behind")
	}
}

func TestLargerResultsAreDroppedFirst(t *testing.T) {
	r := New(64 * mib)
	for _, size := range []int64{20 * mib, mib, 50 << 10} {
		kept := 0
		for r.Share(gateway, 1).Keep(size, true) {
			kept++
		}
		if kept == 0 || r.Used() > 128*mib {
			t.Errorf("%d results of %d bytes are kept, and %d bytes in all", kept, size, r.Used())
		}
	}
	if !r.Share(gateway, 1).Keep(Small, true) || !r.Share(gateway, 1).Keep(mib, false) {
		t.Error("a result is dropped that must be kept")
	}
}

func TestRoomFollowsTheLowestLimit(t *testing.T) {
	for want, l := range map[int64]memory.Limits{
		1024: {Go: memory.NoLimit, Cgroup: memory.NoLimit, Machine: 24 << 30},
		128:  {Go: memory.NoLimit, Cgroup: 1 << 30, Machine: 24 << 30},
		100:  {Go: 800 * mib, Cgroup: memory.NoLimit, Machine: 24 << 30},
		64:   {Go: memory.NoLimit, Cgroup: 256 * mib, Machine: 24 << 30},
	} {
		if got := DefaultSize(l) / mib; got != want {
			t.Errorf("%+v: %d MiB, want %d", l, got, want)
		}
	}
}
