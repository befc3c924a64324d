package nodetest_test

import (
	"testing"

	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/slowtest"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

// A restore point may fall into the rewind of a class. The restored cluster opens all objects, and
// they have gone one way together.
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
