//go:build slow

package main

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/node/nodetest"
)

func TestRun(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var out strings.Builder
	if err := run(ctx, t.TempDir(), &out); err != nil {
		t.Fatalf("%v\n%s", err, out.String())
	}
	for _, want := range []string{"tuesday: done",
		"wednesday: failed short: ann's wallet has 1000, 2000 are wanted",
		"8 umbrellas are left"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("want %s in\n%s", want, out.String())
		}
	}
}

// objects makes references to the objects of a test.
type objects func(class, key string) actor.Ref

// fill gives each supply 10.
func (o objects) fill(t *testing.T) {
	for _, name := range []string{"stock", "wallet", "van"} {
		if err := o("Supply", name).Call(t.Context(), "Fill", 10, nil); err != nil {
			t.Fatal(err)
		}
	}
}

func (o objects) place(t *testing.T, order string, van int64) {
	items := []Item{{From: "stock", N: 1}, {From: "wallet", N: 2}, {From: "van", N: van}}
	if err := o("Order", order).Call(t.Context(), "Start", items, nil); err != nil {
		t.Fatal(err)
	}
}

func (o objects) left(t *testing.T, want ...int64) {
	t.Helper()
	for i, name := range []string{"stock", "wallet", "van"} {
		if n, err := actor.Call[int64](t.Context(), o("Supply", name), "Left", nil); n != want[i] ||
			err != nil {
			t.Errorf("%s has %d, %v; want %d", name, n, err, want[i])
		}
	}
}

// The objects lose their owner before each of their accesses to storage in turn. An order is done
// completely, and one that is refused leaves nothing behind.
func TestMovedAtEachStep(t *testing.T) {
	for at := range 200 {
		synctest.Test(t, func(t *testing.T) {
			first := actortest.New[any](t, classes()[1], "x", actortest.With(classes()[0]))
			o := objects(first.Object)
			o.fill(t)
			o.place(t, "good", 1)
			first.MoveAt(at + 1)
			first.Advance(time.Minute)
			first.MoveAt(0)
			o.place(t, "bad", 100)
			first.MoveAt(at + 1)
			first.Advance(time.Minute)
			first.MoveAt(0)
			o.left(t, 9, 8, 9)
			if t.Failed() {
				t.Fatalf("moved at access %d", at+1)
			}
		})
	}
}

// Whole nodes die while orders are in progress.
func TestOwnersKilled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, classes()...)
		o := objects(c.Client().Object)
		o.fill(t)
		for i := range 4 {
			good, bad := fmt.Sprint("good", i), fmt.Sprint("bad", i)
			o.place(t, good, 1)
			o.place(t, bad, 100)
			killed := c.Owner("Order", bad)
			c.Kill(killed)
			for _, order := range []string{good, bad} {
				if _, err := wait(t.Context(), o("Order", order)); err != nil {
					t.Fatal(err)
				}
			}
			c.Restart(killed)
		}
		o.left(t, 6, 2, 6)
	})
}

// Each step counts, even if another one names the same supply.
func TestSameSupplyTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first := actortest.New[any](t, classes()[1], "x", actortest.With(classes()[0]))
		o := objects(first.Object)
		o.fill(t)
		for _, van := range []int64{1, 100} { // the second order is undone
			items := []Item{{From: "stock", N: 1}, {From: "stock", N: 2}, {From: "van", N: van}}
			order := o("Order", fmt.Sprint(van))
			if err := order.Call(t.Context(), "Start", items, nil); err != nil {
				t.Fatal(err)
			}
			first.Advance(time.Minute)
			o.left(t, 7, 10, 9)
		}
	})
}
