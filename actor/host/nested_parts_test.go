package host

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/host/parts"
	"github.com/ringfence/ringfence/store/shard"
)

// The numbers of the batches of puttingLarge. Each key is a part, and the page is another.
const (
	largeCommit = largeKeys + 2
	largeFinish = 2*largeKeys + 4
)

func puttingLarge(text string) treeFunc {
	return inOrder(puttingPage(text), func(ctx context.Context, p *probe) (string, error) {
		return "", p.putLarge(ctx, text, 0, largeKeys)
	})
}

// gettingLarge returns the text of puttingLarge once for each key, and for the page.
func gettingLarge(ctx context.Context, p *probe) (string, error) {
	keys, err := readLarge(ctx, p)
	page, errPage := gettingPage(ctx, p)
	return keys + page, errors.Join(err, errPage)
}

// afterBatches returns what gettingLarge finds after so many batches of puttingLarge("n").
func afterBatches(n int, before string) string {
	if n < largeCommit {
		return before
	}
	return "nnnnnn"
}

// startLarge begins a large event at path, and applies so many of its batches.
func (w *tree) startLarge(path, text string, batches int) *pendingCall {
	w.t.Helper()
	w.run(path, doNothing, "")
	w.applyAll()
	call, until := w.start(path, puttingLarge(text)), w.l.applied+batches
	w.advance(func() bool { return w.l.applied == until })
	return call
}

func (w *tree) wantTidy() {
	w.t.Helper()
	w.applyAll()
	stages, _ := parts.List(w.l)
	_, folds, _ := w.l.Get(shard.ImportKey(treeRoot.Class, treeRoot.Key))
	if folds || len(stages) > 0 || w.h.confinedOverflow.Load() != 0 {
		w.t.Errorf("the parts of %v are left; committed: %v; held: %d", stages, folds,
			w.h.confinedOverflow.Load())
	}
}

// eachLargeBatch runs test with each number of applied batches that leaves the event unfinished.
func eachLargeBatch(t *testing.T, test func(w *tree, applied int)) {
	for applied := range largeFinish {
		t.Run(fmt.Sprint(applied), func(t *testing.T) {
			inTree(t, Options{}, func(_ *testing.T, w *tree) { test(w, applied) })
		})
	}
}

func TestNestedLargeEventIsWholeWhereverItsOwnerIsLost(t *testing.T) {
	eachLargeBatch(t, func(w *tree, applied int) {
		w.run("ab", puttingPage("o"), "")
		w.run("", puttingPage("root"), "")
		w.startLarge("ab", "n", applied).held()
		w.reopen()
		w.wantTidy() // without any call

		w.run("ab", gettingLarge, afterBatches(applied, "o"))
		w.run("", gettingLarge, "root")
	})
}

// The batch that is in flight at the abort still counts.
func TestAbortedLargeEventIsWhole(t *testing.T) {
	eachLargeBatch(t, func(w *tree, applied int) {
		w.run("a", puttingPage("o"), "")
		a := w.handle("a")
		w.startLarge("a", "n", applied)

		// The root's turn keeps the host's own clean-up away, so the successor has to fold.
		read := w.define(gettingLarge)
		call := w.start("", func(ctx context.Context, p *probe) (got string, err error) {
			err = p.s.BlockConcurrency(ctx, func(ctx context.Context) error {
				a.Abort(errUnwanted)
				got, err = callDo(ctx, w.child(p, "a"), read)
				return err
			})
			return got, err
		})
		w.finish(call).want(afterBatches(applied+1, "o"))
		w.wantTidy()
	})
}

func TestRootsResetLeavesANestedLargeEventWhole(t *testing.T) {
	eachLargeBatch(t, func(w *tree, applied int) {
		w.startLarge("a", "n", applied)
		w.start("", func(context.Context, *probe) (string, error) { panic("root") })
		w.run("a", gettingLarge, afterBatches(applied+1, ""))
		w.wantTidy()
	})
}

func TestDeletionDuringANestedLargeEventLeavesNothing(t *testing.T) {
	for name, remove := range map[string]func(*tree){
		"DeleteNested":       func(w *tree) { w.run("a", deletingNested("b"), "") },
		"of its parent":      func(w *tree) { w.run("", deletingNested("a"), "") },
		"parent's DeleteAll": func(w *tree) { w.run("a", deletingAll, "") },
		"root's DeleteAll":   func(w *tree) { w.run("", deletingAll, "") },
		"operator":           (*tree).deleteRoot,
	} {
		t.Run(name, func(t *testing.T) {
			eachLargeBatch(t, func(w *tree, applied int) {
				w.startLarge("ab", "n", applied)
				remove(w)
				w.wantStored("")
				w.wantTidy()
				w.run("ab", gettingLarge, "")
			})
		})
	}
}

func TestLargeEventFinishesTheFoldOfAnAbortedSibling(t *testing.T) {
	const ofB = "b:large0 b:large1 b:large2 b:large3 b:large4 b:p"
	for want, then := range map[string]treeFunc{
		strings.ReplaceAll(ofB, "b", "a") + " " + ofB: doNothing,
		ofB: deletingNested("a"),
	} {
		inTree(t, Options{}, func(t *testing.T, w *tree) {
			a := w.handle("a")
			w.startLarge("a", "a", largeCommit)
			w.start("b", puttingLarge("b"))

			// The root keeps its turn while b stores its parts, and begins to fold those of a.
			release := make(chan struct{})
			call := w.start("", func(ctx context.Context, p *probe) (string, error) {
				a.Abort(errUnwanted)
				<-release
				return then(ctx, p)
			})
			key := append(shard.ObjectPrefix("Room", shard.NestedKey("r", "a")), "large1"...)
			w.advance(func() bool { _, ok, _ := w.l.Get(key); return ok })
			close(release)

			w.finish(call).want("")
			w.wantStored(want)
			w.wantTidy()
		})
	}
}

func TestTheTreeGoesOnDuringANestedFold(t *testing.T) {
	inTree(t, Options{}, func(t *testing.T, w *tree) {
		w.run("ab", putting("k", ""), "")
		w.run("c", putting("k", ""), "")
		call := w.startLarge("a", "n", largeCommit)
		w.run("", inOrder(putting("k", ""), deletingNested("c")), "")
		call.held()

		w.finish(call).want("")
		w.wantStored(":k a:large0 a:large1 a:large2 a:large3 a:large4 a:p ab:k")
	})
}

func TestLargeEventsOfOneTreeTakeTurns(t *testing.T) {
	paths := []string{"a", "b", ""}
	for applied := len(paths) * largeFinish; applied > 2*largeCommit; applied -= 4 {
		inTree(t, Options{}, func(t *testing.T, w *tree) {
			w.run("a", doNothing, "")
			w.run("b", doNothing, "")
			var calls []*pendingCall
			for _, path := range paths {
				calls = append(calls, w.start(path, puttingLarge("n")))
			}
			until := w.l.applied + applied
			w.advance(func() bool { return w.l.applied == until })
			isDone := applied == len(paths)*largeFinish
			if isDone && w.unapplied() > 0 {
				t.Error("an event has folded the parts of another that was still running")
			}
			for i := 0; isDone && i < len(calls); i++ {
				w.finish(calls[i]).want("")
			}

			w.reopen()
			for _, path := range paths {
				w.run(path, func(ctx context.Context, p *probe) (string, error) {
					got, err := gettingLarge(ctx, p)
					if got != "nnnnnn" && (got != "" || isDone) {
						t.Errorf("after %d batches, %q has %q", applied, path, got)
					}
					return "", err
				}, "")
			}
			w.wantTidy()
		})
	}
}
