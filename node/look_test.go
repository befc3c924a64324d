package node

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport"
)

// TestLookingWakesNobody stores 2,000 objects, inspects each and lists them all. None is
// activated.
func TestLookingWakesNobody(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	n := launch(t, quietConfig(t, t.TempDir()))
	waitServing(t, n)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	// Nothing repeats these requests, and by default the node gives each only a short time.
	ctx = transport.WithAttemptTimeout(ctx, transport.MaxAttemptTimeout)
	ask := func(name, request string, into any) {
		b, err := n.Client().Request(ctx, n.Addr(), name, []byte(request))
		if err == nil {
			err = json.Unmarshal(b, into)
		}
		if err != nil {
			t.Errorf("%s %s: %v", name, request, err)
		}
	}
	const objects, askers = 2000, 64
	var next atomic.Int64
	var all sync.WaitGroup
	for range askers {
		all.Go(func() {
			for i := next.Add(1); i <= objects && !t.Failed(); i = next.Add(1) {
				ask("import",
					fmt.Sprintf(`{"object":"Counter/%d","storage":[{"key":"n","value":%d}]}`, i, i),
					&struct{}{})
				var got ops.Inspection
				ask("inspect", fmt.Sprintf(`{"object":"Counter/%d"}`, i), &got)
				if got.Keys != 1 ||
					got.Active {
					t.Errorf("%+v", got)
				}
			}
		})
	}
	all.Wait()
	var list ops.Objects
	ask("objects", `{"class":"Counter","limit":10000}`, &list)
	if len(list.Objects) != objects ||
		list.Cursor != "" {
		t.Errorf("%d objects are listed, cursor %q", len(list.Objects), list.Cursor)
	}
	if n := n.host.Metrics().Activations; n != 0 {
		t.Errorf("%d objects are in memory", n)
	}
}
