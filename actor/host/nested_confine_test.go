package host

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/store/shard"
)

// confine confines the activations directly below the root, except for one named "t".
func (w *tree) confine(limit int64) {
	w.hooks.construct = func(_ context.Context, s *actor.State) error {
		b := hosting.Pages(s).(*instance)
		if path := b.facetPath(); len(path) == 1 && path != "t" {
			return b.Confine(limit)
		}
		return nil
	}
}

// storing returns "full" if there is no room for a value.
func storing(key string, bytes int) treeFunc {
	return func(ctx context.Context, p *probe) (string, error) {
		err := p.st.Put(ctx, key, strings.Repeat("x", bytes))
		if errors.Is(err, actor.ErrStorageFull) {
			return "full", nil
		}
		return "", err
	}
}

func TestConfinedActivationsShareALimit(t *testing.T) {
	inTree(t, Options{}, func(t *testing.T, w *tree) {
		w.confine(1000)
		w.run("ab", storing("k", 300), "")
		w.run("abc", puttingPage(strings.Repeat("x", 300)), "")
		w.run("a", storing("k", 300), "")
		wantFull := func() {
			t.Helper()
			for _, path := range []string{"a", "ab", "abc", "az"} {
				w.run(path, storing("more", 200), "full")
			}
			w.run("a", storing("k", 301), "") // so nothing counts twice
			w.run("a", storing("k", 300), "")
		}
		wantFull()
		w.run("b", storing("k", 900), "")
		w.run("t", storing("k", 9000), "")
		w.run("", storing("k", 9000), "")

		w.reopen()
		wantFull()

		// An import or a rewind leaves no records of sizes.
		w.applyAll()
		for key := range w.l.data {
			if rec, _ := shard.RecordOf([]byte(key)); rec.Number == shard.MetaSize {
				delete(w.l.data, key)
			}
		}
		w.reopen()
		wantFull()

		w.run("ab", deletingNested("c"), "")
		w.run("az", storing("k", 300), "")
		w.run("az", storing("more", 200), "full")
		w.run("ab", storing("k", 1), "")
		w.run("az", storing("more", 200), "")
		w.run("a", deletingAll, "")
		w.run("ab", storing("k", 900), "")
		w.run("ab", inOrder(deletingAll, storing("other", 900)), "")
	})
}

func TestUncommittedDeletionMakesNoRoomForConfinedSiblings(t *testing.T) {
	inTree(t, Options{}, func(t *testing.T, w *tree) {
		w.confine(1000)
		w.run("ab", storing("k", 900), "")
		w.finish(w.start("ab", inOrder(deletingAll,
			func(context.Context, *probe) (string, error) { panic("b") })))
		w.run("ac", storing("k", 900), "full")
	})
}

func TestEachConfinedMemberCostsAShare(t *testing.T) {
	c := &confinement{limit: 100 * maxMembers, sizes: map[string]int64{}}
	for i := range maxMembers {
		c.set(fmt.Sprint(i), 1)
	}
	if old, other := c.sumWith("0", 100), c.sumWith("other", 1); old > c.limit || other <= c.limit {
		t.Errorf("the sums are %d and %d, and the limit is %d", old, other, c.limit)
	}
}

func TestConfinedLargeEventsShareTheirRoom(t *testing.T) {
	inTree(t, Options{MaxEventBytes: 11 << 20}, func(t *testing.T, w *tree) {
		w.confine(1 << 30)
		release := make(chan struct{})
		hold := inOrder(puttingLarge("n"), func(context.Context, *probe) (string, error) {
			<-release
			return "", nil
		})
		wantRefused := func(path string) {
			t.Helper()
			w.finish(w.start(path, puttingLarge("n"))).fails(actor.ErrBatchTooLarge, actor.Ran)
			w.run(path, gettingLarge, "")
		}

		first := w.start("ab", hold)
		wantRefused("ac")
		second := w.start("b", hold)
		second.held()
		wantRefused("c")
		w.run("t", puttingLarge("n"), "")

		close(release)
		w.finish(first).want("")
		w.finish(second).want("")
		w.run("c", puttingLarge("n"), "")
		w.wantTidy()
	})
}
