package clustertest

import (
	"archive/tar"
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
)

// Releases are named by commit, because a clone may lack the tags.
const (
	lastRelease    = "0a3b3656" // 0.7.0
	refusedRelease = "c7bc31b7" // 0.6.0, the last one below the floor
)

// checkout returns the top directory of the git checkout that this test is in.
func checkout(t *testing.T) string {
	t.Helper()
	top, err := git(".", "rev-parse", "--show-toplevel")
	if err != nil {
		t.Fatalf("this test needs a git checkout of this module, and here is none: %v", err)
	}
	return strings.TrimSpace(string(top))
}

// buildRevision returns the stock binary of a revision. It is built once for each version of Go,
// and kept where binary_of in .ci/steps.sh looks for it.
func buildRevision(t *testing.T, rev string) string {
	t.Helper()
	tree := unpackRevision(t, rev)
	cache, commit := filepath.Split(tree)
	binary := filepath.Join(cache, "built", commit+"-"+runtime.Version(), "ringfence")

	built.Lock()
	defer built.Unlock()
	if _, err := os.Stat(binary); err == nil {
		return binary
	}

	partial := binary + "." + rand.Text()
	goBuild(t, tree, partial, "-buildvcs=false", "./cmd/ringfence")
	if err := os.Rename(partial, binary); err != nil {
		t.Fatal(err)
	}
	return binary
}

// resolveRevision returns the commit that a revision names, which must be an ancestor of HEAD.
func resolveRevision(t *testing.T, rev string) string {
	t.Helper()
	top := checkout(t)
	commit, err := git(top, "rev-parse", "--verify", "--quiet", "--end-of-options", rev+"^{commit}")
	if err != nil {
		t.Fatalf("cannot find commit %s in %s: %v; try git fetch --unshallow", rev, top, err)
	}
	id := strings.TrimSpace(string(commit))
	if _, err := git(top, "merge-base", "--is-ancestor", id, "HEAD"); err != nil {
		t.Fatalf("%s is no ancestor of what is checked out: %v", rev, err)
	}
	return id
}

// unpackRevision returns a directory with the files of a revision. Its place is fixed, and shared
// with .ci/run, because the compiler's cache goes by path: in a temporary directory each test would
// compile the whole release again.
func unpackRevision(t *testing.T, rev string) string {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("cannot unpack %s: %v", rev, err)
		}
	}
	id := resolveRevision(t, rev)
	cache, err := os.UserCacheDir()
	must(err)
	dir := filepath.Join(cache, "ringfence-ci", id[:7])
	if _, err := os.Stat(dir); err == nil {
		return dir
	}
	archive, err := git(checkout(t), "archive", "--format=tar", id)
	must(err)
	partial := dir + "." + rand.Text()
	defer os.RemoveAll(partial)
	must(extract(partial, archive))
	if err := os.Rename(partial, dir); !errors.Is(err, os.ErrExist) { // another run may be first
		must(err)
	}
	return dir
}

// buildProgram builds the stock binary of a tree.
func buildProgram(t *testing.T, tree string) string {
	t.Helper()
	return buildMain(t, tree, "./cmd/ringfence")
}

// built has the programs that the tests share, because each link takes seconds. TestMain removes
// them.
var built = struct {
	sync.Mutex
	dirs map[string]string // by tree and main package
}{dirs: map[string]string{}}

// buildMain builds a main package, or files from anywhere, with the packages of a tree.
func buildMain(t *testing.T, tree string, main ...string) string {
	t.Helper()
	built.Lock()
	defer built.Unlock()

	key := fmt.Sprint(tree, main)
	if built.dirs[key] == "" {
		dir, err := os.MkdirTemp("", "ringfence-built")
		if err != nil {
			t.Fatal(err)
		}
		built.dirs[key] = dir
	}
	binary := filepath.Join(built.dirs[key], "ringfence")
	if _, err := os.Stat(binary); err == nil {
		return binary
	}

	goBuild(t, tree, binary, main...)
	return binary
}

func goBuild(t *testing.T, tree, binary string, args ...string) {
	t.Helper()
	c := exec.Command("go", append([]string{"build", "-ldflags=-w", "-o", binary}, args...)...)
	c.Dir = tree
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("go build in %s: %v\n%s", tree, err, out)
	}
}

// git runs a command in a directory and returns what it printed.
func git(dir string, args ...string) ([]byte, error) {
	c := exec.Command("git", args...)
	c.Dir = dir
	out, err := c.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && len(exit.Stderr) > 0 {
		err = fmt.Errorf("git %s: %w: %s", args[0], err, bytes.TrimSpace(exit.Stderr))
	}
	return out, err
}

// extract writes the files of an archive into a directory.
func extract(dir string, archive []byte) error {
	for r := tar.NewReader(bytes.NewReader(archive)); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		name := filepath.Join(dir, h.Name)
		switch h.Typeflag {
		case tar.TypeDir:
			err = os.MkdirAll(name, 0o755)
		case tar.TypeReg:
			var b []byte
			if b, err = io.ReadAll(r); err == nil {
				err = errors.Join(os.MkdirAll(filepath.Dir(name), 0o755),
					os.WriteFile(name, b, 0o644))
			}
		}
		if err != nil {
			return err
		}
	}
}
