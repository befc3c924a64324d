package manual

import (
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/cmd"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/transport/client"
)

// The manual or an example shows these names, but no test needs them.
var (
	_ = []actor.Finder{(*actor.State)(nil), (*client.Client)(nil)}
	_ = actor.Error{Code: actor.Code(0), RetryAfter: time.Second}
	_ = actor.CloseReason{Code: 1000, Text: ""}
	_ = []error{actor.ErrQuarantined, actor.ErrUnauthenticated, node.ErrRebuild}
	_ = []error{flow.ErrBadResult, flow.ErrCanceled, flow.ErrDropped, flow.ErrGaveUp,
		flow.ErrResultTooLarge, flow.ErrTimeout}
	_ = cmd.App{InternalStock: true}
	_ = node.Config{Listen: node.DefaultListen, Join: []string{}, BootstrapExpect: 3}
	_ = []any{node.New, (*node.Node).Run, (*node.Node).Client}
	_ = []any{(*nodetest.Cluster).Skip, (*nodetest.Cluster).Update}
	_ = []any{sqlite.SetMaxOpen, (*sqlite.DB).AllowLargeChanges, sqlite.Rows[int]}
	_ = []any{bench.Measure, bench.WriteTable}
)

// A later release may allow more, but not less.
func TestLimitsDoNotShrink(t *testing.T) {
	for name, limit := range map[string]struct{ is, was int }{
		"MaxClassBytes":        {actor.MaxClassBytes, 64},
		"MaxKeyBytes":          {actor.MaxKeyBytes, 1024},
		"MaxIdempotencyKey":    {actor.MaxIdempotencyKey, 256},
		"IdempotentKeys":       {actor.IdempotentKeys, 1024},
		"IdempotentBytes":      {actor.IdempotentBytes, 1 << 20},
		"IdempotentReplyBytes": {actor.IdempotentReplyBytes, 256 << 10},
		"MaxStorageKey":        {actor.MaxStorageKey, 2048},
		"MaxStorageValue":      {actor.MaxStorageValue, 2 << 20},
		"MaxKeysPerCall":       {actor.MaxKeysPerCall, 128},
	} {
		if limit.is < limit.was {
			t.Errorf("%s is %d, and was %d", name, limit.is, limit.was)
		}
	}
}
