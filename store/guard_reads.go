package store

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// The rule: a table or a blob file that cannot be read is damaged, and ends the process. Pebble
// only returns the error, so the node would keep its shards and fail their calls, beside replicas
// that are sound.
//
// A node that already knows of damage has no sound majority to rebuild from, or is about to use it.
// Its reads only fail. Otherwise one bad sector in a cluster's only copy would stop all objects.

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

// Open implements vfs.FS.
func (g *diskGuard) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := g.FS.Open(name, opts...)
	switch {
	case !isBlob(name) && !isTable(name):
		return f, err
	case err != nil:
		return nil, g.reportDamage(name, err)
	case isTable(name):
		return tableInput{f, g, name}, nil
	}

	size, err := checkFooter(f)
	if err != nil {
		_ = f.Close()
		return nil, g.reportDamage(name, err)
	}
	return blobInput{f, g, name, size}, nil
}

// reportDamage ends the process because a file cannot be read, unless the cause will pass. While
// the database opens, or if it is read-only, it returns an error that Pebble only passes on.
func (g *diskGuard) reportDamage(name string, err error) error {
	if isPassing(err) {
		return err
	}

	if errors.Is(err, fs.ErrPermission) { // the operator can repair that
		err = g.damaged(err)
	} else {
		err = g.damaged(fmt.Errorf("%s: %s", name, err.Error()))
	}
	g.failRead(err)
	return err
}

// failRead ends the process for new damage, or else makes Open fail, which can then rebuild.
func (g *diskGuard) failRead(err error) {
	if g.isKnownDamaged() {
		time.Sleep(failedReadPause)
		return
	}

	g.unread.CompareAndSwap(nil, &err)
	if g.armed.Load() {
		g.fatal(err)
	}
}

// arm ends the opening of the database. It returns the first error of failRead.
func (g *diskGuard) arm() error {
	g.armed.Store(true) // first, so that no error falls between the two
	if err := g.unread.Load(); err != nil {
		g.armed.Store(false)
		return *err
	}
	return nil
}

// tableInput is a table that is being read. Pebble checks its checksums.
type tableInput struct {
	vfs.File
	g    *diskGuard
	name string
}

func (f tableInput) ReadAt(b []byte, offset int64) (int, error) {
	n, err := f.File.ReadAt(b, offset)
	if err == nil || n == len(b) && err == io.EOF {
		return n, nil
	}
	return 0, f.g.reportDamage(f.name, err)
}
