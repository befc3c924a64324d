//go:build slow

package workerstest

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// orderSteps are the writes of a full order in testdata/orders: R2, KV, D1, an object and a queue.
var orderSteps = []string{"file", "note", "batch", "journal", "message"}

// order is a request as its buyer saw it. Its times are ticks of orderLoad.clock.
type order struct {
	id      int64 // also the time at which it was sent
	acked   int64 // 0 if it failed
	steps   []string
	failure string // the exception, if the Worker caught one
}

// buyer places one order after the other.
type buyer struct {
	orders []order
	acks   atomic.Int64
}

type orderLoad struct {
	t      *testing.T
	clock  atomic.Int64
	buyers []*buyer
	stop   func()
}

// startOrders starts buyers of full orders on each node. Further buyers use only one store, so that
// a kill finds writes in flight there.
func startOrders(c *cluster) *orderLoad {
	l := &orderLoad{t: c.t}
	ctx, cancel := context.WithCancel(c.t.Context())
	var running sync.WaitGroup
	l.stop = func() { cancel(); running.Wait() }
	c.t.Cleanup(l.stop)
	for _, n := range c.All {
		for _, steps := range [][]string{orderSteps, orderSteps, {"batch"}, {"batch"}, {"message"}} {
			b := new(buyer)
			l.buyers = append(l.buyers, b)
			pace := time.Tick(time.Duration(len(steps)) * 10 * time.Millisecond)
			running.Go(func() {
				for ; ctx.Err() == nil; <-pace {
					o := order{id: l.clock.Add(1), steps: steps}
					path := fmt.Sprint("/order/", o.id, "/", strings.Join(steps, "/"))
					if _, body, _ := fetch(n, "", path); body == "placed" {
						o.acked = l.clock.Add(1)
						b.acks.Add(1)
					} else {
						o.failure = body
					}
					b.orders = append(b.orders, o)
				}
			})
		}
	}
	l.awaitProgress()
	return l
}

// pollUntil reports whether a condition came true in time.
func pollUntil(done func() bool) bool {
	limit := time.Now().Add(patience)
	for pace := time.Tick(50 * time.Millisecond); time.Now().Before(limit); <-pace {
		if done() {
			return true
		}
	}
	return false
}

// awaitProgress waits until each buyer has had some more orders acknowledged.
func (l *orderLoad) awaitProgress() {
	l.t.Helper()
	var goals []int64
	for _, b := range l.buyers {
		goals = append(goals, b.acks.Load()+3)
	}
	for i, b := range l.buyers {
		if !pollUntil(func() bool { return b.acks.Load() >= goals[i] }) {
			l.finish()
			l.t.Fatalf("the orders of buyer %d keep failing", i)
		}
	}
}

// finish stops the load, and returns all orders.
func (l *orderLoad) finish() (all []order) {
	l.stop()
	var acks int64
	for _, b := range l.buyers {
		all, acks = append(all, b.orders...), acks+b.acks.Load()
	}
	failures := map[string]int{}
	for _, o := range all {
		if o.failure != "" {
			failures[o.failure]++
		}
	}
	l.t.Logf("%d orders were acknowledged", acks)
	for text, count := range failures {
		l.t.Logf("%d failed with: %s", count, text)
	}
	return all
}

// auditStep returns the IDs that a step has stored. It fails if one is damaged or duplicated.
func (c *cluster) auditStep(step string) map[int64]bool {
	c.t.Helper()
	status, body, err := fetch(c.All[0], "", "/audit/"+step)
	if err != nil || status != http.StatusOK {
		c.t.Fatalf("cannot audit the step %s: %d %s, %v", step, status, body, err)
	}
	var ids []int64
	check(c.t, json.Unmarshal([]byte(body), &ids))
	stored := map[int64]bool{}
	for _, id := range ids {
		if stored[id] {
			c.t.Errorf("the %s of order %d is duplicated", step, id)
		}
		stored[id] = true
	}
	return stored
}

// checkOrders fails unless all stores show the same instant, which lies between from and to.
func (c *cluster) checkOrders(orders []order, from, to int64) {
	c.t.Helper()
	stored := map[string]map[int64]bool{}
	for _, step := range orderSteps {
		stored[step] = c.auditStep(step)
		for id := range stored[step] {
			from = max(from, id) // the instant cannot precede an order that it shows
		}
	}
	if !maps.Equal(stored["batch"], c.auditStep("credit")) {
		c.t.Error("a batch is halved: the debits and the credits differ")
	}
	isDue := func(o order) bool { return o.acked != 0 && o.acked < from }
	pollUntil(func() bool { // a message that never arrives is reported below
		stored["message"] = c.auditStep("message")
		return !slices.ContainsFunc(orders, func(o order) bool {
			return isDue(o) && slices.Contains(o.steps, "message") && !stored["message"][o.id]
		})
	})
	for _, o := range orders {
		for i, step := range o.steps {
			switch has := stored[step][o.id]; {
			case !has && isDue(o):
				c.t.Fatalf("the %s of the acknowledged order %d is lost", step, o.id)
			case has && o.id > to:
				c.t.Fatalf("the %s of order %d was written after time %d", step, o.id, to)
			case has && i > 0 && !stored[o.steps[i-1]][o.id]:
				c.t.Fatalf("order %d has a %s, but no %s", o.id, step, o.steps[i-1])
			}
		}
	}
	c.t.Logf("found %d files, %d notes, %d batches and %d messages", len(stored["file"]),
		len(stored["note"]), len(stored["batch"]), len(stored["message"]))
}
