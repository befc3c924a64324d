//go:build slow

package shell

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/freeport"
	"github.com/ringfence/ringfence/transport/client"
)

// TestSlowOwner asks for an object whose owner needs longer than the first attempt may take, as
// with a large export on a busy machine. A later attempt must get the time, both at the owner and
// at a node that forwards the request.
func TestSlowOwner(t *testing.T) {
	t.Parallel()
	const slow = 3500 * time.Millisecond
	port, err := freeport.Run(6)
	if err != nil {
		t.Fatal(err)
	}
	addr := func(offset int) string { return fmt.Sprint("127.0.0.1:", port+offset) }
	dir := t.TempDir() // first, so that it is removed after the nodes have ended
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	var nodes []*node.Node
	for i := 0; i < 6; i += 3 {
		n, err := node.New(node.Config{Data: fmt.Sprint(dir, "/", i), Listen: addr(i),
			HTTP: addr(i + 2), Join: []string{addr(1), addr(4)}, BootstrapExpect: 2, Shards: 8,
			Timing: "slow", DrainTimeout: time.Millisecond, Logger: slog.New(slog.DiscardHandler),
			Authorize: func(context.Context, actor.Access) error {
				time.Sleep(slow) // stands for the work of the owner
				return nil
			}}, stock.Counter())
		if err != nil {
			t.Fatal(err)
		}
		running.Go(func() { _ = n.Run(t.Context()) })
		nodes = append(nodes, n)
	}
	for _, n := range nodes {
		<-n.Serving()
	}
	cl, err := DialServers(t.Context(), []string{addr(0)}, client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()

	var asking sync.WaitGroup
	defer asking.Wait()
	for i, n := range nodes {
		asking.Go(func() {
			// The address stands twice, because only one of several servers has a time limit.
			a := ops.New(cl, []string{n.Addr(), n.Addr()}, time.Minute)
			if _, err := a.Inspect(t.Context(), "Counter/a"); err != nil {
				t.Errorf("node %d: %v", i, err)
			}
		})
		asking.Go(func() {
			for range 6 { // a busy machine may use up the time of a whole request
				res, err := http.Get("http://" + addr(3*i+2) + "/v1/admin/inspect?object=Counter/a")
				if err != nil {
					t.Error(err)
					return
				}
				res.Body.Close()
				if res.StatusCode == http.StatusOK {
					return
				}
			}
			t.Errorf("node %d gives no answer over HTTP", i)
		})
	}
}
