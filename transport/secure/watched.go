package secure

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

// lookPause is the minimum time between two checks for changed files.
const lookPause = time.Second

// watched caches the parsed contents of some files, and reloads them when they change.
type watched[T any] struct {
	dir   string
	names []string
	parse func(dir string, files [][]byte) (T, error)
	log   *slog.Logger

	mu     sync.Mutex
	looked time.Time
	seen   [][]byte // the newest contents, even if they cannot be used
	failed int      // checks in a row at which seen could not be used
	why    string   // seen cannot be used
	now    T
}

// watch reads the files for the first time.
func watch[T any](dir string, names []string, parse func(string, [][]byte) (T, error),
	log *slog.Logger) (*watched[T], error) {
	w := &watched[T]{dir: dir, names: names, parse: parse, log: log, looked: time.Now()}
	var err error
	if w.seen, err = w.read(); err != nil {
		return nil, err
	}
	w.now, err = parse(dir, w.seen)
	return w, err
}

func (w *watched[T]) read() (files [][]byte, err error) {
	for _, name := range w.names {
		b, failed := os.ReadFile(filepath.Join(w.dir, name))
		files, err = append(files, b), errors.Join(err, failed)
	}
	return files, err
}

// current returns the newest valid contents. It checks for changes itself, at most once per
// lookPause, so no goroutine has to watch the files.
func (w *watched[T]) current() T {
	now, _ := w.status()
	return now
}

// status is current, and also says why the files on disk are not in use.
func (w *watched[T]) status() (now T, failed string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now = w.look()
	return now, w.why
}

func (w *watched[T]) look() T {
	if time.Since(w.looked) < lookPause {
		return w.now
	}
	w.looked = time.Now()
	seen, err := w.read()
	same := slices.EqualFunc(seen, w.seen, bytes.Equal)
	if same && w.failed == 0 { // invalid files are tried again: they may become valid with time
		return w.now
	}
	next := w.now
	if err == nil {
		next, err = w.parse(w.dir, seen)
	}
	// Files are replaced one at a time, so they may be inconsistent for a moment. Warn only if the
	// next check finds the same invalid contents.
	if !same {
		w.seen, w.failed = seen, 0
	}
	w.failed++
	if w.why = ""; err != nil {
		w.why = err.Error()
	}
	switch {
	case err == nil:
		w.now, w.failed = next, 0
		w.log.Info("new certificates are in use", "directory", w.dir)
	case w.failed == 2:
		w.log.Warn("the new certificates cannot be used; the old ones stay in use", "error", err)
	}
	return w.now
}
