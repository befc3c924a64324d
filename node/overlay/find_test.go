//go:build slow

package overlay_test

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/index"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/overlay"
)

func (r *reminder) List(ctx context.Context) error {
	return r.s.Storage().SetIndex(ctx, "all", 7, "value")
}

func TestFindOfALiveClassReadsTheCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 1, actor.Define("Reminder", newReminder))
		if err := c.Client().Object("Reminder", "a").Call(t.Context(), "List", nil,
			nil); err != nil {
			t.Fatal(err)
		}
		q, _ := index.NewRequest(actor.Query{Class: "Reminder", Index: "all", From: 7, To: 7})
		if _, ok := overlay.Of(c.Client(), overlay.Config{}, 0).Find(t.Context(), q, 2); ok {
			t.Error("a class that is not live was looked for in the cluster")
		}
		o := overlay.Of(c.Client(), overlay.Config{Live: []string{"Reminder"}}, 0)
		a, _ := o.Find(t.Context(), q, 2)
		if len(a.Shards) != 2 || len(a.Entries) != 1 || index.KeyAt(a.Entries[0].Position) != "a" {
			t.Errorf("got %+v", a)
		}
	})
}
