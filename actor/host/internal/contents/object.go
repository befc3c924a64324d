package contents

import (
	"cmp"

	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/store/shard"
)

// Object is an object as one event sees it. It must have passed shard.CheckRecords.
type Object struct {
	Work    work.Object  // reads all keys of the object, including writes that are not applied yet
	Applied shard.Reader // for its messages, which change outside of its events
	Facts
}

// Facts is what the owner knows about an object and its shard.
type Facts struct {
	Alarm        *alarm.Record      // nil: none
	Closed       bool               // for a rewind
	Importing    bool               // an import has stored only a part of the object
	Import       string             // the name of that import
	Waiting      int                // how many of its messages wait
	Uses         bool               // the class has a shard.UsesKey
	DerivedIndex string             // the index whose entry the host corrects, if any
	ClassVersion int                // the highest state version of the class in the shard
	Origin       post.Origin        // of the shard's messages
	Now          int64              // in milliseconds since 1970
	Nonce        func() uint64      // for each imported schedule
	CheckReply   func([]byte) error // refuses a stored reply that the host cannot read
	IsUpgraded   bool               // every member reads hashed idempotency keys
	// ExpireKeys returns the writes that keep the idempotency keys of an expired object.
	ExpireKeys func(work.Object) ([]shard.Write, error)
}

func (o *Object) itemKey(name string) []byte {
	return append(shard.ObjectPrefix(o.Work.ID.Class, o.Work.ID.Key), name...)
}

func (o *Object) recordKey(record byte, name string) []byte {
	return append(shard.MetaKey(o.Work.ID.Class, o.Work.ID.Key, record), name...)
}

func (o *Object) pageKey(name string) []byte { return o.recordKey(shard.MetaPages, name) }

// fewKeys is how many keys a deletion removes one by one. Each removal of a range slows all reads
// of the node until Pebble has compacted it, and a command may delete millions of small objects.
const fewKeys = 16

// removePrefix removes the keys with a prefix: one by one, or as a range if they are more than few.
func (o *Object) removePrefix(prefix []byte, few int) ([]shard.Write, error) {
	ws, err := o.removeKeys(shard.PrefixRange(prefix), few+1)
	if len(ws) > few {
		ws = []shard.Write{{Key: prefix, End: shard.PrefixEnd(prefix), Delete: true}}
	}
	return ws, err
}

func (o *Object) removeKeys(in shard.ObjectRange, limit int) ([]shard.Write, error) {
	ws, err := o.Work.List(in.Start, in.End, limit)
	for i := range ws {
		ws[i] = shard.Write{Key: ws[i].Key, Delete: true}
	}
	return ws, err
}

// batch collects writes, and keeps the first error. The host needs ranges before all other writes.
type batch struct {
	ranges, keys []shard.Write
	err          error
}

func (b *batch) add(ws []shard.Write, err error) {
	for len(ws) > 0 && ws[0].IsRange() {
		b.ranges, ws = append(b.ranges, ws[0]), ws[1:]
	}
	b.keys, b.err = append(b.keys, ws...), cmp.Or(b.err, err)
}

func (b *batch) writes() ([]shard.Write, error) { return append(b.ranges, b.keys...), b.err }

// Deletion returns the writes that remove the storage and the records that a rewind replaces.
func (o *Object) Deletion() ([]shard.Write, error) {
	b := o.removeData(shard.Rewound)
	o.removeHashes(b)
	return b.writes()
}

// Erasure returns the writes that remove the storage and the records that expire.
func (o *Object) Erasure() ([]shard.Write, error) {
	b := o.removeData(shard.Expires)
	o.removeHashes(b)
	b.add(o.Work.RemovalOfReceipts())
	b.add(o.Work.DropHold())
	return b.writes()
}

// Expiration is Erasure for an object that has expired. Its receipts and idempotency keys go later.
func (o *Object) Expiration() ([]shard.Write, error) {
	b := o.removeData(shard.Expires)
	b.add(o.Work.ExpireReceipts(o.Now))
	b.add(o.ExpireKeys(o.Work))
	return b.writes()
}

func (o *Object) removeHashes(b *batch) {
	b.add(o.removePrefix(o.Work.HashesPrefix(), fewKeys))
	b.add(o.Work.DropSweep())
}

// removeData removes what the object's code has stored, and the small records with the traits.
func (o *Object) removeData(with shard.Trait) *batch {
	b := new(batch)
	b.add(o.removePrefix(o.itemKey(""), fewKeys))
	b.add(o.removePrefix(o.pageKey(""), fewKeys))
	b.add(o.removePrefix(o.nestedKey(shard.NestedPrefix), fewKeys))
	if o.Closed {
		b.add(o.removeHalfSchedules())
	}
	if o.Uses {
		b.add(o.Work.Removal())
	}
	for _, in := range shard.RecordRanges(o.Work.ID.Class, o.Work.ID.Key, shard.Small|with) {
		b.add(o.removeKeys(in, 0))
	}
	if o.Alarm != nil {
		b.keys = overwrite(b.keys, alarm.Remove(o.Work.ID, o.Alarm.Due))
	}
	return b
}

// removeHalfSchedules removes the schedules that an unfinished rewind has written. They lack their
// head, so work.Object.Removal does not see them.
func (o *Object) removeHalfSchedules() ([]shard.Write, error) {
	if _, whole, err := o.Work.Get(o.Work.SchedulesKey()); whole || err != nil {
		return nil, err
	}
	return o.removePrefix(o.recordKey(shard.MetaSchedules, ""), 0)
}
