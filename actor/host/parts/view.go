package parts

import (
	"bytes"
	"errors"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
)

// View returns a reader that sees the storage and pages of r as they will be when all committed
// parts are folded. r must not change. So an export needs no owner that finishes the fold.
//
// A scan sees the parts only if it begins within the storage, the pages or the nested records of
// their object. The reader is not safe for concurrent use.
func View(r shard.Reader) (shard.Reader, error) {
	stages := map[actor.ID]Stage{}
	start, end := shard.ImportRange()
	err := r.Scan(start, end, false, func(key, value []byte) bool {
		class, object, _ := shard.ParseImportKey(key)
		if s, ok := Committed(actor.ID{Class: class, Key: object}, string(value)); ok {
			stages[s.Object] = s
		}
		return true
	})

	if err != nil || len(stages) == 0 {
		return r, err
	}
	return &view{under: r, stages: stages}, nil
}

// Share returns a reader like r, which View has returned, for another goroutine.
func Share(r shard.Reader) shard.Reader {
	if v, ok := r.(*view); ok {
		return &view{under: v.under, stages: v.stages}
	}
	return r
}

// CheckMessages returns ErrFolding if r, which View has returned, lacks messages of an object.
// Those in its parts have no numbers yet.
func CheckMessages(r shard.Reader, id actor.ID) error {
	v, ok := r.(*view)
	if !ok {
		return nil
	}
	s, ok := v.stages[id]
	if !ok {
		return nil
	}

	ws, err := s.ReadMessages(v.under, MessageKey(id, 0))
	if ws != nil {
		return ErrFolding
	}
	return err
}

type view struct {
	under  shard.Reader
	stages map[actor.ID]Stage
	last   *lookup // a database is read page by page, mostly in order
}

// lookup is a result of Stage.Read.
type lookup struct {
	stage Stage
	from  []byte
	ws    []shard.Write
}

func (l *lookup) covers(s Stage, key []byte) bool {
	return l != nil && l.stage == s && bytes.Compare(l.from, key) <= 0 &&
		(l.ws == nil || bytes.Compare(key, l.ws[len(l.ws)-1].Key) <= 0)
}

func (v *view) findStage(key []byte) (Stage, bool) {
	class, object, _, _ := shard.ParseObject(key)
	s, ok := v.stages[actor.ID{Class: string(class), Key: string(object)}]
	return s, ok && (shard.IsObjectKey(key) || shard.IsNestedRecord(key))
}

// read returns the writes of one part from a key on, or nil if no part has any.
func (v *view) read(s Stage, from []byte) ([]shard.Write, error) {
	l := v.last
	if !l.covers(s, from) {
		ws, err := s.Read(v.under, from)
		if err != nil {
			return nil, err
		}
		if len(ws) > 0 && shard.IsMessage(ws[0].Key) {
			ws = nil
		}
		l = &lookup{s, bytes.Clone(from), ws}
		v.last = l
	}

	i, _ := slices.BinarySearchFunc(l.ws, from, func(w shard.Write, key []byte) int {
		return bytes.Compare(w.Key, key)
	})
	return l.ws[i:], nil
}

// Get implements shard.Reader.
func (v *view) Get(key []byte) ([]byte, bool, error) {
	if s, ok := v.findStage(key); ok {
		ws, err := v.read(s, key)
		if err != nil {
			return nil, false, err
		}
		if len(ws) > 0 && bytes.Equal(ws[0].Key, key) {
			return bytes.Clone(ws[0].Value), !ws[0].Delete, nil
		}
	}
	return v.under.Get(key)
}

// ErrFolding is the error of a scan backwards, and of CheckMessages.
var ErrFolding = errors.New("cannot read the object: a large event is being stored; try again")

// Scan implements shard.Reader.
func (v *view) Scan(start, end []byte, reverse bool, fn func(key, value []byte) bool) error {
	s, ok := v.findStage(start)
	switch {
	case !ok:
		return v.under.Scan(start, end, reverse, fn)
	case reverse:
		return ErrFolding
	}

	for more := true; more; {
		ws, err := v.read(s, start)
		if err != nil {
			return err
		}

		next, isLast := end, len(ws) == 0 || end != nil && bytes.Compare(After(ws), end) >= 0
		if !isLast {
			next = After(ws)
		}
		more, err = v.merge(ws, start, next, fn)
		if err != nil || isLast {
			return err
		}
		start = next
	}
	return nil
}

// merge calls fn for the keys in [start, end), with ws in place of what is stored. more is false if
// fn has ended the scan.
func (v *view) merge(ws []shard.Write, start, end []byte,
	fn func(key, value []byte) bool) (more bool, _ error) {
	more = true
	emitBefore := func(key []byte) {
		for more && len(ws) > 0 && (key == nil || bytes.Compare(ws[0].Key, key) < 0) {
			more = ws[0].Delete || fn(ws[0].Key, ws[0].Value)
			ws = ws[1:]
		}
	}

	err := v.under.Scan(start, end, false, func(key, value []byte) bool {
		emitBefore(key)
		if more && (len(ws) == 0 || !bytes.Equal(ws[0].Key, key)) {
			more = fn(key, value)
		}
		return more
	})
	if err == nil {
		emitBefore(end)
	}
	return more, err
}
