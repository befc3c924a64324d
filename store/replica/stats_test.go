package replica

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/store/replica/group"
)

func TestBusyTimeCountsWorkButNoWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		d := NewDriver(DriverConfig{Engine: openSmallJournal(t, vfs.NewMem(), 0), Node: 1,
			Timing: group.LANTiming, Logger: slog.New(slog.DiscardHandler),
			Now: func() time.Duration { return time.Since(began) }})
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- d.Run(ctx) }()

		const work = 30 * time.Millisecond
		for range 2 {
			d.inbox.call(func() { <-time.After(work) })
			<-time.After(time.Second)
		}
		if got := d.Stats().Busy; got != 2*work {
			t.Errorf("the driver was busy for %v, want %v", got, 2*work)
		}

		cancel()
		noErr(t, <-done)
	})
}
