package work

import (
	"bytes"
	"encoding/binary"
	"hash/fnv"

	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/ring/util/decode"
	"github.com/ringfence/ringfence/store/shard"
)

// Receipts outlive an expiry, because the sender of the last message may not have heard its answer.
// Without them, it would run again on the empty object.
//
// A record names the receipts that the object had, and when they go. Its key is the bare prefix of
// the receipts, so every tool treats it as one of them.

// ReceiptsLife is how long receipts outlive an expiry, in milliseconds.
const ReceiptsLife = 7 * 24 * 60 * 60 * 1000

// receipts are the receipts of an object.
type receipts struct {
	all     []shard.Write
	until   int64           // when those of expired go; 0: the object has no such record
	expired map[uint64]bool // by hashReceipts
}

func (o Object) readReceipts() (r receipts, err error) {
	prefix := post.ReceiptsPrefix(o.ID)
	r.all, err = o.List(prefix, shard.PrefixEnd(prefix), 0)
	if err != nil || len(r.all) == 0 || len(r.all[0].Key) > len(prefix) {
		return r, err
	}
	d := decode.Reader{Rest: r.all[0].Value}
	d.Format(format)
	r.all, r.until, r.expired = r.all[1:], int64(d.Uvarint()), map[uint64]bool{}
	for len(d.Rest) > 0 && d.Err == nil {
		r.expired[d.Uvarint()] = true
	}
	return r, d.End("the record of expired receipts")
}

func hashReceipts(w shard.Write) uint64 {
	h := fnv.New64a()
	h.Write(w.Key)
	h.Write(w.Value)
	return h.Sum64()
}

// ExpireReceipts returns the writes that keep the object's receipts for ReceiptsLife from now.
func (o Object) ExpireReceipts(now int64) ([]shard.Write, error) {
	r, err := o.readReceipts()
	if err != nil || len(r.all) == 0 {
		return nil, err
	}
	until := now + ReceiptsLife
	b := binary.AppendUvarint([]byte{format}, uint64(until))
	for _, w := range r.all {
		b = binary.AppendUvarint(b, hashReceipts(w))
	}
	ws := []shard.Write{put(post.ReceiptsPrefix(o.ID), b)}
	return o.moveEntry(ws, shard.PartReceipts, r.until, until), nil
}

// SweepReceipts returns the writes for an entry of shard.PartReceipts that has fallen due. Receipts
// that have changed since the expiry stay: the object has come back, and they may be a second old.
func (o Object) SweepReceipts(entry int64) (ws []shard.Write, _ error) {
	r, err := o.readReceipts()
	if err != nil {
		return nil, err
	}
	if r.until != entry { // the object has expired again, or was deleted
		return o.moveEntry(nil, shard.PartReceipts, entry, r.until), nil
	}
	// The record of an origin and its pages stay together: see post.Book.
	for rest := r.all; len(rest) > 0; {
		record, old, before := rest[0].Key, true, len(ws)
		for ; len(rest) > 0 && bytes.HasPrefix(rest[0].Key, record); rest = rest[1:] {
			ws, old = append(ws, remove(rest[0].Key)), old && r.expired[hashReceipts(rest[0])]
		}
		if !old {
			ws = ws[:before]
		}
	}
	return o.dropSweep(ws, r.until), nil
}

// RemovalOfReceipts returns the writes that make the object forget which messages it has received.
func (o Object) RemovalOfReceipts() (ws []shard.Write, _ error) {
	r, err := o.readReceipts()
	for _, w := range r.all {
		ws = append(ws, remove(w.Key))
	}
	return o.dropSweep(ws, r.until), err
}

// dropSweep adds the writes that undo ExpireReceipts.
func (o Object) dropSweep(ws []shard.Write, until int64) []shard.Write {
	if until == 0 {
		return ws
	}
	return append(ws, remove(post.ReceiptsPrefix(o.ID)),
		remove(o.dueKey(until, shard.PartReceipts)))
}
