package nodetest

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// relay is a link of a chain. A client passes the numbers 1, 2, 3 … around the links, each after
// the one before was acknowledged. So at any instant the links have consecutive numbers.
type relay struct{ s *actor.Storage }

const relays = 8

var relayClass = actor.Define("Relay",
	func(_ context.Context, s *actor.State) (*relay, error) { return &relay{s.Storage()}, nil })

func (r *relay) Set(ctx context.Context, n int) error {
	if old, _, err := actor.Get[int](ctx, r.s, "n"); err != nil || old >= n {
		return err
	}
	if n%37 == 0 {
		if err := r.s.DeleteAll(ctx); err != nil {
			return err
		}
	}
	return r.s.Put(ctx, "n", n)
}

// chainOfRelays runs one chain, and remembers when each number was sent and acknowledged.
type chainOfRelays struct {
	stop        atomic.Bool
	done        sync.WaitGroup
	sent, acked []time.Time // of the number i+1
}

func runRelays(c *Cluster, pause time.Duration) *chainOfRelays {
	r := &chainOfRelays{}
	r.done.Go(func() {
		for n := 1; !r.stop.Load(); time.Sleep(pause) {
			if len(r.sent) < n {
				r.sent = append(r.sent, time.Now())
			}
			if c.client.Object("Relay", fmt.Sprint(n%relays)).Call(c.t.Context(), "Set", n,
				nil) == nil {
				r.acked, n = append(r.acked, time.Now()), n+1
			}
		}
	})
	return r
}

// check restores a moment, and holds it against the chain. The chain must have ended.
func (r *chainOfRelays) check(t *testing.T, b *backup.Backup, when string) {
	t.Helper()
	w, err := backup.ParseWhen(when, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	p, err := b.Find(t.Context(), w)
	if err != nil {
		t.Fatalf("at %s: %v", when, err)
	}
	state := map[string][]byte{}
	err = p.Replay(t.Context(), backup.Selection{}, func(_ ring.ShardID, ws []shard.Write) error {
		for _, w := range ws {
			maps.DeleteFunc(state, func(k string, _ []byte) bool { return w.Removes([]byte(k)) })
			if !w.Delete {
				state[string(w.Key)] = w.Value
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	numbers := make([]int, relays)
	for i := range numbers {
		if v := state[string(shard.ObjectPrefix("Relay", fmt.Sprint(i)))+"n"]; v != nil {
			if err := actor.Unmarshal(v, &numbers[i]); err != nil {
				t.Fatal(err)
			}
		}
	}
	const label = 2 * time.Millisecond // how exact a moment's time is here
	switch n := slices.Max(numbers); {
	case n-slices.Min(numbers) >= relays:
		t.Errorf("moment %v has an effect without its cause: %v", p.Moment, numbers)
	case n < len(r.acked) && r.acked[n].Add(label).Before(p.Time):
		t.Errorf("moment %v lacks %d, which was acknowledged at %v", p.Moment, n+1, r.acked[n])
	case n > 0 && r.sent[n-1].After(p.Time.Add(label)):
		t.Errorf("moment %v has %d, which was sent at %v", p.Moment, n, r.sent[n-1])
	}
}

func (c *Cluster) backupStatus(i int) *ops.BackupStatus {
	c.t.Helper()
	var st ops.Status
	b, err := c.client.Request(c.t.Context(), c.members[i].listen(), "status", nil)
	if err == nil {
		err = transport.DecodeBody(b, &st)
	}
	if err != nil || st.Backup == nil {
		c.t.Fatalf("status of node %d: %v, %+v", i, err, st.Backup)
	}
	return st.Backup
}

// bookmark asks node i for a moment.
func (c *Cluster) bookmark(i int, patience time.Duration) (string, error) {
	ctx := transport.WithAttemptTimeout(c.t.Context(), patience)
	var a struct {
		Name string `msgpack:"name"`
	}
	b, err := c.client.Request(ctx, c.members[i].listen(), "moment", nil)
	if err == nil {
		err = transport.DecodeBody(b, &a)
	}
	return a.Name, err
}

// TestMomentsThroughFaults: every node in turn, so the writer too, is killed, cut off and stopped.
func TestMomentsThroughFaults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWithBackup(t, 3, relayClass)
		chain := runRelays(c, 10*time.Millisecond)
		var marks []string
		mark := func(i int) {
			name, err := c.bookmark(i%3, 30*time.Second)
			if err != nil {
				t.Fatal(err)
			}
			marks = append(marks, name)
		}
		mark(0)
		for round := range slowtest.Pick(3, 12) {
			i := round % 3
			switch (round + round/3) % 3 {
			case 0:
				c.Kill(i)
				mark(i + 1)
				c.Restart(i)
			case 1:
				c.Cut(i)
				mark(i + 2)
				c.Heal(i)
			case 2:
				c.Stop(i)
				mark(i + 1)
				c.Restart(i)
			}
			time.Sleep(3 * time.Second)
		}
		c.Settle()
		mark(0)
		for range 10 {
			time.Sleep(500 * time.Millisecond)
			if st := c.backupStatus(1); st.AgeSeconds > 5 || st.Gaps > 0 {
				t.Errorf("in calm: %+v", st)
			}
		}
		chain.stop.Store(true)
		chain.done.Wait()

		b, err := backup.Choose(t.Context(), c.bucket, "")
		if err != nil {
			t.Fatal(err)
		}
		sum, err := b.Summary(t.Context())
		if err != nil || len(sum.Spans) != 1 {
			t.Fatalf("%+v, %v", sum, err)
		}
		for at := sum.Spans[0].First.Time; at.Before(time.Now()); at = at.Add(time.Second) {
			marks = append(marks, at.Format(time.RFC3339Nano))
		}
		for _, when := range marks {
			chain.check(t, b, when)
		}
	})
}

func TestCallsGoOnWhileTheBucketHangs(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		var hangs atomic.Bool
		m := bucket.NewMemory()
		m.Before = func(ctx context.Context, _, _ string) error {
			if hangs.Load() {
				<-ctx.Done()
			}
			return ctx.Err()
		}
		c := &Cluster{t: t, classes: []actor.Class{relayClass}, bucket: m}
		c.form(3, 6)
		c.Settle()
		before, err := c.bookmark(0, 10*time.Second)
		if err != nil {
			t.Fatal(err)
		}
		chain := runRelays(c, 200*time.Millisecond)
		hangs.Store(true)
		time.Sleep(65 * time.Second) // longer than entries stay in a log without a backup
		if _, err := c.bookmark(1, 3*time.Second); err == nil ||
			!strings.Contains(err.Error(), "has not answered") {
			t.Errorf("a moment while the bucket hangs: %v", err)
		}
		if st := c.backupStatus(2); st.AgeSeconds < 65 || st.Errors == 0 {
			t.Errorf("while the bucket hangs: %+v", st)
		}
		hangs.Store(false)
		after, err := c.bookmark(2, 40*time.Second)
		if err != nil {
			t.Fatal(err)
		}
		if st := c.backupStatus(2); st.AgeSeconds > 5 || st.Gaps > 0 || st.Stuck != "" {
			t.Errorf("afterwards: %+v", st)
		}
		chain.stop.Store(true)
		chain.done.Wait()
		for i, at := range chain.acked {
			if took := at.Sub(chain.sent[i]); took > 50*time.Millisecond {
				t.Errorf("call %d took %v", i+1, took)
			}
		}
		b, err := backup.Choose(t.Context(), m, "")
		if err != nil {
			t.Fatal(err)
		}
		chain.check(t, b, before)
		chain.check(t, b, after)
	})
}

// TestGapEndsWithANewBase: the backup is switched off for so long that entries expire.
func TestGapEndsWithANewBase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bucket.NewMemory()
		c := &Cluster{t: t, classes: []actor.Class{relayClass}, bucket: m}
		c.form(1, 2)
		chain := runRelays(c, time.Second)
		restart := func(b bucket.Bucket) {
			c.Stop(0)
			c.bucket = b
			c.Restart(0)
		}
		before, err := c.bookmark(0, 10*time.Second)
		if err != nil {
			t.Fatal(err)
		}
		restart(nil)
		if _, err := c.bookmark(0, 10*time.Second); err == nil ||
			!strings.Contains(err.Error(), "--backup") {
			t.Errorf("a moment without a backup: %v", err)
		}
		time.Sleep(2 * time.Minute)
		restart(m)
		after, err := c.bookmark(0, 10*time.Second)
		if st := c.backupStatus(0); err != nil || st.Gaps != 2 {
			t.Fatalf("%+v, %v", st, err)
		}
		chain.stop.Store(true)
		chain.done.Wait()
		b, err := backup.Choose(t.Context(), m, "")
		if err != nil {
			t.Fatal(err)
		}
		if sum, err := b.Summary(t.Context()); err != nil || len(sum.Spans) != 2 {
			t.Errorf("%+v, %v", sum, err)
		}
		chain.check(t, b, before)
		chain.check(t, b, after)
	})
}
