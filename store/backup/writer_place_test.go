package backup

import (
	"context"
	"errors"
	"testing"
	"time"
)

// takeFull does what `backup now --full` does, and verifies the share at once.
func (l *life) takeFull() {
	l.t.Helper()
	l.acked = nil
	if l.w != nil {
		l.w.Full()
	}
	l.work(time.Hour)
	r, err := l.open().Verify(l.t.Context(), l.t.TempDir(), nil)
	if err != nil || len(r.Faults) > 0 {
		l.t.Fatalf("%+v, %v", r, err)
	}
	l.must(l.check())
}

func TestFullBackupInAnEmptiedBucketIsSound(t *testing.T) {
	l := newLife(t, 1, 7*oneDay, true)
	l.work(oneDay)
	for _, path := range l.paths("", "") {
		l.change(path, remove)
	}
	l.takeFull()
	if base := l.w.head.Log.Shards[0].Base; base != 0 {
		t.Errorf("the first file names base %d, which is gone", base)
	}
}

func TestOlderBackupBelowTheMountIsNotContinued(t *testing.T) {
	l := newLife(t, 1, 7*oneDay, true)
	l.disk.away.Store(true)
	l.work(oneDay)
	l.disk.away.Store(false)
	l.takeFull()
	for _, restart := range []bool{false, true, false} {
		l.disk.away.Store(true)
		if restart {
			l.w = nil
		}
		if err := l.step(time.Hour, time.Hour); !errors.Is(err, ErrGone) {
			t.Fatalf("without the mount, restart %v: %v", restart, err)
		}
		l.disk.away.Store(false)
		l.work(time.Hour)
	}
	l.must(l.check())
}

func TestFullBackupAcceptsABucketThatWasRolledBack(t *testing.T) {
	l := newLife(t, 1, 7*oneDay, true)
	l.work(8 * time.Hour)
	l.must(l.restart())
	l.work(time.Hour)
	l.change(l.w.State().File, remove)
	wantText(t, l.restart(), "backup now --full")
	l.takeFull()
	l.must(l.restart())
}

func TestFileThatLandsBelowTheMountIsNoLandmark(t *testing.T) {
	l := newLife(t, 1, 7*oneDay, true)
	l.work(oneDay)
	l.must(l.restart())
	l.bucket.Before = func(context.Context, string, string) error {
		l.disk.away.Store(true) // just after the writer's look
		return nil
	}
	l.round(l.w, time.Hour, true)
	l.bucket.Before = nil
	l.disk.away.Store(false)
	l.work(oneDay)
	if st := l.w.State(); st.Lacking > 0 {
		t.Errorf("%+v", st)
	}
}
