package backup

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path"
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

// wrongClock lists a file for every other second. Between two numbers, its names are off.
type wrongClock struct {
	bucket.Bucket
	from, to uint64
	off      time.Duration
	shared   bool // the bucket has the writer's clock, as a local directory does
}

func trueTime(n uint64) time.Time { return epoch.Add(time.Duration(n) * 2 * time.Second) }

func (c wrongClock) label(n uint64) time.Time {
	if c.from <= n && n < c.to {
		return trueTime(n).Add(c.off)
	}
	return trueTime(n)
}

func (c wrongClock) List(_ context.Context, dir string) (all []bucket.Entry, _ error) {
	k, _ := parseNumber(path.Base(dir))
	for n := k * perDir; n < (k+1)*perDir; n++ {
		e := bucket.Entry{Name: fmt.Sprintf("%010d-%s", n, c.label(n).Format(timeInName)),
			Modified: trueTime(n)}
		if c.shared {
			e.Modified = c.label(n)
		}
		all = append(all, e)
	}
	return all, nil
}

// searchWrongClock looks for a time at which the clock was right.
func searchWrongClock(ctx context.Context, seed uint64) error {
	const high = 24 * perDir
	r := rand.New(rand.NewPCG(seed, 2))
	clock := wrongClock{from: 12*perDir - r.Uint64N(3000), to: 12*perDir + 1 + r.Uint64N(3000),
		off: time.Duration(r.IntN(24)-12) * time.Hour, shared: seed%2 == 0}
	want := 1 + r.Uint64N(high-(clock.to-clock.from))
	if want >= clock.from {
		want += clock.to - clock.from
	}
	c := newChain(files{bucket: clock, cluster: modelCluster})
	c.runs, c.head = []run{{1, 1, high}}, &header{Log: &log{File: ref{Token: 1, Number: high}}}
	got, err := c.findByTime(ctx, 1, trueTime(want))
	// With only one clock, nothing tells two files of the same time apart.
	if err != nil || got == want || clock.shared && clock.label(got).Equal(trueTime(want)) {
		return err
	}
	return fmt.Errorf("seed %d, %+v: found file %d, want %d", seed, clock, got, want)
}

func TestSearchSurvivesAWrongClock(t *testing.T) {
	slowtest.Only(t)
	for seed := range uint64(slowtest.Pick(4, 60)) {
		if err := searchWrongClock(t.Context(), seed); err != nil {
			t.Error(err)
		}
	}
}
