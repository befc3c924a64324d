package objects

import (
	"bytes"
	"encoding/json"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/store/shard"
)

// fewWorkBytes is how much of its schedules and messages an object may have in its first line. If
// it has more, all of them follow in lines of their own, after its storage and its database.
const fewWorkBytes = 256 << 10

// firstWork returns the work for an object's first line. Of an expired object, only the messages
// are left.
func firstWork(r shard.Reader, id actor.ID, expired bool) (ops.ExportedWork, error) {
	w, next, err := readWork(r, id, ops.WorkCursor{Messages: expired}, fewWorkBytes)
	if next != nil {
		w = ops.ExportedWork{MoreWork: true}
	}
	if err != nil || expired {
		return w, err
	}
	o := work.Stored(r, id)
	at, err := o.Expiry()
	if err != nil {
		return w, err
	}
	w.AddExpiry(at)
	entries, err := o.Indexes()
	for i := 0; i < len(entries) && err == nil; i++ {
		err = w.AddEntry(entries[i])
	}
	return w, err
}

// readCopySince returns when a held copy was made, or the zero time for any other object. Without
// it, an import would let the copy act beside its source.
func readCopySince(r shard.Reader, id actor.ID) (time.Time, error) {
	b, found, err := r.Get(shard.HoldKey(id.Class, id.Key))
	if !found {
		return time.Time{}, err
	} else if hold := shard.DecodeHold(b); hold.Copy {
		return shownTime(hold.Since), nil
	}
	return time.Time{}, nil
}

// hashMark begins the ops.WorkCursor.From of a hash, and no ID of a message.
const hashMark = "#"

// readWork reads schedules, messages and hashed idempotency keys in turn, until an import would
// write about room bytes for them. next is nil if none are left.
func readWork(r shard.Reader, id actor.ID, from ops.WorkCursor,
	room int) (w ops.ExportedWork, next *ops.WorkCursor, err error) {
	each := 3 * (len(id.Class) + len(id.Key) + 64) // a batch has the name with each key
	if hash, ok := bytes.CutPrefix(from.From, []byte(hashMark)); ok && from.Messages {
		w.Hashes, next, err = readHashes(r, id, hash, room)
		return w, next, err
	}
	if !from.Messages {
		err = work.Stored(r, id).EachSchedule(string(from.From), func(p work.Planned) bool {
			if room <= 0 {
				next = &ops.WorkCursor{From: []byte(p.Cursor())}
				return false
			}
			room -= each + 3*len(p.Name) + len(p.Arg) + len(p.When.Spec) + len(p.Failure.Error)
			w.AddSchedule(&p)
			return true
		})
		from.From = nil
	}
	var first post.Number
	if err == nil && len(from.From) > 0 {
		first, err = post.ParseNumber(string(from.From))
	}
	if err != nil || next != nil {
		return w, next, err
	}
	err = post.Each(r, id, first, func(m *post.Waiting) bool {
		if room <= 0 {
			next = &ops.WorkCursor{Messages: true, From: []byte(m.Number.String())}
			return false
		}
		room -= each + 2*len(m.To.Key) + len(m.Tag) + len(m.Arg)
		w.AddMessage(&m.Message)
		return true
	})
	if err == nil && next == nil {
		w.Hashes, next, err = readHashes(r, id, nil, room)
	}
	return w, next, err
}

// readHashes is readWork for the hashes, from one on.
func readHashes(r shard.Reader, id actor.ID, from []byte,
	room int) (hashes [][]byte, next *ops.WorkCursor, err error) {
	each := len(id.Class) + len(id.Key) + workLineBytes/partKeys
	err = work.EachHashed(r, id, from, func(h work.Hashed) bool {
		if room <= 0 {
			next = &ops.WorkCursor{Messages: true, From: append([]byte(hashMark), h.Hash[:]...)}
			return false
		}
		room -= each + len(h.Record)
		hashes = append(hashes, h.Encode())
		return true
	})
	return hashes, next, err
}

// workLineBytes bounds a line of work. JSON may be six times as long.
const workLineBytes = 1 << 20

// workLines returns lines with schedules, messages and hashes, of about room bytes.
func workLines(r shard.Reader, id actor.ID, from *ops.WorkCursor,
	room int) (lines []json.RawMessage, next *ops.ExportCursor, err error) {
	for from != nil && room > 0 {
		line := exportedJSON{Object: id.String(), Part: true, Storage: []entryJSON{}}
		line.ExportedWork, from, err = readWork(r, id, *from, workLineBytes)
		if err != nil {
			return nil, nil, err
		}
		line.MoreWork = from != nil
		b, err := encodeJSON(&line)
		if err != nil {
			return nil, nil, err
		}
		lines, room = append(lines, b), room-len(b)
	}
	if from != nil {
		next = &ops.ExportCursor{Class: id.Class, Key: id.Key, Work: from}
	}
	return lines, next, nil
}
