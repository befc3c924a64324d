package store

import (
	"errors"
	"io"
	"log/slog"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// failing makes operations of a file system fail while on has an error.
type failing struct {
	on   atomic.Pointer[syscall.Errno]
	hits atomic.Int64
	what func(o errorfs.Op) bool
}

func (f *failing) set(err syscall.Errno) { f.on.Store(&err) }
func (f *failing) String() string        { return "failing" }

func (f *failing) MaybeError(o errorfs.Op) error {
	if err := f.on.Load(); err != nil && f.what(o) {
		f.hits.Add(1)
		return *err
	}
	return nil
}

func tables(o errorfs.Op) bool {
	return strings.HasSuffix(o.Path, ".sst") && (o.Kind == errorfs.OpCreate ||
		o.Kind == errorfs.OpFileWrite)
}

// unflushed returns a disk with a database whose only value is in the WAL, so the next Open must
// write a table.
func unflushed(t *testing.T) *vfs.MemFS {
	t.Helper()
	fs := vfs.NewCrashableMem()
	e, err := Open("/d", testOptions(fs))
	must(t, err)
	must(t, e.PutRecord("name", []byte("value")))
	clone := fs.CrashClone(vfs.CrashCloneCfg{})
	must(t, e.Close())
	return clone
}

// openLater opens a directory in the background. It returns the result of Open, or the message with
// which the process would end.
func openLater(opts Options) (opened chan *Engine, failed chan string) {
	opened, failed = make(chan *Engine, 1), make(chan string, 1)
	opts.Fatal = func(msg string) {
		failed <- msg
		select {}
	}
	go func() {
		e, err := Open("/d", opts)
		if err != nil {
			failed <- err.Error()
			return
		}
		opened <- e
	}()
	return opened, failed
}

// TestStartWithoutRoom: if a node cannot write a table at its start, it ends and says what is
// missing. Pebble alone would try forever.
func TestStartWithoutRoom(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	for _, tc := range []struct {
		errno syscall.Errno
		want  string
	}{
		{syscall.ENOSPC, "free some space"},
		{syscall.EDQUOT, "raise the quota"},
		{syscall.EMFILE, "ulimit -n"},
	} {
		t.Run(tc.errno.Error(), func(t *testing.T) {
			t.Parallel()
			disk := unflushed(t)
			f := &failing{what: tables}
			f.set(tc.errno)
			var log lines
			opts := testOptions(errorfs.Wrap(disk, f))
			opts.Logger = slog.New(slog.NewTextHandler(&log, nil))
			opts.flushPatience = retryPause
			opened, failed := openLater(opts)
			select {
			case <-opened:
				t.Fatal("Open returned without the table")
			case msg := <-failed:
				wantError(t, errors.New(msg), "data directory /d", tc.want, tc.errno.Error())
				if strings.Contains(msg, "damaged") {
					t.Errorf("nothing is damaged: %s", msg)
				}
			case <-time.After(30 * time.Second):
				t.Fatal("Open neither returns nor ends the process")
			}
			if f.hits.Load() > 100 || log.n.Load() > 5 {
				t.Errorf("%d attempts and %d lines of the log", f.hits.Load(), log.n.Load())
			}
			// Now there is space, and the old process is gone.
			e, err := Open("/d", testOptions(disk.CrashClone(vfs.CrashCloneCfg{})))
			must(t, err)
			if v, ok, err := e.Record("name"); string(v) != "value" || !ok || err != nil {
				t.Errorf("an acknowledged write is %q, %v, %v", v, ok, err)
			}
			must(t, e.Close())
		})
	}
}

// lines counts the lines of a log.
type lines struct{ n atomic.Int64 }

func (l *lines) Write(b []byte) (int, error) {
	l.n.Add(1)
	return len(b), nil
}

// TestShortShortage: a short shortage does not end a node.
func TestShortShortage(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	f := &failing{what: tables}
	f.set(syscall.EMFILE)
	opened, failed := openLater(testOptions(errorfs.Wrap(unflushed(t), f)))
	for f.hits.Load() < 3 {
		time.Sleep(time.Millisecond)
	}
	f.on.Store(nil)
	select {
	case e := <-opened:
		must(t, e.Close())
	case msg := <-failed:
		t.Fatal(msg)
	case <-time.After(30 * time.Second):
		t.Fatal("Open does not return")
	}
}

// TestFullWhileRunning: if tables cannot be written, a running node ends before its memtables are
// full. The WAL may still have space, because its files are reused.
func TestFullWhileRunning(t *testing.T) {
	t.Parallel()
	f := &failing{what: tables}
	fatal := make(chan string, 1)
	opts := testOptions(errorfs.Wrap(vfs.NewMem(), f))
	opts.flushPatience = retryPause
	opts.Fatal = func(msg string) {
		fatal <- msg
		select {}
	}
	e, err := Open("/d", opts) // never closed: its process is dead
	must(t, err)
	f.set(syscall.ENOSPC)
	go func() {
		for e.PutRecord("r", make([]byte, 100<<10)) == nil {
		}
	}()
	select {
	case msg := <-fatal:
		wantError(t, errors.New(msg), "data directory /d", "free some space")
	case <-time.After(30 * time.Second):
		t.Fatal("the node goes on")
	}
}

type noLocks struct{ vfs.FS }

func (noLocks) Lock(string) (io.Closer, error) { return nil, syscall.ENOLCK }

// TestShortagesAreNoDamage: an error that says nothing about the data is never called damage,
// whichever file it concerns.
func TestShortagesAreNoDamage(t *testing.T) {
	for _, errno := range []syscall.Errno{syscall.ENOSPC, syscall.EDQUOT, syscall.ENOMEM,
		syscall.EIO, syscall.EMFILE, syscall.ENFILE, syscall.EACCES, syscall.EROFS} {
		for _, file := range []string{".dbtmp", ".log", "MANIFEST-", "marker.", filePID,
			fileWatermark, fileFormat, "/db"} {
			f := &failing{what: func(o errorfs.Op) bool {
				return strings.Contains(o.Path, file) && (o.Kind == errorfs.OpCreate ||
					o.Kind == errorfs.OpOpen || o.Kind == errorfs.OpOpenDir ||
					o.Kind == errorfs.OpList)
			}}
			disk := unflushed(t)
			f.set(errno)
			opened, failed := openLater(testOptions(errorfs.Wrap(disk, f)))
			select {
			case e := <-opened:
				if f.hits.Load() > 0 && file != filePID {
					t.Errorf("%s, %v: nobody noticed", file, errno)
				}
				must(t, e.Close())
			case msg := <-failed:
				if strings.Contains(msg, "damaged") ||
					!strings.Contains(msg, "data directory /d") ||
					!strings.Contains(msg, errno.Error()) {
					t.Errorf("%s, %v: %s", file, errno, msg)
				}
			}
		}
	}
	_, err := Open("/d", testOptions(noLocks{vfs.NewMem()}))
	wantError(t, err, "/d", "no locks")
	if strings.Contains(err.Error(), "another process") {
		t.Error(err)
	}
}

// TestDisk: Disk reports a write that hangs, and the free space.
func TestDisk(t *testing.T) {
	var slow atomic.Bool
	hang := make(chan struct{})
	fs := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(o errorfs.Op) error {
		if isWAL(o.Path) && slow.Load() && (o.Kind == errorfs.OpFileSync ||
			o.Kind == errorfs.OpFileSyncData) {
			<-hang
		}
		return nil
	}))
	e, err := Open("/d", testOptions(fs))
	must(t, err)
	slow.Store(true)
	done := make(chan error, 1)
	go func() { done <- e.PutRecord("r", nil) }()
	for e.Disk().Stalled < 10*time.Millisecond {
		time.Sleep(time.Millisecond)
	}
	slow.Store(false)
	close(hang)
	must(t, <-done)
	must(t, e.Close())
	if d := e.Disk(); d.Stalled != 0 {
		t.Errorf("nothing is written, and %v", d)
	}
	e, err = Open(t.TempDir()+"/d", Options{Logger: quiet})
	must(t, err)
	if d := e.Disk(); d.Free == 0 || d.Total < d.Free {
		t.Errorf("a real disk has %+v", d)
	}
	must(t, e.Close())
	if (Disk{Free: 50, Total: 100}).Low() || !(Disk{Free: 4, Total: 100}).Low() || (Disk{}).Low() ||
		(Disk{Free: 20 << 30, Total: 1 << 40}).Low() {
		t.Error("low disks are not told from others")
	}
}

// Other programs have a directory named db too. Open must leave it alone.
func TestDatabaseOfAnotherProgram(t *testing.T) {
	for _, files := range [][]string{{"db/CURRENT"}, {"db/schema.rb", "Gemfile"}} {
		fs := vfs.NewMem()
		must(t, fs.MkdirAll("/d/db", 0o700))
		for _, name := range files {
			f, err := fs.Create("/d/"+name, vfs.WriteCategoryUnspecified)
			must(t, err)
			must(t, f.Close())
		}
		before := fs.String()
		_, err := Open("/d", testOptions(fs))
		if after := fs.String(); after != before {
			t.Fatalf("before:\n%s\nafter:\n%s", before, after)
		}
		wantError(t, err, "holds no Ringfence data")
	}
}

// An error of the system says nothing about the data, even if it is no known shortage.
func TestSystemErrorsAreNoDamage(t *testing.T) {
	f := &failing{what: func(o errorfs.Op) bool { return o.Path == "/d/"+fileWatermark }}
	f.set(syscall.ESTALE)
	_, err := Open("/d", testOptions(errorfs.Wrap(unflushed(t), f)))
	if !errors.Is(err, syscall.ESTALE) || strings.Contains(err.Error(), "damaged") {
		t.Fatal(err)
	}
}

// Pebble calls SyncTo for large tables on real files. If its errors went unnoticed, the flush would
// be repeated forever.
func TestFailedWriteBackIsNoticed(t *testing.T) {
	g := &diskGuard{}
	if _, err := (flushFile{fullFile{}, g}).SyncTo(1); err == nil || g.flush.Load() == nil {
		t.Errorf("the guard does not know of the error %v", err)
	}
}

type fullFile struct{ vfs.File }

func (fullFile) SyncTo(int64) (bool, error) { return false, syscall.ENOSPC }
