package actor_test

import (
	"context"
	"testing"

	. "github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
)

type tally struct{ n int64 }

func (c *tally) Add(_ context.Context, by int64) (int64, error) { c.n += by; return c.n, nil }

// BenchmarkCall measures what calling a method costs besides the method itself: decoding,
// reflection and encoding.
func BenchmarkCall(b *testing.B) {
	c := define("Tally", func(context.Context, *State) (*tally, error) { return &tally{}, nil })
	in, err := c.New(b.Context(), nil)
	if err != nil {
		b.Fatal(err)
	}
	m, _ := c.Method("Add")
	raw, _ := Marshal(int64(1))
	ctx := b.Context()
	for b.Loop() {
		arg, bad := m.Decode(codec.EncodingMsgpack, raw, nil)
		if bad != nil {
			b.Fatal(bad)
		}
		if _, _, err := m.Call(ctx, in, arg, codec.EncodingMsgpack); err != nil {
			b.Fatal(err)
		}
	}
}
