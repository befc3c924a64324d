package suite

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/internal/classes"
	"github.com/ringfence/ringfence/bench/internal/parallel"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

func messagesWorkload() Workload {
	w := steady("messages", "messages between objects, until they have taken effect",
		"Callers call random senders. A sender increments its durable counter and sends the "+
			"number to its receiver, which increments its own. That is one operation. After "+
			"--duration the callers stop, and the measurement continues until every message has "+
			"taken effect. So rate and CPU time cover the call, the delivery and both "+
			"increments. The latency is only that of the call. Each receiver must get each "+
			"number of its sender once, in order.",
		bench.Load{Callers: 256, Objects: 1000}, nil)
	w.run = func(ctx context.Context, e *Env, o Options) (*bench.Result, error) {
		t := &messages{cluster: e.Cluster, senders: newKeys(ctx), load: o.Load}
		h := e.hooks()
		h.Settle = func(ctx context.Context, told *bench.Tally) error {
			_, err := t.await(ctx, told.Objects(), told.Acked)
			return err
		}
		return e.drive(ctx, t, o.Load, h)
	}
	return w
}

// messages is the target whose operations each make a sender send one message.
type messages struct {
	cluster Objects
	senders keys
	load    bench.Load
}

func (*messages) Close() error { return nil }

func (t *messages) receiver(i int) string { return t.senders.of(i) + "-to" }

func (t *messages) Do(ctx context.Context, op bench.Op) error {
	return t.cluster.Object(classes.Mail, t.senders.of(op.Object)).
		Call(ctx, "Post", t.receiver(op.Object), nil)
}

func (t *messages) read(ctx context.Context, key string) (classes.Inbox, error) {
	return call[classes.Inbox](ctx, t.cluster.Object(classes.Mail, key), t.load, "Read", nil)
}

// await reads n receivers until each has as many messages as it should, or until none has got one
// for the load's Timeout.
func (t *messages) await(ctx context.Context, n int,
	want func(int) int64) ([]classes.Inbox, error) {
	got, behind := make([]classes.Inbox, n), make([]int, n)
	for i := range behind {
		behind[i] = i
	}
	for total, moved := int64(0), time.Now(); ; {
		err := parallel.Do(ctx, t.load.Callers, len(behind),
			func(ctx context.Context, i int) (err error) {
				got[behind[i]], err = t.read(ctx, t.receiver(behind[i]))
				return err
			})
		if err != nil {
			return nil, fmt.Errorf("cannot read what the receivers have got: %w", err)
		}
		var sum int64
		for _, in := range got {
			sum += in.Count
		}
		if sum > total {
			total, moved = sum, time.Now()
		}
		behind = slices.DeleteFunc(behind, func(i int) bool { return got[i].Count >= want(i) })
		if len(behind) == 0 || time.Since(moved) > t.load.Timeout {
			return got, nil
		}
		if err := sleep.For(ctx, 20*time.Millisecond); err != nil {
			return nil, err
		}
	}
}

// Verify compares the receivers with their senders, and those with the replies to their callers.
func (t *messages) Verify(ctx context.Context, told *bench.Tally) (*bench.Check, error) {
	sent := make([]int64, told.Objects())
	err := parallel.Do(ctx, t.load.Callers, len(sent), func(ctx context.Context, i int) error {
		in, err := t.read(ctx, t.senders.of(i))
		sent[i] = in.Count
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("cannot read what the senders have sent: %w", err)
	}
	got, err := t.await(ctx, len(sent), func(i int) int64 { return sent[i] })
	if err != nil {
		return nil, err
	}
	return judgeMessages(told, sent, got), nil
}

func judgeMessages(told *bench.Tally, sent []int64, got []classes.Inbox) *bench.Check {
	c := &bench.Check{OK: true, What: "every message has taken effect once, in order"}
	c.Acknowledged, c.MayHaveRun = told.Total()
	for i, in := range got {
		c.Counted += in.Count
		switch acked, doubt := told.Acked(i), told.InDoubt(i); {
		case sent[i] < acked || sent[i] > acked+doubt:
			c.Fail("sender %d counts %d: %d acknowledged, %d may have run", i, sent[i], acked,
				doubt)
		case in.Count != sent[i]:
			c.Fail("receiver %d got %d of %d messages", i, in.Count, sent[i])
		case in.Misplaced > 0:
			c.Fail("receiver %d got %d messages out of order", i, in.Misplaced)
		}
	}
	return c
}
