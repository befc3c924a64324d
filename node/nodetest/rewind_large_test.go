package nodetest_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client"
)

// pile is an object that grows by about 1 MiB with each call.
type pile struct{ s *actor.State }

func (p *pile) Grow(ctx context.Context, n int) error {
	values := map[string]any{}
	for i := range 16 {
		values[fmt.Sprint(n, "/", i)] = make([]byte, 64<<10)
	}
	return p.s.Storage().PutMany(ctx, values)
}

// Scramble is Grow with values that cannot be compressed.
func (p *pile) Scramble(ctx context.Context, n int) error {
	values := map[string]any{}
	for i := range 16 {
		value := make([]byte, 64<<10)
		rand.Read(value)
		values[fmt.Sprint(n, "/", i)] = value
	}
	return p.s.Storage().PutMany(ctx, values)
}

// startWithSlowBucket starts a node with a backup. delay sets how long the upload of a log file
// takes.
func startWithSlowBucket(t *testing.T, class actor.Class) (_ *nodetest.Cluster, delay func(time.Duration)) {
	var upload atomic.Int64
	b := bucket.NewMemory()
	b.Before = func(ctx context.Context, op, name string) error {
		if op == "put" && strings.Contains(name, "/log/") {
			select {
			case <-time.After(time.Duration(upload.Load())):
			case <-ctx.Done():
			}
		}
		return ctx.Err()
	}
	return nodetest.StartWithBucket(t, 1, b, class), func(d time.Duration) { upload.Store(int64(d)) }
}

// startWithPile is startWithSlowBucket with the object Pile/p, which is much larger than the log
// that a replica keeps for the backup. It also returns a moment that has the object.
func startWithPile(t *testing.T) (c *nodetest.Cluster, moment string, delay func(time.Duration)) {
	c, delay = startWithSlowBucket(t, actor.Define("Pile",
		func(_ context.Context, s *actor.State) (*pile, error) { return &pile{s}, nil }))
	for i := range 128 {
		if err := c.Client().Object("Pile", "p").Call(t.Context(), "Grow", i, nil); err != nil {
			t.Fatal(err)
		}
		if i%16 == 15 {
			moment = mustMoment(t, c)
		}
	}
	return c, moment, delay
}

func TestLargeRewindWaitsForASlowBucket(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c, good, delay := startWithPile(t)
		delay(6 * time.Second)
		mustRewind(t, c, "Pile", "p", good, "")
		delay(0)
		mustMoment(t, c)
		if s, err := operator(c).Status(t.Context()); err != nil {
			t.Fatal(err)
		} else if s.Backup.Gaps > 0 {
			t.Errorf("the backup has %d gaps", s.Backup.Gaps)
		}
	})
}

func TestLargeRewindWaitsOnceForADeadBucket(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c, good, delay := startWithPile(t)
		delay(time.Second)
		var died time.Time
		opts := &client.RewindOptions{Progress: func(state string, _, _ int64) {
			if state == string(transport.RewindWriting) && died.IsZero() {
				died = time.Now()
				delay(time.Hour)
			}
		}}
		if _, err := c.Client().Rewind(t.Context(), "Pile", "p", good, opts); err != nil {
			t.Fatal(err)
		}
		if d := time.Since(died); d < 50*time.Second || d > 70*time.Second {
			t.Errorf("the object was closed for %v, want about a minute", d)
		}
	})
}

// logMeter counts the bytes of the log files that are stored in a bucket.
type logMeter struct {
	bucket.Bucket
	bytes atomic.Int64
}

func (m *logMeter) Put(ctx context.Context, name string, data []byte) error {
	if strings.Contains(name, "/log/") {
		m.bytes.Add(int64(len(data)))
	}
	return m.Bucket.Put(ctx, name, data)
}

func TestRewindWritesTheStateAndNotItsHistory(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	virtual(t, func(t *testing.T) {
		b := &logMeter{Bucket: bucket.NewMemory()}
		c := nodetest.StartWithBucket(t, 1, b, actor.Define("Pile",
			func(_ context.Context, s *actor.State) (*pile, error) { return &pile{s}, nil }))
		const size = 2 << 20
		grow := func(n int) {
			err := c.Client().Object("Pile", "p").Call(t.Context(), "Scramble", n, nil)
			if err != nil {
				t.Fatal(err)
			}
		}
		for i := range 8 { // overwrites each key
			grow(i % 2)
			mustMoment(t, c)
		}

		for round := range 4 {
			good := mustMoment(t, c)
			grow(2)
			mustMoment(t, c)
			b.bytes.Store(0)
			if round%2 == 0 {
				mustRewind(t, c, "Pile", "p", good, "")
			} else if _, err := c.Client().RewindClass(t.Context(), "Pile", good, nil); err != nil {
				t.Fatal(err)
			}
			mustMoment(t, c)
			if n := b.bytes.Load(); n < size*9/10 || n > size*11/10 {
				t.Errorf("rewind %d writes %d bytes for an object of %d", round, n, size)
			}
		}
	})
}
