package rig

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// Ballast is the name of the file that Fill writes.
const Ballast = "ballast"

// MountTmpfs creates dir as a disk in memory, with a size such as 160m, until the test ends.
func MountTmpfs(t *testing.T, dir, size string) error {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size="+size); err != nil {
		return &os.PathError{Op: "mount", Path: dir, Err: err}
	}

	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			t.Errorf("cannot unmount %s: %v", dir, err)
		}
	})
	return nil
}

// Fill appends to the ballast in dir until the disk refuses even one byte.
func Fill(dir string) error {
	f, err := os.OpenFile(filepath.Join(dir, Ballast), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()

	for junk := make([]byte, 1<<20); len(junk) > 0; {
		if _, err := f.Write(junk); errors.Is(err, syscall.ENOSPC) {
			junk = junk[:len(junk)/2]
		} else if err != nil {
			return err
		}
	}
	return nil
}

// Image is a file system in a file.
type Image struct {
	Dir string // where Mount shows it

	file string
}

// NewImage makes a file system of a kind, xfs or btrfs, below dir.
func NewImage(t *testing.T, kind, dir string) *Image {
	t.Helper()
	i := &Image{Dir: filepath.Join(dir, "mnt"), file: filepath.Join(dir, kind+".img")}
	// XFS needs at least 300 MiB.
	Host{}.Shell(t, "mkdir -p "+quote(i.Dir), "truncate --size 320M "+quote(i.file),
		"mkfs."+kind+" -q "+quote(i.file))
	return i
}

// mountImage retries, because XFS refuses to mount a file system while an earlier mount is going
// away.
const mountImage = `for i in $(seq 100); do
	mount -o loop "$1" "$2" 2>/dev/null && break
	sleep 0.1
done
mountpoint -q "$2" || { echo "$1 cannot be mounted" >&2; exit 70; }
case $1 in */btrfs.img) btrfs quota disable "$2" ;; esac
rm -f "$2/` + Ballast + `"`

// Mount changes a command so that it alone sees the file system, and returns it. Each start lifts
// the ballast and the quota. Other processes reach the files through /proc/PID/root.
func (i *Image) Mount(c *exec.Cmd) *exec.Cmd { return withMounts(c, mountImage, i.file, i.Dir) }

// CutPower stops the XFS mounted at dir, which loses all unsynced data.
func CutPower(t *testing.T, dir string) {
	t.Helper()
	Host{}.Shell(t, "xfs_io -x -c shutdown "+quote(dir))
}

// ReplaceFile changes a command so that it alone sees another file at path, and returns it.
func ReplaceFile(c *exec.Cmd, path, replacement string) *exec.Cmd {
	return withMounts(c, `mount --bind "$1" "$2" || exit 70`, replacement, path)
}

// withMounts gives a command its own mount namespace, prepared by a script with two arguments.
func withMounts(c *exec.Cmd, script, source, target string) *exec.Cmd {
	return wrap(c, "unshare", "--mount", "sh", "-c", script+"\n"+`shift 2; exec "$@"`, "sh",
		source, target)
}

func quote(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }
