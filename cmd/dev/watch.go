package dev

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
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
	trees   []string // all Go files in and below them count
	files   atomic.Pointer[Files]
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
	w := &Watcher{Changed: changed, changed: changed, notify: n}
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
	go w.run()
	return w, nil
}

// Close ends the watcher.
func (w *Watcher) Close() error { return w.notify.Close() }

// Follow watches f instead of the files that were followed before.
func (w *Watcher) Follow(f *Files) error {
	dirs := map[string]bool{}
	for dir := range f.packages {
		dirs[dir] = true
	}
	for dir := range f.assets {
		dirs[dir] = true
	}
	for file := range f.single {
		dirs[filepath.Dir(file)] = true
	}
	for _, tree := range w.trees {
		if err := below(tree, dirs); err != nil {
			return err
		}
	}
	old := w.files.Swap(f)
	for dir := range dirs {
		// A directory that has gone meanwhile is no error: its packages cannot be built any more,
		// and the compiler says so.
		if err := w.notify.Add(dir); err != nil && !os.IsNotExist(err) {
			return err
		}
	}
	for _, dir := range f.missing {
		if err := w.watchPath(dir); err != nil {
			return err
		}
		// The package may have been written during the build, when nothing watched it.
		if _, err := os.Stat(dir); err == nil && !old.packages[dir] {
			w.signal()
		}
	}
	return nil
}

// watchPath watches dir or, while it does not exist, the nearest directory above it.
func (w *Watcher) watchPath(dir string) error {
	absent := func(err error) bool { return os.IsNotExist(err) || errors.Is(err, syscall.ENOTDIR) }
	if err := w.notify.Add(dir); !absent(err) || dir == filepath.Dir(dir) {
		return err
	}
	if err := w.watchPath(filepath.Dir(dir)); err != nil {
		return err
	}
	if err := w.notify.Add(dir); !absent(err) { // it may have been made meanwhile
		return err
	}
	return nil
}

// watchMissing reports whether a new directory leads to a missing package, and then watches it.
func (w *Watcher) watchMissing(made string) (leads bool) {
	for _, dir := range w.files.Load().missing {
		if within(made, dir) {
			_ = w.watchPath(dir) // the next Follow reports the error
			leads = true
		}
	}
	return leads
}

func (w *Watcher) signal() {
	select {
	case w.changed <- struct{}{}:
	default:
	}
}

// below adds a directory and those below it, except those that the command go ignores.
func below(tree string, dirs map[string]bool) error {
	return filepath.WalkDir(tree, func(path string, d fs.DirEntry, err error) error {
		switch {
		case path != tree && (os.IsNotExist(err) || d != nil && d.IsDir() && ignored(d.Name())):
			return fs.SkipDir
		case err != nil:
			return err
		case d.IsDir():
			dirs[path] = true
		}
		return nil
	})
}

func ignored(name string) bool {
	return strings.HasPrefix(name, ".") || strings.HasPrefix(name, "_") || name == "testdata" ||
		name == "node_modules"
}

func (w *Watcher) run() {
	var quiet <-chan time.Time
	for {
		select {
		case e, ok := <-w.notify.Events:
			if !ok {
				return
			}
			if e.Has(fsnotify.Create) && w.watchMissing(e.Name) ||
				e.Op != fsnotify.Chmod && w.counts(e.Name) {
				quiet = time.After(quietTime)
			}
		case _, ok := <-w.notify.Errors: // events were lost
			if !ok {
				return
			}
			quiet = time.After(quietTime)
		case <-quiet:
			quiet = nil
			w.signal()
		}
	}
}

// counts reports whether the program may be another one because of a file.
func (w *Watcher) counts(file string) bool {
	f, dir, name := w.files.Load(), filepath.Dir(file), filepath.Base(file)
	switch {
	case f.single[file]:
		return true
	case ignored(name):
		return false
	case f.assets[dir]:
		return true
	case strings.HasSuffix(name, ".go"):
		return !strings.HasSuffix(name, "_test.go") && (f.packages[dir] || w.inTree(dir))
	}
	st, err := os.Stat(file) // a new directory may have packages
	return err == nil && st.IsDir() && w.inTree(dir)
}

func within(tree, dir string) bool {
	return dir == tree || strings.HasPrefix(dir, tree+string(filepath.Separator))
}

func (w *Watcher) inTree(dir string) bool {
	for _, tree := range w.trees {
		if within(tree, dir) {
			return true
		}
	}
	return false
}
