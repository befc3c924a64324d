package host

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/store/shard"
)

var probeK = actor.ID{Class: "Probe", Key: "k"}

// change makes a change of Probe/k with a new ticket.
func (w *world) change(c Change, want Outcome) Change {
	w.t.Helper()
	c.Ticket = w.ticket()
	w.repeat(c, want)
	return c
}

func (w *world) ticket() Ticket {
	w.t.Helper()
	ticket, err := w.h.Ticket(fakeShard, probeK, time.Second)
	if err != nil {
		w.t.Fatal(err)
	}
	return ticket
}

// repeat sends a change with the ticket that it has.
func (w *world) repeat(c Change, want Outcome) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	if got, err := w.h.Change(ctx, fakeShard, probeK, &c); got != want || err != nil {
		w.t.Fatalf("got %q, %v; want %q", got, err, want)
	}
}

// nextOwner gives the shard to the host anew.
func (w *world) nextOwner() {
	w.l.lose()
	w.open(w.l.token+1, true)
	w.l.proves.Store(true)
}

func items(keys ...string) (out []actor.Entry) {
	for _, k := range keys {
		out = append(out, actor.Entry{Key: k, Value: hosting.NewValue([]byte{1})})
	}
	return out
}

func TestChangeTakesEffectOnce(t *testing.T) {
	inAlarms(t, Options{}, func(w *alarmTest) {
		superseded := Change{Delete: true, Ticket: w.ticket()}
		done := w.change(Change{Delete: true}, Done)
		w.send("k", "Add", int64(5)).want(int64(5))
		refused := w.change(Change{Content: &Content{Items: items("a")}}, NotEmpty)
		w.repeat(refused, Void)
		w.repeat(superseded, Void)
		w.repeat(done, Done)
		expired := Change{Delete: true, Ticket: w.ticket()}
		time.Sleep(time.Second)
		w.repeat(expired, Void)
		unused := Change{Delete: true, Ticket: w.ticket()}
		w.nextOwner()
		w.repeat(unused, Void)
		w.repeat(done, Done)
		w.send("k", "Read", nil).want(int64(5))
	})
}

// TestChangeOfBusyObjectSaysThatItDidNotRun: the change still waits in the mailbox then.
func TestChangeOfBusyObjectSaysThatItDidNotRun(t *testing.T) {
	inAlarms(t, Options{}, func(w *alarmTest) {
		end := make(chan struct{})
		w.hooks.do["wait"] = func(context.Context, *probe) (string, error) { <-end; return "", nil }
		w.send("k", "Add", int64(5)).want(int64(5))
		busy := w.send("k", "Do", "wait")
		w.change(Change{Delete: true}, InUse)
		close(end)
		busy.want("")
		w.send("k", "Read", nil).want(int64(5))
	})
}

func TestUnfinishedObjectDoesNotRun(t *testing.T) {
	inAlarms(t, Options{}, func(w *alarmTest) {
		first := func(name, key string) Change {
			return Change{Content: &Content{Import: name, Items: items(key), Next: "x"}}
		}
		last := func(name string) Change {
			return Change{Content: &Content{Import: name, Items: items("x"), Follows: true,
				Announced: true}}
		}
		w.change(first("one", "a"), Done)
		for range 2 {
			w.send("k", "Add", int64(5)).fails(actor.ErrOverloaded, actor.DidNotRun)
			w.nextOwner()
		}
		w.change(first("two", "b"), Done) // starts over
		w.change(last("one"), NotEmpty)
		w.change(last("two"), Done)
		w.send("k", "Read", nil).want(int64(0))
		var keys []string
		err := stored.Items(w.l, probeK, "", "", func(key string, _ []byte) bool {
			keys = append(keys, key)
			return true
		})
		if !slices.Equal(keys, []string{"b", "x"}) || err != nil {
			t.Errorf("keys %q, %v", keys, err)
		}

		w.change(Change{Delete: true, Content: first("three", "a").Content}, Done)
		w.change(Change{Delete: true}, Done)
		w.send("k", "Add", int64(5)).want(int64(5))
	})
}

// TestImportAddsNothingToAnotherObject: the object equals the first part, and has deleted the rest.
func TestImportAddsNothingToAnotherObject(t *testing.T) {
	inAlarms(t, Options{}, func(w *alarmTest) {
		due := alarm.NewRecord(1)
		w.change(Change{Content: &Content{Items: items("a")}}, Done)
		before := len(w.l.data)
		for _, parts := range [][2]Content{
			{{Items: items("a"), Next: "b"}, {Items: items("b")}},
			{{Items: items("a"), MorePages: true}, {Pages: items("\x00"), NewPages: true}},
		} {
			parts[0].Alarm, parts[0].Hold = &due, true
			parts[1].Follows, parts[1].Announced = true, true
			w.change(Change{Content: &parts[0]}, Done)
			w.change(Change{Content: &parts[1]}, NotEmpty)
		}
		if added := len(w.l.data) - before; added != 2 {
			t.Errorf("%d keys were added, want only two receipts", added)
		}
	})
}

func TestHeldAlarm(t *testing.T) {
	inAlarms(t, Options{}, func(w *alarmTest) {
		var fired atomic.Int32
		w.hooks.alarm = func(context.Context, *probe, actor.AlarmInfo) error {
			fired.Add(1)
			return nil
		}
		overdue := alarm.NewRecord(time.Now().Add(-time.Hour).UnixMilli())
		w.hooks.do["when"] = func(ctx context.Context, p *probe) (string, error) {
			at, _, err := p.st.Alarm(ctx)
			return fmt.Sprint(at.UnixMilli()), err
		}
		w.hooks.do["cancel"] = func(ctx context.Context, p *probe) (string, error) {
			return "", p.st.DeleteAlarm(ctx)
		}
		w.hooks.publish()
		hold := Change{Content: &Content{Items: items("a"), Alarm: &overdue, Hold: true}}
		release := Change{Content: &Content{Follows: true, Alarm: &overdue, OnlyHeld: true}}
		want := func(when string, n int32) {
			t.Helper()
			time.Sleep(time.Minute)
			if fired.Load() != n {
				t.Errorf("%s: it has fired %d times, want %d", when, fired.Load(), n)
			}
		}
		w.change(hold, Done)
		want("held", 0)
		w.send("k", "Do", "when").want(fmt.Sprint(overdue.Scheduled))
		w.change(release, Done) // while the object is in memory
		want("released", 1)
		w.change(hold, Done) // the object equals the content, and lacks the alarm
		w.send("k", "Do", "cancel").want("")
		w.change(release, Done)
		want("deleted by the object before its release", 1)
		if n := w.h.Metrics().Alarms; n != 0 {
			t.Errorf("%d alarms are left", n)
		}
	})
}

// TestClassVersionIsNeverLowered lets one import wait for room in the lease, while another stores a
// higher version.
func TestClassVersionIsNeverLowered(t *testing.T) {
	inAlarms(t, Options{}, func(w *alarmTest) {
		store := func(key string, version int) {
			id := actor.ID{Class: "Probe", Key: key}
			if err := w.h.Store(context.Background(), fakeShard, id,
				&Content{Items: items("a"), Version: version}); err != nil {
				t.Error(err)
			}
		}
		busy := func(busy bool) {
			w.l.mu.Lock()
			defer w.l.mu.Unlock()
			w.l.busy = busy
		}
		busy(true)
		go store("low", 2)
		w.wait()
		busy(false)
		store("high", 3)
		w.wait()
		raw, _, _ := w.l.Get(shard.StateKey("Probe"))
		if v, _ := shard.DecodeVersion(raw); v != 3 {
			t.Errorf("the class's record says %d, and an object has version 3", v)
		}
	})
}

// TestReadAtTheEndOfTheLease: the lease ends before the host hears of it. A call that has not begun
// goes to the next owner, and one that has begun gets no reply out.
func TestReadAtTheEndOfTheLease(t *testing.T) {
	inAlarms(t, Options{}, func(w *alarmTest) {
		failReads := func() {
			w.l.mu.Lock()
			defer w.l.mu.Unlock()
			w.l.diskError = &shard.MovedError{Shard: fakeShard}
		}
		w.hooks.do["ignore"] = func(ctx context.Context, p *probe) (string, error) {
			failReads()
			_, _, _ = actor.Get[int](ctx, p.st, "other")
			return "nothing is there", nil
		}
		w.send("k", "Do", "ignore").fails(actor.ErrMoved, actor.MayHaveRun)
		w.nextOwner()
		failReads()
		w.send("k", "Read", nil).fails(actor.ErrNotOwner, actor.DidNotRun)
	}, actor.AllowStaleReplies())
}

func TestDeletionResetsAnObjectWhoseEventDoesNotEnd(t *testing.T) {
	inAlarms(t, Options{}, func(w *alarmTest) {
		end := make(chan struct{})
		defer close(end)
		w.hooks.do["wait"] = func(context.Context, *probe) (string, error) { <-end; return "", nil }
		w.send("k", "Add", int64(5)).want(int64(5))
		busy := w.send("k", "Do", "wait")
		ticket, _ := w.h.Ticket(fakeShard, probeK, patientLife)
		w.repeat(Change{Delete: true, Ticket: ticket}, Done)
		busy.fails(actor.ErrAborted, actor.Ran)
		w.send("k", "Add", int64(1)).want(int64(1))
	})
}

func TestDeletionGoesBeforeTheNextCallOfABusyObject(t *testing.T) {
	inAlarms(t, Options{}, func(w *alarmTest) {
		w.hooks.do["work"] = func(context.Context, *probe) (string, error) {
			time.Sleep(100 * time.Millisecond)
			return "", nil
		}
		w.send("k", "Add", int64(5)).want(int64(5))
		var calls []*pendingCall
		for range 50 {
			calls = append(calls, w.send("k", "Do", "work"))
			if len(calls) == 3 {
				go w.change(Change{Delete: true}, Done)
				w.wait()
			}
		}
		time.Sleep(time.Minute)
		for _, c := range calls {
			c.want("")
		}
		w.send("k", "Add", int64(1)).want(int64(1))
	})
}
