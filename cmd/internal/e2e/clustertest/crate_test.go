package clustertest

import (
	"context"

	"github.com/ringfence/ringfence/actor"
)

// Crate has one large value, which goes to a blob file.
type Crate struct{ s *actor.State }

func newCrate(_ context.Context, s *actor.State) (*Crate, error) { return &Crate{s}, nil }

func (c *Crate) Put(ctx context.Context, b []byte) error { return c.s.Storage().Put(ctx, "v", b) }

func (c *Crate) Get(ctx context.Context) ([]byte, error) {
	b, _, err := actor.Get[[]byte](ctx, c.s.Storage(), "v")
	return b, err
}
