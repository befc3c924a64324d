package backup

import (
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

func TestSearchFindsTimesInEveryChain(t *testing.T) {
	l := newLife(t, 1, 0, false)
	var lasts []taken
	for _, files := range slowtest.Pick([]int{9, 3, 5}, []int{3100, 20, 2100, 5, 5, 5, 5, 1100}) {
		l.disk.below = bucket.NewMemory()
		l.disk.away.Store(true)
		l.must(l.restart())
		l.work(time.Hour)
		l.disk.away.Store(false)
		for range files {
			l.must(l.step(time.Minute, time.Hour))
		}
		lasts = append(lasts, l.acked[len(l.acked)-1])
	}
	want := func(w When, x taken) {
		t.Helper()
		if p, err := l.open().Find(t.Context(), w); err != nil || p.Name != x.Name {
			t.Fatalf("at %v: %v, %v; want %v", w.time, p, err, x.Moment)
		}
	}
	for i := 0; i < len(l.acked); i += 1 + len(l.acked)/20 {
		want(When{time: l.acked[i].Time.Add(time.Second)}, l.acked[i])
	}
	for _, x := range lasts {
		want(When{time: x.Time.Add(time.Hour)}, x) // between two chains
	}
	want(When{}, lasts[len(lasts)-1])
}
