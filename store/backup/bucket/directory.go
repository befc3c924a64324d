package bucket

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/ringfence/ringfence/store/backup/internal/transfer"
)

const (
	tempPrefix = ".tmp-"
	// abandonedAfter is the age at which nobody is still filling a temporary file or a directory.
	abandonedAfter = time.Hour
)

// directory is a bucket in a file system, which several machines may share. It is as private as a
// data directory: it has the same data.
type directory struct {
	root  string // absolute
	calls calls
	wrote atomic.Bool // only a bucket that has stored a file tidies up: readers change nothing
	mkdir sync.Mutex  // held until a new directory is durable

	looksRemote bool // see Warning
}

func newDirectory(root string) *directory {
	return &directory{root: root, calls: newCalls(explainFileError, fileErrorMayPass)}
}

func (d *directory) String() string { return d.root }

func (d *directory) path(name string) string {
	return filepath.Join(d.root, filepath.FromSlash(name))
}

// fileErrorMayPass knows the errors of a network file system whose server is away.
func fileErrorMayPass(err error, answered bool) bool {
	switch code, _ := errors.AsType[syscall.Errno](err); code {
	case syscall.EIO, syscall.ESTALE, syscall.ETIMEDOUT, syscall.EAGAIN, syscall.ENOTCONN,
		syscall.EHOSTDOWN, syscall.EHOSTUNREACH, syscall.ECONNRESET:
		return answered
	}
	return false
}

func explainFileError(err error) error {
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("the file system did not answer in time (%w); check its mount", err)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w; all nodes and commands must run as the user who owns the directory"+
			", and this is user %d", err, os.Geteuid())
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return fmt.Errorf("%w; make room there, or lower --backup-keep", err)
	case errors.Is(err, syscall.EROFS):
		return fmt.Errorf("%w; mount it for writing, or add it to ReadWritePaths of the "+
			"systemd unit", err)
	case errors.Is(err, syscall.ENOTDIR):
		return fmt.Errorf("%w; a backup is a directory, not a file", err)
	}
	return err
}

func (d *directory) Put(ctx context.Context, name string, data []byte) error {
	if err := checkName(name); err != nil {
		return failed("store", d, name, err)
	}
	_, err := call(ctx, d.calls, func() (_ struct{}, err error) {
		// A Delete, also on another machine, may remove a directory that is still empty.
		for range 100 {
			if err = d.put(ctx, d.path(name), data); !errors.Is(err, fs.ErrNotExist) {
				break
			}
		}
		return
	})
	return failed("store", d, name, err)
}

func (d *directory) put(ctx context.Context, path string, data []byte) error {
	dir := filepath.Dir(path)
	d.mkdir.Lock()
	err := makeDirs(dir)
	d.mkdir.Unlock()
	if err != nil {
		return err
	}
	f, err := os.CreateTemp(dir, tempPrefix+"*")
	if err != nil {
		return err
	}
	if _, err = io.Copy(f, transfer.NewReader(ctx, bytes.NewReader(data))); err == nil {
		err = f.Sync()
	}
	closeErr := f.Close()
	if err == nil {
		err = closeErr
	}
	if err == nil {
		// A caller that has given up may have used data for something else meanwhile.
		err = ctx.Err()
	}
	if err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		os.Remove(f.Name())
		return err
	}
	d.wrote.Store(true)
	// This is no refusal, after which a caller would trust a file that it can read.
	return transfer.MarkTemporary(syncDir(dir))
}

// makeDirs is os.MkdirAll, but what it makes survives a power loss.
func makeDirs(dir string) error {
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	parent := filepath.Dir(dir)
	if err := makeDirs(parent); err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return syncDir(parent)
}

func syncDir(dir string) error {
	f, err := openForSync(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	// Some network file systems cannot sync a directory. Their server has stored the name already.
	err = f.Sync()
	if errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}

func (d *directory) Get(ctx context.Context, name string, offset, length int64) ([]byte, error) {
	if err := checkRange(name, offset, length); err != nil {
		return nil, failed("read", d, name, err)
	}
	data, err := call(ctx, d.calls, func() ([]byte, error) {
		return read(ctx, d.path(name), offset, length)
	})
	return data, failed("read", d, name, err)
}

func read(ctx context.Context, path string, offset, length int64) ([]byte, error) {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, ErrNotFound
	} else if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	} else if info.IsDir() {
		return nil, ErrNotFound
	}
	data := make([]byte, max(0, min(length, info.Size()-offset)))
	n, err := io.ReadFull(transfer.NewReader(ctx, io.NewSectionReader(f, offset, length)), data)
	if err != nil && err != io.EOF && err != io.ErrUnexpectedEOF {
		return nil, err
	}
	return data[:n], nil
}

func (d *directory) List(ctx context.Context, dir string) ([]Entry, error) {
	dir, err := checkDir(dir)
	if err != nil {
		return nil, failed("list", d, dir, err)
	}
	entries, err := call(ctx, d.calls, func() ([]Entry, error) { return d.list(ctx, d.path(dir)) })
	return entries, failed("list", d, dir, err)
}

func (d *directory) list(ctx context.Context, dir string) ([]Entry, error) {
	found, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	var entries []Entry
	for _, e := range found {
		if hidden(e.Name()) {
			continue
		}
		transfer.NoteProgress(ctx)
		info, err := os.Stat(filepath.Join(dir, e.Name()))
		switch {
		case errors.Is(err, fs.ErrNotExist): // deleted meanwhile
		case err != nil:
			return nil, err
		case info.IsDir():
			entries = append(entries, Entry{Name: e.Name(), Dir: true})
		case info.Mode().IsRegular():
			entries = append(entries,
				Entry{Name: e.Name(), Size: info.Size(), Modified: info.ModTime()})
		}
	}
	if d.wrote.Load() {
		empty := len(entries) == 0 && abandoned(dir)
		removeAbandoned(dir, found)
		if empty {
			d.prune(dir)
		}
	}
	return entries, nil
}

func (d *directory) Delete(ctx context.Context, name string) error {
	if err := checkName(name); err != nil {
		return failed("delete", d, name, err)
	}
	_, err := call(ctx, d.calls, func() (_ struct{}, err error) {
		path := d.path(name)
		if err = os.Remove(path); err == nil || errors.Is(err, fs.ErrNotExist) {
			d.prune(filepath.Dir(path))
			return struct{}{}, nil
		}
		if info, statErr := os.Stat(path); statErr == nil && info.IsDir() {
			err = nil // there is no such file
		}
		return
	})
	return failed("delete", d, name, err)
}

// prune removes dir and the directories above it, as far as they hold nothing but abandoned files.
// The root stays.
func (d *directory) prune(dir string) {
	for ; dir != d.root; dir = filepath.Dir(dir) {
		if f, err := os.Open(dir); err == nil {
			some, _ := f.ReadDir(16) // with more entries it stays anyway
			f.Close()
			removeAbandoned(dir, some)
		}
		// os.Remove would also remove a symbolic link to a directory that is not empty.
		if syscall.Rmdir(dir) != nil {
			return
		}
	}
}

// removeAbandoned removes the temporary files that killed processes have left. A wrong clock does
// no harm: the Put that loses its file begins again.
func removeAbandoned(dir string, entries []fs.DirEntry) {
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		if strings.HasPrefix(e.Name(), tempPrefix) && abandoned(path) {
			os.Remove(path)
		}
	}
}

func abandoned(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && time.Since(info.ModTime()) > abandonedAfter
}
