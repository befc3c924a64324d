package work

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/store/shard"
)

// Reader reads a shard as one of its objects sees it.
type Reader interface {
	// Get returns a value, which the caller must not change.
	Get(key []byte) (value []byte, ok bool, err error)
	// List returns the first limit keys from start to end with their values; all if limit is 0.
	List(start, end []byte, limit int) ([]shard.Write, error)
}

// Object is the records of one object.
type Object struct {
	ID actor.ID
	Reader
}

// Stored returns an object as r has it.
func Stored(r shard.Reader, id actor.ID) Object { return Object{id, stored{r}} }

type stored struct{ shard.Reader }

func (s stored) List(start, end []byte, limit int) (ws []shard.Write, _ error) {
	err := s.Scan(start, end, false, func(k, v []byte) bool {
		ws = append(ws, put(bytes.Clone(k), bytes.Clone(v)))
		return len(ws) != limit
	})
	return ws, err
}

// The parts of an object in the due index, beside its alarm, post.PartRetry and the sweeps.
const (
	PartSchedules = "s"
	PartExpiry    = "e"
	PartHold      = "h" // never falls due; it stands with the held alarms
)

// Slot returns the name under which an alarm.Schedule knows a part of an object. The alarm has the
// object's own name.
func Slot(id actor.ID, part string) actor.ID {
	if part != "" {
		id.Key += "\x00" + part
	}
	return id
}

// Split undoes Slot.
func Split(slot actor.ID) (id actor.ID, part string) {
	key, part, _ := strings.Cut(slot.Key, "\x00")
	return actor.ID{Class: slot.Class, Key: key}, part
}

// ParseEntry returns what a key of the due index says.
func ParseEntry(key []byte) (alarm.Entry, bool) {
	at, class, k, part, ok := shard.ParseDueKey(key)
	return alarm.Entry{At: at, ID: Slot(actor.ID{Class: class, Key: k}, part)}, ok
}

const format = 1

func put(key, value []byte) shard.Write {
	if value == nil {
		value = []byte{}
	}
	return shard.Write{Key: key, Value: value}
}

func remove(key []byte) shard.Write { return shard.Write{Key: key, Delete: true} }

func appendText[T string | []byte](b []byte, s T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

func (o Object) key(record byte) []byte { return shard.MetaKey(o.ID.Class, o.ID.Key, record) }

func (o Object) dueKey(at int64, part string) []byte {
	return shard.DueKey(at, o.ID.Class, o.ID.Key, part)
}

// moveEntry moves a part's entry in the due index. 0 stands for none. The entry is
// written even if its time stays: that tells the scheduler to look at the part again.
func (o Object) moveEntry(ws []shard.Write, part string, from, to int64) []shard.Write {
	if from != 0 && from != to {
		ws = append(ws, remove(o.dueKey(from, part)))
	}
	if to != 0 {
		ws = append(ws, put(o.dueKey(to, part), nil))
	}
	return ws
}

// refuse returns the error for bad input of the object's code.
func (o Object) refuse(format string, args ...any) error {
	return &actor.Error{Code: actor.CodeBadArgument, Outcome: actor.Ran, Remote: true, Object: o.ID,
		Message: fmt.Sprintf(format, args...)}
}

// Paused reports whether an import holds the object's schedules, messages and expiry back until it
// has stored all objects.
func (o Object) Paused() (bool, error) {
	_, held, err := o.Get(o.key(shard.MetaHold))
	return held, err
}

func (o Object) holdKeys() [][]byte {
	return [][]byte{o.key(shard.MetaHold), post.HoldKey(o.ID), o.dueKey(alarm.HeldDue, PartHold)}
}

// Hold returns the writes that hold the object's work back.
func (o Object) Hold() (ws []shard.Write) {
	for _, key := range o.holdKeys() {
		ws = append(ws, put(key, nil))
	}
	return ws
}

// DropHold returns the writes that remove the hold, if there is one. They suit a batch that removes
// or rewrites the work, too.
func (o Object) DropHold() (ws []shard.Write, _ error) {
	held, err := o.Paused()
	if held {
		for _, key := range o.holdKeys() {
			ws = append(ws, remove(key))
		}
	}
	return ws, err
}

// Release returns the writes that undo Hold. The scheduler may have passed the object's entries
// meanwhile, so they are written again.
func (o Object) Release() ([]shard.Write, error) {
	ws, err := o.DropHold()
	if ws == nil {
		return nil, err
	}
	h, err := o.head()
	if err != nil {
		return nil, err
	}
	expiry, dormant, err := o.expiry()
	if dormant {
		expiry = 0
	}
	return o.moveEntry(o.moveEntry(ws, PartSchedules, 0, h.first), PartExpiry, 0, expiry), err
}

// Clear returns the writes that remove what DeleteAll removes: schedules and index entries. Only
// the first write may remove a range.
func (o Object) Clear() ([]shard.Write, error) {
	schedules, err := o.clearSchedules()
	if err != nil {
		return nil, err
	}
	entries, err := o.clearIndexes()
	return append(schedules, entries...), err
}

// Removal is Clear, and removes the expiry too.
func (o Object) Removal() ([]shard.Write, error) {
	ws, err := o.Clear()
	if err != nil {
		return nil, err
	}
	expiry, err := o.SetExpiry(0)
	return slices.Concat(ws, expiry), err
}
