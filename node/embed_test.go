package node

import (
	"context"
	"testing"

	"github.com/ringfence/ringfence/transport/client"
)

// A function may also end by a panic, or by t.Fatal. The node must have stopped then too.
func TestWithStopsAfterPanic(t *testing.T) {
	t.Parallel()
	cfg := quietConfig(t, t.TempDir())
	defer func() {
		if recover() == nil {
			t.Error("the panic did not reach the caller")
		}
		err := With(t.Context(), cfg, nil, func(context.Context, *client.Client) error {
			return nil
		})
		if err != nil {
			t.Errorf("a second node in the directory: %v", err)
		}
	}()
	_ = With(t.Context(), cfg, nil, func(context.Context, *client.Client) error { panic("bug") })
}
