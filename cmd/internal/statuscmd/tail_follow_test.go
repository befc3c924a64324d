//go:build slow

package statuscmd

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/wiring"
)

// shownEvents counts the records of successful calls that a tail prints.
type shownEvents struct {
	mu sync.Mutex
	by map[[2]string]int // node and key
}

func (s *shownEvents) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for line := range strings.Lines(string(b)) {
		var r tail.Record
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			return 0, err
		}
		if r.Outcome == "ok" {
			s.by[[2]string{r.Node, r.Key}]++
		}
	}
	return len(b), nil
}

// TestTailAcrossDeathAndMove follows 2,000 calls while shards move and an owner dies and comes
// back. Each is shown once, unless the tail says that events of the dead node may be missing. Then
// only the last moments of that node are.
func TestTailAcrossDeathAndMove(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, stock.Counter())
		said, shown := cmdtest.NewOutput(), &shownEvents{by: map[[2]string]int{}}
		f := Follower{App: &shell.App{Out: shown, Err: said}, Asker: cmdtest.NewAsker(c),
			AsJSON: true,
			Query:  tail.Question{Wait: ops.TailWait}, addrs: map[string]string{}}
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		ended := make(chan error, 1)
		go func() { ended <- f.run(ctx) }()
		follows := func() bool { return strings.Count(said.String(), "following node") == 3 }
		cmdtest.Eventually(t, "the tail to follow all nodes", follows)

		const calls, callers = 2000, 10
		answered := make([]time.Time, calls)
		var wg sync.WaitGroup
		for i := range callers {
			wg.Go(func() {
				for n := i; n < calls; n += callers {
					key := fmt.Sprint(n)
					if err := c.Client().Object("Counter", key).Call(ctx, "Increment", 1, nil,
						actor.Idempotent(key)); err != nil {
						t.Errorf("call %d: %v", n, err)
					}
					answered[n] = time.Now()
					time.Sleep(20 * time.Millisecond) // so that virtual time goes on
				}
			})
		}
		for _, s := range wiring.Of(c.Node(1)).Owned()[:2] {
			time.Sleep(500 * time.Millisecond)
			if _, err := wiring.Of(c.Node(1)).Move(ctx, s, 0); err != nil {
				t.Error(err)
			}
		}
		time.Sleep(500 * time.Millisecond)
		victim, killed := c.Node(2).ID().String(), time.Now()
		c.Kill(2)
		time.Sleep(time.Second)
		c.Restart(2)
		wg.Wait()
		time.Sleep(5 * time.Second) // until all is read
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
		for _, text := range []string{"node " + victim + " does not answer",
			"following node " + victim + " again"} {
			if !strings.Contains(said.String(), text) {
				t.Errorf("want %q in\n%s", text, said)
			}
		}
		perKey := map[string]int{}
		for at, n := range shown.by {
			perKey[at[1]]++
			if n > 1 {
				t.Errorf("call %s was shown %d times by node %s", at[1], n, at[0])
			}
		}
		missing := 0
		for n, at := range answered {
			if perKey[fmt.Sprint(n)] > 0 {
				continue
			}
			missing++
			// The tail has a question at the node all the time. A node that comes back answers
			// calls before the tail has found it again.
			if since := at.Sub(killed); since < -100*time.Millisecond || since > 5*time.Second {
				t.Errorf("call %d is missing, which was answered %v after the death", n, since)
			}
		}
		t.Logf("%d of %d calls are missing, of a node that died; it said\n%s", missing, calls, said)
	})
}

// TestTailOutlivesItsServer: once the only node in --server has left, the tail drops it and still
// finds new nodes.
func TestTailOutlivesItsServer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 4, stock.Counter())
		said := cmdtest.NewOutput()
		f := Follower{App: &shell.App{Out: cmdtest.NewOutput(), Err: said},
			Asker: cmdtest.NewAsker(c),
			Query: tail.Question{Wait: ops.TailWait}, addrs: map[string]string{}}
		f.Asker.Servers = f.Asker.Servers[3:]
		ctx, stop := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		defer wg.Wait()
		defer stop()
		wg.Go(func() { _ = f.run(ctx) })
		await := func(text string) {
			t.Helper()
			cmdtest.Eventually(t, text, func() bool {
				return strings.Contains(said.String(),
					text)
			})
		}
		server := c.Node(3).ID().String()
		await("following node " + server)
		c.Leave(3)
		await("following node " + c.Node(c.Add()).ID().String())
		await("node " + server + " has left")
	})
}

// TestTailAsksTheRightNode: no other node answers for one that has lost its address, or has none.
func TestTailAsksTheRightNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 1, stock.Counter())
		const id = "0123456789abcdef"
		for _, addr := range []string{c.Node(0).Addr(), ""} {
			said := cmdtest.NewOutput()
			f := Follower{App: &shell.App{Out: cmdtest.NewOutput(), Err: said},
				Asker: cmdtest.NewAsker(c),
				Query: tail.Question{Wait: ops.TailWait},
				addrs: map[string]string{id: addr}}
			ctx, stop := context.WithTimeout(t.Context(), 2*tailAsk)
			f.follow(ctx, id)
			stop()
			if !strings.HasPrefix(said.String(), "node "+id+" does not answer") {
				t.Errorf("at %q: %s", addr, said)
			}
		}
	})
}
