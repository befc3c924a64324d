package host

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// deliverOne delivers the first message of a shard to Probe/k. It adds 1.
func (w *alarmTest) deliverOne(from ring.ShardID) {
	e := post.Envelope{From: actor.ID{Class: "Probe", Key: "sender"},
		Seq: post.Seq{Token: 1, Count: 1}, Message: post.Message{To: probeK, Method: "Add",
			Arg: []byte{1}, Origin: post.Origin{Shard: from}}}
	w.send("k", post.MethodPrefix+"Add", e.Encode())
	w.wait()
}

func (w *alarmTest) expireSoon() {
	w.do("k", func(ctx context.Context, st *actor.Storage) error {
		return st.SetExpiry(ctx, time.Now().Add(time.Second))
	})
	time.Sleep(2 * time.Second)
}

// readNumber returns the number of Probe/k, as an event sees it.
func (w *alarmTest) readNumber() (n int64) {
	w.do("k", func(ctx context.Context, st *actor.Storage) error {
		_, err := st.Get(ctx, "n", &n)
		return err
	}).want("")
	return n
}

func TestReceiptsOutliveAnExpiry(t *testing.T) {
	inAlarms(t, Options{}, func(w *alarmTest) {
		w.deliverOne(1)
		w.send("k", "Read", nil).want(int64(1))
		w.expireSoon()
		w.nextOwner()
		w.deliverOne(1)
		if ids, _, err := stored.Objects(w.l, stored.Query{Limit: 9}); len(ids) > 0 || err != nil {
			w.t.Errorf("the list has %v, %v", ids, err)
		}
		w.send("k", "Read", nil).want(int64(0))
		w.deliverOne(2)
		w.send("k", "Read", nil).want(int64(1))
	})
}

// The week is over when the node starts, as after a late restore.
func TestOverdueReceiptsWaitForTheirSenders(t *testing.T) {
	inAlarms(t, Options{}, func(w *alarmTest) {
		w.deliverOne(1)
		<-w.h.open(fakeShard).deliverChore(&chore{Call: Call{Object: probeK},
			plan: func(r *run) ([]shard.Write, error) {
				return r.work().ExpireReceipts(nowMilli() - 2*work.ReceiptsLife)
			}}, 0)
		time.Sleep(sweepAfter - time.Second)
		w.deliverOne(1)
		time.Sleep(time.Minute)
		w.send("k", "Read", nil).want(int64(1))
		if has, err := stored.UsesMessages(w.l, probeK); has || err != nil {
			w.t.Errorf("receipts are left: %t, %v", has, err)
		}
	})
}

func checkExpiryWithAFarClock(t *testing.T) (err error) {
	var far atomic.Bool
	far.Store(true)
	inAlarms(t, Options{ClockIsFar: far.Load}, func(w *alarmTest) {
		w.send("k", "Add", int64(5)).want(int64(5))
		w.expireSoon()
		time.Sleep(time.Minute)
		got := []int64{w.readNumber()}
		far.Store(false) // as doctor advises
		time.Sleep(2 * clockPause)
		keys, _ := w.stored("k")
		if got = append(got, int64(len(keys))); !slices.Equal(got, []int64{5, 0}) {
			err = fmt.Errorf("the number with a far clock, and the keys with a good one: %v", got)
		}
	})
	return err
}

func TestIdleObjectsOutliveALeapOfTheClockForAWhile(t *testing.T) {
	inAlarms(t, Options{}, func(w *alarmTest) {
		w.send("k", "Add", int64(5)).want(int64(5))
		w.h.reviewer.lead.Add(-time.Hour.Milliseconds())
		w.expireSoon()

		time.Sleep(sweepAfter - time.Minute)
		if w.h.counts.expired.Load() != 0 {
			t.Error("the object was deleted before anybody could correct the clock")
		}
		time.Sleep(2 * time.Minute)
		if w.h.counts.expired.Load() != 1 {
			t.Error("the clock has stayed, and so has the object")
		}
	})
}

func TestUnsafeClockHoldsCallsForAWhileAndDueWorkForGood(t *testing.T) {
	var unsafe atomic.Bool
	inWorld(t, Options{ClockIsUnsafe: unsafe.Load}, func(t *testing.T, w *world) {
		w.hooks.alarm = func(ctx context.Context, p *probe, _ actor.AlarmInfo) error {
			if _, err := p.Add(ctx, 1); err != nil {
				return err
			}
			unsafe.Store(true) // as if it jumped during the event
			defer unsafe.Store(false)
			if p.s.Storage().SetExpiry(ctx, time.Now()) == nil {
				t.Error("an unsafe clock has set an expiry")
			}
			return nil
		}
		w.hooks.do["arm"] = func(ctx context.Context, p *probe) (string, error) {
			return "", p.s.Storage().SetAlarm(ctx, time.Now().Add(time.Second))
		}
		w.hooks.publish()
		w.open(2, true)
		w.wait()
		w.send("k", "Do", "arm").want("")
		unsafe.Store(true)
		began := time.Now()
		c := w.send("k", "Read", nil)
		time.Sleep(clockWait - clockLook)
		c.held()
		time.Sleep(time.Minute - time.Since(began))
		c.want(int64(0))
		w.send("k", "Read", nil).want(int64(0))
		unsafe.Store(false) // as the error advises
		time.Sleep(time.Second)
		w.send("k", "Read", nil).want(int64(1))
	})
}

func TestAFarClockExpiresNothing(t *testing.T) {
	if err := checkExpiryWithAFarClock(t); err != nil {
		t.Error(err)
	}
}
