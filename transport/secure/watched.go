package secure

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/ring/util/sleep"
)

// lookPause is the minimum time between two checks for changed files.
const lookPause = time.Second

// contents are parsed files.
type contents[T any] interface {
	// states returns at least one state. The first is the one that a renewal can fail for.
	states() []State
	// replaces returns an error if a process that runs with old must keep that.
	replaces(old T) error
}

// source says where contents come from.
type source[T any] struct {
	paths    []string
	optional []string // those of paths that are empty if they are missing
	// complete, if not nil, may replace some of the files that were read.
	complete func([]file) ([]file, error)
	parse    func([]file) (T, error)
	// settle takes new contents only when two checks in a row have found them. It is for files that
	// look valid while they are half written.
	settle bool
}

func in(dir string, names ...string) (paths []string) {
	for _, name := range names {
		paths = append(paths, filepath.Join(dir, name))
	}
	return paths
}

func (s *source[T]) read() (files []file, err error) {
	for _, path := range s.paths {
		b, failed := os.ReadFile(path)
		if slices.Contains(s.optional, path) && errors.Is(failed, fs.ErrNotExist) {
			failed = nil
		}
		files, err = append(files, file{path, b}), errors.Join(err, failed)
	}
	if err == nil && s.complete != nil {
		return s.complete(files)
	}
	return files, err
}

// watched caches the parsed contents of some files, and reloads them when they change.
type watched[T contents[T]] struct {
	source[T]
	log *slog.Logger

	mu       sync.Mutex
	looked   time.Time
	used     []file // what now was parsed from
	seen     []file // the newest contents, even if they cannot be used
	now      T
	failed   string // why seen is not in use
	reminder reminder
}

// watch reads the files for the first time. log may be nil.
func watch[T contents[T]](s source[T], log *slog.Logger) (*watched[T], error) {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	w := &watched[T]{source: s, log: log, looked: time.Now()}
	var err error
	if w.used, err = w.read(); err != nil {
		return nil, err
	}
	w.seen = w.used
	w.now, err = w.parse(w.used)
	return w, err
}

// current returns the newest valid contents.
func (w *watched[T]) current() T {
	now, _ := w.status()
	return now
}

// states returns the states of the newest valid contents.
func (w *watched[T]) states() []State {
	now, failed := w.status()
	all := now.states()
	all[0].Failed = failed
	return all
}

// run checks the files until ctx ends. Without it, only their use does. A process that makes no new
// connections would then neither notice a renewal nor warn.
func (w *watched[T]) run(ctx context.Context) {
	for sleep.For(ctx, lookPause) == nil {
		w.status()
	}
}

// status returns the newest valid contents, and why the files on disk are not in use. It checks for
// changes at most once per lookPause.
func (w *watched[T]) status() (now T, failed string) {
	var notes []note
	w.mu.Lock()
	if time.Since(w.looked) >= lookPause {
		w.looked = time.Now()
		notes = w.look()
	}
	now, failed = w.now, w.failed
	w.mu.Unlock()
	for _, n := range notes {
		w.log.Log(context.Background(), n.level, n.text, n.attrs...)
	}
	return now, failed
}

// look takes new files if they are valid, and returns what to log. Invalid files are tried again
// each time, because they may become valid with time.
func (w *watched[T]) look() (notes []note) {
	seen, err := w.read()
	settled, failedBefore := sameFiles(seen, w.seen), w.failed != ""
	w.seen, w.failed = seen, ""
	if err == nil && !sameFiles(seen, w.used) {
		var next T
		if next, err = w.parse(seen); err == nil {
			err = next.replaces(w.now)
		}
		if err == nil && (settled || !w.settle) {
			w.now, w.used = next, seen
			notes = append(notes, renewed(next.states()[0]))
		}
	}
	states := w.now.states()
	if err != nil {
		w.failed = err.Error()
	}
	// Files are replaced one at a time, so they may be inconsistent for a moment. Warn only if the
	// next check fails too.
	if failedBefore {
		states[0].Failed = w.failed
	}
	return append(notes, w.reminder.due(states, w.looked)...)
}

func sameFiles(a, b []file) bool {
	return slices.EqualFunc(a, b, func(a, b file) bool { return bytes.Equal(a.data, b.data) })
}
