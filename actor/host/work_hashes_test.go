package host

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
)

// All sleeps in this file are of the bubble's clock.

// addKeyed adds 1 to the object k in n calls, with the keys prefix0, prefix1 and so on.
func (w *world) addKeyed(prefix string, n int) {
	for i := range n {
		if !w.send("k", "Add", int64(1), withKey(fmt.Sprint(prefix, i))).answered() {
			w.t.Fatalf("call %d has no answer", i)
		}
	}
}

// wantKeys checks how many full records and hashes the object k has, and that it has a sweep and an
// entry in the due index exactly if it has hashes.
func (w *world) wantKeys(full, hashes int) {
	w.t.Helper()
	w.wait()
	w.l.mu.Lock()
	defer w.l.mu.Unlock()

	var got [4]int
	for key := range w.l.data {
		for i, record := range []byte{shard.MetaReply, shard.MetaHashes, shard.MetaSweep} {
			if strings.HasPrefix(key, string(shard.MetaKey("Probe", "k", record))) {
				got[i]++
			}
		}
		if _, _, _, part, _ := shard.ParseDueKey([]byte(key)); part == shard.PartHashes {
			got[3]++
		}
	}
	if want := [4]int{full, hashes, min(hashes, 1), min(hashes, 1)}; got != want {
		w.t.Fatalf("got %v records, hashes, sweeps and entries, want %v", got, want)
	}
}

// retryOf makes a call the client's own retry of an attempt at a time.
func retryOf(first time.Time) func(*Call) {
	return func(c *Call) { c.Repeated, c.FirstSent = true, uint32(first.Unix()) }
}

func TestKeysStayForADayAndThenGoWithoutACall(t *testing.T) {
	const older = 9000 // several pages of a sweep
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		w.l.auto = true
		w.addKeyed("a", 100)
		time.Sleep(12 * time.Hour)
		w.addKeyed("b", older+actor.IdempotentKeys-100)
		w.wantKeys(actor.IdempotentKeys, older)

		time.Sleep(12*time.Hour - time.Minute)
		w.takeOver(true)
		w.send("k", "Add", int64(1), withKey("a0")).want(int64(1))
		w.send("k", "Add", int64(1), withKey("b0")).want(int64(101))
		w.send("k", "Add", int64(2), withKey("b0")).fails(actor.ErrBadArgument, actor.DidNotRun)
		w.send("k", "Read", nil, withKey("b0")).fails(actor.ErrBadArgument, actor.DidNotRun)

		made := w.hooks.made.Load()
		time.Sleep(time.Hour)
		w.wantKeys(actor.IdempotentKeys, older-100)
		time.Sleep(12 * time.Hour)
		w.wantKeys(actor.IdempotentKeys, 0)
		if w.hooks.made.Load() != made {
			t.Error("a sweep has run the constructor")
		}

		const total = int64(older + actor.IdempotentKeys)
		w.send("k", "Add", int64(1), withKey(fmt.Sprint("b", older-100))).want(int64(older + 1))
		w.send("k", "Add", int64(1), withKey("a0")).want(total + 1)
		w.wantKeys(actor.IdempotentKeys, 0) // the key that it has pushed out was too old to keep
	})
}

func TestClassChoosesHowLongKeysStay(t *testing.T) {
	for _, life := range []time.Duration{5 * time.Second, 7 * 24 * time.Hour} {
		inWorld(t, Options{}, func(t *testing.T, w *world) {
			w.l.auto = true
			w.addKeyed("", actor.IdempotentKeys+3)
			time.Sleep(life - time.Second)
			w.wantKeys(actor.IdempotentKeys, 3)
			time.Sleep(2 * time.Second)
			w.wantKeys(actor.IdempotentKeys, 0)
		}, actor.IdempotencyTTL(life))
	}
}

func TestOlderKeysKeepSmallRepliesAndErrors(t *testing.T) {
	small := strings.Repeat("x", actor.IdempotentSmallBytes-3) // with msgpack's head
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		w.l.auto = true
		runs := 0
		for name, reply := range map[string]string{"small": small, "large": small + "x", "fails": ""} {
			w.hooks.do[name] = func(context.Context, *probe) (string, error) {
				runs++
				if reply == "" {
					return "", actor.Fail("sold-out", "none left")
				}
				return reply, nil
			}
			w.send("k", "Do", name, withKey(name)).answered()
		}
		w.addKeyed("", actor.IdempotentKeys)

		w.send("k", "Do", "small", withKey("small")).want(small)
		w.send("k", "Do", "large", withKey("large")).fails(actor.ErrNotStored, actor.Ran)
		w.send("k", "Do", "fails", withKey("fails")).fails(actor.Fail("sold-out", ""), actor.Ran)
		if runs != 3 {
			t.Errorf("3 keys have run %d times", runs)
		}
	})
}

func TestOlderKeyStillBelongsToItsUser(t *testing.T) {
	as := func(name string) func(*Call) {
		return func(c *Call) { c.Caller = &actor.Principal{Role: "user", Name: name} }
	}
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		w.l.auto = true
		w.send("k", "Add", int64(1), withKey("mine"), as("ann")).want(int64(1))
		w.addKeyed("", actor.IdempotentKeys)
		w.send("k", "Add", int64(1), withKey("mine"), as("ann")).want(int64(1))
		w.send("k", "Add", int64(1), withKey("mine"), as("bob")).
			fails(actor.ErrBadArgument, actor.DidNotRun)
	})
}

func TestRetryThatOutlivesItsKeyMayHaveRun(t *testing.T) {
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		w.l.auto = true
		first := time.Now()
		w.addKeyed("", actor.IdempotentKeys+1)
		w.send("k", "Read", nil, withKey("lost"), retryOf(first)).
			want(int64(actor.IdempotentKeys + 1))

		time.Sleep(2 * time.Minute)
		w.wantKeys(actor.IdempotentKeys, 0)
		e := w.send("k", "Add", int64(1), withKey("0"), retryOf(first)).
			fails(actor.ErrInterrupted, actor.MayHaveRun)
		if e.Retryable {
			t.Error("the client would send it again")
		}
		w.send("k", "Add", int64(1), withKey("5"), retryOf(first)).want(int64(6))

		// The newest keys reach back to before this attempt, so the object knows.
		second := time.Now()
		time.Sleep(time.Hour)
		w.send("k", "Add", int64(1), withKey("late"), retryOf(second)).
			want(int64(actor.IdempotentKeys + 2))
	}, actor.IdempotencyTTL(time.Minute))
}

func TestMixedClusterGetsNoHashesAndRepeatsNothingUnsure(t *testing.T) {
	var upgraded atomic.Bool
	inWorld(t, Options{IsUpgraded: upgraded.Load}, func(t *testing.T, w *world) {
		w.l.auto = true
		first := time.Now()
		w.addKeyed("a", actor.IdempotentKeys-1)
		w.send("k", "Add", int64(1), withKey("lost"), retryOf(first)).want(int64(actor.IdempotentKeys))
		w.addKeyed("b", 5)
		w.wantKeys(actor.IdempotentKeys, 0)
		w.send("k", "Add", int64(1), withKey("a0"), retryOf(first)).
			fails(actor.ErrInterrupted, actor.MayHaveRun)

		upgraded.Store(true)
		w.addKeyed("c", 5)
		w.wantKeys(actor.IdempotentKeys, 5)
		w.send("k", "Add", int64(1), withKey("a5")).want(int64(6))
	})
}

func TestDoubtfulClockRemovesNoKeys(t *testing.T) {
	var far atomic.Bool
	inWorld(t, Options{ClockIsFar: far.Load}, func(t *testing.T, w *world) {
		w.l.auto = true
		w.addKeyed("a", actor.IdempotentKeys+1)
		far.Store(true)
		time.Sleep(3 * time.Minute)
		w.addKeyed("b", 1)
		w.wantKeys(actor.IdempotentKeys, 2)

		// A node that is alone sees only the leap.
		w.h.reviewer.lead.Add(-time.Hour.Milliseconds())
		far.Store(false)
		time.Sleep(sweepAfter - time.Minute)
		w.wantKeys(actor.IdempotentKeys, 2)
		time.Sleep(2 * time.Minute)
		w.wantKeys(actor.IdempotentKeys, 0)
	}, actor.IdempotencyTTL(time.Minute))
}

func TestCallersGetTimeToRepeatAfterAnOutage(t *testing.T) {
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		w.l.auto = true
		w.addKeyed("", actor.IdempotentKeys+1)
		w.l.lose()
		time.Sleep(48 * time.Hour)
		w.open(2, true)
		time.Sleep(sweepAfter - time.Minute)
		w.send("k", "Add", int64(1), withKey("0")).want(int64(1))
		time.Sleep(2 * time.Minute)
		w.wantKeys(actor.IdempotentKeys, 0)
	})
}

func TestKeysOutliveAnExpiryWithoutTheirReplies(t *testing.T) {
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		w.l.auto = true
		w.hooks.do["expire"] = func(ctx context.Context, p *probe) (string, error) {
			return "secret", p.st.SetExpiry(ctx, time.Now().Add(time.Minute))
		}
		w.send("k", "Do", "expire", withKey("1")).want("secret")
		time.Sleep(2 * time.Minute)
		w.wantKeys(0, 1)
		w.send("k", "Do", "expire", withKey("1")).fails(actor.ErrNotStored, actor.Ran)
		time.Sleep(24 * time.Hour)
		w.wantKeys(0, 0)
	})
}

func TestDeletionRemovesOlderKeysAndTheirSweep(t *testing.T) {
	for _, older := range []int{1, 100} { // one by one, and as a range
		inWorld(t, Options{}, func(t *testing.T, w *world) {
			w.l.auto = true
			w.addKeyed("", actor.IdempotentKeys+older)
			if err := w.h.Delete(t.Context(), fakeShard, probeK); err != nil {
				t.Fatal(err)
			}
			w.wantKeys(0, 0)
			w.send("k", "Add", int64(1), withKey("0")).want(int64(1))
		})
	}
}

// The memory of the ledger must not depend on a record's staying among the newest.
func TestCallThatWaitsWhileItsKeyIsPushedOutRunsOnce(t *testing.T) {
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		w.l.auto = true
		gate := make(chan struct{})
		w.hooks.do["wait"] = func(ctx context.Context, p *probe) (string, error) {
			return "done", p.s.Await(ctx, func(context.Context) error { <-gate; return nil })
		}
		ends := w.send("k", "Do", "wait", withKey("ends"))
		w.addKeyed("a", actor.IdempotentKeys)
		gate <- struct{}{}
		ends.want("done")

		w.send("k", "Do", "wait", withKey("cut"))
		w.addKeyed("b", actor.IdempotentKeys+1)
		w.takeOver(true)
		close(gate)
		w.send("k", "Do", "wait", withKey("ends")).want("done")
		w.send("k", "Do", "wait", withKey("cut")).fails(actor.ErrInterrupted, actor.MayHaveRun)
	}, actor.Interleaved())
}
