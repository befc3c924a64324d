package mirror

import (
	"bytes"
	"encoding/binary"

	"github.com/cockroachdb/pebble/v2"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

func (s *state) makeNotesPrefix() []byte {
	return binary.BigEndian.AppendUint64([]byte{spaceNotes}, s.Generation)
}

// makeNoteKey returns the prefix of an object's notes.
func (s *state) makeNoteKey(id actor.ID) []byte {
	b := append(append(s.makeNotesPrefix(), id.Class...), 0)
	return append(append(b, id.Key...), 0)
}

// note adds a note to the batch.
func (s *state) note(id actor.ID, t touch, name []byte) {
	key := append(append(s.makeNoteKey(id), byte(t)), name...)
	if !bytes.Equal(key, s.lastNote) {
		s.write(shard.Write{Key: key})
		s.lastNote = key
	}
}

// noteExpiries notes the objects that may have expired between two times, in milliseconds. No write
// shows that while their deletion is late.
func (s *state) noteExpiries(before, now int64) error {
	from, to := min(before, now), max(before, now)
	if s.HoldsChanged {
		from = 0
	}

	in := shard.ObjectRange{Start: shard.AlarmKey(from+1, "", ""), End: shard.AlarmKey(to+1, "", "")}
	err := scan(s, in, func(key, _ []byte) error {
		_, class, object, _, _ := shard.ParseDueKey(key)
		s.note(actor.ID{Class: class, Key: object}, touchRow, nil)
		return nil
	})
	if err != nil {
		return err
	}
	return s.flush(pebble.NoSync)
}

// eachTouched calls fn for each object that has notes, in order.
func (s *state) eachTouched(fn func(actor.ID, touch) error) error {
	prefix := s.makeNotesPrefix()
	for in := shard.PrefixRange(prefix); ; {
		var id actor.ID
		var all touch
		err := s.Scan(in.Start, in.End, false, func(key, _ []byte) bool {
			class, rest, _ := bytes.Cut(key[len(prefix):], []byte{0})
			object, rest, _ := bytes.Cut(rest, []byte{0})
			next := actor.ID{Class: string(class), Key: string(object)}
			if all != 0 && next != id {
				return false
			}
			id, all = next, all|touch(rest[0])
			return all < touchKeys
		})
		if err != nil || all == 0 {
			return err
		}

		if err := fn(id, all); err != nil {
			return err
		}
		in.Start = shard.PrefixEnd(s.makeNoteKey(id))
	}
}

// eachNote calls fn for the names in an object's notes of touchKeys or of touchFacet.
func (s *state) eachNote(id actor.ID, t touch, fn func(name string) error) error {
	prefix := append(s.makeNoteKey(id), byte(t))
	return scan(s, shard.PrefixRange(prefix), func(key, _ []byte) error {
		return fn(string(key[len(prefix):]))
	})
}

// dropNotes records that the file has a restore point.
func (s *state) dropNotes(published string) error {
	in := shard.PrefixRange(s.makeNotesPrefix())
	s.write(shard.Write{Key: in.Start, End: in.End, Delete: true})
	s.Generation++
	s.Published, s.HoldsChanged = published, false
	if err := s.writeLedger(); err != nil {
		return err
	}
	return s.flush(pebble.NoSync)
}

// hasExpired reports whether an object only waits to be deleted at a time.
func (s *state) hasExpired(id actor.ID, now int64) (bool, error) {
	return work.Stored(shardView{s, ring.ShardOf(id.Class, id.Key, s.Shards)}, id).Expired(now)
}

// shardView is the state with the holds of one shard in their usual place.
type shardView struct {
	*state
	of ring.ShardID
}

// Get implements shard.Reader.
func (v shardView) Get(key []byte) ([]byte, bool, error) {
	if isWideHold(key) {
		key = makeHoldKey(v.of, key)
	}
	return v.state.Get(key)
}
