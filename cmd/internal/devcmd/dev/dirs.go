package dev

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

// A watch belongs to a directory, not to its name. It ends when the directory is removed, and goes
// along when a directory above it is renamed. So the watcher also watches the directories on the
// way to those that it follows, and renews all watches after each change. Without that, it would
// never see the files of a directory that a bundler or generator makes anew.

// renew watches the directories that have the followed names now. It returns those that were not
// watched before.
func (w *Watcher) renew() (added []string, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f, old := w.files.Load(), w.watched
	// First, because a directory that is still watched under its old name gets no other.
	for dir, was := range old {
		if now, err := os.Stat(dir); was != nil && (err != nil || !os.SameFile(was, now)) {
			_ = w.notify.Remove(dir) // the watch may have ended already
			old[dir] = nil
		}
	}
	w.watched = map[string]fs.FileInfo{}
	watch := func(dir string, needed bool) {
		if _, done := w.watched[dir]; done {
			return
		}
		w.watched[dir] = nil
		info, e := os.Stat(dir)
		if e == nil {
			e = w.notify.Add(dir)
		}
		switch {
		case e == nil:
			w.watched[dir] = info
			if old[dir] == nil {
				added = append(added, dir)
			}
		case needed && err == nil && !os.IsNotExist(e) && !errors.Is(e, syscall.ENOTDIR):
			err = e
		}
	}
	// A directory is watched before those in it. Otherwise one that is made in between is missed.
	ways := w.ways(f)
	for _, dir := range slices.Sorted(maps.Keys(ways)) {
		watch(dir, ways[dir])
	}
	for _, root := range w.roots(f) {
		_ = filepath.WalkDir(root, func(dir string, d fs.DirEntry, err error) error {
			switch {
			case err != nil || !d.IsDir(): // it has gone, or the compiler names the error
			case dir != root && !w.enters(dir):
				return fs.SkipDir
			default:
				watch(dir, true)
			}
			return nil
		})
	}
	for dir, was := range old {
		if _, still := w.watched[dir]; was != nil && !still {
			_ = w.notify.Remove(dir)
		}
	}
	return added, err
}

// ways returns the followed directories as true, and those on the way to them as false. A way
// begins at the nearest directory that also has the working directory.
func (w *Watcher) ways(f *Files) map[string]bool {
	dirs := slices.Concat(slices.Collect(maps.Keys(f.packages)),
		slices.Collect(maps.Keys(f.assets)), w.trees, f.trees)
	for file := range f.single {
		dirs = append(dirs, filepath.Dir(file))
	}
	ways := map[string]bool{}
	for _, dir := range dirs {
		for up := dir; !within(up, w.dir) && up != filepath.Dir(up); {
			up = filepath.Dir(up)
			ways[up] = false
		}
	}
	for _, dir := range dirs {
		ways[dir] = true
	}
	return ways
}

// roots returns the directories below which enters may choose others.
func (w *Watcher) roots(f *Files) []string {
	roots := slices.Concat(w.trees, f.trees)
	for _, p := range f.patterns {
		roots = append(roots, p.dir)
	}
	slices.Sort(roots)
	return slices.Compact(roots)
}

// enters reports whether a directory may have files that count, whatever its name is.
func (w *Watcher) enters(dir string) bool {
	embeds, leads := w.files.Load().embeds(dir)
	return embeds || leads || w.inTree(dir) && !ignored(filepath.Base(dir))
}

// follows reports whether a directory is followed or on the way to one. It need not exist.
func (w *Watcher) follows(dir string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	_, ok := w.watched[dir]
	return ok
}
