package restore

import (
	"context"
	"errors"
	"slices"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/shard"
)

// sink is the loader of a standby. It implements follow.Sink.
//
// An ordinary restore derives the records about classes from all objects at its end. A standby must
// finish at once, so it raises them with each write, as a node does.
type sink struct {
	*loader
	classes map[classKey]int // the state version, or 1 for a UsesKey
}

// classKey is a record about a class in a new shard.
type classKey struct {
	shard ring.ShardID
	key   string
}

// load reads what the sink keeps in memory.
func (k *sink) load() error { return readRecord(k.e, recordHolds, &k.held.records) }

// Select implements follow.Sink.
func (k *sink) Select(ws []shard.Write) ([]shard.Write, error) {
	for _, w := range ws {
		if _, _, _, err := Route(w, k.noAlarms); err != nil {
			return nil, err
		}
	}
	return ws, nil
}

// Reset implements follow.Sink.
func (k *sink) Reset(_ context.Context, from backup.Settings) error {
	k.classes, k.held.records = nil, make([]map[string]shard.Hold, from.Shards)
	for s := range ring.ShardID(k.Shards) {
		if err := k.write(s, shard.Write{Key: []byte{0}, End: []byte{0xff}, Delete: true}); err != nil {
			return err
		}
	}
	return k.b.Commit(false) // raiseClass reads
}

// Clear implements follow.Sink. A new shard may have objects of any old one, so it reads all keys.
func (k *sink) Clear(ctx context.Context, old []ring.ShardID) error {
	if err := k.b.Commit(false); err != nil {
		return err
	}
	for _, s := range old {
		k.held.records[s] = nil
	}

	oldShards := len(k.held.records)
	for s := range ring.ShardID(k.Shards) {
		if oldShards == k.Shards && !slices.Contains(old, s) {
			continue
		}

		var err error
		failed := k.e.StateReader(s.Group()).Scan(nil, nil, false, func(key, _ []byte) bool {
			w := shard.Write{Key: key, Delete: true}
			_, class, object, _ := Route(w, false) // Select has tried it
			if class != "" && slices.Contains(old, ring.ShardOf(class, object, oldShards)) {
				err = k.write(s, w)
			}
			return err == nil && ctx.Err() == nil
		})
		if err := errors.Join(failed, err, context.Cause(ctx)); err != nil {
			return err
		}
	}
	return nil
}

// Apply implements follow.Sink.
func (k *sink) Apply(ctx context.Context, old ring.ShardID, ws []shard.Write) error {
	for _, w := range ws {
		if err := k.noteClass(w); err != nil {
			return err
		}
	}
	return k.apply(ctx, old, ws)
}

// noteClass raises the records about the class of the object that a write is to.
func (k *sink) noteClass(w shard.Write) error {
	if w.Delete || shard.IsObjectKey(w.Key) {
		return nil
	}
	class, key, rest, ok := shard.ParseObject(w.Key)
	if !ok {
		return nil
	}

	s := ring.ShardOf(string(class), string(key), k.Shards)
	switch {
	case shard.IsRecord(w.Key, shard.Uses):
		return k.raiseClass(s, shard.UsesKey(string(class)), 1, []byte{})
	case rest[0] == shard.MetaState:
		v := readVersion(w.Value)
		return k.raiseClass(s, shard.StateKey(string(class)), v, shard.AppendVersion(nil, v))
	}
	return nil
}

func (k *sink) raiseClass(s ring.ShardID, key []byte, to int, value []byte) error {
	at := classKey{s, string(key)}
	has, known := k.classes[at]
	if !known {
		stored, ok, err := k.e.StateReader(s.Group()).Get(key)
		if err != nil {
			return err
		} else if ok {
			has = readVersion(stored)
		}
	}

	if k.classes == nil {
		k.classes = map[classKey]int{}
	}
	k.classes[at] = max(has, to)
	if has >= to {
		return nil
	}
	return k.write(s, shard.Write{Key: key, Value: value})
}

// Commit implements follow.Sink.
func (k *sink) Commit(position []byte) error {
	holds, err := msgpack.Marshal(k.held.records)
	if err != nil {
		return err
	}
	if err := k.b.Commit(false); err != nil {
		return err
	}
	return k.e.PutRecords(map[string][]byte{recordPosition: position, recordHolds: holds})
}
