package dev

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fsnotify/fsnotify"
)

// quietTime is how long nothing may change before a change counts as complete. Editors and tools
// write several files, or one file in several steps.
const quietTime = 50 * time.Millisecond

// Watcher notices changes of a program's files.
type Watcher struct {
	Changed <-chan struct{} // has room for one

	changed chan<- struct{}
	notify  *fsnotify.Watcher
	dir     string   // the working directory
	trees   []string // all Go files in and below them count
	files   atomic.Pointer[Files]

	mu      sync.Mutex
	watched map[string]fs.FileInfo // see renew; nil for a directory that is not there
}

// Watch watches the Go files in dir, and those in and below trees. Follow adds others. The caller
// must call Close.
func Watch(dir string, trees []string) (*Watcher, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	n, err := fsnotify.NewWatcher()
	if err != nil {
		return nil, err
	}
	changed := make(chan struct{}, 1)
	w := &Watcher{Changed: changed, changed: changed, notify: n, dir: dir}
	for _, tree := range trees {
		if tree, err = filepath.Abs(tree); err != nil {
			n.Close()
			return nil, err
		}
		w.trees = append(w.trees, tree)
	}
	if err := w.Follow(&Files{packages: map[string]bool{dir: true}}); err != nil {
		n.Close()
		return nil, err
	}
	lost := make(chan struct{}, 1)
	go w.readErrors(lost)
	go w.run(lost)
	return w, nil
}

// Close ends the watcher.
func (w *Watcher) Close() error { return w.notify.Close() }

// Follow watches f instead of the files that were followed before.
func (w *Watcher) Follow(f *Files) error {
	if f.partial { // a replaced module may be gone only for a moment
		f.keep(w.files.Load())
	}
	w.files.Store(f)
	added, err := w.renew()
	// Nothing watched these directories during the build.
	if slices.ContainsFunc(added, func(dir string) bool {
		return slices.Contains(f.missing, dir) || !f.listed.IsZero() && w.newer(dir, f.listed)
	}) {
		w.Signal()
	}
	return err
}

// newer reports whether a file that counts was written in dir after a time.
func (w *Watcher) newer(dir string, than time.Time) bool {
	entries, _ := os.ReadDir(dir) // if it has gone, the one above it has an event
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		info, err := e.Info()
		return err == nil && info.ModTime().After(than) && w.counts(filepath.Join(dir, e.Name()))
	})
}

// Signal reports a change.
func (w *Watcher) Signal() {
	select {
	case w.changed <- struct{}{}:
	default:
	}
}

// ignored reports whether the command go looks for no packages in a directory.
func ignored(name string) bool {
	return hidden(name) || name == "testdata" || name == "node_modules"
}

// readErrors has a goroutine of its own: fsnotify may hold the lock that renew needs while it
// reports an error.
func (w *Watcher) readErrors(lost chan<- struct{}) {
	for range w.notify.Errors {
		select {
		case lost <- struct{}{}:
		default:
		}
	}
}

func (w *Watcher) run(lost <-chan struct{}) {
	var quiet <-chan time.Time
	for {
		select {
		case e, ok := <-w.notify.Events:
			if !ok {
				return
			}
			if e.Has(fsnotify.Create|fsnotify.Remove|fsnotify.Rename) && w.follows(e.Name) ||
				e.Op != fsnotify.Chmod && w.counts(e.Name) {
				quiet = time.After(quietTime)
			}
		case <-lost: // events were lost
			quiet = time.After(quietTime)
		case <-quiet:
			quiet = nil
			// Before the signal: the build sees the files of now, and the watches see later ones.
			_, _ = w.renew() // the next Follow reports the error
			w.Signal()
		}
	}
}

// counts reports whether the program may be another one because of a file.
func (w *Watcher) counts(file string) bool {
	f, dir, name := w.files.Load(), filepath.Dir(file), filepath.Base(file)
	embeds, _ := f.embeds(file)
	switch {
	case f.single[file] || embeds:
		return true
	case ignored(name): // but a pattern may lead through it
	case f.assets[dir]:
		return true
	case strings.HasSuffix(name, ".go"):
		return !strings.HasSuffix(name, "_test.go") && (f.packages[dir] || w.inTree(dir))
	}
	if !w.enters(file) {
		return false
	}
	st, err := os.Stat(file) // a new directory may have packages or assets
	return err == nil && st.IsDir()
}

func within(tree, dir string) bool {
	const sep = string(filepath.Separator)
	return dir == tree || strings.HasPrefix(dir, strings.TrimSuffix(tree, sep)+sep)
}

func (w *Watcher) inTree(dir string) bool {
	for _, tree := range w.trees {
		if within(tree, dir) {
			return true
		}
	}
	return false
}
