package backupcmd

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	_ "github.com/ringfence/ringfence/actor/sqlite" // the mirror's driver
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/store/backup/backuptest"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

// cancelOnWrite ends a command when it prints a round.
type cancelOnWrite context.CancelFunc

func (cancel cancelOnWrite) Write(p []byte) (int, error) {
	cancel()
	return len(p), nil
}

func TestOnlyANewMirrorGivesUpOnAFailingBucket(t *testing.T) {
	files := bucket.NewMemory()
	order(backuptest.New(t, files, 1, 1))
	errPage := errors.New("a proxy's page")
	var failures atomic.Int32
	files.Before = func(context.Context, string, string) error {
		if failures.Add(-1) >= 0 {
			return errPage
		}
		return nil
	}

	f := &mirrorFlags{keys: new(keyFiles), follow: true, every: time.Millisecond}
	f.cfg.Bucket = files
	f.cfg.Out = filepath.Join(t.TempDir(), "all.db")
	for i, start := range []struct {
		failures int32
		want     error
	}{{10, errPage}, {0, nil}, {10, nil}} {
		failures.Store(start.failures)
		ctx, cancel := context.WithCancel(t.Context())
		err := runMirror(ctx, &shell.App{Out: cancelOnWrite(cancel), Err: io.Discard}, f)
		cancel()
		if !errors.Is(err, start.want) {
			t.Errorf("start %d: got %v, want %v", i, err, start.want)
		}
	}
}

// A supervisor may stop a mirror at any time, and takes an error for a failure of the service.
func TestMirrorMayBeStoppedWhileItOpensItsFile(t *testing.T) {
	files := bucket.NewMemory()
	order(backuptest.New(t, files, 1, 1))
	f := &mirrorFlags{keys: new(keyFiles), every: time.Millisecond}
	f.cfg.Bucket = files
	f.cfg.Out = filepath.Join(t.TempDir(), "all.db")
	a := &shell.App{Out: io.Discard, Err: io.Discard}
	if err := runMirror(t.Context(), a, f); err != nil {
		t.Fatal(err)
	}

	stopped, stop := context.WithCancel(t.Context())
	stop()
	err := runMirror(stopped, a, f)
	if err == nil || !strings.HasPrefix(err.Error(), "interrupted") {
		t.Errorf("one round: got %v, want an interruption", err)
	}
	f.follow = true
	if err := runMirror(stopped, a, f); err != nil {
		t.Errorf("with --follow: %v", err)
	}
}
