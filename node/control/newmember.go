package control

import "github.com/ringfence/ringfence/store"

// RecordNew is 1 from a node's admission until it is first ready. Founders lack the record, as do
// directories that were admitted before it existed.
const RecordNew = "new"

// IsNew reports whether the node was admitted, and has never been ready. If the record cannot be
// read, the node counts as new: a needless wait loses no data.
func IsNew(e *store.Engine) bool {
	b, _, err := e.Record(RecordNew)
	return err != nil || len(b) == 1 && b[0] == 1
}

// NoteReady records that the node is no longer new.
func NoteReady(e *store.Engine) error { return e.PutRecord(RecordNew, []byte{0}) }
