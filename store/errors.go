package store

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/record"
)

// ErrClosed is returned by every method of a closed engine.
var ErrClosed = errors.New("store: the engine is closed")

// ErrInUse means that another process has locked a data directory.
var ErrInUse = errors.New("in use by another process")

// unusableError says that the contents of a data directory cannot be used.
type unusableError struct {
	dir, state string
	cause      error
}

func (u *unusableError) Error() string {
	return fmt.Sprintf("data directory %s %s: %s: %v", u.dir, u.state, keepRemedy, u.cause)
}

func (u *unusableError) Unwrap() error { return u.cause }

// Damage returns the cause, without advice, if err says that a data directory is damaged or on
// a failing disk. Otherwise it returns nil.
func Damage(err error) error {
	if u, ok := errors.AsType[*unusableError](err); ok {
		return u.cause
	}
	if s, ok := errors.AsType[*shortageError](err); ok && errors.Is(s, syscall.EIO) {
		return s.err
	}
	return nil
}

// keepRemedy says what to do with a data directory that cannot be used. It must never advise
// emptying or removing it: if the other replicas are lost too, the directory holds the only copy.
const keepRemedy = "keep it, as it may hold the only copy of some data; a start rebuilds it from " +
	"a sound majority; if that fails although `ringfence status` shows all shards served, use " +
	"another, empty --data, which joins as a new node; without a majority, run `ringfence " +
	"restore --data NEW --survivors` with all nodes' directories, and --from for a backup"

// shortages are the errors that say nothing about the data: the machine is out of a resource, or
// denies access. The directory is undamaged, and the node can use it again once the cause is
// removed.
var shortages = []struct {
	err          error
	what, remedy string
}{
	{syscall.ENOSPC, "is on a full disk", "free some space and start the node again"},
	{syscall.EDQUOT, "has used up its disk quota",
		"raise the quota or free some space, and start the node again"},
	{syscall.EMFILE, "needs more open files than this process may have",
		"raise the limit (ulimit -n, or LimitNOFILE= of systemd) and start the node again"},
	{syscall.ENFILE, "needs more open files than this machine has left",
		"raise the limit (sysctl fs.file-max) and start the node again"},
	{syscall.ENOMEM, "needs more memory than is available",
		"give the node more memory and start it again"},
	{syscall.ENOLCK, "cannot be locked: its file system has no locks, or none left",
		"use a local disk, or a file system with locks"},
	{syscall.EROFS, "is on a read-only file system",
		"mount it for writing; if it changed by itself, check the disk (dmesg)"},
	{os.ErrPermission, "cannot be read and written by this user",
		fmt.Sprintf("make the user that runs the node its owner (chown -R %d:%d, mode 0700)",
			os.Geteuid(), os.Getegid())},
	{syscall.EIO, "is on a disk that reports errors",
		"check the disk (dmesg, smartctl) and start the node again"},
	{syscall.ENOTDIR, "has a file where a directory should be",
		"move that file away, or use another --data"},
}

// shortageError is one of the shortages, with the directory and the remedy.
type shortageError struct {
	text string
	err  error
}

func (s *shortageError) Error() string { return s.text + ": " + s.err.Error() }
func (s *shortageError) Unwrap() error { return s.err }

// shortage explains an error that says nothing about the data. It returns nil if err is none of
// these.
func (e *Engine) shortage(err error) error {
	if s, ok := errors.AsType[*shortageError](err); ok {
		return s
	}
	for _, s := range shortages {
		if !errors.Is(err, s.err) {
			continue
		}
		what := s.what
		if disk, err := e.fs.GetDiskUsage(e.dir); err == nil && s.err == syscall.ENOSPC {
			what += fmt.Sprintf(" (%d KiB free)", disk.AvailBytes>>10)
		}
		return &shortageError{fmt.Sprintf("data directory %s %s: %s", e.dir, what, s.remedy), err}
	}
	return nil
}

// openError tells the operator why the data directory cannot be used, and what to do. It reports
// damage only if Pebble is certain.
func (e *Engine) openError(err error) error {
	if u, ok := errors.AsType[*unusableError](err); ok { // Pebble has passed on that of the guard
		return u
	}

	switch {
	case e.shortage(err) != nil:
		return e.shortage(err)
	case strings.Contains(err.Error(), "unknown format major version"): // no error value
		return fmt.Errorf("data directory %s was written by a newer version: run that version, "+
			"because an upgrade cannot be undone: %w", e.dir, err)
	case pebble.IsCorruptionError(err),
		errors.Is(err, pebble.ErrDBDoesNotExist),
		errors.Is(err, os.ErrNotExist),
		errors.Is(err, errBlobSize),
		errors.Is(err, record.ErrInvalidChunk),
		errors.Is(err, record.ErrZeroedChunk),
		errors.Is(err, record.ErrUnexpectedEOF):
		return e.Damaged(err)
	}
	return &unusableError{e.dir, "cannot be opened", err}
}

// Damaged explains err, which came up when stored data was read or decoded: what is stored differs
// from what was written. If the system refused the read, Damaged reports that instead.
func (e *Engine) Damaged(err error) error {
	if errors.Is(err, ErrClosed) {
		return err
	}
	if u, ok := errors.AsType[*unusableError](err); ok {
		return u
	}
	if s := e.shortage(err); s != nil {
		return s
	}
	if isRefusal(err) {
		return &unusableError{e.dir, "cannot be read", err}
	}
	return &unusableError{e.dir, "is damaged", err}
}
