package convert

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/node/admin/value"
	"github.com/ringfence/ringfence/node/ops"
)

// A line ends after this much, well within one batch.
const (
	partBytes = 1 << 20
	partKeys  = 2000

	// The first line of an object with OnlyCopy may be longer.
	keptBytes = 4 << 20
	keptKeys  = 8000
)

// Object writes the lines of one object: its keys, and then its database.
type Object struct {
	// LongTimes marks the database as one that stores Go's times as version 0.1.0 does.
	LongTimes bool
	// HasSteps keeps the database's user_version, which counts the schema steps of a Go class. A
	// class without steps would refuse to open such a database.
	HasSteps bool
	// OnlyCopy says that the keys and the alarm come from the object that the import deletes. They
	// must return in the batch of that deletion, or an interruption would lose them.
	OnlyCopy bool

	export  *Export
	number  int
	line    ops.Exported // not written yet
	size    int          // of line
	lastKey value.Text
	dir     string // has the database; empty if there is none
	db      pagefile.Local
}

// BeginObject adds an object. first has all but its keys and pages. The caller must call Discard.
func (x *Export) BeginObject(number int, first ops.Exported) *Object {
	return &Object{export: x, number: number, line: first}
}

// AddKeys adds entries, which must come in the order of their keys.
func (o *Object) AddKeys(entries ...ops.Entry) error {
	for _, e := range entries {
		if e.Key <= o.lastKey {
			return fmt.Errorf("the key %.40q is repeated or out of order", string(e.Key))
		}
		size := len(e.Key) + len(e.Value)
		maxBytes, maxKeys := o.findLimits()
		if o.size > 0 && o.size+size > maxBytes || len(o.line.Storage) == maxKeys {
			o.line.Next = &e.Key
			if err := o.flushPart(); err != nil {
				return err
			}
		}
		o.line.Storage, o.size, o.lastKey = append(o.line.Storage, e), o.size+size, e.Key
	}
	return nil
}

// findLimits returns the limits of the current line.
func (o *Object) findLimits() (bytes, keys int) {
	if o.OnlyCopy && !o.line.Part {
		return keptBytes, keptKeys
	}
	return partBytes, partKeys
}

// flushPart writes a line that is not the last.
func (o *Object) flushPart() error {
	const remedy = "import under another key, or delete the object first"
	switch {
	case o.OnlyCopy && o.line.Next != nil:
		return fmt.Errorf("an interruption would lose the object's keys, because they exceed "+
			"%d keys or %d MiB; %s", keptKeys, keptBytes>>20, remedy)
	case o.OnlyCopy && o.line.Alarm != nil: // a node stores the alarm with the last part
		return fmt.Errorf("an interruption would lose the object's alarm, because its keys and "+
			"the file exceed %d MiB; %s", keptBytes>>20, remedy)
	}
	o.line.MorePages = true
	err := o.export.addLine(o.number, &o.line)
	o.line, o.size = ops.Exported{Object: o.line.Object, Part: true}, 0
	return err
}

// Finish writes the rest of the object.
func (o *Object) Finish(ctx context.Context) error {
	if o.db != nil {
		if err := o.finishDatabase(ctx); err != nil {
			return err
		}
	}
	return o.export.addLine(o.number, &o.line)
}

// Discard removes the object's temporary files. o may be nil.
func (o *Object) Discard() {
	if o == nil {
		return
	}
	if o.db != nil {
		_ = o.db.Close() // nobody reads the file any more
	}
	_ = os.RemoveAll(o.dir)
	o.db, o.dir = nil, ""
}

func (o *Object) makeDir() (err error) {
	o.dir, err = os.MkdirTemp("", ".ringfence-*")
	return explainTemp(err)
}

func (o *Object) path() string { return filepath.Join(o.dir, "db") }
