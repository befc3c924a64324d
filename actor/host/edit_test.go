package host

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/actor/hosting"
)

func TestDeleteAndStore(t *testing.T) {
	inAlarms(t, Options{}, func(w *alarmTest) {
		id := actor.ID{Class: "Probe", Key: "k"}
		w.hooks.do["set"] = func(ctx context.Context, p *probe) (string, error) {
			return "", p.st.SetAlarm(ctx, time.Now().Add(time.Hour))
		}
		w.send("k", "Add", int64(5), func(c *Call) { c.Idempotent = "once" }).want(int64(5))
		w.send("k", "Do", "set").want("")
		records, err := stored.ReadRecords(w.l, id)
		if err != nil || records.Alarm == nil || records.Version != 2 || len(records.Replies) != 1 {
			t.Fatalf("%+v, %v", records, err)
		}
		var items []actor.Entry
		if err := stored.Items(w.l, id, "", "", func(key string, v []byte) bool {
			items = append(items, actor.Entry{Key: key, Value: hosting.NewValue(append([]byte(nil),
				v...))})
			return true
		}); err != nil || len(items) != 1 {
			t.Fatalf("%v, %v", items, err)
		}
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		c := &Content{Items: items, Alarm: records.Alarm, Version: records.Version,
			Replies: []actor.Entry{{Key: "once", Value: hosting.NewValue(records.Replies[0].Value)}}}
		if err := w.h.Store(ctx, fakeShard, id, &Content{Items: items}); err == nil ||
			err.Code != actor.CodeBadArgument {
			t.Fatalf("stored over another: %v", err)
		}

		if err := w.h.Delete(ctx, fakeShard, id); err != nil {
			t.Fatal(err)
		}
		if ids, more, err := stored.Objects(w.l, stored.Query{Limit: 10}); err != nil || more ||
			len(ids) != 0 {
			t.Fatalf("left: %v, %v", ids, err)
		}
		w.send("k", "Memory", nil).want(int64(0)) // the activation went, too
		if n := w.h.Metrics().Alarms; n != 0 {
			t.Errorf("%d alarms are left", n)
		}

		for range 2 { // the answer to the first may be lost
			if err := w.h.Store(ctx, fakeShard, id, c); err != nil {
				t.Fatal(err)
			}
		}
		less := *c
		less.Replies = nil
		if err := w.h.Store(ctx, fakeShard, id, &less); err == nil ||
			err.Code != actor.CodeBadArgument {
			t.Fatalf("stored over one that has more: %v", err)
		}
		again, err := stored.ReadRecords(w.l, id)
		if err != nil || !again.Same(&records) {
			t.Errorf("got %+v, want %+v (%v)", again, records, err)
		}
		w.send("k", "Add", int64(5), func(c *Call) { c.Idempotent = "once" }).want(int64(5))
		w.send("k", "Read", nil).want(int64(5))
		if n := w.h.Metrics().Alarms; n != 1 {
			t.Errorf("%d alarms, want 1", n)
		}
	}, actor.StateVersion(2, nil))
}

// TestStoreInParts stores an object in parts, and again. Parts with other values, or around a key
// that none of them has, find no room.
func TestStoreInParts(t *testing.T) {
	inAlarms(t, Options{}, func(w *alarmTest) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		store := func(key, value, next string, follows bool) error {
			id := actor.ID{Class: "Probe", Key: "k"}
			c := &Content{Items: []actor.Entry{{Key: key, Value: hosting.NewValue([]byte(value))}},
				Next:    next,
				Follows: follows}
			if err := w.h.Store(ctx, fakeShard, id, c); err != nil {
				return err
			}
			return nil
		}
		for range 2 {
			if err := errors.Join(store("a", "\x01", "c", false), store("c", "\x02", "e", true),
				store("e", "\x03", "", true)); err != nil {
				t.Fatal(err)
			}
		}
		for what, err := range map[string]error{
			"another value":          store("c", "\x05", "e", true),
			"an object of one part":  store("a", "\x01", "", false),
			"a key less":             store("a", "\x01", "d", false),
			"a last part too early":  store("c", "\x02", "", true),
			"an end too early":       store("c", "\x02", "b", true),
			"a first part elsewhere": store("A", "\x01", "B", false),
		} {
			if !errors.Is(err, actor.ErrBadArgument) {
				t.Errorf("%s: %v", what, err)
			}
		}
	})
}

func TestEditWaitsForBusyObject(t *testing.T) {
	inAlarms(t, Options{}, func(w *alarmTest) {
		end := make(chan struct{})
		w.hooks.do["wait"] = func(context.Context, *probe) (string, error) { <-end; return "", nil }
		busy := w.send("k", "Do", "wait")
		id := actor.ID{Class: "Probe", Key: "k"}
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		if err := w.h.Delete(ctx, fakeShard, id); err == nil {
			t.Fatal("deleted under a running event")
		}
		close(end)
		busy.want("")
	})
}

func TestDeleteOfUnknownClass(t *testing.T) {
	inAlarms(t, Options{}, func(w *alarmTest) {
		id := actor.ID{Class: "Gone", Key: "k"}
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		rec := alarm.NewRecord(time.Now().Add(time.Hour).UnixMilli())
		if err := w.h.Store(ctx, fakeShard, id, &Content{Alarm: &rec}); err != nil {
			t.Fatal(err)
		}
		if err := w.h.Delete(ctx, fakeShard, id); err != nil {
			t.Fatal(err)
		}
		if ids, _, err := stored.Objects(w.l, stored.Query{Limit: 10}); err != nil ||
			len(ids) != 0 {
			t.Errorf("left: %v, %v", ids, err)
		}
		if err := w.h.Delete(ctx, fakeShard+1, id); !errors.Is(err, actor.ErrNotOwner) {
			t.Errorf("another shard: %v", err)
		}
	})
}

// TestStoreRefusesTooLargeBatch imports more than one entry of the log can hold.
func TestStoreRefusesTooLargeBatch(t *testing.T) {
	inAlarms(t, Options{}, func(w *alarmTest) {
		c, value := new(Content), hosting.NewValue(make([]byte, 1<<20))
		for i := range 9 {
			c.Items = append(c.Items, actor.Entry{Key: fmt.Sprint(i), Value: value})
		}
		err := w.h.Store(context.Background(), fakeShard, actor.ID{Class: "Probe", Key: "k"}, c)
		if err == nil || err.Code != actor.CodeBatchTooLarge {
			w.t.Errorf("got %v", err)
		}
	})
}
