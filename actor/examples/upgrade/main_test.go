//go:build slow

package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/nodetest"
)

func TestRun(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var out strings.Builder
	if err := run(ctx, t.TempDir(), &out); err != nil {
		t.Fatalf("%v\n%s", err, out.String())
	}
	for _, want := range []string{"the cart costs 3700 cents",
		"the first release again: the object's state is stored in version 1"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("want %s in\n%s", want, out.String())
		}
	}
}

// shoppers fill one cart each until the test stops them.
type shoppers struct {
	refuses bool // carts may already be of the newer release

	mu     sync.Mutex
	filled []int // for each cart, the items that were confirmed
	failed error
}

func (s *shoppers) shop(ctx context.Context, c *nodetest.Cluster, cart int) {
	for ctx.Err() == nil {
		err := c.Client().Object("Cart", fmt.Sprint(cart)).Call(context.WithoutCancel(ctx), "Add",
			"hat", nil)
		s.mu.Lock()
		if err == nil {
			s.filled[cart]++
		} else if !s.refuses || !errors.Is(err, actor.ErrNewerState) {
			s.failed = errors.Join(s.failed, err)
		}
		s.mu.Unlock()
		time.Sleep(5 * time.Millisecond) // in virtual time: shoppers think
	}
}

// during runs fn while the shoppers shop.
func (s *shoppers) during(t *testing.T, c *nodetest.Cluster, fn func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	for i := range s.filled {
		wg.Go(func() { s.shop(ctx, c, i) })
	}
	fn()
	cancel()
	wg.Wait()
	if s.failed != nil {
		t.Fatal(s.failed)
	}
}

// A rolling update interrupts nobody and loses nothing. After a rollback, the first release refuses
// the carts of the second. The next update finds them unchanged.
func TestUpdateAndRollbackUnderLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, release1)
		s := &shoppers{filled: make([]int, 32)}
		roll := func(release actor.Class) {
			for i := range c.Len() {
				c.Update(i, release)
			}
		}
		count := func() {
			t.Helper()
			for i, want := range s.filled {
				cart := c.Client().Object("Cart", fmt.Sprint(i))
				n, err := actor.Call[int](t.Context(), cart, "Count", nil)
				cents, err2 := actor.Call[int](t.Context(), cart, "Total", nil)
				if err := errors.Join(err, err2); err != nil || n != want ||
					cents != want*prices["hat"] {
					t.Errorf("cart %d has %d hats for %d cents, want %d: %v", i, n, cents, want,
						err)
				}
			}
		}
		s.during(t, c, func() { roll(release2) })
		count()
		s.refuses = true
		s.during(t, c, func() { roll(release1) })
		s.during(t, c, func() { roll(release2) })
		count()
	})
}
