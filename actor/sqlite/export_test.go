package sqlite

import (
	"context"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/seam"
)

// Opened returns how many databases are open.
func Opened() int {
	pool.mu.Lock()
	defer pool.mu.Unlock()
	return len(pool.all)
}

// RecordStaged adds the key of each page that the database stages to keys.
func (db *DB) RecordStaged(keys *[]string) { db.host = stageRecorder{db.host, keys} }

type stageRecorder struct {
	seam.SQL
	keys *[]string
}

func (r stageRecorder) WriteScratch(ctx context.Context, entries []actor.Entry) error {
	for _, e := range entries {
		*r.keys = append(*r.keys, e.Key)
	}
	return r.SQL.WriteScratch(ctx, entries)
}

// MaxOpen is the default of SetMaxOpen.
const MaxOpen = maxOpen

// CountPageReads counts the keys that statements read from storage, until stop.
func (db *DB) CountPageReads(n *int64) (stop func()) {
	db.store.host = readCounter{db.host, n}
	return func() { db.store.host = db.host }
}

type readCounter struct {
	seam.SQL
	n *int64
}

func (c readCounter) Page(ctx context.Context, key string) ([]byte, bool, error) {
	*c.n++
	return c.SQL.Page(ctx, key)
}

// HasModules reports whether the open engine has registered the modules.
func (db *DB) HasModules() bool { return db.engine.hasModules }
