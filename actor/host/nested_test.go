package host

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/private"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/store/shard"
)

var errUnwanted = errors.New("no longer wanted")

func TestNestedActivationsKeepTheirOwnData(t *testing.T) {
	inTree(t, Options{}, func(t *testing.T, w *tree) {
		var starts []any
		w.hooks.construct = func(_ context.Context, s *actor.State) error {
			starts = append(starts, hosting.Pages(s).(seam.Script).Start())
			return nil
		}
		paths := []string{"", "a", "ab", "b"}
		for _, path := range paths {
			w.run(path, inOrder(putting("k", "of "+path), puttingPage("page of "+path)), "")
		}
		want := []any{nil, "start of a", "start of b", "start of b"}
		if !slices.Equal(starts, want) {
			t.Errorf("the constructors got %q, want %q", starts, want)
		}

		w.reopen()
		for _, path := range paths {
			w.run(path, getting("k"), "of "+path)
			w.run(path, gettingPage, "page of "+path)
		}
	})
}

func TestNestedCallsPassBothOutputGates(t *testing.T) {
	inTree(t, Options{}, func(t *testing.T, w *tree) {
		w.run("a", doNothing, "")
		write := w.define(putting("k", "child"))
		p := w.start("", inOrder(putting("k", "root"),
			func(ctx context.Context, p *probe) (string, error) {
				return callDo(ctx, w.child(p, "a"), write)
			}))

		for range 2 {
			p.held()
			if n := w.unapplied(); n != 1 {
				t.Fatalf("%d batches are in flight, want 1", n)
			}
			w.l.apply(1)
		}
		p.want("")
	})
}

// Whatever ends a subtree does so before its events can write again.
func TestNestedActivationsEnd(t *testing.T) {
	inRoot := func(fn treeFunc) func(*tree) {
		return func(w *tree) { w.finish(w.start("", fn)) }
	}
	const all = "a:k ab:k ab:p c:k"
	for name, c := range map[string]struct {
		end         func(*tree)
		stored      string
		sparesOther bool
	}{
		"Abort": {func(w *tree) { w.handle("a").Abort(errUnwanted) }, all, true},
		"Nest": {inRoot(func(_ context.Context, p *probe) (string, error) {
			return "", scriptOf(p).Nest("a", nil).Err()
		}), all, true},
		"own reset": {func(w *tree) {
			w.finish(w.start("a", func(context.Context, *probe) (string, error) { panic("a") }))
		}, all, true},
		"DeleteNested": {inRoot(deletingNested("a")), "c:k", true},
		"DeleteAll":    {inRoot(deletingAll), "", false},
		"root's reset": {inRoot(func(context.Context, *probe) (string, error) { panic("root") }),
			all, false},
		"root's Break": {inRoot(func(_ context.Context, p *probe) (string, error) {
			scriptOf(p).Break("a neighbour's loop", true)
			return "", nil
		}), all, false},
		"new script": {inRoot(func(_ context.Context, p *probe) (string, error) {
			scriptOf(p).ReplaceScript()
			return "", nil
		}), all, false},
		"deletion":   {(*tree).deleteRoot, "", false},
		"lost lease": {func(w *tree) { w.applyAll(); w.reopen() }, all, false},
	} {
		t.Run(name, func(t *testing.T) {
			inTree(t, Options{}, func(t *testing.T, w *tree) {
				w.run("c", putting("k", ""), "")
				w.run("a", putting("k", ""), "")
				w.run("ab", puttingPage("v"), "")
				a, ab, other := w.handle("a"), w.handle("ab"), w.handle("c")

				// The task has a batch in flight, one that is open, and writes again later.
				release, dropped := make(chan struct{}), make(chan struct{})
				var late error
				w.run("ab", func(ctx context.Context, p *probe) (string, error) {
					scriptOf(p).OnDrop(func() { close(dropped) })
					p.s.WaitUntil(func(ctx context.Context) error {
						_ = p.st.Put(ctx, "open", "")
						<-release
						late = p.st.Put(ctx, "late", "")
						return nil
					})
					return putting("k", "", actor.Unconfirmed())(ctx, p)
				}, "")
				if w.unapplied() == 0 {
					t.Fatal("no batch is in flight")
				}

				c.end(w)
				close(release)
				w.wait()
				<-dropped
				<-ab.Done()
				if late == nil || a.Err() == nil || ab.Err() == nil {
					t.Errorf("late write: %v; handles: %v, %v", late, a.Err(), ab.Err())
				}
				if (other.Err() == nil) != c.sparesOther {
					t.Errorf("the sibling has the error %v", other.Err())
				}
				w.wantStored(c.stored)
			})
		})
	}
}

func TestAbortFailsNestedCallsForGood(t *testing.T) {
	inTree(t, Options{}, func(t *testing.T, w *tree) {
		a, release := w.handle("a"), make(chan struct{})
		defer close(release)
		running := w.start("a", func(ctx context.Context, p *probe) (string, error) {
			return "", scriptOf(p).Transaction(ctx, func(private.Savepoint) error {
				_, err := inOrder(putting("k", "open"), awaiting(release))(ctx, p)
				return err
			})
		})
		queued := w.start("a", putting("k", "queued"))

		a.Abort(errUnwanted)
		for _, p := range []*pendingCall{running, queued} {
			if e := w.finish(p).result.Err; !errors.Is(e, errUnwanted) || e.Object != treeRoot {
				t.Errorf("a call has the error %+v", e)
			}
		}

		w.run("a", getting("k"), "")
		a.Abort(errUnwanted) // it must spare the next activation
		read := w.define(getting("k"))
		w.run("", func(ctx context.Context, p *probe) (string, error) {
			if _, err := callDo(ctx, a, read); !errors.Is(err, errUnwanted) {
				t.Errorf("the old handle has the error %v", err)
			}
			return "", w.handles[nestName{p, "a"}].Err()
		}, "")
	})
}

func TestANestedResetFailsItsQueuedCalls(t *testing.T) {
	inTree(t, Options{}, func(t *testing.T, w *tree) {
		release := make(chan struct{})
		failing := w.start("a", func(context.Context, *probe) (string, error) {
			<-release
			panic("a")
		})
		write := w.define(putting("k", ""))
		queued := w.start("", func(ctx context.Context, p *probe) (string, error) {
			_, err := callDo(ctx, w.child(p, "a"), write)
			e, _ := errors.AsType[*actor.Error](err)
			return e.Outcome.String(), nil
		})
		close(release)

		if w.finish(failing).result.Err == nil {
			t.Error("the call has succeeded")
		}
		w.finish(queued).want(actor.DidNotRun.String())
		if made := w.hooks.made.Load(); made != 2 {
			t.Errorf("%d constructors have run, want the root's and one more", made)
		}
		w.wantStored("")
	})
}

func TestANewNestedActivationSeesEarlierBatches(t *testing.T) {
	inTree(t, Options{}, func(t *testing.T, w *tree) {
		w.run("a", putting("k", "old"), "")
		w.run("a", putting("k", "new", actor.Unconfirmed()), "")
		w.handle("a").Abort(nil)
		w.run("a", getting("k"), "new")

		// The unapplied write keeps the old activation's cache until the next one is there.
		w.run("a", putting("j", "", actor.Unconfirmed()), "")
		read := w.define(getting("k"))
		var direct actor.Ref
		p := w.start("", inOrder(deletingNested("a"),
			func(ctx context.Context, p *probe) (value string, err error) {
				direct = w.child(p, "a").Ref().(*outRef).to
				err = direct.Call(ctx, "Do", read, &value)
				return value, err
			}))
		w.finish(p).want("")
	})
}

func TestANewRootSeesWhatItsNestedActivationsWrote(t *testing.T) {
	read := func(ctx context.Context, p *probe) (string, error) {
		_, ok, err := scriptOf(p).Get(ctx, shard.NestedPrefix+"a\x00k")
		return fmt.Sprint(ok), err
	}
	inTree(t, Options{}, func(t *testing.T, w *tree) {
		w.run("", read, "false")
		w.run("a", putting("k", ""), "")
		w.run("", putting("j", "", actor.Unconfirmed()), "") // it keeps the root's cache
		w.finish(w.start("", func(context.Context, *probe) (string, error) { panic("root") }))
		w.run("", read, "true")
	})
}

func TestDeleteAllRemovesUnappliedNestedPages(t *testing.T) {
	inTree(t, Options{}, func(t *testing.T, w *tree) {
		release := make(chan struct{})
		w.run("a", func(_ context.Context, p *probe) (string, error) {
			p.s.WaitUntil(func(ctx context.Context) error {
				_, err := inOrder(awaiting(release), puttingPage("v"))(ctx, p)
				return err
			})
			return "", nil
		}, "")
		close(release)
		w.wait()
		if w.unapplied() != 1 {
			t.Fatal("the page is not in flight")
		}

		w.run("", deletingAll, "")
		w.wantStored("")
	})
}

func TestDeleteNestedOutlastsARollback(t *testing.T) {
	inTree(t, Options{}, func(t *testing.T, w *tree) {
		w.run("ab", inOrder(putting("k", ""), puttingPage("v")), "")
		write := w.define(putting("k", ""))
		p := w.start("", func(ctx context.Context, p *probe) (string, error) {
			return "", scriptOf(p).Transaction(ctx, func(tx private.Savepoint) error {
				_, err := inOrder(putting("undone", ""),
					func(context.Context, *probe) (string, error) {
						return callDo(ctx, w.child(p, "b"), write)
					}, deletingNested("a"))(ctx, p)
				tx.Rollback(true)
				return err
			})
		})

		w.l.apply(1)
		p.held() // for the removal
		w.finish(p).want("")
		w.wantStored("b:k")
	})
}

func TestDeleteNestedOfNothingWritesNothing(t *testing.T) {
	inTree(t, Options{}, func(t *testing.T, w *tree) {
		w.start("", deletingNested("a")).want("")
		if n, _, _ := w.l.count(); n != 0 {
			t.Errorf("%d batches were submitted", n)
		}
	})
}

func TestANestedDeleteAllSparesItsParent(t *testing.T) {
	inTree(t, Options{}, func(t *testing.T, w *tree) {
		for _, path := range []string{"", "a", "ab", "b"} {
			w.run(path, inOrder(putting("k", ""), puttingPage("v")), "")
		}
		w.run("a", deletingAll, "")
		w.wantStored(":k :p b:k b:p")
		if got := w.l.data[string(shard.WriterKey("Room", "r"))]; string(got) != "v1" {
			t.Errorf("the root has the stamp %q, want v1", got)
		}
	})
}

func TestNestedWritesAreStampedForTheRoot(t *testing.T) {
	inTree(t, Options{}, func(t *testing.T, w *tree) {
		for range 2 {
			w.run("a", puttingPage("v"), "")
			if got := w.l.data[string(shard.WriterKey("Room", "r"))]; string(got) != "v1" {
				t.Errorf("the root has the stamp %q, want v1", got)
			}
			w.run("", deletingAll, "")
			if len(w.l.data) > 0 {
				t.Errorf("DeleteAll has left %q", w.l.data)
			}
		}
	})
}

func TestNestedCriticalSectionsAreSeparate(t *testing.T) {
	inSection := func(fn treeFunc) treeFunc {
		return func(ctx context.Context, p *probe) (result string, _ error) {
			err := p.s.BlockConcurrency(ctx, func(ctx context.Context) (err error) {
				result, err = fn(ctx, p)
				return err
			})
			return result, err
		}
	}
	inTree(t, Options{}, func(t *testing.T, w *tree) {
		release := make(chan struct{})
		blocked := w.start("a", inSection(awaiting(release)))
		behind := w.start("a", doNothing)

		write := w.define(putting("k", ""))
		w.run("", inSection(func(ctx context.Context, p *probe) (string, error) {
			return callDo(ctx, w.child(p, "b"), write)
		}), "")
		behind.held()

		close(release)
		blocked.want("")
		behind.want("")
	})
}

func TestATreeIsEvictedAsAWhole(t *testing.T) {
	inTree(t, Options{IdleTimeout: 10 * time.Second}, func(t *testing.T, w *tree) {
		idle, release := w.handle("c"), make(chan struct{})
		w.run("ab", func(_ context.Context, p *probe) (string, error) {
			p.s.WaitUntil(func(ctx context.Context) error {
				_, err := awaiting(release)(ctx, p)
				return err
			})
			return "", nil
		}, "")

		time.Sleep(time.Minute)
		if w.h.Evict(fakeShard, treeRoot) || w.h.Evict(fakeShard, idle.Ref().ID()) ||
			idle.Err() != nil {
			t.Fatalf("a busy tree was evicted: %v", idle.Err())
		}

		close(release)
		time.Sleep(5 * time.Second)
		if err := idle.Err(); err != nil {
			t.Fatalf("the tree was evicted soon after its work: %v", err)
		}
		time.Sleep(10 * time.Second)
		w.wait()
		s := w.h.open(fakeShard)
		if idle.Err() == nil || s.t.Objects()+len(s.nests.live)+int(w.h.live.Load()) > 0 {
			t.Errorf("%d objects and %d nodes are left", s.t.Objects(), len(s.nests.live))
		}
	})
}

func TestADrainWaitsForNestedCalls(t *testing.T) {
	inTree(t, Options{}, func(t *testing.T, w *tree) {
		first, second := make(chan struct{}), make(chan struct{})
		write := w.define(inOrder(awaiting(second), putting("k", "")))
		call := func(ctx context.Context, p *probe) (string, error) {
			return callDo(ctx, w.child(p, "a"), write)
		}
		p := w.start("", inOrder(awaiting(first), call))

		w.h.DrainShard(fakeShard, 0)
		close(first)
		w.wait()
		if d, _ := w.h.Drained(fakeShard); d.Quiet {
			t.Error("the shard is quiet during a nested event")
		}
		close(second)
		w.finish(p).want("")
		if d, _ := w.h.Drained(fakeShard); !d.Quiet {
			t.Error("the shard is not quiet")
		}
		w.wantStored("a:k")
	})
}

func TestARewindEndsNestedActivations(t *testing.T) {
	inTree(t, Options{}, func(t *testing.T, w *tree) {
		w.auto()
		a := w.handle("a")
		w.run("a", func(_ context.Context, p *probe) (string, error) {
			p.s.WaitUntil(func(ctx context.Context) error {
				for i := 0; ctx.Err() == nil; i++ {
					_ = p.st.Put(ctx, fmt.Sprint(i), "")
					_ = p.s.Await(ctx, func(context.Context) error {
						time.Sleep(time.Second / 4)
						return nil
					})
				}
				return nil
			})
			return "", nil
		}, "")

		ticket, _ := w.h.Ticket(fakeShard, treeRoot, time.Hour)
		rec := shard.Rewind{Token: ticket.Token, Number: ticket.Number}
		rewind, _ := w.h.Rewinding(fakeShard, treeRoot, rec)
		record := func(*shard.Rewind) (shard.Rewind, error) { return rec, nil }
		err := errors.Join(rewind.Close(record), rewind.Settle(t.Context(), time.Second),
			rewind.Clear("undo"))
		if err != nil || a.Err() == nil {
			t.Fatalf("the rewind has the error %v, and the handle %v", err, a.Err())
		}
		time.Sleep(time.Second)
		w.wantStored("")
	})
}

func TestNestedActivationsRefuseShardWideFeatures(t *testing.T) {
	inTree(t, Options{}, func(t *testing.T, w *tree) {
		w.run("a", func(ctx context.Context, p *probe) (string, error) {
			_, restore := scriptOf(p).RestoreNextSession(ctx, "1")
			for i, err := range []error{restore,
				scriptOf(p).SetAlarm(ctx, nowMilli()+1000),
				p.s.Schedule(ctx, "later", actor.At(time.Now().Add(time.Hour)), "Read", nil),
				p.s.Send(ctx, treeRoot, "Read", nil),
				w.child(p, "b").Ref().Call(ctx, "Read", nil, nil, actor.Idempotent("key")),
				scriptOf(p).Nest("\xff", nil).Err(),
				scriptOf(p).DeleteNested(ctx, "\xff"),
			} {
				if err == nil || !strings.Contains(err.Error(), "facet") {
					t.Errorf("operation %d has the error %v", i, err)
				}
			}
			return "", nil
		}, "")
		if n, _, _ := w.l.count(); n != 0 {
			t.Errorf("%d batches were submitted", n)
		}
	})
}

func TestANestedFailureIsItsParentsBusiness(t *testing.T) {
	overfill := func(ctx context.Context, p *probe) (string, error) {
		return "", scriptOf(p).Transaction(ctx, func(private.Savepoint) (err error) {
			for i := 0; i <= actor.MaxBatchBytes>>20 && err == nil; i++ {
				err = p.st.Put(ctx, fmt.Sprint(i), strings.Repeat("x", 1<<20))
			}
			return err
		})
	}
	inTree(t, Options{MaxEventBytes: actor.MaxBatchBytes / 16}, func(t *testing.T, w *tree) {
		w.auto()
		read := func() []*tail.Record {
			a, err := w.h.Tail().Read(t.Context(), &tail.Question{Reader: "test"})
			if err != nil {
				t.Fatal(err)
			}
			return a.Records
		}
		read()
		w.finish(w.start("ab", overfill))
		if all := w.h.Failing(0); len(all) > 0 {
			t.Errorf("doctor blames the root for %+v", all)
		}

		var texts string
		for _, r := range read() {
			if r.Error != nil {
				texts += *r.Error + "\n"
			}
		}
		if !strings.Contains(texts, `(in the facet "a/b")`) || strings.Contains(texts, "\x00") {
			t.Errorf("the tail has the errors %q", texts)
		}
	})
}

func TestOthersSeeOnlyTheRoot(t *testing.T) {
	var asked []actor.Access
	authorize := func(_ context.Context, a actor.Access) error {
		asked = append(asked, a)
		return nil
	}
	inTree(t, Options{Authorize: authorize}, func(t *testing.T, w *tree) {
		read := func() []*tail.Record {
			a, err := w.h.Tail().Read(t.Context(), &tail.Question{Reader: "test"})
			if err != nil {
				t.Fatal(err)
			}
			return a.Records
		}
		read()
		chain := func(ctx context.Context, p *probe) (string, error) {
			return fmt.Sprint(Chain(ctx), scriptOf(p).Caller(ctx)), nil
		}
		w.start("ab", chain, func(c *Call) { c.Chain = []string{"Other/x"} }).
			want("[Other/x Room/r] Room/r")
		if len(asked) != 1 {
			t.Errorf("Authorize was asked for %v", asked)
		}

		records := read()
		if len(records) != 3 || slices.ContainsFunc(records,
			func(r *tail.Record) bool { return r.Key != treeRoot.Key }) {
			t.Errorf("the tail has %+v", records)
		}

		id := w.handle("a").Ref().ID()
		w.send("", "Read", nil, func(c *Call) { c.Object = id }).
			fails(actor.ErrBadArgument, actor.DidNotRun)
	})
}

// If a nested activation crashes the node, the next owner must find its root to blame.
func TestNestedEventsRunOnTheRootsProbation(t *testing.T) {
	inTree(t, Options{}, func(t *testing.T, w *tree) {
		w.died = true
		w.reopen()
		w.auto()
		release := make(chan struct{})
		p := w.start("a", func(context.Context, *probe) (string, error) {
			<-release
			return "", nil
		}, func(c *Call) { c.Repeated = true })

		w.stored()
		x := w.h.open(fakeShard).probation.records[treeRoot]
		if x == nil || x.Outside {
			t.Errorf("the root has the record %+v", x)
		}
		close(release)
		p.want("")
	})
}

func TestNestedActivationsAreBounded(t *testing.T) {
	inTree(t, Options{}, func(t *testing.T, w *tree) {
		w.run("a", func(_ context.Context, p *probe) (string, error) {
			var last seam.Nested
			for i := 1; i < maxNested; i++ {
				last = scriptOf(p).Nest(fmt.Sprint(i), nil)
			}
			if last.Err() != nil || scriptOf(p).Nest("more", nil).Err() == nil {
				t.Errorf("the bound is not %d: %v", maxNested, last.Err())
			}
			last.Abort(nil)
			return "", scriptOf(p).Nest("more", nil).Err()
		}, "")
	})
}
