package work

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/util/decode"
	"github.com/ringfence/ringfence/store/shard"
)

// An idempotency key that is no longer among its object's newest is stored under a short hash,
// until a time. There may be millions, so they have no second index in the order of time. Instead a
// sweep reads them all, and sweeps are so far apart that each hash is read only a few dozen times.

const (
	hashBytes = 16

	sweepsPerLife = 24
	minSweepPause = 1000
)

// Hashed is the record of a hashed idempotency key.
type Hashed struct {
	Hash   [hashBytes]byte
	Until  int64  // when a sweep may remove it
	Record []byte // see package ledger
}

// HashKey returns the hash under which an idempotency key is stored.
func HashKey(key string) [hashBytes]byte {
	sum := sha256.Sum256([]byte(key))
	return [hashBytes]byte(sum[:])
}

// Encode returns h as an export has it: the hash, followed by the stored value.
func (h *Hashed) Encode() []byte { return h.appendValue(bytes.Clone(h.Hash[:])) }

func (h *Hashed) appendValue(b []byte) []byte {
	return append(binary.AppendUvarint(b, uint64(h.Until)), h.Record...)
}

// DecodeHashed undoes Encode. The result shares memory with b.
func DecodeHashed(b []byte) (Hashed, error) {
	n := min(len(b), hashBytes)
	return decodeHashed(b[:n], b[n:])
}

func decodeHashed(hash, value []byte) (h Hashed, _ error) {
	until, n := binary.Uvarint(value)
	if len(hash) != hashBytes || n <= 0 || until > never {
		return h, shard.ErrUnknownRecord
	}
	return Hashed{[hashBytes]byte(hash), int64(until), value[n:]}, nil
}

// HashesPrefix returns how the keys of the object's hashes begin.
func (o Object) HashesPrefix() []byte { return o.key(shard.MetaHashes) }

// Hashed returns the record of a hashed idempotency key.
func (o Object) Hashed(key string) (h Hashed, ok bool, err error) {
	hash := HashKey(key)
	value, ok, err := o.Get(append(o.HashesPrefix(), hash[:]...))
	if !ok || err != nil {
		return h, false, err
	}
	h, err = decodeHashed(hash[:], value)
	return h, err == nil, err
}

// EachHashed calls fn for the hashes of a stored object in order, beginning at from, until it
// returns false. The record is valid only during the call.
func EachHashed(r shard.Reader, id actor.ID, from []byte, fn func(Hashed) bool) (err error) {
	prefix := Object{ID: id}.HashesPrefix()
	start, end := append(bytes.Clone(prefix), from...), shard.PrefixEnd(prefix)
	failed := r.Scan(start, end, false, func(key, value []byte) bool {
		var h Hashed
		h, err = decodeHashed(key[len(prefix):], value)
		return err == nil && fn(h)
	})
	if failed != nil {
		return failed
	}
	return err
}

// PutHashes appends the writes that store hashes, and that make sure of their sweep. life is how
// long the class keeps its keys, or 0 if that is unknown.
func (o Object) PutHashes(ws []shard.Write, hashes []Hashed,
	life, now int64) ([]shard.Write, error) {
	if len(hashes) == 0 {
		return ws, nil
	}

	first := int64(never)
	for i := range hashes {
		h := &hashes[i]
		value := h.appendValue(make([]byte, 0, binary.MaxVarintLen64+len(h.Record)))
		ws = append(ws, put(append(o.HashesPrefix(), h.Hash[:]...), value))
		first = min(first, h.Until)
	}
	return o.planSweep(ws, max(first, now), life)
}

// Sweep is the record of an object that has hashes.
type Sweep struct {
	Due  int64 // the time of its entry in the due index; 0: there is no record
	Life int64 // how long the class keeps its keys, or 0 if that is unknown
}

// pause returns the time between two sweeps.
func (s Sweep) pause() int64 {
	if s.Life == 0 {
		return 60 * 60 * 1000
	}
	return max(s.Life/sweepsPerLife, minSweepPause)
}

// Sweep returns the record of the next sweep.
func (o Object) Sweep() (s Sweep, _ error) {
	b, ok, err := o.Get(o.key(shard.MetaSweep))
	if !ok {
		return s, err
	}
	d := decode.Reader{Rest: b}
	d.Format(format)
	s.Due, s.Life = int64(d.Uvarint()), int64(d.Uvarint())
	return s, d.End("the record of a sweep")
}

func (o Object) writeSweep(s Sweep) shard.Write {
	if s.Due == 0 {
		return remove(o.key(shard.MetaSweep))
	}
	b := binary.AppendUvarint([]byte{format}, uint64(s.Due))
	return put(o.key(shard.MetaSweep), binary.AppendUvarint(b, uint64(s.Life)))
}

// planSweep appends the writes for a sweep at a time, unless one comes soon enough anyway. So a
// sweep that a wrong clock has put far ahead comes back with the next hash.
func (o Object) planSweep(ws []shard.Write, at, life int64) ([]shard.Write, error) {
	old, err := o.Sweep()
	if err != nil {
		return nil, err
	}

	s := old
	if life != 0 {
		s.Life = life
	}
	if old.Due == 0 || at+s.pause() < old.Due {
		s.Due = at
		ws = o.moveEntry(ws, shard.PartHashes, old.Due, s.Due)
	}
	if s != old {
		ws = append(ws, o.writeSweep(s))
	}
	return ws, nil
}

func (o Object) hasHashes() (bool, error) {
	prefix := o.HashesPrefix()
	first, err := o.List(prefix, shard.PrefixEnd(prefix), 1)
	return len(first) > 0, err
}

// ResumeSweeps returns the writes that plan a sweep of the hashes that a rewind has stored.
func (o Object) ResumeSweeps(now int64) ([]shard.Write, error) {
	if has, err := o.hasHashes(); !has {
		return nil, err
	}
	return o.planSweep(nil, now, 0)
}

// DropSweep returns the writes that cancel the sweep. They suit a batch that removes the hashes.
func (o Object) DropSweep() ([]shard.Write, error) {
	s, err := o.Sweep()
	if s.Due == 0 {
		return nil, err
	}
	return o.moveEntry([]shard.Write{o.writeSweep(Sweep{})}, shard.PartHashes, s.Due, 0), err
}

// Bounds of one page of a sweep.
const (
	sweepReads    = 1 << 16
	sweepRemovals = 4096
)

// Sweeping is a sweep in progress.
type Sweeping struct {
	Entry int64 // the time of the entry that has fallen due

	from        []byte // the first hash that it has not read
	first, last int64  // the least and the greatest Until of the hashes that stay
}

// ReadPage returns the removals of the next hashes whose time has passed. It reads outside of any
// event, so that calls do not wait for it.
func (s *Sweeping) ReadPage(r shard.Reader, id actor.ID, now int64) (ws []shard.Write, more bool,
	err error) {
	o, reads := Object{ID: id}, 0
	err = EachHashed(r, id, s.from, func(h Hashed) bool {
		if more = reads == sweepReads || len(ws) == sweepRemovals; more {
			s.from = bytes.Clone(h.Hash[:])
			return false
		}

		reads++
		if h.Until <= now {
			ws = append(ws, remove(append(o.HashesPrefix(), h.Hash[:]...)))
		} else {
			s.first, s.last = min(cmp.Or(s.first, h.Until), h.Until), max(s.last, h.Until)
		}
		return true
	})
	return ws, more, err
}

// IsCurrent reports whether the object still awaits this sweep. If it was deleted or rewound
// meanwhile, what the sweep has read says nothing about the hashes that it has now.
func (s *Sweeping) IsCurrent(o Object) (bool, error) {
	next, err := o.Sweep()
	return next.Due == s.Entry && err == nil, err
}

// End returns the writes that plan the next sweep, if any hash is left.
func (s *Sweeping) End(o Object, now int64) ([]shard.Write, error) {
	next, err := o.Sweep()
	if err != nil {
		return nil, err
	}
	if next.Due != s.Entry {
		return o.moveEntry(nil, shard.PartHashes, s.Entry, next.Due), nil
	}

	next.Due = max(s.first, min(now+next.pause(), s.last), now+minSweepPause)
	if s.last == 0 { // calls may have added hashes behind the sweep
		if has, err := o.hasHashes(); err != nil {
			return nil, err
		} else if !has {
			next.Due = 0
		}
	}
	return o.moveEntry([]shard.Write{o.writeSweep(next)}, shard.PartHashes, s.Entry, next.Due), nil
}
