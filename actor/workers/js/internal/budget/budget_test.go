package budget

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/ring/util/memory"
)

const mib = 1 << 20

func newBudget() *Budget { return New(64*mib, slog.New(slog.DiscardHandler)) }

// fill takes memory for large holders until one is refused.
func fill(b *Budget) (all []*Account) {
	for {
		a := b.Account(Bodies)
		if !a.TryTake(mib) {
			return all
		}
		all = append(all, &a)
	}
}

func TestOneHolderLeavesHalfToOthers(t *testing.T) {
	b := newBudget()
	hog, other := b.Account(Calls), b.Account(Calls)
	for hog.TryTake(mib) {
	}
	if hog.held != 32*mib || !other.TryTake(28*mib) {
		t.Errorf("the holders have %d and %d bytes", hog.held, other.held)
	}
}

func TestLargeHoldersLeaveRoomForSmallOnes(t *testing.T) {
	b, small := newBudget(), 0
	fill(b)
	for a := b.Account(Calls); a.TryTake(Small); a = b.Account(Calls) {
		small++
	}
	if small != 16 || b.ledger.inFlight != b.Limit() {
		t.Errorf("%d small holders fit, and all have %d bytes", small, b.ledger.inFlight)
	}
}

func TestFullIsolatesLeaveRoomForDataInFlight(t *testing.T) {
	b := newBudget()
	b.Add(Isolates, 70*mib)
	if n := len(fill(b)); n != 12 || b.Room() >= 0 {
		t.Errorf("%d MiB fit, and the room is %d", n, b.Room())
	}
}

func TestWaiterGetsReleasedMemoryAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, began := newBudget(), time.Now()
		time.AfterFunc(time.Millisecond, fill(b)[0].Close)
		a := b.Account(Calls)
		err := a.Wait(t.Context(), mib)
		if err != nil || a.held != mib || time.Since(began) != time.Millisecond {
			t.Errorf("%v, with %d bytes after %v", err, a.held, time.Since(began))
		}
	})
}

func TestHoldersThatWaitForEachOtherAreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		b, began := New(64*mib, slog.New(slog.NewTextHandler(&log, nil))), time.Now()
		all, errs := fill(b), make(chan error)
		for _, a := range all {
			go func() { errs <- a.Wait(t.Context(), mib) }()
		}
		for range all {
			if err := <-errs; err != ErrFull || time.Since(began) != MaxWait {
				t.Errorf("%v after %v", err, time.Since(began))
			}
		}
		if u := b.Usage(); u.Waiting != 0 || u.Refused != 60 || b.wanted != 0 ||
			strings.Count(log.String(), "\n") != 1 {
			t.Errorf("%+v, and the log has:\n%s", u, &log)
		}
	})
}

func TestCancelledWaitIsNoRefusal(t *testing.T) {
	b := newBudget()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	err := fill(b)[0].Wait(ctx, mib)
	if u := b.Usage(); !errors.Is(err, context.Canceled) || u.Refused != 0 || u.Waiting != 0 {
		t.Errorf("%v, %+v", err, u)
	}
}

func TestIdleInstancesLeaveBeforeWorkIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, idleAt := newBudget(), time.Now().Add(time.Second)
		b.OnPressure(func() {
			if time.Now().After(idleAt) {
				b.Add(Isolates, -b.Excess())
			}
		})
		b.Add(Isolates, 48*mib)
		a := b.Account(Bodies)
		err := errors.Join(a.Wait(t.Context(), 50*mib), b.WaitRoom(t.Context(), mib))
		if err != nil {
			t.Error(err)
		}
	})
}

func TestClosedAccountCountsNothing(t *testing.T) {
	b := newBudget()
	a := b.Account(Sockets)
	a.Add(mib)
	a.Close()
	a.Release(mib)
	if err := a.Take(100 * mib); err != nil || b.ledger.inFlight != 0 {
		t.Errorf("%v, with %d bytes", err, b.ledger.inFlight)
	}
}

// limitsOf takes sizes in MiB, or 0 for none.
func limitsOf(goLimit, cgroup, machine int64) memory.Limits {
	size := func(n int64) int64 {
		if n == 0 {
			return memory.NoLimit
		}
		return n * mib
	}
	return memory.Limits{Go: size(goLimit), Cgroup: size(cgroup), Machine: size(machine)}
}

func TestDefaultStaysWithinMemoryHigh(t *testing.T) {
	for high, want := range map[int64]int{100: 256, 1024: 1024, 8000: 3000} {
		l := limitsOf(0, 0, 9000)
		l.High = high * mib
		if got := Default(l, 128*mib) / mib; got != want {
			t.Errorf("%+v: %d MiB, want %d", l, got, want)
		}
	}
}

func TestDefaultFollowsTheLowestLimit(t *testing.T) {
	for want, l := range map[int]memory.Limits{
		1024: limitsOf(0, 0, 0),
		3000: limitsOf(0, 0, 9000),
		341:  limitsOf(900, 1024, 9000),
		350:  limitsOf(700, 0, 9000),
		256:  limitsOf(0, 512, 9000),
	} {
		if got := Default(l, 128*mib) / mib; got != want {
			t.Errorf("%+v: %d MiB, want %d", l, got, want)
		}
	}
}
