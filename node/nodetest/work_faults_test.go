package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// relay turns each order into a message with a reply, and a schedule. It lists what has happened.
type relay struct {
	s *actor.State
	*relayTest
}

// relayTest is what the objects of one run share.
type relayTest struct {
	t      *testing.T
	failed sync.Map // what has failed once, on purpose
}

type relayOrder struct {
	N  int
	At time.Time
}

// Relays stand in a circle. Every second one is interleaved.
const relays = 4

func relayID(i int) actor.ID {
	return actor.ID{Class: []string{"Relay", "OpenRelay"}[i%2], Key: fmt.Sprint(i % relays)}
}

func (r *relay) Order(ctx context.Context, n int) error {
	o := relayOrder{n, time.Now().Add(time.Duration(n*n%1500) * time.Millisecond)}
	next := relayID(int(r.s.ID().Key[0]-'0') + 1)
	return errors.Join(r.list(ctx, "ordered", n),
		r.s.Send(ctx, next, "Take", n, actor.ReplyTo("Taken", "")),
		r.s.Schedule(ctx, fmt.Sprint(n), actor.At(o.At), "Ring", o),
		r.s.Send(ctx, actor.ID{Class: "Mayfly", Key: fmt.Sprint(n % 5)}, "Live", nil))
}

// stumble waits outside, and fails the first try of some numbers.
func (r *relay) stumble(ctx context.Context, what string, n int) error {
	return r.s.Await(ctx, func(context.Context) error {
		time.Sleep(time.Duration(n%3) * 10 * time.Millisecond)
		if _, again := r.failed.LoadOrStore(fmt.Sprint(what, n), true); !again && n%11 == 0 {
			return errors.New("not yet")
		}
		return nil
	})
}

func (r *relay) Take(ctx context.Context, n int) (int, error) {
	if err := r.stumble(ctx, "take", n); err != nil {
		return 0, err
	}
	return n, r.list(ctx, "taken", n)
}

func (r *relay) Taken(ctx context.Context, reply actor.Reply) error {
	var n int
	if err := actor.Unmarshal(reply.Value, &n); err != nil {
		return err
	}
	return r.list(ctx, "answered", n)
}

func (r *relay) Ring(ctx context.Context, o relayOrder) error {
	if early := time.Until(o.At); early > 0 {
		r.t.Errorf("schedule %d runs %v early", o.N, early)
	}
	if err := r.stumble(ctx, "ring", o.N); err != nil {
		return err
	}
	return r.list(ctx, "rung", o.N)
}

func (r *relay) list(ctx context.Context, name string, n int) error {
	l, err := r.List(ctx, name)
	if err != nil {
		return err
	}
	return r.s.Storage().Put(ctx, name, append(l, n))
}

func (r *relay) List(ctx context.Context, name string) ([]int, error) {
	l, _, err := actor.Get[[]int](ctx, r.s.Storage(), name)
	return l, err
}

// mayfly expires soon after its first event.
type mayfly struct {
	s *actor.State
	*relayTest
	ends time.Time
}

func (m *mayfly) Ends(context.Context) (time.Time, error) { return m.ends, nil }

func (m *mayfly) Live(ctx context.Context) error {
	if !m.ends.IsZero() {
		return nil
	}
	m.ends = time.Now().Add(700 * time.Millisecond)
	return errors.Join(m.s.Storage().Put(ctx, "ends", m.ends), m.s.Storage().SetExpiry(ctx, m.ends),
		m.s.Storage().SetIndex(ctx, "alive", 1, nil),
		m.s.Schedule(ctx, "never", actor.At(m.ends.Add(time.Second)), "Never", nil))
}

func (m *mayfly) Never(context.Context) error {
	m.t.Errorf("a schedule of %v has outlasted its expiry", m.s.ID())
	return nil
}

func (x *relayTest) classes() []actor.Class {
	newRelay := func(_ context.Context, s *actor.State) (*relay, error) { return &relay{s, x}, nil }
	return []actor.Class{actor.Define("Relay", newRelay),
		actor.Define("OpenRelay", newRelay, actor.Interleaved()),
		actor.Define("Mayfly", func(ctx context.Context, s *actor.State) (*mayfly, error) {
			m := &mayfly{s: s, relayTest: x}
			_, err := s.Storage().Get(ctx, "ends", &m.ends)
			return m, err
		})}
}

// strikeRelay kills, cuts off or stops the owner of a relay, or moves its shard.
func strikeRelay(c *nodetest.Cluster, rng *rand.Rand, kind int) {
	id := relayID(rng.IntN(relays))
	owner, away := c.Owner(id.Class, id.Key), time.Duration(rng.IntN(1500))*time.Millisecond
	switch kind % 4 {
	case 0:
		c.Kill(owner)
		time.Sleep(away)
		c.Restart(owner)
	case 1:
		c.Move(id.Class, id.Key)
	case 2:
		c.Cut(owner)
		time.Sleep(time.Second + away)
		c.Heal(owner)
	case 3:
		c.Stop(owner)
		c.Restart(owner)
	}
}

func workUnderFaults(t *testing.T, seed uint64, lease string) {
	rng := rand.New(rand.NewPCG(seed, 48))
	c := nodetest.StartWithLease(t, 3, lease, (&relayTest{t: t}).classes()...)
	slowLinks(c)
	ref := func(i int) actor.Ref { return c.Client().Object(relayID(i).Class, relayID(i).Key) }
	var stopped atomic.Bool
	var wg sync.WaitGroup
	var acknowledged [relays][]int
	for i := range relays {
		wg.Go(func() {
			for n := i; !stopped.Load(); n += relays {
				if ref(i).Call(t.Context(), "Order", n, nil) == nil {
					acknowledged[i] = append(acknowledged[i], n)
				}
				asked := time.Now()
				ends, _ := actor.Call[time.Time](t.Context(),
					c.Client().Object("Mayfly", fmt.Sprint(n%5)), "Ends", nil)
				if ends.Unix() > 0 && ends.Before(asked) {
					t.Errorf("a call at %v sees data that expired at %v", asked, ends)
				}
				time.Sleep(250 * time.Millisecond)
			}
		})
	}
	for round := range slowtest.Pick(3, 8) {
		time.Sleep(time.Duration(300+rng.IntN(500)) * time.Millisecond)
		strikeRelay(c, rng, int(seed/2)+round)
	}
	stopped.Store(true)
	wg.Wait()

	unfinished := func() error {
		for i := range relays {
			var errs []error
			list := func(i int, name string) []int {
				l, err := actor.Call[[]int](t.Context(), ref(i), "List", name)
				errs = append(errs, err)
				return l
			}
			ordered := list(i, "ordered")
			taken, answered, rung := list(i+1, "taken"), list(i, "answered"), list(i, "rung")
			slices.Sort(rung)
			lost := func(n int) bool { return !slices.Contains(ordered, n) }
			if err := errors.Join(errs...); err != nil || len(ordered) == 0 ||
				slices.ContainsFunc(acknowledged[i], lost) || !slices.Equal(taken, ordered) ||
				!slices.Equal(answered, ordered) ||
				!slices.Equal(rung, slices.Sorted(slices.Values(ordered))) {
				return fmt.Errorf("relay %d (%v):\nacknowledged %v\nordered %v\ntaken %v\n"+
					"answered %v\nrung %v", i, err, acknowledged[i], ordered, taken,
					answered, rung)
			}
		}
		left, err := operator(c).Objects(t.Context(), ops.ObjectsRequest{Class: "Mayfly"})
		if err != nil || len(left.Objects) > 0 {
			return fmt.Errorf("objects have not expired: %+v, %v", left, err)
		}
		return nil
	}
	// An object that was on probation when its owner was killed may be in quarantine for a while.
	err := unfinished()
	for pause := time.Second; err != nil && pause < 10*time.Minute; pause *= 2 {
		time.Sleep(pause)
		err = unfinished()
	}
	if err != nil {
		t.Error(err)
	}
}

// TestWorkUnderFaults takes its seeds from -nodetest.seeds and -nodetest.first. They take turns
// with the kinds of lease.
func TestWorkUnderFaults(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	for i := range uint64(max(*linearSeeds, 2)) {
		seed := *linearFirst + i
		lease := []string{node.LeaseClock, node.LeaseQuorum}[seed%2]
		t.Run(fmt.Sprintf("seed=%d,lease=%s", seed, lease), func(t *testing.T) {
			virtual(t, func(t *testing.T) { workUnderFaults(t, seed, lease) })
		})
	}
}
