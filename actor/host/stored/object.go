package stored

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/store/shard"
)

// Item is one entry of an object's storage.
type Item struct {
	Key   string // any bytes
	Value []byte // as package actor encodes it
}

// Items calls fn for the entries of an object's storage whose keys begin with prefix and are not
// before from, in order, until fn returns false. The value is valid only during the call.
func Items(r shard.Reader, id actor.ID, prefix, from string,
	fn func(key string, value []byte) bool) error {
	head := shard.ObjectPrefix(id.Class, id.Key)
	start := append(bytes.Clone(head), max(prefix, from)...)
	end := shard.PrefixEnd(append(bytes.Clone(head), prefix...))
	return r.Scan(start, end, false, func(k, v []byte) bool { return fn(string(k[len(head):]), v) })
}

// Records holds the host's metadata about an object.
type Records struct {
	Alarm   *alarm.Record // nil without one
	Version int           // state version, or 0
	Replies []Item        // of calls with an idempotency key, by that key
	// Work: it has schedules, waiting messages, an expiry or index entries. They may be many, so
	// packages work and post read them.
	Work bool
	raw  []Item
}

// ErrRecord says that a record has a form that this version does not know.
var ErrRecord = errors.New("one of its records cannot be read: it may come from a newer version")

// isNoData reports whether a record is one that lists and exports ignore: that of an automatic
// idempotency key, the time of a rewind, a hold, or receipts. An object that has only these does
// not exist.
func isNoData(name []byte) bool {
	return shard.IsAutomaticRecord(name) || len(name) > 0 && (name[0] == shard.MetaRestored ||
		name[0] == shard.MetaHold || name[0] == shard.MetaReceipts)
}

// ReadRecords reads the records about an object, except for those that are no data.
func ReadRecords(r shard.Reader, id actor.ID) (out Records, err error) {
	head := shard.MetaKey(id.Class, id.Key, 0)
	head = head[:len(head)-1]
	unknown := false
	err = r.Scan(head, shard.PagePrefix(id.Class, id.Key), false, func(k, v []byte) bool {
		name := k[len(head):]
		if isNoData(name) {
			return true
		}
		if len(name) > 0 && shard.MetaExpiry <= name[0] && name[0] <= shard.MetaMessages {
			out.Work = true
			return false // this version knows no later record that is data
		}
		value := bytes.Clone(v)
		out.raw = append(out.raw, Item{string(name), value})
		if len(name) == 0 {
			unknown = true
			return true
		}
		ok := true
		switch name[0] {
		case shard.MetaAlarm:
			var a alarm.Record
			a, ok = alarm.DecodeRecord(value)
			out.Alarm = &a
		case shard.MetaState:
			out.Version, ok = shard.DecodeVersion(value)
		case shard.MetaReply:
			out.Replies = append(out.Replies, Item{string(name[1:]), value})
		}
		unknown = unknown || !ok
		return true
	})
	if err == nil && unknown {
		err = fmt.Errorf("object %v: %w", id, ErrRecord)
	}
	return out, err
}

// Same reports whether r and o are equal, apart from their work.
func (r *Records) Same(o *Records) bool {
	if len(r.raw) != len(o.raw) {
		return false
	}
	for i := range r.raw {
		if r.raw[i].Key != o.raw[i].Key || !bytes.Equal(r.raw[i].Value, o.raw[i].Value) {
			return false
		}
	}
	return true
}

// None reports whether there are no records.
func (r *Records) None() bool { return len(r.raw) == 0 && !r.Work }
