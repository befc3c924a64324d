package suite

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/internal/classes"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

// neighbour is a load beside which quiet objects are measured.
type neighbour struct {
	name string
	work string // names the count that run returns, which shows that the load was real
	// object, if it is set, takes all of the load. Its shard is then reported apart.
	object actor.ID
	// run starts the load, calls measure, and ends the load.
	run func(ctx context.Context, measure func() error) (int64, error)
}

// noise makes the loads of the neighbours.
type noise struct {
	cluster Objects
	quiet   bench.Load
	backlog int // alarms, and messages
	writer  actor.ID
}

func listNeighbours(ctx context.Context, c Objects, quiet bench.Load, backlog int) []neighbour {
	n := noise{c, quiet, backlog, actor.ID{Class: classes.Busy, Key: newKeys(ctx).of(0)}}
	return []neighbour{
		{name: "calm", run: func(_ context.Context, measure func() error) (int64, error) {
			return 0, measure()
		}},
		{name: "hot object", work: "its calls served", run: n.overloadObject},
		{name: "message backlog", work: "left at the end", run: n.floodReceiver},
		{name: "waiting alarms", work: "alarms begun", run: n.keepAlarmsWaiting},
		// Last, because the compactions that follow would count against the next neighbour.
		{name: "large writes", work: "its writes done", object: n.writer, run: n.writeLargeValues},
	}
}

func (n noise) overloadObject(ctx context.Context, measure func() error) (int64, error) {
	l := bench.Load{Callers: 2048, Rate: 10 / classes.HoldTime.Seconds(), Timeout: 2 * second}
	return n.callObject(ctx, l, newKeys(ctx).of(0), "Hold", nil, measure)
}

func (n noise) writeLargeValues(ctx context.Context, measure func() error) (int64, error) {
	data := make([]byte, n.quiet.Payload)
	rand.Read(data) // never fails; the disks must not compress the load away
	return n.callObject(ctx, bench.Load{Callers: 16}, n.writer.Key, "Write", data, measure)
}

// callFunc is a target that does the same in each operation.
type callFunc func(context.Context) error

func (f callFunc) Do(ctx context.Context, _ bench.Op) error { return f(ctx) }
func (callFunc) Close() error                               { return nil }

func (n noise) callObject(ctx context.Context, l bench.Load, key, method string, arg any,
	measure func() error) (int64, error) {
	target := callFunc(func(ctx context.Context) error {
		return n.cluster.Object(classes.Busy, key).Call(ctx, method, arg, nil)
	})
	r, err := bench.Drive(ctx, target, l, bench.Hooks{
		During: func(context.Context, *bench.Stage) error { return measure() },
		Sleep:  func(ctx context.Context, d time.Duration) { _ = sleep.For(ctx, d) },
	})
	if err != nil {
		return 0, err
	}
	return r.Ops, nil
}

func (n noise) floodReceiver(ctx context.Context, measure func() error) (int64, error) {
	senders, to := newKeys(ctx), newKeys(ctx).of(0)
	err := doChores(ctx, n.backlog/classes.MessagesEach, func(ctx context.Context, i int) error {
		return n.cluster.Object(classes.Busy, senders.of(i)).Call(ctx, "Flood", to, nil)
	})
	if err != nil {
		return 0, fmt.Errorf("cannot send the messages: %w", err)
	}
	if err := measure(); err != nil {
		return 0, err
	}
	var got int64
	ask := func(method string) error {
		return doChores(ctx, 1, func(ctx context.Context, _ int) error {
			return n.cluster.Object(classes.Busy, to).Call(ctx, method, nil, &got)
		})
	}
	err = ask("Release")
	left := int64(n.backlog) - got
	// The backlog must be gone before the next neighbour begins.
	for began := time.Now(); err == nil && got < int64(n.backlog); {
		if time.Since(began) > 2*time.Minute {
			return 0, fmt.Errorf("only %d of %d messages have arrived", got, n.backlog)
		}
		err = errors.Join(sleep.For(ctx, 100*time.Millisecond), ask("Get"))
	}
	return left, err
}

func (n noise) keepAlarmsWaiting(ctx context.Context, measure func() error) (int64, error) {
	keys := newKeys(ctx)
	err := doChores(ctx, n.backlog, func(ctx context.Context, i int) error {
		return n.cluster.Object(classes.Waiter, keys.of(i)).
			Call(ctx, "Start", estimateLife(n.quiet), nil)
	})
	if err != nil {
		return 0, fmt.Errorf("cannot set the alarms: %w", err)
	}
	if err := measure(); err != nil {
		return 0, err
	}
	var begun atomic.Int64
	err = doChores(ctx, n.backlog, func(ctx context.Context, i int) error {
		ran, err := actor.Call[bool](ctx, n.cluster.Object(classes.Waiter, keys.of(i)), "Stop", nil)
		if ran {
			begun.Add(1)
		}
		return err
	})
	return begun.Load(), err
}
