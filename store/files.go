package store

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// maxFileBytes limits how much is read of the small files beside the database.
const maxFileBytes = 16 << 20

// dirLostFound is a directory that the file system creates on a new volume.
const dirLostFound = "lost+found"

// prepareDir creates the data directory with any missing parents, and makes the name of each
// durable.
func (e *Engine) prepareDir() error {
	if e.dir == "" {
		return errors.New("no data directory given: pass --data")
	}
	var made []string
	for d := e.dir; ; {
		info, err := e.fs.Stat(d)
		if err == nil {
			if !info.IsDir() {
				return fmt.Errorf(
					"data directory %s: %s is a file: move it away or use another --data", e.dir, d)
			}
			if len(made) == 0 {
				return e.checkForeign()
			}
			break
		}
		if !errors.Is(err, os.ErrNotExist) {
			return e.openError(err)
		}
		made = append(made, d)
		up := e.fs.PathDir(d)
		if up == d {
			break
		}
		d = up
	}
	if err := e.fs.MkdirAll(e.dir, 0o700); err != nil {
		if s := e.shortage(err); s != nil {
			return s
		}
		return fmt.Errorf("cannot create data directory %s: use another --data: %w", e.dir, err)
	}
	for _, d := range made {
		if err := e.syncDir(e.fs.PathDir(d)); err != nil {
			return e.openError(err)
		}
	}
	return nil
}

// checkForeign returns an error if the directory has data of another program.
func (e *Engine) checkForeign() error {
	names, err := e.fs.List(e.dir)
	if err != nil {
		return e.openError(err)
	}
	for _, name := range names {
		switch name {
		case fileLock, filePID, fileFormat, fileWatermark:
			return nil
		}
	}
	names = slices.DeleteFunc(names, func(name string) bool { return name == dirLostFound })
	// Other programs have a directory named db too. CURRENT is a file of LevelDB and RocksDB.
	if slices.Equal(names, []string{dirDatabase}) {
		if _, err := e.fs.Stat(e.fs.PathJoin(e.dir, dirDatabase, "CURRENT")); err != nil {
			return nil
		}
	}
	if len(names) > 0 {
		return fmt.Errorf("data directory %s is not empty and holds no Ringfence data (it "+
			"contains %q): pass an empty or a new one with --data", e.dir, names[0])
	}
	return nil
}

// acquireLock locks the directory for this process. The process ID is in a separate file: closing
// any other descriptor of the lock file would release the lock.
func (e *Engine) acquireLock() error {
	lock, err := e.fs.Lock(e.fs.PathJoin(e.dir, fileLock))
	if err != nil {
		return e.lockError(err)
	}
	e.lock = lock
	if ballast := e.fs.PathJoin(e.dir, fileBallast); e.hasFile(ballast) {
		_ = e.fs.Remove(ballast) // if the start needs its space, the next step says so
	}
	f, err := e.fs.Create(e.fs.PathJoin(e.dir, filePID), vfs.WriteCategoryUnspecified)
	if err == nil {
		_, err = f.Write([]byte(strconv.Itoa(os.Getpid()) + "\n"))
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		return errors.Join(e.openError(err), lock.Close())
	}
	return nil
}

func (e *Engine) hasFile(path string) bool {
	_, err := e.fs.Stat(path)
	return err == nil
}

// lockError explains why a directory cannot be locked. Usually another process uses it.
func (e *Engine) lockError(err error) error {
	var pe *os.PathError // the lock file itself cannot be created
	if s := e.shortage(err); errors.As(err, &pe) ||
		s != nil && !errors.Is(err, syscall.EACCES) { // EACCES may mean that it is locked
		return e.openError(err)
	}
	who := ""
	if b, err := e.readFile(filePID); err == nil {
		who = fmt.Sprintf(" (pid %.20s)", strings.TrimSpace(string(b)))
	}
	return fmt.Errorf("data directory %s is %w%s: stop it, or use another --data", e.dir,
		ErrInUse, who)
}

func (e *Engine) readFile(name string) ([]byte, error) { return e.readLimited(name, maxFileBytes) }

func (e *Engine) readLimited(name string, limit int) ([]byte, error) {
	f, err := e.fs.Open(e.fs.PathJoin(e.dir, name))
	if err != nil {
		return nil, err
	}
	b, err := io.ReadAll(io.LimitReader(f, int64(limit)+1))
	if err == nil && len(b) > limit {
		err = fmt.Errorf("%s is larger than %d bytes", name, limit)
	}
	return b, errors.Join(err, f.Close())
}

// writeFile is replaceFile for the files on which promises rest. A failed fsync ends the process.
func (e *Engine) writeFile(name string, data []byte) error {
	err := e.replaceFile(name, data)
	if errors.Is(err, errSync) {
		e.Fatal(err)
	}
	return err
}

var errSync = errors.New("fsync")

// replaceFile replaces a whole file of the directory. After a crash there is either the old file or
// the new one.
func (e *Engine) replaceFile(name string, data []byte) error {
	path := e.fs.PathJoin(e.dir, name)
	f, err := e.fs.Create(path+".tmp", vfs.WriteCategoryUnspecified)
	if err != nil {
		return fmt.Errorf("data directory %s: %w", e.dir, err)
	}
	if _, err := f.Write(data); err != nil {
		return errors.Join(fmt.Errorf("data directory %s: %w", e.dir, err), f.Close())
	}
	if err := f.Sync(); err != nil {
		return errors.Join(fmt.Errorf("%w of %s: %w", errSync, path, err), f.Close())
	}
	if err := f.Close(); err != nil {
		return fmt.Errorf("data directory %s: %w", e.dir, err)
	}

	if err := e.fs.Rename(path+".tmp", path); err != nil {
		return fmt.Errorf("data directory %s: %w", e.dir, err)
	}
	d, err := e.fs.OpenDir(e.fs.PathDir(path))
	if err != nil {
		return fmt.Errorf("data directory %s: %w", e.dir, err)
	}
	if err := errors.Join(d.Sync(), d.Close()); err != nil {
		return fmt.Errorf("%w of directory %s: %w", errSync, e.dir, err)
	}
	return nil
}

// measureFiles returns the size of the database's files. Pebble's own figure lacks the blob files
// that it has found at its start, and includes WALs that were removed.
func (e *Engine) measureFiles() (bytes uint64) {
	dir := e.fs.PathJoin(e.dir, dirDatabase)
	names, _ := e.fs.List(dir) // the figure is only for display
	for _, name := range names {
		if info, err := e.fs.Stat(e.fs.PathJoin(dir, name)); err == nil {
			bytes += uint64(info.Size())
		}
	}
	return bytes
}

func (e *Engine) syncDir(dir string) error {
	d, err := e.fs.OpenDir(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
