package acme

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func newLocks(v store) *locks { return &locks{vault: v, seen: map[string]sighting{}} }

// contend tries to take a lock for a time, and returns nil if that fails.
func contend(t *testing.T, l *locks, d time.Duration) (held context.Context, unlock func()) {
	for end := time.Now().Add(d); unlock == nil && time.Now().Before(end); time.Sleep(roundTime) {
		held, unlock, _ = l.tryLock(t.Context(), "a")
	}
	return held, unlock
}

func TestLockLastsAsLongAsItsHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newMemory()
		holders := &cutOff{memory: v}
		a, b := newLocks(holders), newLocks(v)
		held, unlock := contend(t, a, time.Second)
		if _, taken := contend(t, b, time.Hour); taken != nil {
			t.Fatal("a lock was taken from a live holder")
		}
		v.down.Store(true)
		contend(t, b, time.Minute)
		v.down.Store(false)
		if _, taken := contend(t, b, time.Minute); taken != nil || held.Err() != nil {
			t.Fatal("a lock has not outlived an outage")
		}
		holders.cut.Store(true)
		_, taken := contend(t, b, staleTime+beatTime)
		if taken == nil {
			t.Fatal("the lock of a silent holder stays")
		}
		holders.cut.Store(false)
		<-held.Done()
		unlock()
		if _, again := contend(t, a, time.Minute); again != nil {
			t.Fatal("the old holder has removed the lock of the new one")
		}
		taken()
		if _, unlock = contend(t, a, roundTime); unlock == nil {
			t.Fatal("a released lock stays")
		}
		unlock()
	})
}

func TestEverythingExistsDuringAnOutage(t *testing.T) {
	v := newMemory()
	s := &storage{vault: v, get: v.Get}
	before := s.Exists(t.Context(), "a")
	v.down.Store(true)
	if before || !s.Exists(t.Context(), "a") {
		t.Error("an outage looks like a missing value")
	}
}
