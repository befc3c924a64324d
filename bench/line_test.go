package bench_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/bench/suite"
)

const lineLength = 1000

// lineEnd is a sender or a receiver.
type lineEnd struct {
	s    *actor.State
	full chan struct{} // a receiver has taken its last number
}

func (e *lineEnd) Post(ctx context.Context, to string) error {
	for i := range lineLength {
		if err := e.s.Send(ctx, actor.ID{Class: "Line", Key: to}, "Take", i); err != nil {
			return err
		}
	}
	return nil
}

// Take counts a number if it is the next one.
func (e *lineEnd) Take(ctx context.Context, number int) error {
	if number == lineLength-1 {
		e.full <- struct{}{}
	}
	if n, err := e.Count(ctx); err != nil || n != number {
		return err
	}
	return e.s.Storage().Put(ctx, "n", number+1)
}

func (e *lineEnd) Count(ctx context.Context) (int, error) {
	n, _, err := actor.Get[int](ctx, e.s.Storage(), "n")
	return n, err
}

// BenchmarkLine compares 1,000 messages to one receiver with 1,000 ordered calls, all started at
// once. Each time ends when a read has shown that all are durable. That of the messages includes
// the call that sends them.
func BenchmarkLine(b *testing.B) {
	suite.EaseGC()
	ctx, full := b.Context(), make(chan struct{}, 1)
	open := func(_ context.Context, s *actor.State) (*lineEnd, error) {
		return &lineEnd{s, full}, nil
	}
	cluster, receivers := inProcess(b, actor.Define("Line", open)).Cluster, 0
	measure := func(start func(to actor.Ref)) float64 {
		receivers++
		to := cluster.Object("Line", fmt.Sprint(receivers))
		expect := func(want int) {
			if n, err := actor.Call[int](ctx, to, "Count", nil); err != nil || n != want {
				b.Fatalf("the receiver counts %d, want %d (%v)", n, want, err)
			}
		}
		expect(0)
		time.Sleep(100 * time.Millisecond) // the last sender removes its messages
		began := time.Now()
		start(to)
		select {
		case <-full:
		case <-time.After(time.Minute):
		}
		expect(lineLength)
		return time.Since(began).Seconds() * 1000
	}
	var calls, messages float64
	for b.Loop() {
		calls += measure(func(to actor.Ref) {
			for i := range lineLength {
				to.Start(ctx, "Take", i)
			}
		})
		messages += measure(func(to actor.Ref) {
			err := cluster.Object("Line", "sender").Call(ctx, "Post", to.ID().Key, nil)
			if err != nil {
				b.Fatal(err)
			}
		})
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(calls/float64(b.N), "calls-ms")
	b.ReportMetric(messages/float64(b.N), "messages-ms")
	b.ReportMetric(messages/calls, "ratio")
}
