package store

import "github.com/cockroachdb/pebble/v2"

// The rule: no field and no method of an exported type, or of a type within it, names Pebble's
// database, batch, snapshot, iterator or options. The compiler follows private fields and methods
// too, and compiles Pebble's generic types again in every package that can reach them. That would
// add seconds to each package that knows an Engine, and to each of its tests. So the fields are
// interfaces, and code that needs the whole type is in plain functions.

// dbOf returns the database of an engine.
func dbOf(e *Engine) *pebble.DB { return e.db.(*pebble.DB) }

// snapshotOf returns the snapshot of a frozen state.
func snapshotOf(f *Frozen) *pebble.Snapshot { return f.snap.(*pebble.Snapshot) }

// pebbleBatch is a *pebble.Batch.
type pebbleBatch interface {
	Set(key, value []byte, _ *pebble.WriteOptions) error
	Delete(key []byte, _ *pebble.WriteOptions) error
	DeleteRange(start, end []byte, _ *pebble.WriteOptions) error
	Commit(*pebble.WriteOptions) error
	Len() int
	Empty() bool
	Reset()
	Close() error
}
