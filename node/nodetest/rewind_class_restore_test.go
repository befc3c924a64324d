package nodetest_test

import (
	"testing"
	"time"

	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

// A restore point may fall into the rewind of a class. The restored cluster opens all objects. It
// finishes those whose rewind had begun, and leaves the others as they were.
func TestClusterRestoredDuringAClassRewindOpensItsObjects(t *testing.T) {
	slowtest.Only(t)
	virtual(t, func(t *testing.T) {
		b, keys := bucket.NewMemory(), memoKeys("m", 40)
		c := nodetest.StartWithBucket(t, 3, b, memos(nil))
		good := corruptMemos(t, c, keys)
		slowLinks(c)

		p := startCommand(t.Context(), c, good, "")
		if !awaitClosed(t, c, "Memo", keys[0], true, p.done) {
			t.Fatal("the rewind was over too soon", p.err)
		}
		for _, key := range keys {
			awaitBegun(t, c, key)
		}
		midway := mustMoment(t, c)
		if err := p.wait(); err != nil {
			t.Fatal(err)
		}

		for point, want := range map[string]string{p.Undo: "ab", midway: "a"} {
			restored := restoreMoment(t, b, b, point, memos(nil))
			awaitOpen(t, restored, keys)
			wantMemos(t, restored, keys, want)
			restored.Kill(0)
		}
	})
}

// awaitBegun waits until the owner of a closed object has heard of the undo point.
func awaitBegun(t *testing.T, c *nodetest.Cluster, key string) {
	owner := operatorAt(c, c.Owner("Memo", key))
	for range 1000 {
		i, err := owner.Inspect(t.Context(), "Memo/"+key)
		if err == nil && (i.Closed == nil || i.Closed.Undo != "") {
			return
		}
		time.Sleep(time.Millisecond)
	}
	t.Fatalf("the rewind of %s does not begin", key)
}
