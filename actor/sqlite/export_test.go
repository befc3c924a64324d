package sqlite

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/seam"
)

// Opened returns how many databases are open.
func Opened() int {
	pool.mu.Lock()
	defer pool.mu.Unlock()
	return len(pool.all)
}

// HasGuests reports whether the pool has any.
func HasGuests() bool {
	pool.mu.Lock()
	defer pool.mu.Unlock()
	return len(pool.guests) > 0
}

// MaxOpen is the default of SetMaxOpen.
const MaxOpen = maxOpen

// CountPageReads counts the keys that statements read from storage, until stop.
func (db *DB) CountPageReads(n *int64) (stop func()) {
	return db.BeforePageRead(func() error {
		*n++
		return nil
	})
}

// BeforePageRead calls f before each read of a key by a statement, until stop. Its error fails the
// read, and the host does not learn of it.
func (db *DB) BeforePageRead(f func() error) (stop func()) {
	db.store.host = readHook{db.host, f}
	return func() { db.store.host = db.host }
}

type readHook struct {
	seam.SQL
	before func() error
}

func (h readHook) Page(ctx context.Context, key string) ([]byte, bool, error) {
	if err := h.before(); err != nil {
		return nil, false, err
	}
	return h.SQL.Page(ctx, key)
}

// RefusePage fails the reads of page n by statements, until stop.
func (db *DB) RefusePage(n byte) (stop func()) {
	db.store.host = pageRefusal{db.host, string([]byte{0, 0, 0, n, 0})}
	return func() { db.store.host = db.host }
}

type pageRefusal struct {
	seam.SQL
	key string
}

func (r pageRefusal) Page(ctx context.Context, key string) ([]byte, bool, error) {
	if key == r.key {
		return nil, false, os.ErrPermission
	}
	return r.SQL.Page(ctx, key)
}

// CountCommits counts how often statements add pages to the event's batch, until stop.
func (db *DB) CountCommits(n *int) (stop func()) {
	db.store.host = commitCounter{db.host, n}
	return func() { db.store.host = db.host }
}

type commitCounter struct {
	seam.SQL
	n *int
}

func (c commitCounter) WritePages(ctx context.Context, entries []actor.Entry) error {
	*c.n++
	return c.SQL.WritePages(ctx, entries)
}

// OpenTempFilesWith makes temporary files with the flags of os.OpenFile, until the test ends.
func OpenTempFilesWith(t *testing.T, flag int) {
	old, path := tempFile, filepath.Join(t.TempDir(), "spill")
	tempFile = func() (*os.File, error) { return os.OpenFile(path, flag|os.O_CREATE, 0o600) }
	t.Cleanup(func() { tempFile = old })
}

// HasModules reports whether the open engine has registered the modules.
func (db *DB) HasModules() bool { return db.engine.hasModules }

// Engine identifies the open engine.
func (db *DB) Engine() any { return db.engine }

// IsOpen reports whether there is one.
func (db *DB) IsOpen() bool { return db.open.Load() }

// CloseEngine closes it.
func (db *DB) CloseEngine() {
	db.mu.Lock()
	defer db.mu.Unlock()
	db.close()
}

// Prepared identifies the statement that the open engine keeps for a text.
func (db *DB) Prepared(text string) any { return db.engine.prepared[text] }

// WasBrief reports whether the open engine takes that statement for a short one.
func (db *DB) WasBrief(text string) bool { return db.engine.prepared[text].wasBrief }

// ExecUnchecked runs statements that objects may not run.
func (db *DB) ExecUnchecked(ctx context.Context, text string) error {
	return db.run(ctx, func(e *engine) error { return e.internal(text) })
}

// ReadStored returns the stored values of pages 1 to last, which is what an export has of them.
func (db *DB) ReadStored(ctx context.Context, last byte) (all []byte, _ error) {
	for n := range last {
		for kind := range byte(2) {
			raw, _, err := db.host.Page(ctx, string([]byte{0, 0, 0, n + 1, kind}))
			if err != nil {
				return nil, err
			}
			all = append(all, raw...)
		}
	}
	return all, nil
}
