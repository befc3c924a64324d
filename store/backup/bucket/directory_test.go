package bucket

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// tree returns all names below root, hidden ones too.
func tree(t *testing.T, root string) string {
	t.Helper()
	var names []string
	must(t, fs.WalkDir(os.DirFS(root), ".", func(name string, _ fs.DirEntry, err error) error {
		names = append(names, name)
		return err
	}))
	return strings.Join(names[1:], " ")
}

func TestDirectoryIsPrivate(t *testing.T) {
	root := filepath.Join(t.TempDir(), "backup")
	must(t, mustOpen(t, root).Put(t.Context(), "a/file", nil))
	for name, want := range map[string]fs.FileMode{"": 0o700, "a": 0o700, "a/file": 0o600} {
		info, err := os.Stat(filepath.Join(root, name))
		must(t, err)
		if info.Mode().Perm() != want {
			t.Errorf("%q has the mode %v, want %v", name, info.Mode(), want)
		}
	}
}

func TestDirectoryTidiesUp(t *testing.T) {
	root, ctx := t.TempDir(), t.Context()
	old := time.Now().Add(-2 * abandonedAfter)
	for _, name := range []string{"a/.tmp-new", "a/.tmp-old", "a/.old", "b/c/.tmp-old",
		"d/.tmp-old"} {
		path := filepath.Join(root, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must(t, os.WriteFile(path, nil, 0o600))
		if strings.HasSuffix(name, "old") {
			must(t, os.Chtimes(path, old, old))
			must(t, os.Chtimes(filepath.Dir(path), old, old))
		}
	}
	b, before := mustOpen(t, root), tree(t, root)
	if got := listed(t, b, "a") + listed(t, b, "b/c"); got != "" || tree(t, root) != before {
		t.Errorf("a reader lists %q, and leaves %q", got, tree(t, root))
	}
	must(t, b.Put(ctx, "d/e/file", nil))
	listed(t, b, "a")
	listed(t, b, "b/c")
	must(t, b.Delete(ctx, "d/e/file"))
	if got, want := tree(t, root), "a a/.old a/.tmp-new"; got != want {
		t.Errorf("a writer leaves %q, want %q", got, want)
	}
}

// TestPutWhileDirectoriesGo: each Delete removes directories that the other's Put needs.
func TestPutWhileDirectoriesGo(t *testing.T) {
	root := t.TempDir()
	var wg sync.WaitGroup
	for i := range 2 {
		b, name := mustOpen(t, root), fmt.Sprint("a/b/", i)
		wg.Go(func() {
			for range 25 {
				err := errors.Join(b.Put(t.Context(), name, nil), b.Delete(t.Context(), name))
				if err != nil {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
}

func TestDirectoryIsAFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "export.jsonl")
	must(t, os.WriteFile(file, nil, 0o600))
	b := mustOpen(t, file)
	_, err := b.List(t.Context(), "")
	wantError(t, err, file, "a backup is a directory")
	wantError(t, b.Put(t.Context(), "a/b", nil), "a backup is a directory")
}

func TestHangingMount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, back := newDirectory("/unused"), make(chan struct{})
		var entered atomic.Int32
		hang := func() (int, error) { entered.Add(1); <-back; return 1, nil }
		for range 3 * maxCalls {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			_, err := call(ctx, d.calls, hang)
			cancel()
			wantError(t, err, "check its mount")
		}
		if n := entered.Load(); n != maxCalls {
			t.Errorf("%d operations hang, want %d", n, maxCalls)
		}
		close(back)
		_, err := call(t.Context(), d.calls, hang)
		must(t, err)
	})
}
