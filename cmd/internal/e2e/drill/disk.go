//go:build linux

package drill

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/rig"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// diskSize is small, because disks are in memory, and some are filled.
const diskSize = "192m"

func (w *world) system(name string, args ...string) {
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		w.failf("%s %q: %v: %s", name, args, err, out)
	}
}

func (w *world) mountDisk(m *machine) {
	m.disk = filepath.Join(w.dir, m.String())
	w.must(rig.MountTmpfs(w.t, m.disk, diskSize))
}

// erase ends a machine's node, and gives it an empty disk.
func (w *world) erase(m *machine) {
	m.kill()
	w.free(m)
	w.must(os.RemoveAll(m.data()))
	m.isStranger = false
	m.rebuilds = 0
}

func (w *world) fill(m *machine) {
	w.must(rig.Fill(m.disk))
	m.isFull = true
}

// hasRoom reports whether a disk has twice the least reserve, below which doctor must warn.
func (w *world) hasRoom(m *machine) bool {
	var disk syscall.Statfs_t
	w.must(syscall.Statfs(m.disk, &disk))
	return disk.Bavail*uint64(disk.Bsize) >= 16<<20
}

func (w *world) free(m *machine) {
	w.must(os.RemoveAll(filepath.Join(m.disk, rig.Ballast)))
	m.isFull = false
}

// takeImage copies a data directory at one instant, as a hypervisor does.
func (w *world) takeImage(m *machine) (image string) {
	m.Signal(local.PauseSignal)
	if !m.isAway {
		defer m.Signal(local.ResumeSignal)
	}

	image = filepath.Join(w.t.TempDir(), "image")
	w.must(os.MkdirAll(m.data(), 0o700)) // a new node may not have made it yet
	w.system("cp", "-a", m.data(), image)
	return image
}

func (w *world) applyImage(m *machine, image string) {
	w.erase(m)
	w.system("cp", "-a", image, m.data())
	m.isHarmed = true
}

// corrupt changes a byte in each file of a stopped node that matches a pattern.
func (w *world) corrupt(m *machine, pattern string) {
	paths, err := filepath.Glob(filepath.Join(m.data(), pattern))
	w.must(err)

	for _, path := range paths {
		b, err := os.ReadFile(path)
		w.must(err)
		at := len(bytes.TrimRight(b, "\x00")) / 3
		if at == 0 {
			continue
		}

		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		w.must(err)
		_, err = f.WriteAt([]byte{^b[at]}, int64(at))
		w.must(errors.Join(err, f.Close()))
	}
	m.isHarmed = true
	w.damagedAt = time.Now()
}

// failReads fails the reads of a node's tables and blob files, until repair is called.
func (w *world) failReads(m *machine, errno string) (repair func()) {
	if !m.Runs() {
		return func() {}
	}

	paths, err := filepath.Glob(filepath.Join(m.data(), "db", "*"))
	w.must(err)
	return rig.FailReads(w.t, m.Process, errno, append(paths, m.data())...)
}
