package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/internal/parallel"
)

// workers is the number of parallel reads or writes before and after a drive.
const workers = 64

// checkCounts compares the count of every object with the replies to its callers.
func checkCounts(
	ctx context.Context, told *bench.Tally, what string,
	read func(context.Context, int) (int64, error),
) (*bench.Check, error) {
	c := &bench.Check{OK: true, What: what}
	counted := make([]int64, told.Objects())
	err := parallel.Do(ctx, workers, len(counted), func(ctx context.Context, i int) (err error) {
		counted[i], err = read(ctx, i)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("cannot read the counters back: %w", err)
	}
	for i, n := range counted {
		acked, doubt := told.Acked(i), told.InDoubt(i)
		c.Counted, c.Acknowledged, c.MayHaveRun = c.Counted+n, c.Acknowledged+acked,
			c.MayHaveRun+doubt
		if n < acked || n > acked+doubt {
			c.Fail("object %d counts %d: %d acknowledged, %d may have run", i, n, acked, doubt)
		}
	}
	return c, nil
}

// replies counts wrong replies.
type replies struct{ wrong atomic.Int64 }

func (r *replies) expect(right bool) {
	if !right {
		r.wrong.Add(1)
	}
}

func (r *replies) check(what string) *bench.Check {
	c := &bench.Check{OK: true, What: what}
	if n := r.wrong.Load(); n > 0 {
		c.Fail("%d replies were wrong", n)
	}
	return c
}

// cells has what a client remembers of the keys that it increments by compare-and-set, with a lock
// for each. So callers of one process never conflict, and an increment takes one round trip. No
// client of such a store can be faster.
type cells struct {
	mu  sync.Mutex
	all map[int]*cell
}

type cell struct {
	turn  chan struct{} // holds one element while the cell is free
	known bool          // whether value and rev are current, as far as this client knows
	value int64
	rev   int64 // 0 if the key does not exist
}

func newCells() *cells { return &cells{all: map[int]*cell{}} }

func (c *cells) of(object int) *cell {
	c.mu.Lock()
	defer c.mu.Unlock()
	x := c.all[object]
	if x == nil {
		x = &cell{turn: make(chan struct{}, 1), known: true} // the keys of a drive are new
		x.turn <- struct{}{}
		c.all[object] = x
	}
	return x
}

// store is the part of a store that cells need. set writes a value if the key still has the given
// revision, 0 for none, and returns the new revision; otherwise it returns errConflict. get returns
// the current value.
type store interface {
	set(ctx context.Context, worker, object int, value, rev int64) (int64, error)
	get(ctx context.Context, worker, object int) (value, rev int64, err error)
}

var errConflict = errors.New("another caller has written the key")

// increment adds one.
func (c *cells) increment(ctx context.Context, s store, op bench.Op) error {
	x := c.of(op.Object)
	select {
	case <-x.turn:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { x.turn <- struct{}{} }()
	for {
		if !x.known {
			value, rev, err := s.get(ctx, op.Worker, op.Object)
			if err != nil {
				return err
			}
			x.value, x.rev, x.known = value, rev, true
		}
		rev, err := s.set(ctx, op.Worker, op.Object, x.value+1, x.rev)
		if err == nil {
			x.value, x.rev = x.value+1, rev
			return nil
		}
		x.known = false
		if !errors.Is(err, errConflict) {
			return err
		}
	}
}
