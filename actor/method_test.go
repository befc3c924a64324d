package actor_test

import (
	"context"
	"errors"
	"testing"

	. "github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/hosting"
)

// careless returns an *Error as an error. A nil *Error is then not nil.
type careless struct{}

func (careless) Check(_ context.Context, key string) error {
	return hosting.CheckIdempotencyKey(key)
}

func (careless) Any(context.Context, any) (any, error) {
	return 1, hosting.CheckIdempotencyKey("k")
}

func (careless) Alarm(context.Context, AlarmInfo) error {
	return hosting.CheckIdempotencyKey("k")
}
func (c *careless) Pointer(context.Context, int64) (_ int64, err error) {
	return 1, hosting.CheckIdempotencyKey("k")
}

func TestNilErrorOfTheAPI(t *testing.T) {
	c := define("Careless", func(context.Context, *State) (*careless, error) {
		return &careless{}, hosting.CheckIdempotencyKey("k")
	})
	in, err := c.New(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	for method, arg := range map[string]any{"Check": "order-17", "Any": 1, "Pointer": 1} {
		b, _ := Marshal(arg)
		if _, _, err := call(t, c, method, codec.EncodingMsgpack, string(b)); err != nil {
			t.Errorf("%s: %v", method, err)
		}
	}
	b, _ := Marshal("")
	if _, _, err := call(t, c, "Check", codec.EncodingMsgpack,
		string(b)); !errors.Is(err, ErrBadArgument) {
		t.Errorf("an empty key: %v", err)
	}
	if err := c.Fire(t.Context(), in, AlarmInfo{}); err != nil {
		t.Error(err)
	}
}
