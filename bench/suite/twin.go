package suite

import (
	"bytes"
	"context"
	"fmt"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/internal/classes"
	"github.com/ringfence/ringfence/bench/internal/parallel"
)

// twins is the target whose objects have a state of Load.Payload bytes. Load.Reads is the share of
// reads.
type twins struct {
	cluster Objects
	keys    keys
	load    bench.Load
	other   atomic.Int64 // wrong replies
}

// newTwins writes every object once, so that there is something to read.
func newTwins(ctx context.Context, c Objects, load bench.Load) (*twins, error) {
	t := &twins{cluster: c, keys: newKeys(ctx), load: load}
	err := parallel.Do(ctx, load.Callers, load.Objects, func(ctx context.Context, i int) error {
		_, err := call[int64](ctx, t.ref(i), load, "Write", t.data(i, 1))
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("cannot write the initial data: %w", err)
	}
	return t, nil
}

func (t *twins) ref(i int) actor.Ref { return t.cluster.Object(classes.Twin, t.keys.of(i)) }

func (*twins) Close() error { return nil }

// data returns a state that encodes the low bytes of object and write.
func (t *twins) data(object, write int) []byte {
	return bytes.Repeat([]byte{byte(object), byte(object >> 8), byte(write)},
		t.load.Payload/3+1)[:t.load.Payload]
}

// right reports whether the state is one that may have been written to the object.
func (t *twins) right(object int, s classes.TwinState) bool {
	if len(s.Data) != t.load.Payload || s.Version < 1 {
		return false
	}
	return len(s.Data) < 3 || bytes.Equal(s.Data, t.data(object, int(s.Data[2])))
}

func (t *twins) Do(ctx context.Context, op bench.Op) error {
	if op.Read {
		s, err := actor.Call[classes.TwinState](ctx, t.ref(op.Object), "Read", nil)
		if err == nil && !t.right(op.Object, s) {
			t.other.Add(1)
		}
		return err
	}
	n, err := actor.Call[int64](ctx, t.ref(op.Object), "Write", t.data(op.Object, op.Worker))
	if err == nil && n < 2 {
		t.other.Add(1)
	}
	return err
}

// Verify compares the versions with the acknowledged writes, and checks the stored data.
func (t *twins) Verify(ctx context.Context, told *bench.Tally) (*bench.Check, error) {
	c, err := checkCounts(ctx, t.load, told, func(ctx context.Context, i int) (int64, error) {
		s, err := call[classes.TwinState](ctx, t.ref(i), t.load, "Read", nil)
		if err == nil && !t.right(i, s) {
			t.other.Add(1)
		}
		return s.Version - 1, err
	})
	if err != nil {
		return nil, fmt.Errorf("cannot read the states back: %w", err)
	}
	c.What = "each state has been written as often as was acknowledged"
	if n := t.other.Load(); n > 0 {
		c.Fail("%d replies did not match what was written", n)
	}
	return c, nil
}
