package suite

import (
	"bytes"
	"context"
	"fmt"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/internal/parallel"
)

// Objects gives access to objects. A *client.Client is one.
type Objects interface {
	Object(class, key string) actor.Ref
}

// Mode is the operation that callers do on a counter.
type Mode string

const (
	Increment Mode = "increment" // a durable write of a few bytes, acknowledged by a majority
	Get       Mode = "get"       // a read of the object's storage
	Echo      Mode = "echo"      // a call that touches no storage
)

// counters is the target whose objects have the methods Increment, Get and Echo.
type counters struct {
	cluster Objects
	class   string
	keys    keys
	mode    Mode
	load    bench.Load
	payload []byte
	other   atomic.Int64 // wrong replies
}

// NewCounters returns a target for one mode on objects of a class that has the methods of the stock
// class Counter. For Get, it first writes each object that the load may choose. Close does not
// close the cluster.
func NewCounters(ctx context.Context, c Objects, class string, mode Mode,
	load bench.Load) (bench.Target, error) {
	if err := load.Fill(); err != nil {
		return nil, err
	}
	t := &counters{cluster: c, class: class, keys: newKeys(ctx), mode: mode, load: load}
	switch mode {
	case Increment:
	case Echo:
		t.payload = bytes.Repeat([]byte{'e'}, load.Payload)
	case Get:
		err := parallel.Do(ctx, load.Callers, load.Objects, func(ctx context.Context, i int) error {
			_, err := call[int64](ctx, t.ref(i), load, "Increment", int64(i+1))
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("cannot write the initial data: %w", err)
		}
	default:
		return nil, fmt.Errorf("mode %q: want increment, get or echo", mode)
	}
	return t, nil
}

func (t *counters) ref(i int) actor.Ref { return t.cluster.Object(t.class, t.keys.of(i)) }

func (*counters) Close() error { return nil }

func (t *counters) Do(ctx context.Context, op bench.Op) error {
	ref := t.ref(op.Object)
	right := true
	switch t.mode {
	case Increment:
		n, err := actor.Call[int64](ctx, ref, "Increment", int64(1))
		if err != nil {
			return err
		}
		right = n > 0 && (!t.load.Fresh || n == 1)
	case Get:
		n, err := actor.Call[int64](ctx, ref, "Get", nil)
		if err != nil {
			return err
		}
		right = n == int64(op.Object+1)
	case Echo:
		back, err := actor.Call[[]byte](ctx, ref, "Echo", t.payload)
		if err != nil {
			return err
		}
		right = bytes.Equal(back, t.payload)
	}
	if !right {
		t.other.Add(1)
	}
	return nil
}

// Verify compares every counter with the replies to its callers. Figures of a cluster that loses
// writes are worthless.
func (t *counters) Verify(ctx context.Context, told *bench.Tally) (*bench.Check, error) {
	if t.mode != Increment {
		c := &bench.Check{
			OK: true,
			What: map[Mode]string{Get: "every read returned what was stored",
				Echo: "every echo matched what was sent"}[t.mode],
		}
		t.checkReplies(c)
		return c, nil
	}
	c, err := checkCounts(ctx, t.load, told, func(ctx context.Context, i int) (int64, error) {
		return call[int64](ctx, t.ref(i), t.load, "Get", nil)
	})
	if err != nil {
		return nil, fmt.Errorf("cannot read the counters back: %w", err)
	}
	t.checkReplies(c)
	return c, nil
}

func (t *counters) checkReplies(c *bench.Check) {
	if n := t.other.Load(); n > 0 {
		c.Fail("%d replies were wrong", n)
	}
}

// most is the maximum number of objects to read back. If there are more, that many are chosen,
// evenly spread.
const most = 100_000

// checkCounts compares the objects' counts with the replies to their callers.
func checkCounts(
	ctx context.Context, load bench.Load, told *bench.Tally,
	read func(context.Context, int) (int64, error),
) (*bench.Check, error) {
	c := &bench.Check{OK: true, What: "the counters add up"}
	all := told.Objects()
	looked := min(all, most)
	if looked < all {
		c.What = fmt.Sprintf("%d of the %d counters add up", looked, all)
	}
	counted := make([]int64, looked)
	at := func(i int) int { return int(int64(i) * int64(all) / int64(looked)) }
	err := parallel.Do(ctx, load.Callers, looked, func(ctx context.Context, i int) (err error) {
		counted[i], err = read(ctx, at(i))
		return err
	})
	if err != nil {
		return nil, err
	}
	for i, n := range counted {
		acked, doubt := told.Acked(at(i)), told.InDoubt(at(i))
		c.Counted += n
		c.Acknowledged, c.MayHaveRun = c.Acknowledged+acked, c.MayHaveRun+doubt
		if n < acked || n > acked+doubt {
			c.Fail("object %d counts %d: %d acknowledged, %d may have run", at(i), n, acked, doubt)
		}
	}
	return c, nil
}
