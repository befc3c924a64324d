package stored

import (
	"bytes"
	"fmt"
	"slices"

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
	Replies []Item        // of the newest calls with an idempotency key, by that key
	// Work: it has schedules, waiting messages, an expiry, index entries or older idempotency keys.
	// They may be many, so packages work and post read them.
	Work bool
	raw  []Item
}

// ErrRecord says that a record has a kind or form that this version does not know.
var ErrRecord = shard.ErrUnknownRecord

// ReadRecords reads the listed records about an object, without its automatic idempotency keys.
func ReadRecords(r shard.Reader, id actor.ID) (out Records, err error) {
	out.Work, err = shard.HasRecords(r, id.Class, id.Key, shard.Work|shard.Exported)
	if err != nil {
		return out, err
	}
	for _, in := range shard.RecordRanges(id.Class, id.Key, shard.Small|shard.Listed) {
		ok := true
		err := r.Scan(in.Start, in.End, false, func(k, v []byte) bool {
			name := k[len(in.Start)-1:]
			ok = shard.IsAutomaticRecord(name) || out.addRecord(string(name), bytes.Clone(v))
			return ok
		})
		if err != nil {
			return out, err
		} else if !ok {
			return out, fmt.Errorf("cannot read a record of %v: %w", id, ErrRecord)
		}
	}
	return out, nil
}

func (r *Records) addRecord(name string, value []byte) (readable bool) {
	r.raw, readable = append(r.raw, Item{name, value}), true
	switch name[0] {
	case shard.MetaAlarm:
		r.Alarm = new(alarm.Record)
		*r.Alarm, readable = alarm.DecodeRecord(value)
	case shard.MetaState:
		r.Version, readable = shard.DecodeVersion(value)
	case shard.MetaReply:
		r.Replies = append(r.Replies, Item{name[1:], value})
	}
	return readable
}

// Same reports whether r and o are equal, apart from their work.
func (r *Records) Same(o *Records) bool {
	return slices.EqualFunc(r.raw, o.raw, func(a, b Item) bool {
		return a.Key == b.Key && bytes.Equal(a.Value, b.Value)
	})
}

// None reports whether there are no records.
func (r *Records) None() bool { return len(r.raw) == 0 && !r.Work }
