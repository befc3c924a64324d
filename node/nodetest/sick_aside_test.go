package nodetest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

type resident struct {
	s     *actor.State
	ahead *atomic.Int64
}

func (p *resident) CheckClock(context.Context) error {
	if p.ahead.Load() != 0 {
		return errors.New("the clock is wrong")
	}
	return nil
}

func (p *resident) Write(ctx context.Context, bytes int) error {
	return p.s.Storage().Put(ctx, "k", make([]byte, bytes))
}

func (p *resident) CallAll(ctx context.Context, keys []string) (err error) {
	for _, key := range keys {
		err = errors.Join(err, p.s.Object("Resident", key).Call(ctx, "Write", 1, nil))
	}
	return err
}

func (p *resident) Poll(ctx context.Context, d time.Duration) error {
	return p.s.Await(ctx, func(ctx context.Context) error {
		select {
		case <-time.After(d):
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	})
}

// clinic is a ward of any size, whose objects also wait, and call each other.
type clinic struct {
	ward
	ahead *[5]atomic.Int64 // of each node's time of day
}

func runClinic(t *testing.T, name string, nodes int, test func(*testing.T, clinic)) {
	slowtest.Only(t)
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := clinic{ward{&Cluster{t: t}, make([]string, 2*nodes)}, new([5]atomic.Int64)}
			c.prepare = func(m *member) []actor.Class {
				ahead := &c.ahead[slices.Index(c.members, m)]
				m.wired().Machine.TimeOfDay = func() time.Time {
					return time.Now().Add(time.Duration(ahead.Load()))
				}
				create := func(_ context.Context, s *actor.State) (*resident, error) {
					return &resident{s, ahead}, nil
				}
				return []actor.Class{actor.Define("Resident", create, actor.Interleaved())}
			}
			c.form(nodes, len(c.keys))
			c.Settle()
			for i := 0; slices.Contains(c.keys, ""); i++ {
				c.keys[c.shard("Resident", fmt.Sprint(i))] = fmt.Sprint(i)
			}
			time.Sleep(2 * time.Second)
			test(t, c)
		})
	})
}

// beginCalls calls the shards in turn for d, with a gap between two calls. The function that it
// returns waits for them, and counts those that failed.
func (c clinic) beginCalls(d, gap, limit time.Duration, method string, arg any) func() int {
	var wg sync.WaitGroup
	var failed atomic.Int64
	wg.Go(func() {
		for i := range int(d / gap) {
			wg.Go(func() {
				ctx, cancel := context.WithTimeout(context.Background(), limit)
				defer cancel()
				o := c.client.Object("Resident", c.keys[i%len(c.keys)])
				if o.Call(ctx, method, arg, nil) != nil {
					failed.Add(1)
				}
			})
			time.Sleep(gap)
		}
	})
	return func() int {
		wg.Wait()
		return int(failed.Load())
	}
}

// countFailedWrites makes ten small writes a second.
func (c clinic) countFailedWrites(d, limit time.Duration) int {
	return c.beginCalls(d, 100*time.Millisecond, limit, "Write", 1)()
}

func TestSickNodeThatServesInTimeFailsNoCall(t *testing.T) {
	const ms = time.Millisecond
	for _, poll := range []time.Duration{300 * ms, 1500 * ms, 3000 * ms, 20 * time.Second} {
		for _, fsync := range []time.Duration{200 * ms, 400 * ms} {
			runClinic(t, fmt.Sprint(poll, " ", fsync), 3, func(t *testing.T, c clinic) {
				polls := c.beginCalls(40*time.Second, poll/18, time.Minute, "Poll", poll)
				c.SlowDisk(0, fsync)
				if n, m := c.countFailedWrites(40*time.Second, 2*time.Second), polls(); n+m > 0 {
					t.Errorf("%d writes and %d polls failed", n, m)
				}
				time.Sleep(5 * time.Second)
				c.wantNoShards(0, time.Second)
			})
		}
	}
}

func TestLongPollsKeepNoShardWhereCallsFail(t *testing.T) {
	runClinic(t, "disk", 3, func(t *testing.T, c clinic) {
		defer c.beginCalls(40*time.Second, time.Second, time.Minute, "Poll", 20*time.Second)()
		c.SlowDisk(0, 1500*time.Millisecond)
		if c.countFailedWrites(30*time.Second, time.Second) == 0 {
			t.Error("no call failed: this test holds nothing")
		}
		if n := c.countFailedWrites(5*time.Second, time.Second); n > 0 {
			t.Errorf("%d writes still fail", n)
		}
	})
}

func TestNoCallRunsByAWrongClockIfAnotherNodeCanServe(t *testing.T) {
	const day = int64(24 * time.Hour)
	for _, nodes := range []int{2, 3, 5} {
		for name, harm := range map[string]func(clinic){
			"ahead":  func(c clinic) { c.ahead[0].Store(day) },
			"behind": func(c clinic) { c.ahead[0].Store(-day) },
			"from the start": func(c clinic) {
				c.Stop(0)
				c.ahead[0].Store(-50 * 365 * day)
				c.Restart(0)
			},
		} {
			runClinic(t, fmt.Sprint(nodes, " ", name), nodes, func(t *testing.T, c clinic) {
				harm(c)
				if n := c.beginCalls(20*time.Second, 50*time.Millisecond, 3*time.Second,
					"CheckClock", nil)(); n > 0 {
					t.Errorf("%d calls failed", n)
				}
				c.wantNoShards(0, time.Second)
				if got := c.diagnose(1); !strings.Contains(got, "so it leaves its shards") {
					t.Errorf("doctor says %q", got)
				}
				c.ahead[0].Store(0)
				c.wantRecovery(0)
			})
		}
	}
}

func TestWrongClockStaysAsideWhenAWitnessDies(t *testing.T) {
	runClinic(t, "", 3, func(t *testing.T, c clinic) {
		c.ahead[0].Store(int64(time.Hour))
		time.Sleep(5 * time.Second)
		c.Kill(1)
		time.Sleep(5 * time.Second)
		if n := c.beginCalls(time.Minute, time.Second/4, time.Second, "CheckClock", nil)(); n > 0 {
			t.Errorf("%d calls failed", n)
		}
	})
}

func TestClocksThatJumpTogetherFailNoCall(t *testing.T) {
	for _, nodes := range []int{1, 2, 3} {
		runClinic(t, fmt.Sprint(nodes), nodes, func(t *testing.T, c clinic) {
			for i := range nodes {
				c.ahead[i].Store(int64(time.Hour))
			}
			if n := c.countFailedWrites(20*time.Second, 5*time.Second); n > 0 {
				t.Errorf("%d calls failed", n)
			}
			c.wantRecovery(0)
		})
	}
}

// wantCause holds that each node finds problems of only this cause, and that one of them has text.
func (c clinic) wantCause(cause, text string) {
	c.t.Helper()
	for _, m := range c.members {
		h, err := ops.New(c.client, []string{m.listen()}, time.Minute).Health(context.Background())
		if err != nil {
			c.t.Fatal(err)
		}
		all := slices.DeleteFunc(h.Findings, func(f ops.Finding) bool { return f.Note })
		if slices.ContainsFunc(all, func(f ops.Finding) bool { return f.Cause != cause }) ||
			!strings.Contains(fmt.Sprint(all), text) {
			c.t.Errorf("%s finds %+v, want %s: %s", m.listen(), all, cause, text)
		}
	}
}

func TestObjectsCallEachOtherDespiteABrokenLink(t *testing.T) {
	for _, nodes := range []int{3, 5} {
		for a := range 3 {
			runClinic(t, fmt.Sprint(nodes, " ", a), nodes, func(t *testing.T, c clinic) {
				b := (a + 1) % nodes
				switch a {
				case 0:
					c.net.CutOneWay(c.Host(a), c.Host(b))
				case 1:
					defer c.beginCalls(45*time.Second, time.Second/2, time.Minute, "Poll",
						20*time.Second)()
					fallthrough
				default:
					c.net.Cut(c.Host(a), c.Host(b))
				}
				if n := c.countFailedWrites(30*time.Second, 2*time.Second); n > 0 {
					t.Errorf("%d plain calls failed", n)
				}
				if n := c.beginCalls(time.Minute, time.Second, 3*time.Second, "CallAll",
					c.keys)(); n > 0 {
					t.Errorf("%d calls between objects failed", n)
				}
				c.wantCause("one-way", "leaves its shards")
				c.net.Heal(c.Host(a), c.Host(b))
				time.Sleep(15 * time.Second)
				c.wantRecovery(a)
				c.wantRecovery(b)
			})
		}
	}
}

func TestNobodyStepsAsideForANodeThatIsGoneForAWhile(t *testing.T) {
	runClinic(t, "", 3, func(t *testing.T, c clinic) {
		for _, d := range []time.Duration{time.Second, 7 * time.Second, 40 * time.Second} {
			c.Kill(0)
			time.Sleep(d)
			c.Restart(0)
			time.Sleep(15 * time.Second)
			c.Cut(1)
			time.Sleep(d)
			c.Heal(1)
			time.Sleep(15 * time.Second)
		}
		for i, m := range c.members {
			if strings.Contains(m.log.String(), "cannot reach a node that the others reach") {
				t.Errorf("node %d has stepped aside", i)
			}
		}
	})
}

func TestNodeWithNarrowLinksStaysAsideUntilTheyAreWider(t *testing.T) {
	for name, l := range map[string]struct {
		nodes, rate, bytes int
		gap                time.Duration
		hot                bool // all load is on one shard, so the other links are idle
	}{
		"five times its rate": {3, 125_000, 25_000, 40 * time.Millisecond, false},
		"fifty times":         {3, 25_000, 50_000, 40 * time.Millisecond, false},
		"large writes":        {3, 125_000, 300_000, 400 * time.Millisecond, false},
		"one hot shard":       {3, 125_000, 25_000, 100 * time.Millisecond, true},
		"five nodes":          {5, 125_000, 25_000, 12 * time.Millisecond, false},
	} {
		if slowtest.Pick(name != "five times its rate" && !l.hot, false) {
			continue
		}
		runClinic(t, name, l.nodes, func(t *testing.T, c clinic) {
			writers := c
			if l.hot {
				writers.keys = []string{c.keys[c.wired(0).Owned()[0]]}
			}
			c.LimitLinks(0, l.rate)
			defer writers.beginCalls(30*time.Second, l.gap, 5*time.Second, "Write", l.bytes)()
			time.Sleep(22 * time.Second)
			if n := c.countFailedWrites(8*time.Second, 2*time.Second); n > 0 {
				t.Errorf("%d calls still fail", n)
			}
			c.wantNoShards(0, time.Minute)
			c.wantCause("slow-network", "its links carry only")
			c.LimitLinks(0, 0)
			time.Sleep(time.Minute)
			c.wantRecovery(0)
		})
	}
}

func TestFullLinksMoveNothingIfOthersAreNoWider(t *testing.T) {
	for name, narrow := range map[string][]int{"all": {125_000, 125_000, 125_000},
		"a little wider": {125_000, 300_000, 300_000}} {
		runClinic(t, name, 3, func(t *testing.T, c clinic) {
			for i, rate := range narrow {
				c.LimitLinks(i, rate)
			}
			before := c.wired(0).Owned()
			c.keys = []string{c.keys[before[0]]}
			c.beginCalls(30*time.Second, 150*time.Millisecond, 30*time.Second, "Write",
				narrow[0]/6)()
			if after := c.wired(0).Owned(); !slices.Equal(before, after) ||
				strings.Contains(c.members[0].log.String(), "much slower") {
				t.Errorf("the node had the shards %v, and has %v", before, after)
			}
		})
	}
}
