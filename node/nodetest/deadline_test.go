package nodetest_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/inmem"
	"github.com/ringfence/ringfence/transport/tcp"
)

func nodeAndCaller(t *testing.T) (*nodetest.Cluster, *inmem.Host) {
	t.Helper()
	c := nodetest.Start(t, 1, tallies())
	caller, err := c.Network().Host("10.9.9.9")
	if err != nil {
		t.Fatal(err)
	}
	return c, caller
}

// A call whose bytes the network holds back ends at its deadline, and does not run when they
// arrive. The next call of its Ref has time left, and runs.
func TestDeadlineCountsFromSending(t *testing.T) {
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c, caller := nodeAndCaller(t)
		cl, err := client.Dial(t.Context(), []string{c.Node(0).Addr()},
			&client.Options{Net: caller.Dial})
		if err != nil {
			t.Fatal(err)
		}
		defer cl.Close()
		ref := cl.Object("Tally", "t")
		if err := ref.Call(t.Context(), "Add", int64(1), nil); err != nil {
			t.Fatal(err)
		}
		const timeout = 50 * time.Millisecond
		for want := int64(2); want < 5; want++ {
			c.Network().CutOneWay(caller, c.Host(0))
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			began := time.Now()
			err := ref.Call(ctx, "Add", int64(100), nil)
			cancel()
			if took := time.Since(began); !errors.Is(err, actor.ErrDeadline) || took != timeout {
				t.Fatalf("%v after %v, want ErrDeadline after %v", err, took, timeout)
			}
			next := ref.Start(t.Context(), "Add", int64(1))
			time.Sleep(timeout)
			c.Network().Heal(caller, c.Host(0))
			var sum int64
			if err := next.Wait(t.Context(), &sum); err != nil || sum != want {
				t.Fatalf("the sum is %d (%v), want %d", sum, err, want)
			}
		}
	})
}

// replies is a handler that passes replies on.
type replies chan transport.Reply

func (replies) Closed(*tcp.Conn, error) {}

func (r replies) Frame(_ *tcp.Conn, h transport.Header, body []byte) {
	var p transport.Reply
	if h.Kind == transport.KindReply && transport.DecodeReply(body, &p) == nil {
		r <- p
	}
}

// The clock of a caller stands still while its machine sleeps. That costs one repeated call.
func TestCallerWhoseClockStoodStill(t *testing.T) {
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c, caller := nodeAndCaller(t)
		got := make(replies, 1)
		conn, err := tcp.Dial(t.Context(), c.Node(0).Addr(),
			transport.Hello{Purpose: transport.PurposeCalls},
			tcp.DialOptions{Handler: got, Net: caller.Dial})
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		time.Sleep(3 * time.Second)
		for i, step := range []struct {
			stream, generation uint64
			want               actor.Outcome
		}{{1, 1, actor.DidNotRun}, {2, 1, actor.DidNotRun}, {1, 2, actor.Ran}, {3, 1, actor.Ran}} {
			call := transport.Call{Class: "Tally", Key: "t", Method: "Add",
				Encoding: transport.EncodingJSON, Arg: []byte("1"), TimeoutMillis: 1000,
				Stream: step.stream, Generation: step.generation, SentMillis: 1}
			conn.TrySend(transport.Header{Kind: transport.KindCall, ID: conn.NextID()},
				func(b []byte) []byte { return transport.AppendCall(b, &call) })
			if p := <-got; actor.Outcome(p.Outcome) != step.want {
				t.Errorf("call %d: %+v, want %v", i, p, step.want)
			}
		}
	})
}
