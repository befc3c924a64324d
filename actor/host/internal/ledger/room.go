package ledger

import (
	"cmp"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/store/shard"
)

// Terms say how long an object keeps keys beyond its newest. Times are in milliseconds.
type Terms struct {
	// Life applies to records that name none. It is 0 while members of the previous release may
	// own the object, because they cannot read hashes.
	Life int64
	Now  int64
	// TrustsClock is asked before a key is dropped for its age.
	TrustsClock func() bool
}

// RecordKey returns the key of the full record of an idempotency key.
func RecordKey(id actor.ID, key string) []byte {
	return append(shard.MetaKey(id.Class, id.Key, shard.MetaReply), key...)
}

// Find returns the record of a key, which may be a short one.
func Find(o work.Object, key string) (rec Record, ok bool, err error) {
	if rec, ok, err = read(o, key); ok || err != nil {
		return rec, ok, err
	}

	h, ok, err := o.Hashed(key)
	if !ok {
		return rec, false, err
	}
	return rec, true, rec.Decode(h.Record)
}

func read(o work.Object, key string) (rec Record, ok bool, err error) {
	value, ok, err := o.Get(RecordKey(o.ID, key))
	if !ok || err != nil {
		return rec, false, err
	}
	return rec, true, rec.Decode(value)
}

// shortened is what the hash of a key needs of its record.
type shortened struct {
	at, life int64
	record   []byte
}

func (r *Record) shorten() *shortened {
	short := r.shortRecord()
	return &shortened{max(r.At, 0), r.Life, short.Encode()}
}

// hashing collects the hashes of one batch.
type hashing struct {
	Terms
	hashes []work.Hashed
	life   int64 // of the last one
}

// add keeps a key as a hash, unless its time has passed.
func (h *hashing) add(key string, s *shortened) {
	life := cmp.Or(s.life, h.Life)
	if h.Life != 0 && (s.at+life > h.Now || !h.TrustsClock()) {
		h.hashes = append(h.hashes,
			work.Hashed{Hash: work.HashKey(key), Until: s.at + life, Record: s.record})
		h.life = life
	}
}

// Room is what lets one more record join the newest ones of its kind.
type Room struct {
	excess
	writes []shard.Write
}

// PlanRoom reads the records that the next one of a kind displaces. The batch that stores that
// record is made under a lock, and can read nothing.
func (l *Ledger) PlanRoom(o work.Object, kind Kind, t Terms) (room Room, err error) {
	room.excess = l.findExcess(kind)
	if len(room.leaving)+len(room.shrinking) == 0 {
		return room, nil
	}

	room.writes = make([]shard.Write, 0, 2*len(room.leaving)+len(room.shrinking)+1)
	h := hashing{Terms: t}
	for _, s := range room.leaving {
		if s.short == nil {
			rec, ok, err := read(o, s.Key)
			if err != nil {
				return room, err
			} else if !ok {
				continue
			}
			s.short = rec.shorten()
		}
		h.add(s.Key, s.short)
		room.writes = append(room.writes, shard.Write{Key: RecordKey(o.ID, s.Key), Delete: true})
	}

	for _, s := range room.shrinking {
		rec, ok, err := read(o, s.Key)
		if err != nil {
			return room, err
		} else if ok {
			rec.DropReply()
			room.writes = append(room.writes,
				shard.Write{Key: RecordKey(o.ID, s.Key), Value: rec.Encode()})
		}
	}

	room.writes, err = o.PutHashes(room.writes, h.hashes, h.life, t.Now)
	return room, err
}

// Expire returns the writes that keep the newest keys of an expired object for the rest of their
// time. Otherwise a retry would run again on the empty object. Their replies go with its data.
func (t Terms) Expire(o work.Object) ([]shard.Write, error) {
	prefix := RecordKey(o.ID, "")
	all, err := o.List(prefix, shard.PrefixEnd(prefix), 0)
	if err != nil {
		return nil, err
	}

	h := hashing{Terms: t}
	for _, w := range all {
		var rec Record
		if key := string(w.Key[len(prefix):]); KindOf(key) != Close && rec.Decode(w.Value) == nil {
			rec.DropReply()
			h.add(key, rec.shorten())
		}
	}
	return o.PutHashes(nil, h.hashes, h.life, t.Now)
}

// MayHaveForgotten reports whether the object may have had a key of a kind at a time, although Find
// no longer finds it.
func (l *Ledger) MayHaveForgotten(o work.Object, kind Kind, since int64, t Terms) (bool, error) {
	oldest, ok := l.oldest(kind)
	if !ok { // an expiry leaves only hashes
		return t.Life != 0 && since+t.Life <= t.Now, nil
	}

	rec, _, err := read(o, oldest.Key)
	switch {
	case err != nil || rec.At < since: // all keys since then are still among the newest
		return false, err
	case t.Life == 0:
		return l.isFull(kind), nil
	}
	return since+cmp.Or(rec.Life, t.Life) <= t.Now, nil
}
