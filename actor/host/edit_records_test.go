package host

import (
	"context"
	"errors"
	"maps"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/store/shard"
)

// editData changes the applied state, and returns a copy of it.
func (l *fake) editData(edit func(map[string][]byte)) map[string][]byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	edit(l.data)
	return maps.Clone(l.data)
}

func (w *alarmTest) storeManyRecords() {
	w.hooks.do["fill"] = func(ctx context.Context, p *probe) (string, error) {
		return "", errors.Join(p.st.SetAlarm(ctx, time.Now().Add(24*time.Hour)),
			p.st.SetExpiry(ctx, time.Now().Add(time.Minute)))
	}
	c := &Content{Version: 2, Work: plannedWork("s"),
		Pages: []actor.Entry{{Key: "p", Value: hosting.NewValue([]byte{1})}}}
	if err := w.h.Store(w.t.Context(), fakeShard, probeK, c); err != nil {
		w.t.Fatal(err)
	}
	w.send("k", "Add", int64(5), func(c *Call) { c.Idempotent = "once" }).want(int64(5))
	w.send("k", "Do", "fill").want("")
}

func (w *alarmTest) deleteAll() (err error) {
	w.hooks.do["clear"] = func(ctx context.Context, p *probe) (string, error) {
		err = p.st.DeleteAll(ctx)
		return "", nil
	}
	w.send("k", "Do", "clear").want("")
	return err
}

func TestDeleteAllRemovesWhatTheTableSays(t *testing.T) {
	inAlarms(t, Options{}, func(w *alarmTest) {
		w.storeManyRecords()
		before := w.l.editData(func(map[string][]byte) {})
		if err := w.deleteAll(); err != nil {
			w.t.Fatal(err)
		}
		for key := range before {
			rec, err := shard.RecordOf([]byte(key))
			_, kept, _ := w.l.Get([]byte(key))
			if err == nil && kept != (rec.Traits&shard.Cleared == 0) {
				w.t.Errorf("%s: kept is %t", rec.Name, kept)
			}
		}
	}, actor.StateVersion(2, nil))
}

func TestObjectWithAnUnknownRecordStaysAsItIs(t *testing.T) {
	for _, number := range []byte{0, 3, 100, 127, 129, 254} {
		inAlarms(t, Options{}, func(w *alarmTest) {
			wantRefusal := func(tool string, err error) {
				if err == (*actor.Error)(nil) || !errors.Is(err, shard.ErrUnknownRecord) ||
					!strings.Contains(err.Error(), "run the version that wrote it") {
					w.t.Errorf("%s with record %d: %v", tool, number, err)
				}
			}
			w.storeManyRecords()
			key := string(shard.MetaKey("Probe", "k", number))
			before := w.l.editData(func(data map[string][]byte) { data[key] = []byte("new") })
			_, err := stored.ReadRecords(w.l, probeK)
			wantRefusal("export", err)
			wantRefusal("DeleteAll", w.deleteAll())
			wantRefusal("delete", w.h.Delete(w.t.Context(), fakeShard, probeK))
			wantRefusal("import", w.h.Store(w.t.Context(), fakeShard, probeK, new(Content)))

			time.Sleep(time.Hour) // it expires
			ids, _, _ := stored.Objects(w.l, stored.Query{Limit: 1, Now: nowMilli()})
			if len(ids) != 1 {
				w.t.Errorf("with record %d, the object is not listed", number)
			}
			w.l.editData(func(data map[string][]byte) {
				if !reflect.DeepEqual(data, before) {
					w.t.Errorf("with record %d, the data has changed", number)
				}
				if w.l.reads > 500 {
					w.t.Errorf("the expiry has made %d reads in an hour", w.l.reads)
				}
				delete(data, key)
			})
			time.Sleep(2 * time.Minute)
			if empty, err := stored.IsEmpty(w.l, probeK); !empty || err != nil {
				w.t.Errorf("without record %d, the object has not expired: %v", number, err)
			}
		}, actor.StateVersion(2, nil))
	}
}
