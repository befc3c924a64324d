package host

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/limit"
	"github.com/ringfence/ringfence/actor/host/parts"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/private"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/shard"
)

// keepToBatch limits the events of Probe as those of the node's own classes, but lets calls in.
func (w *world) keepToBatch() { w.h.classes["Probe"].reserved = true }

// largeKeys values of putLarge are more than a batch, and each is a part.
const largeKeys = 5

var largePad = strings.Repeat(" ", actor.MaxStorageValue-100)

// putLarge stores text under the keys from up to to.
func (p *probe) putLarge(ctx context.Context, text string, from, to int) (err error) {
	for i := from; i < to && err == nil; i++ {
		err = p.st.Put(ctx, fmt.Sprint("large", i), text+largePad)
	}
	return err
}

// readLarge returns the texts of putLarge.
func readLarge(ctx context.Context, p *probe) (all string, _ error) {
	entries, err := p.st.List(ctx, actor.ListOptions{Prefix: "large"})
	for _, e := range entries {
		var text string
		err = errors.Join(err, e.Value.Decode(&text))
		all += strings.TrimSpace(text)
	}
	return all, err
}

func (w *world) do(fn func(context.Context, *probe) (string, error), with ...func(*Call)) *pendingCall {
	w.wait()
	w.hooks.do["do"] = fn
	w.hooks.publish()
	return w.send("k", "Do", "do", with...)
}

func (w *world) wantNoParts() {
	w.t.Helper()
	w.wait()
	stages, _ := parts.List(w.l)
	if _, folds, _ := w.l.Get(shard.ImportKey("Probe", "k")); folds || len(stages) > 0 {
		w.t.Errorf("the parts of %v are left; committed: %v", stages, folds)
	}
}

// The owner is lost after each batch of the event in turn. The caller then repeats its call.
func TestLargeEventIsWholeWhereverItsOwnerIsLost(t *testing.T) {
	const commit = largeKeys + 1 // the number of the batch
	for applied := range 2*largeKeys + 3 {
		inWorld(t, Options{}, func(t *testing.T, w *world) {
			runs := 0
			replace := func(ctx context.Context, p *probe) (string, error) {
				runs++
				return "done", errors.Join(p.st.DeleteAll(ctx), p.putLarge(ctx, "n", 0, largeKeys))
			}
			w.l.data[string(shard.ObjectPrefix("Probe", "k"))+"large9"], _ = actor.Marshal("old")

			call := w.do(replace, withKey("once"))
			for range applied {
				call.held()
				w.l.apply(1)
			}
			w.wait()
			w.l.lose()
			w.open(2, true)
			w.wantNoParts() // without any call

			want, wantRuns := "old", 2
			if applied >= commit {
				want, wantRuns = "nnnnn", 1
			}
			w.do(readLarge).want(want)
			w.do(replace, withKey("once")).want("done")
			w.do(readLarge).want("nnnnn")
			if runs != wantRuns {
				t.Errorf("after %d batches, the method has run %d times", applied, runs)
			}
		})
	}
}

func TestResetWithinALargeEventLeavesAllOrNothing(t *testing.T) {
	for applied, want := range map[int]string{2: "", largeKeys + 2: "nnnnn"} {
		inWorld(t, Options{}, func(t *testing.T, w *world) {
			var b *instance
			w.do(func(ctx context.Context, p *probe) (string, error) {
				b = hosting.Pages(p.s).(*instance)
				return "", errors.Join(p.putLarge(ctx, "n", 0, largeKeys), p.st.Sync(ctx))
			})
			for range applied {
				w.wait()
				w.l.apply(1)
			}
			w.wait()

			b.timeUp(&actor.Error{Code: actor.CodeAborted}, false)
			w.l.mu.Lock()
			w.l.auto = true
			pending := len(w.l.batches) - w.l.applied
			w.l.mu.Unlock()
			w.l.work <- func() { w.l.apply(pending) }
			w.do(readLarge).want(want)
			w.wantNoParts()
		})
	}
}

func TestGoroutinesOfAnEventSeeItsWritesDuringTheFold(t *testing.T) {
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		w.l.auto = true
		w.do(func(ctx context.Context, p *probe) (string, error) {
			err := p.putLarge(ctx, "a", 0, largeKeys)
			var other sync.WaitGroup
			other.Go(func() {
				for i := range largeKeys {
					got, err := readLarge(ctx, p)
					want := strings.Repeat("b", i) + strings.Repeat("a", largeKeys-i)
					if err = errors.Join(err, p.putLarge(ctx, "b", i, i+1)); err != nil || got != want {
						t.Errorf("got %q, want %q; %v", got, want, err)
					}
				}
			})

			err = errors.Join(err, p.st.Sync(ctx))
			other.Wait()
			return "", err
		}).want("")
		w.do(readLarge).want("bbbbb")
	})
}

func TestCallBeyondTheBoundStoresNothing(t *testing.T) {
	inWorld(t, Options{MaxEventBytes: 5 << 20}, func(t *testing.T, w *world) {
		w.l.auto = true
		e := w.do(func(ctx context.Context, p *probe) (string, error) {
			_ = p.putLarge(ctx, "n", 0, 9)
			return "as if all was well", nil
		}).fails(actor.ErrBatchTooLarge, actor.Ran)
		if !strings.Contains(e.Message, "more than 5 MiB") || !strings.Contains(e.Message, "Sync") {
			t.Errorf("the error is %v", e)
		}
		w.do(readLarge).want("")

		w.do(func(ctx context.Context, p *probe) (_ string, err error) {
			for i := 0; i < 9 && err == nil; i++ {
				if p.putLarge(ctx, "n", i, i+1) != nil {
					err = errors.Join(p.st.Sync(ctx), p.putLarge(ctx, "n", i, i+1))
				}
			}
			return "", err
		}).want("")
		w.do(readLarge).want("nnnnnnnnn")
	})
}

func TestLargeEventIsJudgedByTheFreeSpace(t *testing.T) {
	disk := limit.Disk{Free: 1 << 30, Reserve: 10 << 20}
	opts := Options{Disk: func() (limit.Disk, bool) { return disk, true }}
	inWorld(t, opts, func(t *testing.T, w *world) {
		w.l.auto = true
		const many = actor.MaxBatchKeys + 1
		each := func(fn func(ctx context.Context, p *probe, key string) error) *pendingCall {
			return w.do(func(ctx context.Context, p *probe) (_ string, err error) {
				for i := 0; i < many && err == nil; i++ {
					err = fn(ctx, p, fmt.Sprint(i))
				}
				return "", err
			})
		}
		each(func(ctx context.Context, p *probe, key string) error {
			return p.st.Put(ctx, key, 1)
		}).want("")

		// The first has room for the temporary file and for the parts, but not for the fold.
		for _, disk.Free = range []uint64{25 << 20, 1 << 20} {
			before, _, _ := w.l.count()
			w.do(func(ctx context.Context, p *probe) (string, error) {
				_ = p.putLarge(ctx, "n", 0, largeKeys)
				return "", nil
			}).fails(actor.ErrStorageFull, actor.Ran)
			w.do(readLarge).want("")
			if after, _, _ := w.l.count(); after != before {
				t.Errorf("a refused event has stored %d batches", after-before)
			}
		}

		// Even the keys that an event deletes need room.
		remove := func(ctx context.Context, p *probe, key string) error {
			_, err := p.st.Delete(ctx, key)
			return err
		}
		disk.Free = 100 << 10
		each(remove).fails(actor.ErrStorageFull, actor.Ran)
		disk.Free = 4 << 20
		each(remove).want("")
		if len(w.l.data) > 0 {
			t.Errorf("%d keys are left", len(w.l.data))
		}
	})
}

func TestLargeTransactionHasFiveMinutes(t *testing.T) {
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		w.l.auto = true
		last := func(d time.Duration) *pendingCall {
			defer time.Sleep(d + time.Second)
			return w.do(func(ctx context.Context, p *probe) (string, error) {
				return "", p.st.Transaction(ctx, func(ctx context.Context, _ *actor.Tx) error {
					defer time.Sleep(d)
					return p.putLarge(ctx, "n", 0, largeKeys)
				})
			})
		}

		last(6*time.Minute).fails(actor.ErrOverloaded, actor.Ran)
		w.do(readLarge).want("")
		last(4 * time.Minute).want("")
		w.do(readLarge).want("nnnnn")
	})
}

// overflowModel runs random operations on storage and on a map.
type overflowModel struct {
	t    *testing.T
	rnd  *rand.Rand
	p    *probe
	want map[string]string
}

func (m *overflowModel) key() string { return fmt.Sprintf("k%02d", m.rnd.IntN(40)) }

func (m *overflowModel) run(ctx context.Context, depth int) (err error) {
	st := m.p.st
	for i := m.rnd.IntN(60 >> depth); i > 0 && err == nil; i-- {
		switch key, op := m.key(), m.rnd.IntN(100); {
		case op < 35:
			m.want[key] = strings.Repeat(fmt.Sprint(op), m.rnd.IntN(1<<m.rnd.IntN(18)))
			err = st.Put(ctx, key, m.want[key])
		case op < 55:
			delete(m.want, key)
			_, err = st.Delete(ctx, key)
		case op < 85:
			err = m.compare(ctx, actor.ListOptions{Start: []string{"k", key}[op%2],
				End: []string{"l", m.key()}[m.rnd.IntN(2)], Limit: m.rnd.IntN(4), Reverse: op > 75})
		case op < 88:
			err = m.overflow(ctx)
		case op < 97 && depth < 3:
			err = m.transact(ctx, depth)
		case op < 99 && depth == 0:
			err = st.Sync(ctx)
		case depth == 0:
			clear(m.want)
			err = st.DeleteAll(ctx)
		}
	}
	return err
}

// overflow fills the batch with values that it deletes again.
func (m *overflowModel) overflow(ctx context.Context) error {
	pad := make([]byte, actor.MaxStorageValue)
	entries, keys := make([]actor.Entry, largeKeys), make([]string, largeKeys)
	for i := range keys {
		keys[i] = fmt.Sprint("pad", i)
		entries[i] = actor.Entry{Key: keys[i], Value: hosting.NewValue(pad[:len(pad)*6/7])}
	}

	b := hosting.Pages(m.p.s).(*instance)
	if err := b.Put(ctx, entries, private.PutOptions{}); err != nil {
		return err
	}
	_, err := b.Delete(ctx, keys)
	return err
}

func (m *overflowModel) transact(ctx context.Context, depth int) error {
	before, errUndo := maps.Clone(m.want), errors.New("undo")
	err := m.p.st.Transaction(ctx, func(ctx context.Context, _ *actor.Tx) error {
		if err := m.run(ctx, depth+1); err != nil || m.rnd.IntN(2) == 0 {
			return err
		}
		return errUndo
	})

	if errors.Is(err, errUndo) {
		m.want, err = before, nil
	}
	return err
}

func (m *overflowModel) compare(ctx context.Context, o actor.ListOptions) error {
	want := slices.DeleteFunc(slices.Sorted(maps.Keys(m.want)),
		func(key string) bool { return key < o.Start || key >= o.End })
	if o.Reverse {
		slices.Reverse(want)
	}
	if o.Limit > 0 {
		want = want[:min(len(want), o.Limit)]
	}

	entries, err := m.p.st.List(ctx, o)
	if err == nil && !slices.EqualFunc(entries, want, func(e actor.Entry, key string) bool {
		var listed, got string
		_, err := m.p.st.Get(ctx, key, &got)
		return e.Key == key && errors.Join(err, e.Value.Decode(&listed)) == nil &&
			listed == m.want[key] && got == listed
	}) {
		return fmt.Errorf("%+v has listed %d entries, want %v", o, len(entries), want)
	}
	return err
}

func TestOverflowAgainstAMap(t *testing.T) {
	slowtest.Only(t)
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		w.l.auto = true
		m := &overflowModel{t: t, rnd: rand.New(rand.NewPCG(1, 2)), want: map[string]string{}}
		for range 25 {
			w.do(func(ctx context.Context, p *probe) (string, error) {
				m.p = p
				return "", errors.Join(m.compare(ctx, actor.ListOptions{End: "z"}), m.run(ctx, 0))
			}).want("")
		}

		if n := w.h.Metrics().Large; n < 10 {
			t.Errorf("only %d commits were large", n)
		}
		w.wantNoParts()
	})
}
