package host

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/store/shard"
)

// fill gives Probe/k so many keys, pages and schedules.
func (w *alarmTest) fill(keys, pages, schedules int) {
	w.t.Helper()
	w.does("fill", func(ctx context.Context, p *probe) (_ string, err error) {
		for i := range keys {
			err = errors.Join(err, p.st.Put(ctx, fmt.Sprint("key", i), i))
		}
		for i := range pages {
			err = errors.Join(err,
				hosting.Pages(p.s).WritePages(ctx, []actor.Entry{page(fmt.Sprintf("%05d", i), "x")}))
		}
		for i := range schedules {
			at := actor.At(time.Now().Add(time.Hour))
			err = errors.Join(err, p.s.Schedule(ctx, fmt.Sprint(i), at, "Add", 1))
		}
		return "", err
	})
	w.send("k", "Do", "fill").want("")
}

// wantRemoved checks how many ranges the log has removed, and how many keys Probe/k has left.
func (w *alarmTest) wantRemoved(ranges, left int) {
	w.t.Helper()
	w.wait()
	w.l.mu.Lock()
	defer w.l.mu.Unlock()
	var gotRanges, gotLeft int
	for _, ws := range w.l.batches {
		gotRanges += len(findRanges(ws))
	}
	for key := range w.l.data {
		if shard.IsObjectKey([]byte(key)) || shard.IsRecord([]byte(key), shard.Cleared) {
			gotLeft++
		}
	}
	if gotRanges != ranges || gotLeft != left {
		w.t.Errorf("%d ranges are removed, and %d keys left; want %d and %d", gotRanges, gotLeft,
			ranges, left)
	}
}

func deleteAll(ctx context.Context, st *actor.Storage) error { return st.DeleteAll(ctx) }

func TestOnlyLargeObjectsAreRemovedAsRanges(t *testing.T) {
	ways := map[string]func(*alarmTest){
		"DeleteAll": func(w *alarmTest) { w.do("k", deleteAll).want("") },
		"DeleteAll twice, and Sync": func(w *alarmTest) {
			w.do("k", func(ctx context.Context, st *actor.Storage) error {
				return errors.Join(st.DeleteAll(ctx), st.DeleteAll(ctx), st.Sync(ctx))
			}).want("")
		},
		"expiry": (*alarmTest).expireSoon,
		"delete": func(w *alarmTest) {
			if err := w.h.Delete(w.t.Context(), fakeShard, probeK); err != nil {
				w.t.Fatal(err)
			}
		},
	}
	for name, remove := range ways {
		for _, c := range []struct{ keys, pages, schedules, ranges int }{
			{0, 0, 0, 0}, {1, 0, 0, 0}, {smallRangeKeys, 300, 100, 0}, {smallRangeKeys + 1, 3, 0, 1},
		} {
			t.Run(fmt.Sprint(name, c), func(t *testing.T) {
				inAlarms(t, Options{}, func(w *alarmTest) {
					w.fill(c.keys, c.pages, c.schedules)
					remove(w)
					w.wantRemoved(c.ranges, 0)
				})
			})
		}
	}
}

// Each listing would step over all the keys that earlier ones have removed.
func TestObjectThatIsFilledAgainAndAgainIsRemovedAsARange(t *testing.T) {
	inAlarms(t, Options{}, func(w *alarmTest) {
		const keys = 1000
		for range deadKeysMost/keys + 3 {
			w.fill(keys, 0, 0)
			w.do("k", deleteAll).want("")
		}
		w.wantRemoved(2, 0)
		for range keys { // ranges do not last once it stays small
			w.do("k", deleteAll).want("")
		}
		w.wantRemoved((deadKeysMost/keys+1)*keys-deadKeysMost, 0)
	})
}

func TestDeleteAllReadsNoLargeObjectToItsEnd(t *testing.T) {
	inAlarms(t, Options{}, func(w *alarmTest) {
		w.do("k", func(ctx context.Context, st *actor.Storage) (err error) {
			for i := range smallRangeValueBytes>>20 + 1 {
				err = errors.Join(err, st.Put(ctx, fmt.Sprint(i), make([]byte, 1<<20)))
			}
			return err
		}).want("")
		w.do("k", deleteAll).want("")
		w.wantRemoved(1, 0)
	})
}

func TestDeleteAllRemovesUnappliedKeysAndScratchPages(t *testing.T) {
	inAlarms(t, Options{}, func(w *alarmTest) {
		w.fill(1, 0, 0)
		w.l.data[string(shard.PagePrefix("Probe", "k"))+shard.Scratch+"1"] = []byte("x")
		w.byHand()
		w.send("k", "Add", int64(1)).held()
		last := w.do("k", func(ctx context.Context, st *actor.Storage) error {
			return errors.Join(st.DeleteAll(ctx), st.Put(ctx, "key0", 2))
		})
		last.held()
		w.l.apply(2)
		last.want("")
		w.wantRemoved(0, 1)
	})
}

// Another goroutine of the event may submit a batch between the listing and the removal.
func TestRangeStaysIfABatchComesAfterItsListing(t *testing.T) {
	inAlarms(t, Options{}, func(w *alarmTest) {
		w.fill(3, 0, 0)
		w.does("race", func(ctx context.Context, p *probe) (string, error) {
			b := hosting.Pages(p.s).(*instance)
			ws := []shard.Write{b.removal(b.prefix(0))}
			small := b.listSmallRanges(ws)
			count := func() int {
				b.s.mu.Lock()
				defer b.s.mu.Unlock()
				return len(findRanges(small.replaceIn(ws)))
			}
			before := count()
			err := errors.Join(p.st.Put(ctx, "late", 1), p.st.Sync(ctx))
			return fmt.Sprint(before, count()), err
		})
		w.send("k", "Do", "race").want("0 1")
	})
}

func TestRemovedKeysTakeNoRoomInTheBatch(t *testing.T) {
	for name, c := range map[string]struct{ keys, size, ranges int }{
		"keys":  {actor.MaxBatchKeys - 1, 1, 0},
		"bytes": {8, actor.MaxBatchBytes/8 - 100, 1}, // the entry has room only for the range
	} {
		t.Run(name, func(t *testing.T) {
			inAlarms(t, Options{}, func(w *alarmTest) {
				replace := func(prefix string, keys, size int) {
					w.do("k", func(ctx context.Context, st *actor.Storage) error {
						err := st.DeleteAll(ctx)
						for i := 0; i < keys && err == nil; i++ {
							err = st.Put(ctx, fmt.Sprint(prefix, i), make([]byte, size))
						}
						return err
					}).want("")
				}
				replace(strings.Repeat("o", 200), 1000, 1)
				replace("new", c.keys, c.size)
				w.wantRemoved(c.ranges, c.keys)
			})
		})
	}
}
