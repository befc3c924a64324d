package actor

import (
	"context"
	"errors"
	"testing"
)

// careless returns an *Error as an error. A nil *Error is then not nil.
type careless struct{}

func (careless) Check(_ context.Context, key string) error { return CheckIdempotencyKey(key) }
func (careless) Any(context.Context, any) (any, error)     { return 1, CheckIdempotencyKey("k") }
func (careless) Alarm(context.Context, AlarmInfo) error    { return CheckIdempotencyKey("k") }
func (c *careless) Pointer(context.Context, int64) (_ int64, err error) {
	return 1, CheckIdempotencyKey("k")
}

func TestNilErrorOfTheAPI(t *testing.T) {
	c := Define("Careless", func(context.Context, *State) (*careless, error) {
		return &careless{}, CheckIdempotencyKey("k")
	})
	in, err := c.New(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	for method, arg := range map[string]any{"Check": "order-17", "Any": 1, "Pointer": 1} {
		b, _ := Marshal(arg)
		if _, _, err := call(t, c, method, EncodingMsgpack, string(b)); err != nil {
			t.Errorf("%s: %v", method, err)
		}
	}
	b, _ := Marshal("")
	if _, _, err := call(t, c, "Check", EncodingMsgpack,
		string(b)); !errors.Is(err, ErrBadArgument) {
		t.Errorf("an empty key: %v", err)
	}
	if err := c.Fire(t.Context(), in, AlarmInfo{}); err != nil {
		t.Error(err)
	}
}
