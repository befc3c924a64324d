package backup

import (
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/backuptest"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

func newWatcher() (_ *Service, stoodDown *atomic.Bool) {
	stoodDown = new(atomic.Bool)
	return New(Config{Bucket: bucket.NewMemory(), Logger: slog.New(slog.DiscardHandler),
		Ring: func() *ring.Ring { return nil },
		Succession: Succession{
			IsOverruled: func(ring.ClusterID) bool { return false },
			StandDown:   func(ring.ClusterID) { stoodDown.Store(true) },
			BeginWork:   func() {},
		}}), stoodDown
}

func TestTimerFromBeforeAPauseReleasesNoWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _ := newWatcher()
		b.beat.Store(time.Now().UnixMilli())
		before := b.holdWork()
		after := b.holdWork()

		before()
		if !b.HoldsWork() {
			t.Error("work runs before the node has looked")
		}
		after()
		if b.HoldsWork() {
			t.Error("work still waits")
		}
	})
}

func TestFileThatAPauseDelaysVoidsNoClaim(t *testing.T) {
	const pause = 20 * time.Second
	for age, want := range map[time.Duration]bool{time.Second: true, time.Minute: false} {
		synctest.Test(t, func(t *testing.T) {
			b, stoodDown := newWatcher()
			own := backuptest.New(t, b.Bucket(), 1, 1)
			own.Ahead = -time.Hour
			own.StorePoint()
			go b.WatchSuccessors(t.Context(), own.ID, func() {})
			synctest.Wait()

			next := backuptest.New(t, b.Bucket(), 2, 1)
			next.Origin = backup.Origin{Restored: true, Cluster: own.ID.String(), Replaces: true}
			next.StorePoint()
			own.Ahead = -pause - age
			own.StoreLog()
			b.beat.Store(time.Now().Add(-pause).UnixMilli())

			time.Sleep(beatEvery + time.Second)
			if stoodDown.Load() != want || b.HoldsWork() != want {
				t.Errorf("with a file from %v before the pause: stood down %v, holds work %v", age,
					stoodDown.Load(), b.HoldsWork())
			}
		})
	}
}
