//go:build slow

package dev

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/fsnotify/fsnotify"
)

// TestWhatCounts: only what the program is built from starts it again.
func TestWhatCounts(t *testing.T) {
	tree := t.TempDir()
	if err := os.MkdirAll(filepath.Join(tree, "new"), 0o755); err != nil {
		t.Fatal(err)
	}
	f := newFiles()
	f.add(&listed{Dir: "/app/shop", Module: &module{GoMod: "/app/go.mod", Main: true},
		EmbedFiles: []string{"page.html", "static/a.css"}})
	w := &Watcher{trees: []string{tree}}
	w.files.Store(f)
	for file, want := range map[string]bool{
		"/app/shop/main.go":        true,
		"/app/shop/page.html":      true,
		"/app/shop/static/new.css": true,
		"/app/go.mod":              true,
		"/app/go.sum":              true,

		"/app/shop/main_test.go":      false,
		"/app/shop/data.db":           false,
		"/app/shop/.main.go.swp":      false,
		"/app/shop/static/.a.css.swp": false,
		"/app/other/main.go":          false,
		"/app/main.go":                false,

		filepath.Join(tree, "a.go"):           true,
		filepath.Join(tree, "below", "a.go"):  true,
		filepath.Join(tree, "new"):            true,
		filepath.Join(tree, "notes.txt"):      false,
		filepath.Join(tree+"-beside", "a.go"): false,
	} {
		if got := w.counts(file); got != want {
			t.Errorf("%s: %v, want %v", file, got, want)
		}
	}
}

func TestLocalModules(t *testing.T) {
	for _, c := range []struct {
		m    *module
		want bool
	}{
		{nil, true},
		{&module{Main: true}, true},
		{&module{Version: "v1.0.0", Replace: &module{}}, true},
		{&module{Version: "v1.0.0", Replace: &module{Version: "v1.0.1"}}, false},
		{&module{Version: "v1.0.0"}, false},
	} {
		if got := c.m.local(); got != c.want {
			t.Errorf("%+v: %v, want %v", c.m, got, c.want)
		}
	}
}

// TestWatch changes a file in a directory that was made after the watcher, as a new package is.
func TestWatch(t *testing.T) {
	dir, tree := t.TempDir(), t.TempDir()
	w, err := Watch(dir, []string{tree})
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	changed := func(what string) {
		t.Helper()
		select {
		case <-w.Changed:
		case <-time.After(30 * time.Second):
			t.Fatalf("%s was not noticed", what)
		}
	}
	write := func(file string) {
		t.Helper()
		if err := os.WriteFile(file, []byte("package a\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write(filepath.Join(dir, "a.go"))
	changed("a file in the directory")
	added := filepath.Join(tree, "added")
	if err := os.Mkdir(added, 0o755); err != nil {
		t.Fatal(err)
	}
	changed("a new directory")
	if err := w.Follow(&Files{packages: map[string]bool{dir: true}}); err != nil {
		t.Fatal(err)
	}
	write(filepath.Join(added, "b.go"))
	changed("a file in the new directory")
}

// TestMissingPackage writes a package after the import that names it.
func TestMissingPackage(t *testing.T) {
	for _, when := range []string{"during the build", "after the build"} {
		t.Run(when, func(t *testing.T) {
			check := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			t.Chdir(t.TempDir())
			check(os.WriteFile("go.mod", []byte("module app\ngo 1.26\n"), 0o644))
			check(os.WriteFile("main.go", []byte(`package main; import _ "app/lib/foo"`), 0o644))
			w, err := Watch(".", nil)
			check(err)
			defer w.Close()
			changed := func() {
				t.Helper()
				select {
				case <-w.Changed:
				case <-time.After(10 * time.Second):
					t.Fatal("the change was not noticed")
				}
			}
			files, err := (&Source{Package: ".", Program: "app"}).Build(t.Context())
			if files == nil || err == nil {
				t.Fatalf("Build: %v, %v", files, err)
			}
			if when == "after the build" {
				check(w.Follow(files))
				check(os.MkdirAll("lib/foo", 0o755))
				changed()
				check(os.WriteFile("lib/foo/foo.go", []byte("package foo"), 0o644))
			} else {
				check(os.MkdirAll("lib/foo", 0o755))
				check(os.WriteFile("lib/foo/foo.go", []byte("package foo"), 0o644))
				check(w.Follow(files))
			}
			changed()
		})
	}
}

// TestWriteWithChmod: an event may have several operations. kqueue joins those of one file.
func TestWriteWithChmod(t *testing.T) {
	dir := t.TempDir()
	w, err := Watch(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	w.notify.Events <- fsnotify.Event{Name: filepath.Join(dir, "main.go"),
		Op: fsnotify.Write | fsnotify.Chmod}
	select {
	case <-w.Changed:
	case <-time.After(10 * time.Second):
		t.Error("the write was not noticed")
	}
}

// TestWhatCountsInAProject: with the whole directory as assets, the node's own data does not count.
func TestWhatCountsInAProject(t *testing.T) {
	w := &Watcher{}
	w.files.Store(Inputs([]string{"/app/.dev.vars", "/app/node_modules/.package-lock.json"},
		[]string{"/app", "/app/node_modules/site"}, "/app/data"))
	for file, want := range map[string]bool{
		"/app/.dev.vars":                       true,
		"/app/.well-known/a":                   true,
		"/app/node_modules/.package-lock.json": true,
		"/app/node_modules/site/index.html":    true,

		"/app/data/node1/000001.log": false,
		"/app/.git/index":            false,
		"/app/node_modules/p/a.js":   false,
		"/application/a":             false,
	} {
		if got := w.counts(file); got != want {
			t.Errorf("%s: %v, want %v", file, got, want)
		}
	}
}
