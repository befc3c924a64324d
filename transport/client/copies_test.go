package client_test

import (
	"bytes"
	"context"
	"log/slog"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/transport/client"
)

type parcel struct {
	Name string
	Data []byte
}

// scribbler clears each slice that it has got or passed on, as user code may.
type scribbler struct{ s *actor.State }

func (*scribbler) Echo(_ context.Context, b []byte) ([]byte, error)   { return b, nil }
func (*scribbler) Return(_ context.Context, p parcel) (parcel, error) { return p, nil }

func (o *scribbler) Put(ctx context.Context, v actor.Raw) error {
	defer clear(v)
	return o.s.Storage().Put(ctx, "v", v)
}

func (o *scribbler) Get(ctx context.Context) (v actor.Raw, err error) {
	for range 2 {
		clear(v)
		if _, err := o.s.Storage().Get(ctx, "v", &v); err != nil {
			return nil, err
		}
	}
	return v, nil
}

// Pass calls Echo of another object.
func (o *scribbler) Pass(ctx context.Context, v actor.Raw) (actor.Raw, error) {
	if err := o.s.Storage().Put(ctx, "gate", 1); err != nil { // the call waits for this write
		return nil, err
	}
	p := o.s.Object("Scribbler", "other").Start(ctx, "Echo", v)
	for range 2 {
		clear(v)
		if err := p.Wait(ctx, &v); err != nil {
			return nil, err
		}
	}
	return v, nil
}

func dialScribbler(t *testing.T) actor.Ref {
	addr, stop := runNode(node.Config{Data: t.TempDir(), Listen: "127.0.0.1:0", Shards: 1,
		Logger: slog.New(slog.DiscardHandler)},
		actor.Define("Scribbler", func(_ context.Context, s *actor.State) (*scribbler, error) {
			return &scribbler{s}, nil
		}))
	t.Cleanup(stop)
	c, err := client.Dial(t.Context(), []string{addr}, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c.Object("Scribbler", "a")
}

func TestSlicesStayTheirOwners(t *testing.T) {
	ref, ctx := dialScribbler(t), t.Context()
	for _, size := range []int{10, 100_000, 1_500_000} {
		want, err := actor.Marshal(makeNoise(size))
		if err != nil {
			t.Fatal(err)
		}
		start := func(method string) *actor.Pending {
			arg := actor.Raw(bytes.Clone(want))
			defer clear(arg)
			return ref.Start(ctx, method, arg)
		}
		if err := start("Put").Wait(ctx, nil); err != nil {
			t.Fatal(err)
		}

		calls := []*actor.Pending{ref.Start(ctx, "Get", nil), start("Echo"), start("Pass")}
		for i, p := range append(calls, calls...) {
			var got actor.Raw
			if err := p.Wait(ctx, &got); err != nil || !bytes.Equal(got, want) {
				t.Errorf("%d bytes, wait %d: other bytes have come back: %v", size, i, err)
			}
			clear(got)
		}
	}
}
