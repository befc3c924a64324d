//go:build slow

package statuscmd

import (
	"context"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/nodetest"
)

// A node leaves while the links of the others fail and recover, two at a time, so that there is
// mostly no majority. The command must wait for one, say what it waits for, and end soon after the
// network has recovered.
func TestLeaveWhileNetworkFlaps(t *testing.T) {
	t.Parallel()
	for seed := range uint64(3) {
		synctest.Test(t, func(t *testing.T) {
			c := nodetest.Start(t, 4)
			leaver := c.Node(3).ID().String()
			var servers []string
			for i := range 4 {
				servers = append(servers, c.Node(i).Addr())
			}
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
			defer cancel()
			var said strings.Builder
			done := make(chan error, 1)
			go func() {
				a := &shell.App{Out: &said, Err: &said}
				_, err := letGo(ctx, a, c.Client(), servers, "leave", leaver, "is leaving")
				done <- err
			}()
			rnd := rand.New(rand.NewPCG(seed, 0))
			wait := func(least, most int) {
				time.Sleep(time.Duration(least+rnd.IntN(most-least)) * time.Millisecond)
			}
			for began := time.Now(); time.Since(began) < 25*time.Second; {
				i := rnd.IntN(3)
				j := (i + 1) % 3
				c.Cut(i)
				c.Cut(j)
				wait(500, 3000)
				c.Heal(i)
				wait(0, 300)
				c.Heal(j)
				wait(0, 300)
			}
			calm := time.Now()
			err := <-done
			if took := time.Since(calm); err != nil || took > 10*time.Second ||
				!strings.Contains(said.String(), "in progress") {
				t.Errorf("seed %d: %v, %v after the network was calm:\n%s", seed, err, took,
					said.String())
			}
		})
	}
}
