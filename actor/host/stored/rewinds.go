package stored

import (
	"bytes"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
)

// Closed returns the record of an object that is closed for a rewind, or nil. A record that this
// build cannot read is empty.
func Closed(r shard.Reader, id actor.ID) (*shard.Rewind, error) {
	b, ok, err := r.Get(shard.RewindKey(id.Class, id.Key))
	if !ok || err != nil {
		return nil, err
	}
	rec, _ := shard.DecodeRewind(b)
	if rec.IsPending() { // its session may last for days, and its data is whole
		return nil, nil
	}
	return &rec, nil
}

// Rewound returns the time of an object's last rewind, or zero.
func Rewound(r shard.Reader, id actor.ID) (time.Time, error) {
	b, _, err := r.Get(shard.MetaKey(id.Class, id.Key, shard.MetaRestored))
	if at, ok := shard.DecodeRestored(b); ok {
		return at.UTC(), err
	}
	return time.Time{}, err
}

// LastWriter returns the version of the Worker that last wrote an object, or "".
func LastWriter(r shard.Reader, id actor.ID) (string, error) {
	version, _, err := r.Get(shard.WriterKey(id.Class, id.Key))
	return string(version), err
}

// IsEmpty reports whether an object has no storage, pages, facets, alarm, idempotency keys,
// schedules, expiry or index entries. Waiting messages do not count: a rewind leaves them.
func IsEmpty(r shard.Reader, id actor.ID) (bool, error) {
	records, err := ReadRecords(r, id)
	empty := records.Alarm == nil && len(records.Replies) == 0
	work := shard.RecordRanges(id.Class, id.Key, shard.Work|shard.Rewound|shard.Listed)
	_, nested := shard.NestedRanges(id.Class, id.Key)
	for _, in := range append(work,
		shard.PrefixRange(shard.ObjectPrefix(id.Class, id.Key)),
		shard.PrefixRange(shard.PagePrefix(id.Class, id.Key)), nested) {
		if err == nil && empty {
			err = r.Scan(in.Start, in.End, false, func(_, _ []byte) bool {
				empty = false
				return false
			})
		}
	}
	return empty, err
}

// closedIn returns the closed objects that a query selects. A rewind may just have deleted all of
// an object's keys. If lists left it out then, an export would silently lack it.
func closedIn(r shard.Reader, q Query) (p Part, err error) {
	start, end := shard.RewindRange()
	if q.Class != "" {
		start = shard.RewindKey(q.Class, q.Prefix)
		end = shard.PrefixEnd(start)
	}
	if after := shard.RewindKey(q.After.Class, q.After.Key); bytes.Compare(after, end) >= 0 {
		return p, nil
	} else if bytes.Compare(after, start) > 0 {
		start = after
	}

	err = r.Scan(start, end, false, func(k, _ []byte) bool {
		class, key, ok := shard.ParseRewindKey(k)
		if id := (actor.ID{Class: class, Key: key}); ok && less(q.After, id) {
			if p.More = len(p.IDs) == q.Limit; !p.More {
				p.IDs = append(p.IDs, id)
			}
		}
		return !p.More
	})
	return p, err
}
