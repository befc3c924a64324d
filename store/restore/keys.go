package restore

import (
	"bytes"
	"fmt"

	"github.com/ringfence/ringfence/store/shard"
)

// Route decides what becomes of one write of an old shard. It returns the write for the new shard
// of an object, or an empty class if the write is dropped.
//
// A key of an unknown kind is refused. It may belong to an object or to its shard, so both keeping
// and dropping it could give the new cluster a state that the old one never had.
func Route(w shard.Write, noAlarms bool) (_ shard.Write, class, key string, _ error) {
	if c, k, rest, ok := shard.ParseObject(w.Key); ok {
		keep, err := keepOfObject(&w, rest, noAlarms)
		if !keep {
			return w, "", "", err
		}
		return w, string(c), string(k), nil
	}
	// A restore point may fall anywhere in a large event. The first owner finishes or drops it.
	if class, key, name, ok := shard.ParsePartKey(w.Key); ok {
		if w.IsRange() && bytes.Compare(w.End, shard.PrefixEnd(shard.PartKey(class, key, nil))) > 0 {
			return w, "", "", errRange(&w)
		}
		if noAlarms && shard.IsMessagePart(name) {
			return w, "", "", nil
		}
		return w, class, key, nil
	}
	if w.IsRange() {
		return w, "", "", errRange(&w)
	}
	// It runs no code, so it stays with noAlarms too. Otherwise the records would stay forever.
	if _, class, key, part, _ := shard.ParseDueKey(w.Key); shard.IsSweep(part) {
		return w, class, key, nil
	}
	if class, key, ok := parseFiring(w.Key); ok {
		if noAlarms {
			return w, "", "", nil
		}
		return w, class, key, nil
	}
	if class, _, _, key, ok := shard.ParseIndexKey(w.Key); ok {
		return w, class, key, nil
	}
	// It stays with noAlarms too. Otherwise Autostart would declare the dropped schedules again.
	if class, key, ok := shard.ParseStartedKey(w.Key); ok {
		return w, class, key, nil
	}
	// An object's own hold stays, or a copy of a rewind would begin to act. The other records are
	// about the hold of the old cluster.
	if class, key, ok := shard.ParseHoldKey(w.Key); ok {
		if key == "" {
			return w, "", "", nil
		}
		if !w.Delete && !shard.DecodeHold(w.Value).Holds() {
			w = shard.Write{Key: w.Key, Delete: true}
		}
		return w, class, key, nil
	}
	// Without this record, an object that is half imported would run.
	if class, key, ok := shard.ParseImportKey(w.Key); ok {
		return w, class, key, nil
	}
	if class, key, ok := shard.ParseRewindKey(w.Key); ok {
		if w.Delete {
			return w, class, key, nil
		}
		r, err := shard.DecodeRewind(w.Value)
		if err != nil {
			return w, "", "", fmt.Errorf("cannot read %s: %w", shard.DescribeKey(w.Key), err)
		}
		if r.Undo == "" { // the object is untouched, and opens as it was
			w = shard.Write{Key: w.Key, Delete: true}
		}
		return w, class, key, nil
	}
	if len(w.Key) > 0 && bytes.IndexByte(droppedKinds, w.Key[0]) >= 0 {
		return w, "", "", nil
	}
	return w, "", "", fmt.Errorf("cannot read %.200s: %w", shard.DescribeKey(w.Key),
		shard.ErrUnknownRecord)
}

// parseFiring returns the object of a key by which an owner finds alarms, schedules, expiries and
// messages.
func parseFiring(b []byte) (class, key string, ok bool) {
	if _, class, key, _, ok = shard.ParseDueKey(b); !ok {
		class, key, _, ok = shard.ParsePostKey(b)
	}
	return class, key, ok
}

// droppedKinds are the first bytes of the keys that say nothing in a new cluster, or are made anew.
var droppedKinds = []byte{
	shard.CrashKey("", "")[0],   // about processes of the old cluster
	shard.FetchedKey("", "")[0], // about a session of dev --from
	shard.ReceiptKey(0)[0],      // name old tokens, which the new cluster gives out again
	shard.StateKey("")[0],       // made anew from the objects of each new shard
	shard.UsesKey("")[0],        // likewise
	shard.RestoredKey()[0],      // made anew
}

// keepOfObject decides about a write whose key begins with the name of an object, which rest
// follows.
func keepOfObject(w *shard.Write, rest []byte, noAlarms bool) (bool, error) {
	if w.IsRange() {
		// A wider range would remove objects of other old shards that share the new one.
		if bytes.Compare(w.End, shard.PrefixEnd(w.Key[:len(w.Key)-len(rest)])) > 0 {
			return false, errRange(w)
		}
		return true, nil
	}
	if shard.IsObjectKey(w.Key) {
		return true, nil
	}
	rec, err := shard.RecordOf(w.Key)
	return rec.Traits&shard.Restored != 0 && !(noAlarms && rec.Traits&shard.Fires != 0), err
}

func errRange(w *shard.Write) error {
	return fmt.Errorf("it removes a range beyond one object, from %.64x to %.64x; restore with "+
		"the version that wrote it", w.Key, w.End)
}
