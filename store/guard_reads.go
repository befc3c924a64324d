package store

import (
	"errors"
	"io"
	"io/fs"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// The rule: a read of a table or a blob file that fails makes the file a suspect, and ends nothing.
// Pebble only returns the error, so the node would keep its shards and fail their calls, beside
// replicas that are intact. Ending the process would let one bad sector in a cluster's only copy
// stop all objects.

const tableSuffix = ".sst"

// failedReadPause slows Pebble down, which reads the statistics of a table until it succeeds.
const failedReadPause = 50 * time.Millisecond

func isTable(name string) bool { return strings.HasSuffix(name, tableSuffix) }

// passingErrors end by themselves.
var passingErrors = []error{syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM, syscall.EINTR,
	syscall.EAGAIN}

func isPassing(err error) bool {
	return slices.ContainsFunc(passingErrors, func(p error) bool { return errors.Is(err, p) })
}

// readError is a failed read of a file of the database.
type readError struct {
	path string
	err  error
}

func (r *readError) Error() string { return r.path + ": " + r.err.Error() }

// Unwrap returns only a cause that says nothing about the file. Pebble panics if it learns that a
// blob file is corrupt or missing.
func (r *readError) Unwrap() error {
	if isPassing(r.err) || errors.Is(r.err, fs.ErrPermission) {
		return r.err
	}
	return nil
}

// IsUnreadable reports whether err comes from a failed read of a file. The engine has noted the
// file, and a later attempt may succeed.
func IsUnreadable(err error) bool { return unreadablePath(err) != "" }

func unreadablePath(err error) string {
	if err == nil {
		return ""
	}
	if r, ok := errors.AsType[*readError](err); ok {
		return r.path
	}
	if info := pebble.ExtractDataCorruptionInfo(err); info != nil {
		return info.Path
	}
	return ""
}

// Open implements vfs.FS.
func (g *diskGuard) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := g.FS.Open(name, opts...)
	switch {
	case !isBlob(name) && !isTable(name):
		return f, err
	case err != nil:
		return nil, g.failRead(name, err)
	case isTable(name):
		return tableInput{f, g, name}, nil
	}

	size, err := checkFooter(f)
	if err != nil {
		_ = f.Close()
		return nil, g.failRead(name, err)
	}
	return blobInput{f, g, name, size}, nil
}

// failRead notes a failed read, and returns an error that Pebble only passes on.
func (g *diskGuard) failRead(name string, cause error) error {
	err := g.noteRead(name, cause)
	if errors.Is(cause, fs.ErrPermission) && g.armed.Load() {
		g.fatal(err) // it is no damage, and lasts until the operator acts
	}

	time.Sleep(failedReadPause)
	return err
}

// read fills b from f. A handle stays stale for good, and Pebble keeps it, although the file may be
// intact under its name.
func (g *diskGuard) read(f vfs.File, name string, b []byte, offset int64) error {
	err := readFull(f, b, offset)
	if errors.Is(err, syscall.ESTALE) {
		return g.readAfresh(name, b, offset)
	}
	return err
}

// readAfresh fills b through a new handle.
func (g *diskGuard) readAfresh(name string, b []byte, offset int64) error {
	f, err := g.FS.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	return readFull(f, b, offset)
}

func readFull(f vfs.File, b []byte, offset int64) error {
	n, err := f.ReadAt(b, offset)
	if n == len(b) && err == io.EOF {
		return nil
	}
	return err
}

// tableInput is a table that is being read. Pebble checks its checksums.
type tableInput struct {
	vfs.File
	g    *diskGuard
	name string
}

func (f tableInput) ReadAt(b []byte, offset int64) (int, error) {
	if err := f.g.read(f.File, f.name, b, offset); err != nil {
		return 0, f.g.failRead(f.name, err)
	}
	return len(b), nil
}
