package store

import (
	"errors"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// steppedFS calls step whenever a file has been opened for writing or removed.
type steppedFS struct {
	vfs.FS
	step func()
}

func (s steppedFS) OpenReadWrite(name string, c vfs.DiskWriteCategory,
	opts ...vfs.OpenOption) (vfs.File, error) {
	defer s.step()
	return s.FS.OpenReadWrite(name, c, opts...)
}

func (s steppedFS) Remove(name string) error {
	defer s.step()
	return s.FS.Remove(name)
}

// The process may be killed after any step, and another program may take what is free then.
func TestBallastHoldsItsSpaceWhileItIsResized(t *testing.T) {
	path := filepath.Join(t.TempDir(), fileBallast)
	f, err := vfs.Default.Create(path, vfs.WriteCategoryUnspecified)
	must(t, err)
	err = errors.Join(f.Preallocate(0, 1), f.Close())
	if errors.Is(err, errors.ErrUnsupported) {
		t.Skip("this file system cannot allocate in advance")
	}
	must(t, err)
	measureMiB := func() uint64 {
		var s syscall.Stat_t
		_ = syscall.Stat(path, &s) // a missing file holds nothing
		return uint64(s.Blocks) >> 11
	}
	var from, to uint64
	b := ballast{path: path, fs: steppedFS{privateFiles{vfs.Default}, func() {
		if held := measureMiB(); held < min(from, to) {
			t.Errorf("on its way from %d to %d MiB, the ballast holds %d", from, to, held)
		}
	}}}
	for _, to = range []uint64{8, 12, 6, 4, 16, 10} {
		b.resize(to << 20)
		if held := measureMiB(); held != to {
			t.Errorf("resized from %d to %d MiB, the ballast holds %d", from, to, held)
		}
		from = to
	}
}
